import { ConnectionLostError } from "./connection-lost-error.js";
import { FriendsList } from "./friends-list.js";
import { RefusedError } from "./refused-error.js";
import { reported } from "./reported.js";
import { retryDelay } from "./retry-delay.js";
// SignalR closes the connection if a message exceeds 32 KiB with its envelope, and a retry would close the next one too.
const CALL_BYTES_MAX = 32_000;
// The backoff resets after a connection has lasted this long, so a server that closes every connection causes no tight loop. With a longer
// time, a quick rolling restart would keep clients away for longer than the leave grace.
const STABLE_AFTER_MS = 1000;
// SignalR needs 30 seconds to detect a dead connection. Our check cannot be much shorter, because it waits behind earlier calls.
const CHECK_TIMEOUT_MS = 10_000;
// A page that was hidden for this long may have been suspended, so its connection is checked.
const SLEEP_MIN_MS = 30_000;
// Reconnecting for a new token interrupts all topics and may not help. These pauses spread a few attempts over more than a minute.
const SIGN_IN_PAUSE_MIN_MS = 2000;
const SIGN_IN_PAUSE_MAX_MS = 60_000;
const SIGN_IN_PAUSE_GROWTH = 8;
const PAGE_EVENTS = ["pagehide", "pageshow", "visibilitychange", "online"];
// SignalR rejects with strings too.
const asError = (error) => (error instanceof Error ? error : new Error(String(error)));
/**
 * Maintains a connection to a presence hub. If the connection fails, the client reconnects until you call `stop`, and rejoins every topic
 * with its latest meta.
 */
