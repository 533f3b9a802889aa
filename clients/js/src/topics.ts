import type { HubConnection } from "@microsoft/signalr";
import type { Connection } from "./connection.js";
import type { Reconciler } from "./reconciler.js";
import { type Notice, RefusedError } from "./refused-error.js";
import { Topic } from "./topic.js";
import type { RequestObserver } from "./topic-request.js";
import type { Diff, Entries, TopicMessage } from "./types.js";

/** The topics of one client, to which it routes the server's events. */
export class Topics {
  readonly #connection: Connection;
  readonly #reconciler: Reconciler;
  readonly #byName = new Map<string, Topic>();

  constructor(connection: Connection, reconciler: Reconciler) {
    this.#connection = connection;
    this.#reconciler = reconciler;
  }

  /** The topic is discarded again unless the caller adds a request to it. */
  getOrAdd(name: string): Topic {
    const topic: Topic =
      this.#byName.get(name) ??
      new Topic(name, this.#reconciler, () => this.#reconciler.subscriptions.delete(topic) && this.#byName.delete(name));
    this.#byName.set(name, topic);
    this.#reconciler.subscriptions.add(topic);
    return topic;
  }

  send(topicName: string, name: string, payload: unknown): Promise<void> {
    const send = () => this.#connection.invoke<void>("SendToTopic", topicName, name, payload);
    const topic = this.#byName.get(topicName);
    return topic ? new Promise(resolve => topic.afterJoin(() => resolve(send()))) : send();
  }

  /** Ends every `Presence`. The requests of mounted components stay, and resume if the client is started again. */
  stop(reason: Error): void {
    const all = [...this.#byName.values()].flatMap(topic => topic.requests.map(request => ({ topic, request })));
    for (const { topic, request } of all) {
      if (!request.isDeclarative && !request.closedBy) {
        void topic.remove(request, reason);
      }
    }
  }

  handleEventsOf(hub: HubConnection): void {
    const on = <T>(event: string, handle: (topic: Topic, payload: T) => void) =>
      hub.on(event, (name: string, payload: T) => {
        const topic = this.#byName.get(name);
        if (topic && this.#connection.session) {
          handle(topic, payload);
        }
      });
    const notifyListeners = (topic: Topic, notify: (observer: RequestObserver) => void) =>
      topic.requests.forEach(request => request.wantsMessages && !request.closedBy && notify(request.observer));

    on<Entries>("presence_state", (topic, state) => this.#reconciler.run(() => topic.data.takeState(state)));
    on<{ keys: number }>("presence_count", (topic, { keys }) => this.#reconciler.run(() => topic.data.takeCount(keys)));
    on<Diff>("presence_diff", (topic, diff) => topic.data.takeDiff(diff));
    on<TopicMessage>("presence_message", (topic, message) => notifyListeners(topic, observer => observer.message(message)));
    on("presence_missed", topic => notifyListeners(topic, observer => observer.messagesMissed()));
    on("presence_update_rejected", topic => topic.resendMeta());
    on<Notice>("presence_ended", (topic, notice) =>
      topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: notice.subscription === "messages" }),
    );
  }
}
