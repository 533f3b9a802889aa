import { notAwaited } from "./common/awaited.js";
import { Listeners } from "./common/listeners.js";
import { RefusedError } from "./common/refused-error.js";
import type {
  AnyMeta, Entries, Entry, JoinCallback, LeaveCallback, MessageCallback, SubscriptionStatus, UpdateCallback,
} from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
import type { Topic } from "./subscriptions/topic.js";
import { type Feed, TopicRequest } from "./subscriptions/topic-request.js";
import type { Change } from "./subscriptions/topic-state.js";
import type { PresenceClient } from "./presence-client.js";

/** The events of `Presence.addListener`. Except for `status`, each is described at its setter, such as `onJoin`. */
export interface PresenceEvents<TMeta extends object = AnyMeta> {
  join: JoinCallback<TMeta>;
  leave: LeaveCallback<TMeta>;
  update: UpdateCallback<TMeta>;
  sync: () => void;
  error: (error: RefusedError) => void;
  messagesMissed: (topic: string) => void;
  status: (status: SubscriptionStatus, error: RefusedError | undefined) => void;
}

const EVENTS = ["join", "leave", "update", "sync", "error", "messagesMissed", "status"] as const;

/**
 * The list of one topic, and this client's own presence in it. The API follows phoenix.js, except that a changed meta is reported only to
 * `onUpdate`. Each `on` method has one callback; setting another replaces it. `state` is already up to date when a callback runs.
 * @typeParam TMessages The payload type of each message name.
 */
export class Presence<TMeta extends object = AnyMeta, TMessages extends object = Record<string, any>> extends Unproxied {
  readonly topic: string;
  readonly #client: PresenceClient;
  readonly #listeners: Listeners<PresenceEvents<TMeta>>;
  readonly #messageListeners: Listeners<Record<string, MessageCallback>>;
  readonly #noEntries = Object.create(null) as Entries<TMeta>;

  // The latest join or watch. `request` holds what this object wants, and `topic` merges the client's requests for it into hub calls.
  // It stays after it has ended, for its status.
  #latest: { topic: Topic; request: TopicRequest } | undefined;
  #left = Promise.resolve();

  // Calls the callbacks for the first list, if that has been deferred.
  #deferredReport: (() => void) | undefined;

  constructor(client: PresenceClient, topic: string) {
    super();
    this.#client = client;
    this.#listeners = new Listeners<PresenceEvents<TMeta>>(this, client.internalLog, EVENTS);
    this.#messageListeners = new Listeners(this, client.internalLog);
    this.topic = topic;
  }

  /** The presences in the topic, by key. Do not modify it. It is empty until the first state arrives, and after `leave`. */
  get state(): Entries<TMeta> {
    const open = this.#open;
    return open?.request.hasData ? open.topic.data.entries : this.#noEntries;
  }

  /** The number of keys in the topic. */
  get count(): number {
    return this.#open?.request.hasData ? this.#open.topic.data.count : 0;
  }

  /** Whether the list and the messages are up to date. It is `ended` after `leave`, and after the client's `stop`. */
  get status(): SubscriptionStatus {
    return this.#latest?.request.status ?? "idle";
  }

  /** Why the status is `retrying` or `failed`. */
  get error(): RefusedError | undefined {
    return this.#latest?.request.error;
  }

  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener<TEvent extends keyof PresenceEvents>(event: TEvent, listener: PresenceEvents<TMeta>[TEvent]): () => void {
    return this.#listeners.add(event, listener);
  }

  /** Like `on`, but keeps the other listeners for this name. Returns a function that removes the listener. */
  addMessageListener<TName extends keyof TMessages & string>(name: TName, listener: MessageCallback<TMessages[TName]>): () => void {
    const remove = this.#messageListeners.add<string>(name, listener);
    this.#messageListenersChanged();
    return () => {
      remove();
      this.#messageListenersChanged();
    };
  }

  /** Sets the callback for a meta that joins. `current` is undefined if it is the first meta of its key. */
  onJoin(callback: JoinCallback<TMeta>): void {
    this.#listeners.set("join", callback);
  }

