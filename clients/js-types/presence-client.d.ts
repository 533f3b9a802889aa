import type { HubConnection } from "@microsoft/signalr";
import type { AbortableTokenCallback, AnyMeta, ClientOptions, ConnectionStatus, CountsOptions, PageRange, TokenCallback } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
import { FriendsList } from "./friends-list.js";
import { CountsView, KeysView, PageView } from "./views.js";
/** The events of `PresenceClient.addListener`. */
export interface ClientEvents {
    connected: () => void;
    disconnected: (error: Error | undefined) => void;
    status: (status: ConnectionStatus, error: Error | undefined) => void;
}
/**
 * Maintains a connection to a presence hub. If the connection fails, the client reconnects until you call `stop`, and rejoins every topic
 * with its latest meta. It stops by itself only if a newer login replaces it; `error` then has the code `Replaced`.
 */
export declare class PresenceClient extends Unproxied {
    #private;
    /** Tracks which of a list of keys are online, in any topic. */
    readonly friends: FriendsList;
    /** Creates a client that has not been started. See `connect` for the parameters. */
    constructor(url: string | URL, getToken?: TokenCallback | AbortableTokenCallback, options?: ClientOptions);
    /** @param hub A SignalR connection, started or not. You can also use it for your own calls. It does not need `withAutomaticReconnect`. */
    constructor(hub: HubConnection, options?: ClientOptions);
    /**
     * Creates a client and starts it. You can join topics immediately. It uses WebSockets, and needs no sticky sessions.
     * @param url The URL of the hub, such as `https://example.com/hubs/presence`. In a browser, it can be relative.
     * @param getToken Returns a user token or API key. It is called for each connection, and before the token expires.
     */
    static connect(url: string | URL, getToken?: TokenCallback | AbortableTokenCallback, options?: ClientOptions): PresenceClient;
    get status(): ConnectionStatus;
    /** Why the client is not connected or, while it is, why the last token renewal failed. */
    get error(): Error | undefined;
    /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
    addListener<TEvent extends keyof ClientEvents>(event: TEvent, listener: ClientEvents[TEvent]): () => void;
    /** Sets the callback for each successful connection. Topics are still being rejoined when it is called. */
    onConnected(callback: () => void): void;
    /**
     * Sets the callback for a lost connection and for each failed connection attempt. It is not called for `stop`. If the server closed the
     * connection for a reason such as an expired token or a ban, the error is a `RefusedError` with a `code`. HTTP 401 has the code
     * `Unauthenticated`.
     */
    onDisconnected(callback: (error: Error | undefined) => void): void;
    /** Watches chosen users of a topic, such as friends, with their metas. Returns immediately; the view's status reports errors. */
    watchKeys<TMeta extends object = AnyMeta>(topic: string, keys: readonly string[]): KeysView<TMeta>;
    /** Watches a range of a topic's users, in the server's order. Returns immediately; the view's status reports errors. */
    watchPage<TMeta extends object = AnyMeta>(topic: string, range: PageRange): PageView<TMeta>;
    /** Watches the sizes of several topics. Returns immediately; the view's status reports errors. */
    watchCounts<TMeta extends object = AnyMeta>(topics: readonly string[], options?: CountsOptions): CountsView<TMeta>;
    /** Starts connecting, and retries with backoff until it succeeds or you call `stop`. Failures are reported to `onDisconnected`. */
    start(): void;
    /**
     * Closes the connection and ends every `Presence`; `start` does not rejoin them. Presences stay listed until the leave grace ends; call
     * `leave` first to remove one immediately.
     */
    stop(): Promise<void>;
    /**
     * Reconnects immediately and resets the backoff. If the client is connected, checks that the server still responds. The client calls this
     * itself when the browser comes back online, or the page becomes visible.
     */
    connectNow(): void;
    /**
     * Gets a new token now, for example because the user's permissions have changed, and retries rejected subscriptions. Rejects if the
     * token callback fails, or the server rejects the token on the open connection.
     *
     * If that connection cannot accept a token, the client reconnects, and the promise resolves when the topics have been rejoined. It also
     * resolves if the client stops, or if reconnecting fails or takes more than 30 seconds. `status` and `error` report that.
     */
    renewToken(): Promise<void>;
}
