import { ClientIdentity } from "./client-identity.js";
import { Connection } from "./connection.js";
import { FriendsList } from "./friends-list.js";
import { Listeners } from "./listeners.js";
import { Log } from "./log.js";
import { Mover } from "./mover.js";
import { describeUnknown } from "./options.js";
import { Reconciler } from "./reconciler.js";
import { buildHub, interceptWaits } from "./signalr.js";
import { TokenRenewal } from "./token-renewal.js";
import { Topics } from "./topics.js";
import { Unproxied } from "./unproxied.js";
import { ViewRouter } from "./view-router.js";
import { CountsView, KeysView, PageView } from "./views.js";
/**
 * Maintains a connection to a presence hub. If the connection fails, the client reconnects until you call `stop`, and rejoins every topic
 * with its latest meta. It stops by itself only if a newer login replaces it; `error` then has the code `Replaced`.
 */
export class PresenceClient extends Unproxied {
    #listeners;
    #connection;
    #tokens;
    #log;
    #mover;
    #hasConnected = false;
    #status = "stopped";
    #error;
    /** Not named `log`, which a subclass may use. @internal */
    internalLog;
    /** @internal */
    reconciler;
    /** @internal */
    topics;
    /** @internal */
    viewRouter = new ViewRouter();
    /** Tracks which of a list of keys are online, in any topic. */
    friends;
    constructor(target, second, third) {
        super();
        if (!target) {
            throw new TypeError(`Invalid hub '${target}'. Expected a URL such as /hubs/presence, or a SignalR HubConnection.`);
        }
        const isUrl = typeof target === "string" || target instanceof URL;
        const [getToken, options] = !isUrl && typeof second === "object" ? [undefined, second] : [second, third];
        if (getToken !== undefined && (!isUrl || typeof getToken !== "function")) {
            throw new TypeError(isUrl ? `Invalid getToken (${typeof getToken}). Expected a function that returns the token.`
                : "getToken cannot be combined with a HubConnection. Set the connection's accessTokenFactory instead.");
        }
        const { logger, clientId, passTokenSignal = false, ...others } = options ?? {};
        const unknown = describeUnknown(others, "logger, clientId or passTokenSignal");
        if (unknown) {
            throw new TypeError(unknown);
        }
        this.#log = this.internalLog = new Log(logger);
        this.#listeners = new Listeners(this, this.#log, ["connected", "disconnected", "status"]);
        this.#connection = new Connection(new ClientIdentity(clientId), this.#log, {
            hubCreated: (hub, events) => this.#hubCreated(hub, events),
            askedToMove: () => void this.#mover.moveIfAsked(),
            sessionStarted: session => this.#sessionStarted(session),
            sessionEnded: () => this.#sessionEnded(),
            replaced: error => this.#replaced(error),
            failed: (error, isForToken) => this.#failed(error, isForToken),
        });
        this.#tokens = new TokenRenewal(this.#connection, passTokenSignal, {
            renewed: () => this.reconciler.retryAll(),
            attempted: error => {
                this.#log.failure("The token renewal", error, { isObserved: this.#listeners.observes("status") });
                this.#publish(error);
            },
        });
        this.reconciler = new Reconciler(this.#connection, this.#tokens);
        this.topics = new Topics(this.#connection, this.reconciler);
        this.friends = new FriendsList(this.#connection, this.reconciler, this.#log);
        this.#mover = new Mover(this.#connection, this.reconciler, this.topics, this.#tokens, this.#log);
        this.#connection.use(isUrl ? () => buildHub(String(target), getToken) : target);
    }
    /**
     * Creates a client and starts it. You can join topics immediately. It uses WebSockets, and needs no sticky sessions.
     * @param url The URL of the hub, such as `https://example.com/hubs/presence`. In a browser, it can be relative.
     * @param getToken Returns a user token or API key. It is called for each connection, and before the token expires.
     */
    static connect(url, getToken, options) {
        const client = new PresenceClient(url, getToken, options);
        client.start();
        return client;
    }
    get status() {
        return this.#status;
    }
    /** Why the client is not connected or, while it is, why the last token renewal failed. */
    get error() {
        return this.#error;
    }
    /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
    addListener(event, listener) {
        return this.#listeners.add(event, listener);
    }
    /** Sets the callback for each successful connection. Topics are still being rejoined when it is called. */
    onConnected(callback) {
        this.#listeners.set("connected", callback);
    }
    /**
     * Sets the callback for a lost connection and for each failed connection attempt. It is not called for `stop`. If the server closed the
     * connection for a reason such as an expired token or a ban, the error is a `RefusedError` with a `code`.
     */
    onDisconnected(callback) {
        this.#listeners.set("disconnected", callback);
    }
    /** Watches chosen users of a topic, such as friends, with their metas. Returns immediately; the view's status reports errors. */
    watchKeys(topic, keys) {
        return new KeysView(this, topic, keys);
    }
    /** Watches a range of a topic's users, in the server's order. Returns immediately; the view's status reports errors. */
    watchPage(topic, range) {
        return new PageView(this, topic, range);
    }
    /** Watches the sizes of several topics. Returns immediately; the view's status reports errors. */
    watchCounts(topics, options = {}) {
        return new CountsView(this, topics, options);
    }
    /** Starts connecting, and retries with backoff until it succeeds or you call `stop`. Failures are reported to `onDisconnected`. */
    start() {
        if (this.#connection.isStarted) {
            throw new Error("The client was started before. Call stop() first.");
        }
        this.#hasConnected = false;
        this.#connection.start();
        this.#publish(undefined);
    }
    /**
     * Closes the connection and ends every `Presence`; `start` does not rejoin them. Presences stay listed until the leave grace ends; call
     * `leave` first to remove one immediately.
     */
    stop() {
        return this.#stop(undefined);
    }
    /**
     * Reconnects immediately and resets the backoff. If the client is connected, checks that the server still responds. The client calls this
     * itself when the browser comes back online, or the page becomes visible.
     */
    connectNow() {
        this.#connection.connectNow();
    }
    /**
     * Gets a new token now, for example because the user's permissions have changed, and retries rejected subscriptions. Reconnects if the
     * open connection cannot accept the token. Rejects if the token callback fails, or the server rejects the token.
     */
    async renewToken() {
        await this.#tokens.renew({ includingCookie: true });
        // Permissions can change while the token stays the same.
        this.reconciler.retryAll();
    }
    /** Calls the token callback, and uses its token if that is a new one. The status reports a failure. @internal */
    checkForNewToken() {
        this.#tokens.renew({ includingCookie: false }).catch(() => { });
    }
    #stop(error) {
        return new Promise(resolve => this.reconciler.run(() => {
            // Sends the leaves that the caller has not awaited.
            this.reconciler.start("remove");
            this.#tokens.discardUnused();
            resolve(this.#connection.stop());
            this.topics.stop(error ?? new Error("The client was stopped."));
            this.#publish(error);
        }));
    }
    #replaced(error) {
        this.#stop(error).catch(this.#log.error);
        this.#log.failure("The connection", error, { isObserved: this.#listeners.observes("status", "disconnected") });
        this.#listeners.emit("disconnected", error);
    }
    #hubCreated(hub, events) {
        interceptWaits(hub, callback => this.#tokens.wrap(hub, callback), () => this.#connection.phase);
        this.topics.handleEventsOf(events);
        this.viewRouter.handleEventsOf(events);
        this.friends.subscription.handleEventsOf(events);
    }
    #sessionStarted(session) {
        this.#hasConnected = true;
        this.#tokens.sessionStarted(session);
        this.reconciler.run();
        this.#publish(undefined);
        if (!session.ended.aborted && !this.reconciler.isRestoring) {
            this.#log.debug("Connected.");
            void this.#mover.moveIfAsked();
            this.#listeners.emit("connected");
        }
    }
    #sessionEnded() {
        this.#tokens.sessionEnded();
        this.reconciler.sessionEnded();
    }
    #failed(error, isForToken) {
        if (!isForToken) {
            this.#tokens.discardPrefetched();
        }
        this.#log.failure("The connection", error, { isObserved: isForToken || this.#listeners.observes("status", "disconnected") });
        this.#publish(error);
        this.#listeners.emit("disconnected", error);
    }
    #publish(error) {
        const { isStarted, session } = this.#connection;
        const status = session ? "connected" : !isStarted ? "stopped" : this.#hasConnected ? "reconnecting" : "connecting";
        if (status !== this.#status || error !== this.#error) {
            this.#status = status;
            this.#error = error;
            this.#listeners.emit("status", status, error);
        }
    }
}
