import { notAwaited } from "../common/awaited.js";
import { type Notice, RefusedError } from "../common/refused-error.js";
import type { Diff, Entries, TopicMessage } from "../common/types.js";
import { wellFormed } from "../common/well-formed.js";
import type { Connection, HubEvents } from "../connections/connection.js";
import type { Session } from "../connections/session.js";
import { MessageInbox } from "./message-inbox.js";
import type { Reconciler } from "./reconciler.js";
import { Topic } from "./topic.js";
import type { TopicRequest } from "./topic-request.js";

/**
 * Routes the server's events to the topics of one client. A topic holds the application's requests to join, watch or listen to it. During
 * a move to another node (`moveStage`), sends wait in their topic, and the old connection still delivers events (`onPrevious`).
 */
export class Topics {
  readonly inbox: MessageInbox = new MessageInbox({
    deliver: (name, message) => this.#forListeners(name, request => request.deliver(message)),
    missed: name => {
      const names = name ? [name] : [...this.#byName.keys()];
      this.#reconciler.run(() => names.forEach(each => this.#forListeners(each, request => request.markGap())));
    },
  });
  readonly #connection: Connection;
  readonly #reconciler: Reconciler;
  readonly #byName = new Map<string, Topic>();

  constructor(connection: Connection, reconciler: Reconciler) {
    this.#connection = connection;
    this.#reconciler = reconciler;
  }

  /** The topic is discarded again unless the caller adds a request to it. */
  getOrAdd(requested: string): Topic {
    // The server's events name the topic as it was sent.
    const name = wellFormed(requested);
    const topic: Topic =
      this.#byName.get(name) ??
      new Topic(name, this.#reconciler, () => this.#reconciler.subscriptions.delete(topic) && this.#byName.delete(name));
    this.#byName.set(name, topic);
    this.#reconciler.subscriptions.add(topic);
    return topic;
  }

  send(topicName: string, name: string, payload: unknown): Promise<void> {
    const mistake = notAwaited(payload, "payload");
    if (mistake) {
      return Promise.reject(mistake);
    }

    const send = (session?: Session) => (session ?? this.#connection).invoke<void>("SendToTopic", topicName, name, payload);
    const topic = this.#reconciler.moveStage ? this.getOrAdd(topicName) : this.#byName.get(wellFormed(topicName));
    return topic ? new Promise(resolve => topic.afterJoin(session => resolve(send(session)))) : send();
  }

  /** Ends all requests but the declarative ones (of React hooks), which resume if the client is started again. */
  stop(reason: Error): void {
    const all = [...this.#byName.values()].flatMap(topic => topic.requests.map(request => ({ topic, request })));
    for (const { topic, request } of all) {
      if (!request.isDeclarative && !request.closedBy) {
        void topic.remove(request, reason);
      }
    }
  }

  handleEventsOf(hub: HubEvents): void {
    const on = <T>(event: string, handle: (topic: Topic, payload: T) => void) =>
      hub.on(event, (name: string, payload: T) => {
        const topic = this.#byName.get(name);
        if (topic && this.#connection.session) {
          handle(topic, payload);
        }
      });
    on<Entries>("presence_state", (topic, state) => topic.takeState(state));
    on<Diff>("presence_diff", (topic, diff) => topic.data.takeDiff(diff));
    on("presence_update_rejected", topic => topic.resendMeta());
    on<Notice>("presence_ended", (topic, notice) =>
      topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: notice.subscription === "messages" }),
    );
    on<Notice>("presence_removed", (topic, notice) => topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: false }));
    hub.on("presence_message", (name: string, message: TopicMessage) => this.#connection.session && this.inbox.receive(name, message));
    hub.on("presence_missed", (name: string) => this.#forListeners(name, request => request.reportGap()));
    hub.onPrevious("presence_message", (name: string, message: TopicMessage) => this.inbox.receiveFromPrevious(name, message));
    hub.onPrevious("presence_missed", (name: string) => this.inbox.previousHasGap(name));
    hub.onPrevious("presence_ended", (name: string | null) => name !== null && this.inbox.previousHasGap(name));
    hub.onPrevious("presence_removed", (name: string, notice: Notice) => {
      this.inbox.previousHasGap(name);
      this.#byName.get(name)?.takeRemovedOfPrevious(RefusedError.fromNotice(notice));
    });
  }

  #forListeners(name: string, action: (request: TopicRequest) => void): void {
    this.#byName.get(name)?.requests.forEach(request => request.wantsMessages && !request.closedBy && action(request));
  }
}