export class PresenceClient {
    /** Tracks which of a list of keys are online, in any topic. */
    friends = new FriendsList(this);
    #hub;
    // By topic: the active subscription, followed by any that joined while it was leaving.
    #presences = new Map();
    #onConnected = () => { };
    #onDisconnected = () => { };
    #isWanted = false;
    // Stands for the current connection, or the current series of connection attempts. Aborted when that ends.
    #lifetime = new AbortController();
    #isConnected = false;
    #connectedAt = 0;
    // Why this client closed the connection itself.
    #closeCause;
    // Why the server is about to close the connection.
    #closing;
    // Skips the delay before the next connection attempt, if there is one.
    #endWait = () => { };
    #attempt = 0;
    // A page in the back/forward cache must not reconnect, or a user who has left would be listed.
    #isPageLeft = false;
    // Uses Date.now(), because performance.now() pauses while most devices sleep.
    #hiddenAt = Infinity;
    #signedInAt = -Infinity;
    #signInPause = SIGN_IN_PAUSE_MIN_MS;
    /** @param hub A SignalR connection, started or not. You can also use it for your own calls. It does not need `withAutomaticReconnect`. */
    constructor(hub) {
        this.#hub = hub;
        hub.on("presence_state", (topic, state) => this.#presences.get(topic)?.[0]?.takeState(state));
        hub.on("presence_diff", (topic, diff) => this.#presences.get(topic)?.[0]?.takeDiff(diff));
        hub.on("presence_count", (topic, { keys }) => this.#presences.get(topic)?.[0]?.takeCount(keys));
        hub.on("presence_message", (topic, message) => this.#presences.get(topic)?.[0]?.takeMessage(message));
        hub.on("keys_state", (online) => this.friends.takeState(online));
        hub.on("keys_diff", (diff) => this.friends.takeDiff(diff));
        hub.on("presence_missed", (topic) => this.#presences.get(topic)?.[0]?.takeMissed());
        hub.on("presence_ended", (topic, { code, reason }) => (topic === null ? this.friends : this.#presences.get(topic)?.[0])?.takeEnded(new RefusedError(reason, { code })));
        hub.on("presence_closing", (notice) => {
            this.#closing = notice;
        });
        hub.onreconnecting(error => this.#lost(error));
        hub.onreconnected(() => this.#connected());
        hub.onclose(error => this.#lost(error ?? this.#closeCause, { isClosed: true }));
    }
    /** Sets the callback for each successful connection. Topics are still being rejoined when it is called. */
    onConnected(callback) {
        this.#onConnected = reported(callback);
    }
    /**
     * Sets the callback for a lost connection and for each failed connection attempt. It is not called for `stop`. If the server closed the
     * connection for a reason such as an expired token or a ban, the error is a `RefusedError` with a `code`.
     */
    onDisconnected(callback) {
        this.#onDisconnected = reported(callback);
    }
    /** Starts connecting, and retries with backoff until it succeeds or you call `stop`. Failures are reported to `onDisconnected`. */
    start() {
        if (this.#isWanted) {
            throw new Error("The client was started before. Call stop() first.");
        }
        this.#isWanted = true;
        this.#isPageLeft = false;
        for (const event of PAGE_EVENTS) {
            globalThis.addEventListener?.(event, this.#pageChanged);
        }
        void this.#connect(this.#lifetime.signal);
    }
    /** Closes the connection. Presences stay listed until the leave grace ends; call `leave` first to remove one immediately. */
    async stop() {
        this.#isWanted = false;
        for (const event of PAGE_EVENTS) {
            globalThis.removeEventListener?.(event, this.#pageChanged);
        }
        this.#beginLifetime(false);
        for (const presence of [...this.#presences.values()].flat()) {
            presence.stop();
        }
        await this.#hub.stop();
    }
    /**
     * Reconnects immediately and resets the backoff. If the client is connected, checks that the server still responds. The client calls this
     * itself when the browser comes back online, or the page becomes visible after 30 seconds or more.
     */
    connectNow() {
        this.#hurry();
        if (this.#isConnected) {
            void this.#check(this.#lifetime.signal);
        }
    }
    /** Reconnects, because SignalR gets a new token only when it connects. Returns false if it has done so too recently. @internal */
    trySignIn() {
        const ago = performance.now() - this.#signedInAt;
        if (ago < this.#signInPause) {
            return false;
        }
        // After two minutes the pause starts again at its minimum.
        this.#signInPause =
            ago > 2 * SIGN_IN_PAUSE_MAX_MS ? SIGN_IN_PAUSE_MIN_MS : Math.min(SIGN_IN_PAUSE_GROWTH * this.#signInPause, SIGN_IN_PAUSE_MAX_MS);
        this.#signedInAt = performance.now();
        void this.#hub.stop();
        return true;
    }
    /** Identifies the current connection. @internal */
    get lifetime() {
        return this.#lifetime.signal;
    }
    /** @internal */
    get isConnected() {
        return this.#isConnected;
    }
    /**
     * Routes the topic's events to the presence, either now or once the previous one has left. A component may mount before the one that it
     * replaces has unmounted. @internal
     */
    claim(presence) {
        const others = (this.#presences.get(presence.topic) ?? []).filter(other => other !== presence);
        if (others.some(other => !other.hasLeft)) {
            throw new Error(`This client has another Presence that has joined ${presence.topic}. Leave it first.`);
        }
        this.#presences.set(presence.topic, [...others, presence]);
    }
    /** @internal */
    isActive(presence) {
        return this.#presences.get(presence.topic)?.[0] === presence;
    }
    /** @internal */
    release(presence) {
        const others = (this.#presences.get(presence.topic) ?? []).filter(other => other !== presence);
        if (others[0]) {
            this.#presences.set(presence.topic, others);
            others[0].connected();
        }
        else {
            this.#presences.delete(presence.topic);
        }
    }
    /** Rejects with a ConnectionLostError or a RefusedError. @internal */
    async invoke(method, ...args) {
        const bytes = new TextEncoder().encode(JSON.stringify(args)).length;
        if (bytes > CALL_BYTES_MAX) {
            throw new RefusedError(`The call has ${bytes} bytes. Allowed: at most ${CALL_BYTES_MAX}.`, { code: "TooLarge" });
        }
        const { signal } = this.#lifetime;
        const wasConnected = this.#isConnected;
        try {
            return await this.#hub.invoke(method, ...args);
        }
        catch (error) {
            if (signal.aborted || !this.#isHubConnected) {
                const message = wasConnected ? "The connection was lost before the server responded." : "The client is not connected.";
                throw new ConnectionLostError(message, { cause: error });
            }
            if (!RefusedError.isAnswer(error, method) || RefusedError.isOfNode(error)) {
                // The socket is closing, a request failed, or the node is stopping. The call is repeated on the next connection.
                this.#closeCause = asError(error);
                void this.#hub.stop();
                throw new ConnectionLostError("The connection failed, and the call was not executed.", { cause: error });
            }
            throw RefusedError.from(error);
        }
    }
    /**
     * Returns the error if the server rejects the call. It may still accept a join: only members may listen, or it is too old for messages.
     * @internal
     */
    async askForMessages(method, topic) {
        try {
            await this.invoke(method, topic);
            return undefined;
        }
        catch (error) {
            if (!(error instanceof RefusedError)) {
                throw error;
            }
            return error;
        }
    }
    /** An arrow function, so that the same listener can be removed. */
    #pageChanged = ({ type }) => {
        if (type === "pagehide") {
            this.#isPageLeft = true;
            void this.#hub.stop();
        }
        else if (type === "pageshow") {
            this.#isPageLeft = false;
            this.#hurry();
        }
        else if (type === "visibilitychange" && document.visibilityState !== "visible") {
            this.#hiddenAt = Date.now();
        }
        else if (type === "online" || Date.now() - this.#hiddenAt > SLEEP_MIN_MS) {
            this.connectNow();
        }
        else {
            this.#hurry();
        }
    };
    #hurry() {
        this.#attempt = 0;
        this.#endWait();
    }
    get #isHubConnected() {
        return this.#hub.state === "Connected";
    }
    async #check(ended) {
        const timer = setTimeout(() => ended.aborted || void this.#hub.stop(), CHECK_TIMEOUT_MS);
        try {
            // This call has no effect, and a rejection also proves that the server is alive.
            await this.#hub.invoke("UnlistenToTopic", "");
        }
        catch {
            // SignalR reports a closed connection itself.
        }
        clearTimeout(timer);
    }
    #connected() {
        // The connection may have failed again before this continuation ran.
        if (!this.#isHubConnected) {
            return;
        }
        this.#beginLifetime(true);
        // Without this, the server closes the connection instead of sending a notice. Servers before 0.3 reject the call.
        this.#hub.invoke("EnablePresenceNotices").catch(() => { });
        for (const presence of [...this.#presences.values()].flat()) {
            presence.connected();
        }
        this.friends.connected();
        this.#onConnected();
    }
    /** @param isClosed Whether SignalR has stopped reconnecting by itself. */
    #lost(cause, { isClosed = false } = {}) {
        const error = this.#closing ? new RefusedError(cause?.message ?? this.#closing.reason, { cause, code: this.#closing.code }) : cause;
        if (this.#isConnected && performance.now() - this.#connectedAt > STABLE_AFTER_MS) {
            this.#attempt = 0;
        }
        this.#beginLifetime(false);
        for (const presence of [...this.#presences.values()].flat()) {
            presence.disconnected();
        }
        if (!this.#isWanted) {
            return;
        }
        if (isClosed) {
            void this.#connectAgain(this.#lifetime.signal);
        }
        if (!this.#isPageLeft) {
            this.#onDisconnected(error);
        }
    }
    #beginLifetime(isConnected) {
        this.friends.disconnected();
        this.#lifetime.abort();
        this.#lifetime = new AbortController();
        this.#isConnected = isConnected;
        this.#closeCause = undefined;
        this.#closing = undefined;
        this.#connectedAt = performance.now();
    }
    async #connectAgain(stopped) {
        do {
            await this.#wait(stopped);
        } while (this.#isPageLeft && !stopped.aborted);
        // The wait may have been ended from `onDisconnected`. Let SignalR finish cleaning up the old connection first.
        await undefined;
        if (!stopped.aborted) {
            await this.#connect(stopped);
        }
    }
    async #connect(stopped) {
        try {
            // The application may have started the hub. Await in that case too, so that `onConnected` can be set after `start`.
            await (this.#isHubConnected ? undefined : this.#hub.start());
        }
        catch (error) {
            if (!stopped.aborted) {
                // The wait begins after the callback, or a callback that always calls `connectNow` would cause a tight loop.
                if (!this.#isPageLeft) {
                    this.#onDisconnected(asError(error));
                }
                void this.#connectAgain(stopped);
            }
            return;
        }
        if (!stopped.aborted) {
            this.#connected();
        }
    }
    /** Waits before another attempt. */
    #wait(stopped) {
        return new Promise(resolve => {
            const end = () => {
                clearTimeout(timer);
                stopped.removeEventListener("abort", end);
                this.#endWait = () => { };
                resolve();
            };
            const timer = this.#isPageLeft ? undefined : setTimeout(end, retryDelay(this.#attempt++, Math.random()));
            stopped.addEventListener("abort", end);
            this.#endWait = end;
        });
    }
}
