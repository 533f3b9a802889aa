import { RefusedError } from "./common/refused-error.js";
import type { AnyMeta, Entries, Entry, JoinCallback, LeaveCallback, MessageCallback, SubscriptionStatus, UpdateCallback } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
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
/**
 * The list of one topic, and this client's own presence in it. The API follows phoenix.js, except that a changed meta is reported only to
 * `onUpdate`. Each `on` method has one callback; setting another replaces it. `state` is already up to date when a callback runs.
 * @typeParam TMessages The payload type of each message name.
 */
export declare class Presence<TMeta extends object = AnyMeta, TMessages extends object = Record<string, any>> extends Unproxied {
    #private;
    readonly topic: string;
    constructor(client: PresenceClient, topic: string);
    /** The presences in the topic, by key. Do not modify it. It is empty until the first state arrives, and after `leave`. */
    get state(): Entries<TMeta>;
    /** The number of keys in the topic. */
    get count(): number;
    /** Whether the list and the messages are up to date. It is `ended` after `leave`, and after the client's `stop`. */
    get status(): SubscriptionStatus;
    /** Why the status is `retrying` or `failed`. */
    get error(): RefusedError | undefined;
    /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
    addListener<TEvent extends keyof PresenceEvents>(event: TEvent, listener: PresenceEvents<TMeta>[TEvent]): () => void;
    /** Like `on`, but keeps the other listeners for this name. Returns a function that removes the listener. */
    addMessageListener<TName extends keyof TMessages & string>(name: TName, listener: MessageCallback<TMessages[TName]>): () => void;
    /** Sets the callback for a meta that joins. `current` is undefined if it is the first meta of its key. */
    onJoin(callback: JoinCallback<TMeta>): void;
    /** Sets the callback for a meta that leaves. `current.metas` is empty if it was the last meta of its key. */
    onLeave(callback: LeaveCallback<TMeta>): void;
    /** Sets the callback for a changed meta. An update calls neither `onJoin` nor `onLeave`. */
    onUpdate(callback: UpdateCallback<TMeta>): void;
    /** Sets the callback that runs after each state or diff from the server, even if nothing changed. */
    onSync(callback: () => void): void;
    /**
     * Sets the callback for when the server ends this subscription, or rejects the rejoin after a reconnect. The error has a `code`, such as
     * `Banned`. `state` is not updated meanwhile. While `status` is `retrying`, the client keeps trying to rejoin, with backoff.
     */
    onError(callback: (error: RefusedError) => void): void;
    /**
     * Sets the callback for a gap in the topic's messages: the client read too slowly, or has just rejoined after a reconnect. Messages
     * are arriving again when it is called, so you can fetch the missing ones from your own backend. Requires a callback set with `on`.
     */
    onMessagesMissed(callback: (topic: string) => void): void;
    /**
     * Sends a message to all subscribers of the topic, on every server. It is not queued while the client is disconnected; during a rejoin,
     * it waits for the rejoin. Rejects with a `RefusedError` if the server rejects it. By default, you must join before you send.
     * @param name The kind of message, such as `typing`.
     */
    send<TName extends keyof TMessages & string>(name: TName, payload?: TMessages[TName]): Promise<void>;
    /**
     * Sets the callback for messages with this name, including your own. Set the first one before `join`: the topic is then subscribed when
     * `join` resolves, so a history that you load after that has no gap.
     */
    on<TName extends keyof TMessages & string>(name: TName, callback: MessageCallback<TMessages[TName]>): void;
    list(): Entry<TMeta>[];
    list<T>(by: (key: string, entry: Entry<TMeta>) => T): T[];
    /**
     * Joins the topic. Waits for a connection if there is none, and then for the first list.
     * @param key Omit it to use the id of the authenticated user.
     * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the join.
     */
    join(key?: string | null, meta?: TMeta): Promise<string>;
    /** Like `join`, but does not receive the list, so `state` stays empty. Use a view to show some of the users. */
    track(key?: string | null, meta?: TMeta): Promise<string>;
    /** Receives the topic's list without being listed, until you call `leave`. Otherwise the same as `join`. */
    watch(): Promise<void>;
    /**
     * Replaces this client's meta with a value, or with the result of a function that receives the latest meta. If the client is
     * disconnected, it rejoins with the new meta.
     * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the meta, and keeps the previous one.
     */
    update(meta: TMeta | ((current: TMeta) => TMeta)): Promise<string>;
    /** Leaves immediately, and calls no more callbacks. If the client is disconnected, the presence ends after the leave grace. */
    leave(): Promise<void>;
}