  /** Sets the callback for a meta that leaves. `current.metas` is empty if it was the last meta of its key. */
  onLeave(callback: LeaveCallback<TMeta>): void {
    this.#listeners.set("leave", callback);
  }

  /** Sets the callback for a changed meta. An update calls neither `onJoin` nor `onLeave`. */
  onUpdate(callback: UpdateCallback<TMeta>): void {
    this.#listeners.set("update", callback);
  }

  /** Sets the callback that runs after each state or diff from the server, even if nothing changed. */
  onSync(callback: () => void): void {
    this.#listeners.set("sync", callback);
  }

  /**
   * Sets the callback for when the server ends this subscription, or rejects the rejoin after a reconnect. The error has a `code`, such as
   * `Banned`. `state` is not updated meanwhile. While `status` is `retrying`, the client keeps trying to rejoin, with backoff.
   */
  onError(callback: (error: RefusedError) => void): void {
    this.#listeners.set("error", callback);
  }

  /**
   * Sets the callback for a gap in the topic's messages: the client read too slowly, or has just rejoined after a reconnect. Messages
   * are arriving again when it is called, so you can fetch the missing ones from your own backend. Requires a callback set with `on`.
   */
  onMessagesMissed(callback: (topic: string) => void): void {
    this.#listeners.set("messagesMissed", callback);
  }

  /**
   * Sends a message to all subscribers of the topic, on every server. It is not queued while the client is disconnected; during a rejoin,
   * it waits for the rejoin. Rejects with a `RefusedError` if the server rejects it. By default, you must join before you send.
   * @param name The kind of message, such as `typing`.
   */
  send<TName extends keyof TMessages & string>(name: TName, payload?: TMessages[TName]): Promise<void> {
    return this.#client.topics.send(this.topic, name, payload ?? null);
  }

  /**
   * Sets the callback for messages with this name, including your own. Set the first one before `join`: the topic is then subscribed when
   * `join` resolves, so a history that you load after that has no gap.
   */
  on<TName extends keyof TMessages & string>(name: TName, callback: MessageCallback<TMessages[TName]>): void {
    this.#messageListeners.set<string>(name, callback);
    this.#messageListenersChanged();
  }

  list(): Entry<TMeta>[];
  list<T>(by: (key: string, entry: Entry<TMeta>) => T): T[];
  list<T>(by?: (key: string, entry: Entry<TMeta>) => T): (T | Entry<TMeta>)[] {
    return Object.entries(this.state).map(([key, entry]) => (by ? by(key, entry) : entry));
  }

  /**
   * Joins the topic. Waits for a connection if there is none, and then for the first list.
   * @param key Omit it to use the id of the authenticated user.
   * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the join.
   */
  async join(key?: string | null, meta?: TMeta): Promise<string> {
    return this.#enter("list", { key: key ?? undefined, metaJson: toMetaJson(meta) });
  }

  /** Like `join`, but does not receive the list, so `state` stays empty. Use a view to show some of the users. */
  async track(key?: string | null, meta?: TMeta): Promise<string> {
    return this.#enter(undefined, { key: key ?? undefined, metaJson: toMetaJson(meta) });
  }

  /** Receives the topic's list without being listed, until you call `leave`. Otherwise the same as `join`. */
  async watch(): Promise<void> {
    await this.#enter("list");
  }

  /**
   * Replaces this client's meta with a value, or with the result of a function that receives the latest meta. If the client is
   * disconnected, it rejoins with the new meta.
   * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the meta, and keeps the previous one.
   */
  async update(meta: TMeta | ((current: TMeta) => TMeta)): Promise<string> {
    const open = this.#open;
    if (!open?.request.isPresent) {
      const message = `The topic ${this.topic} was not joined. Call join() first.`;
      throw this.error?.code === "Disconnected" ? new RefusedError(message, { code: "NotJoined", cause: this.error }) : new Error(message);
    }

    const { topic, request } = open;
    request.metaJson = toMetaJson(meta instanceof Function ? meta(JSON.parse(request.metaJson!) as TMeta) : meta);
    const accepted = request.whenAccepted();
    topic.put(request);
    return accepted;
  }

