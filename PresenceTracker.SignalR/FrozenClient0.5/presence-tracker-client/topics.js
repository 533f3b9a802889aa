import { MessageInbox } from "./message-inbox.js";
import { RefusedError } from "./refused-error.js";
import { Topic } from "./topic.js";
/** The topics of one client, to which it routes the server's events. */
export class Topics {
    inbox = new MessageInbox({
        deliver: (name, message) => this.#forListeners(name, request => request.deliver(message)),
        missed: name => this.#reconciler.run(() => (name ? [name] : this.#names).forEach(each => this.#forListeners(each, request => request.markGap()))),
    });
    #connection;
    #reconciler;
    #byName = new Map();
    constructor(connection, reconciler) {
        this.#connection = connection;
        this.#reconciler = reconciler;
    }
    get #names() {
        return [...this.#byName.keys()];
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
        const send = (session) => (session ?? this.#connection).invoke("SendToTopic", topicName, name, payload);
        const topic = this.#reconciler.moveStage ? this.getOrAdd(topicName) : this.#byName.get(topicName);
        return topic ? new Promise(resolve => topic.afterJoin(session => resolve(send(session)))) : send();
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
        on("presence_state", (topic, state) => this.#reconciler.run(() => topic.data.takeState(state)));
        on("presence_count", (topic, { keys }) => this.#reconciler.run(() => topic.data.takeCount(keys)));
        on("presence_diff", (topic, diff) => topic.data.takeDiff(diff));
        on("presence_update_rejected", topic => topic.resendMeta());
        on("presence_ended", (topic, notice) => topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: notice.subscription === "messages" }));
        on("presence_removed", (topic, notice) => topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: false }));
        hub.on("presence_message", (name, message) => this.#connection.session && this.inbox.receive(name, message));
        hub.on("presence_missed", (name) => this.#forListeners(name, request => request.observer.messagesMissed()));
        hub.onPrevious("presence_message", (name, message) => this.inbox.receiveFromPrevious(name, message));
        hub.onPrevious("presence_missed", (name) => this.inbox.previousHasGap(name));
        hub.onPrevious("presence_ended", (name) => name !== null && this.inbox.previousHasGap(name));
        hub.onPrevious("presence_removed", (name, notice) => {
            this.inbox.previousHasGap(name);
            this.#byName.get(name)?.takeRemovedOfPrevious(RefusedError.fromNotice(notice));
        });
    }
    #forListeners(name, action) {
        this.#byName.get(name)?.requests.forEach(request => request.wantsMessages && !request.closedBy && action(request));
    }
}
