import { hasSignedUrl } from "./client-identity.js";
import { ConnectionLostError } from "./connection-lost-error.js";
import { onDeadline } from "./deadline.js";
import { RefusedError } from "./refused-error.js";
import { retryDelay } from "./retry-delay.js";
import { asError, isOpen, PROBE_METHOD, Session } from "./session.js";
import { hasPendingCalls } from "./signalr.js";
// The backoff resets after a connection has lasted this long, so a server that closes every connection causes no tight loop. With a longer
// time, a quick rolling restart would keep clients away for longer than the leave grace.
const STABLE_AFTER_MS = 1000;
// A busy server can take seconds to reject a connection.
const REJECTION_MS_MAX = 15_000;
// SignalR needs 30 seconds to detect a dead connection. Our check gets more time if it may have to wait behind earlier calls.
const CHECK_TIMEOUT_MS = 4000;
const BUSY_CHECK_TIMEOUT_MS = 10_000;
const STOP_TIMEOUT_MS = 2000;
// A page that was hidden for this long may have been suspended, so its connection is checked even if that could cancel a slow call.
const SLEEP_MIN_MS = 30_000;
const PAGE_EVENTS = ["pagehide", "pageshow", "visibilitychange", "online"];
/** Keeps a SignalR connection open from `start` to `stop`. It knows nothing about subscriptions. */
export class Connection {
    /** Undefined while disconnected. */
    session;
    isStarted = false;
    #observer;
    #identity;
    #log;
    #askedToMove = new WeakSet();
    #hub;
    // The open connection that has sent `presence_login`.
    #loginHub;
    // The second connection of a move: first the next one, and then the previous one.
    #otherHub;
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
    constructor(identity, log, observer) {
        this.#identity = identity;
        this.#log = log;
        this.#observer = observer;
    }
    /** Whether the client is connected to a node that is draining, and can open a second connection. */
    get isAskedToMove() {
        return this.session !== undefined && this.#buildHub !== undefined && this.#askedToMove.has(this.session.hub);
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
        this.#handleEventsOf(hub);
    }
    /** Opens a second connection, and waits until its hub responds to calls. The current session is not affected. */
    async openNext() {
        const { phase } = this;
        const hub = await this.#buildHub();
        try {
            if (!phase.aborted) {
                this.#handleEventsOf((this.#otherHub = hub));
                await this.#open(hub);
            }
            if (phase.aborted || !(await this.#responds(hub, BUSY_CHECK_TIMEOUT_MS))) {
                throw new Error("The new connection was closed, or did not respond.");
            }
            return hub;
        }
        catch (error) {
            this.closeOther();
            throw error;
        }
    }
    /** Starts a session on the result of `openNext`. The previous connection stays open until `closeOther` is called. */
    switchTo(next) {
        const previous = this.#hub;
        [this.#hub, this.#otherHub] = [next, undefined];
        const session = this.#beginSession(next);
        this.#otherHub = previous;
        return session;
    }
    /** Closes the connection of a move that is not the current one. */
    closeOther() {
        this.#otherHub?.stop().catch(() => { });
        this.#otherHub = undefined;
    }
    start() {
        this.#identity.beginLogin();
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
            const timeout = hasPendingCalls(session.hub) ? BUSY_CHECK_TIMEOUT_MS : CHECK_TIMEOUT_MS;
            void this.#responds(session.hub, timeout).then(isAlive => isAlive || session.ended.aborted || this.drop());
        }
    }
    /** Replaces the connection, so that the server authenticates the client again. */
    reconnectForToken() {
        this.#closing.isForToken = true;
        this.drop();
    }
    /** Calls a hub method once. Rejects with a `ConnectionLostError` or a `RefusedError`. */
    invoke(method, ...args) {
        return this.session?.invoke(method, ...args) ?? Promise.reject(new ConnectionLostError("The client is not connected."));
    }
    /** Ends the session now. Unless it was replaced, the client reconnects when SignalR reports that the connection has closed. */
    drop(cause) {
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
    #handleEventsOf(hub) {
        const ifCurrent = (handler) => (...args) => void (hub === this.#hub && handler(...args));
        const events = {
            on: (name, handler) => hub.on(name, ifCurrent(handler)),
            onPrevious: (name, handler) => hub.on(name, (...args) => void (hub === this.#otherHub && handler(...args))),
        };
        events.on("presence_closing", (notice) => {
            // A server before 0.5 takes the second connection of a move for another login.
            if (notice.code === "Replaced" && this.isAskedToMove && this.#otherHub && isOpen(this.#otherHub)) {
                return;
            }
            this.#closing = { notice, isForToken: notice.code === "TokenExpired" };
            if (notice.code === "Replaced" && this.isStarted && !this.#stopping) {
                this.drop(RefusedError.fromNotice(notice));
            }
        });
        hub.on("presence_login", (place) => {
            if (!this.#stopping) {
                [this.#identity.place, this.#loginHub] = [place, hub];
            }
        });
        hub.on("presence_move", () => {
            this.#askedToMove.add(hub);
            this.#observer.askedToMove();
        });
        hub.onreconnecting(error => {
            if (this.isStarted) {
                this.#identity.addTo(hub, { canMove: false });
            }
            this.#lost(error, { isClosed: false });
        });
        hub.onreconnected(() => this.#connected(hub));
        hub.onclose(ifCurrent(error => {
            this.#identity.removeFrom(hub);
            this.#lost(error, { isClosed: true });
        }));
        this.#observer.hubCreated(hub, events);
    }
    #open(hub) {
        this.#askedToMove.delete(hub);
        this.#identity.addTo(hub, { canMove: this.#buildHub !== undefined });
        return hub.start();
    }
    #responds(hub, timeoutMs) {
        return new Promise(resolve => {
            const cancel = onDeadline(timeoutMs, this.phase, () => resolve(false));
            void hub.invoke(PROBE_METHOD).then(() => true, error => RefusedError.isAnswer(error, PROBE_METHOD)).then(resolve).then(cancel);
        });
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
        else if (type === "online" || Date.now() - this.#hiddenAt > SLEEP_MIN_MS || !this.#mayRunApplicationCall) {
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
    get #mayRunApplicationCall() {
        return !this.#buildHub && this.session !== undefined && hasPendingCalls(this.session.hub);
    }
    #connected(hub, { wasOpen = false } = {}) {
        // The connection may have failed again before this continuation ran.
        if (isOpen(hub)) {
            if (wasOpen || hasSignedUrl(hub)) {
                hub.invoke("IdentifyPresenceClient", this.#identity.nextAttempt()).catch(() => { });
            }
            this.#beginSession(hub);
        }
    }
    #beginSession(hub) {
        this.#endPhase();
        this.#closing = {};
        const session = (this.session = new Session(hub, this.#buildHub === undefined, this.phase, cause => this.drop(cause)));
        // A server before 0.5 gives the login a new place without reporting it. With the old one, the client would replace itself.
        session.onJoined = () => (this.#identity.place = hub === this.#loginHub ? this.#identity.place : undefined);
        // Without this, the server closes the connection instead of sending a notice, from which the client recovers too.
        session.invoke("EnablePresenceNotices").then(() => (session.isStandardHub = true), () => { });
        // Without this, as on servers before 0.5, a slow topic delays the others.
        session.invoke("EnableConcurrentPresenceCalls").catch(() => { });
        this.#observer.sessionStarted(session);
        return session;
    }
    /** @param isClosed Whether SignalR has stopped reconnecting by itself. */
    #lost(reported, { isClosed }) {
        const { notice, isForToken = false } = this.#closing;
        const cause = reported ?? this.#closing.cause;
        this.#closing = {};
        this.#loginHub = undefined;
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
        this.closeOther();
        const { signal } = (this.#phase = new AbortController());
        if (session) {
            const lasted = performance.now() - session.startedAt;
            if (lasted > (session.hasAcceptedCall ? STABLE_AFTER_MS : REJECTION_MS_MAX)) {
                this.#signedOut = undefined;
            }
            if (lasted > STABLE_AFTER_MS) {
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
            // Await even if the application has started the hub, so that `onConnected` can be set after `start`.
            const wasOpen = isOpen(hub);
            await (wasOpen ? undefined : this.#open(hub));
            if (!phase.aborted) {
                this.#connected(hub, { wasOpen });
            }
        }
        catch (error) {
            if (!this.#hub) {
                this.#log.errorOnce(asError(error));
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