  /** Leaves immediately, and calls no more callbacks. If the client is disconnected, the presence ends after the leave grace. */
  leave(): Promise<void> {
    if (this.#open) {
      this.#left = this.#open.topic.remove(this.#open.request, new Error(`The topic ${this.topic} was left.`));
    }

    return this.#left;
  }

  get #open(): { topic: Topic; request: TopicRequest } | undefined {
    return this.#latest?.request.closedBy ? undefined : this.#latest;
  }

  /** Starts a join, or a watch if `member` is omitted. Only React hooks (`isDeclarative`) may share the topic's presence with a join. */
  #enter(feed: Feed | undefined, member?: { key: string | undefined; metaJson: string }): Promise<string> {
    if (this.#open) {
      throw new Error(`The topic ${this.topic} was joined before. Call update() or leave().`);
    }

    const topic = this.#client.topics.getOrAdd(this.topic);
    if (member && topic.requests.some(other => other.isPresent && !other.isDeclarative)) {
      throw new Error(`This client has another Presence that has joined ${this.topic}. Leave it first.`);
    }

    const request: TopicRequest = new TopicRequest(
      { isPresent: member !== undefined, feed, isDeclarative: false },
      {
        synced: changes => this.#synced(request, changes),
        statusChanged: () => this.#statusChanged(request),
        message: ({ name, payload, sender }) => this.#inOrder(request, () => this.#messageListeners.emit(name, payload, sender)),
        messagesMissed: () => this.#inOrder(request, () => this.#listeners.emit("messagesMissed", this.topic)),
        interrupted: error => this.#inOrder(request, () => this.#listeners.emit("error", error)),
        removed: error => this.#listeners.emit("error", error),
      },
    );
    Object.assign(request, member, { wantsMessages: !this.#messageListeners.isEmpty });
    this.#latest = { topic, request };
    const accepted = request.whenAccepted();
    this.#client.reconciler.run(() => {
      topic.put(request);
      request.observer.statusChanged();
    });
    return accepted;
  }

  #statusChanged({ status, error, wasAccepted, closedBy }: TopicRequest): void {
    // Log a warning only if the application does not see the error. A first join's goes to its caller. `onError` gets it only if the
    // join or watch itself is not in effect (`serves`); if only the messages were rejected, just the status shows it.
    const isInterrupted = closedBy !== undefined || !this.#latest?.topic.serves(this.#latest.request);
    const isObserved = !wasAccepted || this.#listeners.observes("status") || (isInterrupted && this.#listeners.observes("error"));
    this.#client.internalLog.failure(`The subscription to ${JSON.stringify(this.topic)}`, error, { isObserved });
    this.#listeners.emit("status", status, error);
  }

  #messageListenersChanged(): void {
    if (this.#open) {
      this.#open.request.wantsMessages = !this.#messageListeners.isEmpty;
      this.#client.reconciler.run();
    }
  }

  #synced(request: TopicRequest, changes: Change<TMeta>[]): void {
    const report = () => {
      changes.forEach(([event, ...args]) => this.#inOrder(request, () => this.#listeners.emit(event, ...args)));
      this.#inOrder(request, () => this.#listeners.emit("sync"));
    };
    this.#flush();
    if (request.hasAcceptedCallers) {
      // This list resolves `join`. Callbacks that the caller sets right after its await must still receive it.
      this.#deferredReport = report;
      setTimeout(() => this.#flush());
    } else {
      report();
    }
  }

  /** Emits an event after the deferred ones, unless a callback has left the topic by then. */
  #inOrder(request: TopicRequest, emit: () => void): void {
    this.#flush();
    if (!request.closedBy) {
      emit();
    }
  }

  #flush(): void {
    const report = this.#deferredReport;
    this.#deferredReport = undefined;
    report?.();
  }
}

// A meta that was read from a list has the fields that the server adds, which the server would reject.
function toMetaJson(meta: object | null | undefined): string {
  const mistake = notAwaited(meta, "meta");
  if (mistake) {
    throw mistake;
  }

  const isListed = meta instanceof Object && "phx_ref" in meta;
  const withoutServerFields = { phx_ref: undefined, phx_ref_prev: undefined, phx_since: undefined, phx_node: undefined };
  return JSON.stringify(isListed ? { ...meta, ...withoutServerFields } : (meta ?? {}));
}
