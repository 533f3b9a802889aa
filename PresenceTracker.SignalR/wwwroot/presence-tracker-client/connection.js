import { ConnectionLostError } from "./connection-lost-error.js";
import { onDeadline } from "./deadline.js";
import { RefusedError } from "./refused-error.js";
import { retryDelay } from "./retry-delay.js";
import { asError, isOpen, Session } from "./session.js";
// The backoff resets after a connection has lasted this long, so a server that closes every connection causes no tight loop. With a longer
// time, a quick rolling restart would keep clients away for longer than the leave grace.
const STABLE_AFTER_MS = 1000;
// SignalR needs 30 seconds to detect a dead connection. Our check cannot be much shorter, because it waits behind earlier calls.
const CHECK_TIMEOUT_MS = 10_000;
const STOP_TIMEOUT_MS = 2000;
// A page that was hidden for this long may have been suspended, so its connection is checked.
const SLEEP_MIN_MS = 30_000;
const PAGE_EVENTS = ["pagehide", "pageshow", "visibilitychange", "online"];
/** Keeps a SignalR connection open from `start` to `stop`. It knows nothing about subscriptions. */
export class Connection {
    /** Undefined while disconnected. */
    session;
    isStarted = false;
    #observer;
    #hub;
    #buildHub;
    #phase = new AbortController();
    #stopping;
    // Why the current connection is closing: the server's notice, a failure that this client detected, or a new token.
    #closing = {};
    // Explains failures after a sign-out until a connection lasts, because browsers hide the status of a rejected WebSocket.
    #signedOut;
    // Skips the delay before the next connection attempt, if there is one.
    #endWait = () => { };
    #attempt = 0;
    // A page in the back/forward cache must not reconnect, or a user who has left would be listed.
    #isPageLeft = false;
    // Uses Date.now(), because performance.now() pauses while most devices sleep.
    #hiddenAt = Infinity;
    constructor(observer) {
        this.#observer = observer;
    }
    /** Aborted when the current session, or the current series of connection attempts, ends. */
    get phase() {
        return this.#phase.signal;
    }
    /** Sets the SignalR connection, or a function that builds it at the first attempt. */
    use(hub) {
        if (typeof hub === "function") {
            this.#buildHub = hub;
            return;
        }
        this.#hub = hub;
        hub.on("presence_closing", (notice) => {
            this.#closing = { notice, isForToken: notice.code === "TokenExpired" };
            if (notice.code === "Replaced" && this.isStarted && !this.#stopping) {
                this.#drop(RefusedError.fromNotice(notice));
            }
        });
        hub.onreconnecting(error => this.#lost(error, { isClosed: false }));
        hub.onreconnected(() => this.#connected(hub));
        hub.onclose(error => this.#lost(error, { isClosed: true }));
        this.#observer.hubCreated(hub);
    }
    start() {
        this.isStarted = true;
        this.#signedOut = undefined;
        this.#isPageLeft = false;
        PAGE_EVENTS.forEach(event => globalThis.addEventListener?.(event, this.#pageChanged));
        void this.#connect(this.phase);
    }
    stop() {
        this.isStarted = false;
        PAGE_EVENTS.forEach(event => globalThis.removeEventListener?.(event, this.#pageChanged));
        this.#stopping ??= new Promise((resolve, reject) => {
            const cancel = onDeadline(STOP_TIMEOUT_MS, undefined, resolve);
            void Promise.resolve(this.#hub?.stop()).then(resolve, reject).then(cancel);
        }).finally(() => (this.#stopping = undefined));
        this.#endPhase();
        return this.#stopping;
    }
    /** Skips the backoff or, if connected, checks that the server still responds. */
    connectNow() {
        this.#skipBackoff();
        const { session } = this;
        if (session) {
            const cancel = onDeadline(CHECK_TIMEOUT_MS, session.ended, () => session.ended.aborted || this.#drop());
            // This call has no effect, and a rejection also proves that the server is alive.
            session.invoke("UnlistenToTopic", "").then(cancel, cancel);
        }
    }
    /** Replaces the connection, so that the server authenticates the client again. */
    reconnectForToken() {
        this.#closing.isForToken = true;
        this.#drop();
    }
    /** Calls a hub method once. Rejects with a `ConnectionLostError` or a `RefusedError`. */
    invoke(method, ...args) {
        return this.session?.invoke(method, ...args) ?? Promise.reject(new ConnectionLostError("The client is not connected."));
    }
    /** An arrow function, so that the same listener can be removed. */
    #pageChanged = ({ type }) => {
        if (type === "pagehide") {
            this.#isPageLeft = true;
            void this.#hub?.stop();
        }
        else if (type === "pageshow") {
            this.#isPageLeft = false;
            this.#skipBackoff();
        }
        else if (type === "visibilitychange" && document.visibilityState !== "visible") {
            this.#hiddenAt = Date.now();
        }
        else if (type === "online" || Date.now() - this.#hiddenAt > SLEEP_MIN_MS) {
            this.connectNow();
        }
        else {
            this.#skipBackoff();
        }
    };
    #skipBackoff() {
        this.#attempt = 0;
        this.#endWait();
    }
    /** Ends the session now. Unless it was replaced, the client reconnects when SignalR reports that the connection has closed. */
    #drop(cause) {
        if (cause instanceof RefusedError && cause.code === "Replaced") {
            this.#observer.replaced(cause);
            return;
        }
        this.#endPhase();
        if (this.#hub && isOpen(this.#hub)) {
            Object.assign(this.#closing, { cause });
            void this.#hub.stop();
        }
    }
    #connected(hub) {
        // The connection may have failed again before this continuation ran.
        if (!isOpen(hub)) {
            return;
        }
        this.#endPhase();
        this.#closing = {};
        const session = (this.session = new Session(hub, this.#buildHub === undefined, this.phase, cause => this.#drop(cause)));
        // Without this, the server closes the connection instead of sending a notice, from which the client recovers too.
        session.invoke("EnablePresenceNotices").then(() => (session.isStandardHub = true), () => { });
        // Without this, as on servers before 0.5, a slow topic delays the others.
        session.invoke("EnableConcurrentPresenceCalls").catch(() => { });
        this.#observer.sessionStarted(session);
    }
    /** @param isClosed Whether SignalR has stopped reconnecting by itself. */
    #lost(reported, { isClosed }) {
        const { notice, isForToken = false } = this.#closing;
        const cause = reported ?? this.#closing.cause;
        this.#closing = {};
        if (this.#stopping) {
            return;
        }
        const phase = this.#endPhase();
        if (!this.isStarted || phase.aborted) {
            return;
        }
        if (notice) {
            this.#signedOut = notice.code === "Unauthenticated" ? notice : undefined;
        }
        if (isClosed) {
            void this.#connectLater(phase, isForToken && this.#attempt === 0 ? 0 : Math.random());
        }
        if (!this.#isPageLeft) {
            const error = notice ? new RefusedError(cause?.message ?? notice.reason, { cause, code: notice.code }) : this.#explain(cause);
            this.#observer.failed(error, isForToken);
        }
    }
    #explain(cause) {
        return this.#signedOut ? new RefusedError(this.#signedOut.reason, { cause, code: this.#signedOut.code }) : cause;
    }
    /** Returns the signal of the next phase, which is already aborted if a listener has stopped the client. */
    #endPhase() {
        const { session } = this;
        this.session = undefined;
        this.#phase.abort();
        const { signal } = (this.#phase = new AbortController());
        if (session) {
            if (performance.now() - session.startedAt > STABLE_AFTER_MS) {
                this.#signedOut = undefined;
                this.#attempt = 0;
            }
            this.#observer.sessionEnded();
        }
        return signal;
    }
    /** @param jitter The fraction of the backoff to wait for. */
    async #connectLater(phase, jitter) {
        do {
            await this.#wait(phase, jitter);
        } while (this.#isPageLeft && !phase.aborted);
        // The wait may have been ended from `onDisconnected`. Let SignalR finish cleaning up the old connection first.
        await undefined;
        await this.#connect(phase);
    }
    async #connect(phase) {
        try {
            if (this.#stopping) {
                await this.#stopping;
            }
            const hub = this.#hub ?? (await this.#buildHub());
            if (phase.aborted) {
                return;
            }
            if (!this.#hub) {
                this.use(hub);
            }
            // The application may have started the hub. Await in that case too, so that `onConnected` can be set after `start`.
            await (isOpen(hub) ? undefined : hub.start());
            if (!phase.aborted) {
                this.#connected(hub);
            }
        }
        catch (error) {
            if (!this.#hub) {
                // SignalR logs the failures of a connection that could be built.
                console.error(error);
            }
            if (!phase.aborted && !this.#isPageLeft) {
                this.#observer.failed(this.#explain(asError(error)), false);
            }
            // The wait begins after the callback, or a callback that always calls `connectNow` would cause a tight loop.
            if (!phase.aborted) {
                void this.#connectLater(phase, Math.random());
            }
        }
    }
    #wait(phase, jitter) {
        return new Promise(resolve => {
            const end = () => {
                clearTimeout(timer);
                phase.removeEventListener("abort", end);
                this.#endWait = () => { };
                resolve();
            };
            const timer = this.#isPageLeft ? undefined : setTimeout(end, retryDelay(this.#attempt++, jitter));
            phase.addEventListener("abort", end);
            this.#endWait = end;
        });
    }
}
