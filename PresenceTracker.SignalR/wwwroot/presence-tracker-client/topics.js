import { RefusedError } from "./refused-error.js";
import { Topic } from "./topic.js";
/** The topics of one client, to which it routes the server's events. */
export class Topics {
    #connection;
    #reconciler;
    #byName = new Map();
    constructor(connection, reconciler) {
        this.#connection = connection;
        this.#reconciler = reconciler;
    }
    /** The topic is discarded again unless the caller adds a request to it. */
    getOrAdd(name) {
        const topic = this.#byName.get(name) ??
            new Topic(name, this.#reconciler, () => this.#reconciler.subscriptions.delete(topic) && this.#byName.delete(name));
        this.#byName.set(name, topic);
        this.#reconciler.subscriptions.add(topic);
        return topic;
    }
    send(topicName, name, payload) {
        const send = () => this.#connection.invoke("SendToTopic", topicName, name, payload);
        const topic = this.#byName.get(topicName);
        return topic ? new Promise(resolve => topic.afterJoin(() => resolve(send()))) : send();
    }
    /** Ends every `Presence`. The requests of mounted components stay, and resume if the client is started again. */
    stop(reason) {
        const all = [...this.#byName.values()].flatMap(topic => topic.requests.map(request => ({ topic, request })));
        for (const { topic, request } of all) {
            if (!request.isDeclarative && !request.closedBy) {
                void topic.remove(request, reason);
            }
        }
    }
    handleEventsOf(hub) {
        const on = (event, handle) => hub.on(event, (name, payload) => {
            const topic = this.#byName.get(name);
            if (topic && this.#connection.session) {
                handle(topic, payload);
            }
        });
        const notifyListeners = (topic, notify) => topic.requests.forEach(request => request.wantsMessages && !request.closedBy && notify(request.observer));
        on("presence_state", (topic, state) => this.#reconciler.run(() => topic.data.takeState(state)));
        on("presence_count", (topic, { keys }) => this.#reconciler.run(() => topic.data.takeCount(keys)));
        on("presence_diff", (topic, diff) => topic.data.takeDiff(diff));
        on("presence_message", (topic, message) => notifyListeners(topic, observer => observer.message(message)));
        on("presence_missed", topic => notifyListeners(topic, observer => observer.messagesMissed()));
        on("presence_update_rejected", topic => topic.resendMeta());
        on("presence_ended", (topic, notice) => topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: notice.subscription === "messages" }));
    }
}
