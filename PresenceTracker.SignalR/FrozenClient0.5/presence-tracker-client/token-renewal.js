import { policyOf } from "./error-policy.js";
import { RefusedError } from "./refused-error.js";
import { retryDelay } from "./retry-delay.js";
import { asError } from "./session.js";
import { setHttpToken } from "./signalr.js";
import { callTokenCallback, TokenSource } from "./token-source.js";
const RENEW_AHEAD_MAX_MS = 60_000;
const RENEW_INTERVAL_MIN_MS = 1000;
// A longer delay overflows setTimeout, which then fires immediately.
const TIMER_MAX_MS = 2 ** 31 - 1;
// A new token may not help a rejected subscription. These pauses spread a few attempts over more than a minute.
const REQUEST_PAUSE_MIN_MS = 2000;
const REQUEST_PAUSE_MAX_MS = 60_000;
const REQUEST_PAUSE_GROWTH = 8;
/** Calls the application's token callback, and replaces the token of the open connection before it expires. */
export class TokenRenewal {
    #connection;
    #observer;
    #passesSignal;
    #source;
    // The token that the server has; empty if there is none, and undefined if the application started the connection.
    #current;
    // The token of the latest connection attempt.
    #attempted;
    #isOutdated = false;
    // A token for the next connection, because the open one could not accept it.
    #prefetched;
    // By performance.now(). Infinity if the token does not expire or the server cannot say; undefined until the server has responded.
    #expiresAt;
    #canRenew = true;
    #failures = 0;
    #timer;
    // Renewals run one at a time, so that an older token cannot replace a newer one. Callers share the one that has not started yet.
    #last = Promise.resolve();
    #queued;
    #requestedAt = -Infinity;
    #requestPause = REQUEST_PAUSE_MIN_MS;
    constructor(connection, passesSignal, observer) {
        this.#passesSignal = passesSignal;
        this.#connection = connection;
        this.#observer = observer;
    }
    /** Whether the token of the latest connection attempt is older than one that was requested or accepted since. */
    get isAttemptOutdated() {
        return this.#isOutdated && this.#source !== undefined;
    }
    /** Adopts the application's callback, and returns the one that SignalR calls to connect. */
    wrap(hub, callback) {
        const source = (this.#source ??= new TokenSource(signal => callTokenCallback(callback, this.#passesSignal ? signal : undefined)));
        return async () => {
            // SignalR also needs tokens for HTTP requests and stateful reconnects. The next renewal must still send such a token.
            const { session, phase } = this.#connection;
            if (session?.hub === hub) {
                return source.fetch(phase);
            }
            this.#isOutdated = false;
            return (this.#attempted = (session ? undefined : this.#prefetched) ?? (await source.fetch(phase)));
        };
    }
    sessionStarted(session) {
        this.#current = this.#attempted;
        this.discardPrefetched();
        this.#canRenew = true;
        this.#failures = 0;
        this.#expiresAt = this.#source && this.#current !== "" ? undefined : Infinity;
        if (this.isAttemptOutdated) {
            void this.#enqueue(session, "ifTokenChanged");
        }
        else if (this.#expiresAt === undefined) {
            void this.#attempt(session, () => this.#send(session, null)).catch(() => { });
        }
    }
    sessionEnded() {
        clearTimeout(this.#timer);
        // A renewal that is still queued was requested after the prefetched token was fetched.
        if (this.#queued) {
            this.discardPrefetched();
        }
        this.#queued = undefined;
    }
    discardPrefetched() {
        this.#prefetched = undefined;
    }
    /** The user or their permissions may have changed, so tokens that were requested earlier must not be used. */
    discardUnused() {
        this.discardPrefetched();
        this.#source?.discardLateTokens();
    }
    /**
     * Renews now.
     * @param includingCookie Whether to reconnect if the client has no token, because only a new connection can send a new cookie.
     */
    async renew({ includingCookie }) {
        const { session } = this.#connection;
        this.discardUnused();
        this.#isOutdated = true;
        if (!session) {
            this.#connection.connectNow();
        }
        else if (this.#source) {
            await this.#enqueue(session, includingCookie && this.#current === "" ? "always" : "ifTokenChanged");
        }
        else if (includingCookie) {
            this.#connection.reconnectForToken();
        }
    }
    /**
     * Gets new credentials for a rejected subscription. Returns false if that cannot help, or was tried too recently.
     * @param wasAllowed Whether an earlier connection had access, which suggests that this one was opened with expired credentials.
     */
    request(session, wasAllowed) {
        const elapsed = performance.now() - this.#requestedAt;
        if (elapsed < this.#requestPause || !(this.#source || wasAllowed)) {
            return false;
        }
        this.#requestedAt = performance.now();
        this.#requestPause =
            elapsed > 2 * REQUEST_PAUSE_MAX_MS ? REQUEST_PAUSE_MIN_MS : Math.min(REQUEST_PAUSE_GROWTH * this.#requestPause, REQUEST_PAUSE_MAX_MS);
        if (this.#source) {
            void this.#enqueue(session, wasAllowed ? "always" : "ifTokenChanged");
        }
        else {
            this.#connection.reconnectForToken();
        }
        return true;
    }
    #enqueue(session, reconnect) {
        if (!this.#queued) {
            const done = this.#last.then(async () => {
                if (this.#queued === queued) {
                    this.#queued = undefined;
                    await this.#attempt(session, () => this.#replaceToken(session, queued.reconnect));
                }
            });
            const queued = { reconnect, done };
            this.#queued = queued;
            // The observer has received the error.
            this.#last = done.catch(() => { });
        }
        else if (this.#queued.reconnect === "never") {
            this.#queued.reconnect = reconnect;
        }
        return this.#queued.done;
    }
    /** Reports a failure of the action, and schedules the next renewal. If the session ends, the next connection gets a new token anyway. */
    async #attempt(session, action) {
        clearTimeout(this.#timer);
        const error = await action().then(() => undefined, asError);
        if (!session.ended.aborted) {
            this.#failures = error ? this.#failures + 1 : 0;
            this.#schedule(session);
            this.#observer.attempted(error);
            if (error) {
                throw error;
            }
        }
    }
    #schedule(session) {
        clearTimeout(this.#timer);
        const remaining = (this.#expiresAt ?? Infinity) - performance.now();
        // If the connection has outlived its token, the server does not enforce the expiry, and there is no hurry.
        const untilRenewal = remaining < 0 ? RENEW_AHEAD_MAX_MS : remaining - Math.min(RENEW_AHEAD_MAX_MS, (remaining * 2) / 3);
        const delay = Math.min(untilRenewal, this.#failures > 0 ? retryDelay(this.#failures, Math.random()) : Infinity);
        if (delay < Infinity && this.#prefetched === undefined) {
            this.#timer = setTimeout(() => void this.#enqueue(session, "never"), Math.min(Math.max(delay, RENEW_INTERVAL_MIN_MS), TIMER_MAX_MS));
        }
    }
    async #replaceToken(session, reconnect) {
        const token = await this.#source.fetch(session.ended);
        const isChanged = token !== this.#current;
        const isAccepted = isChanged && token !== "" && this.#canRenew && (await this.#send(session, token));
        if (session.ended.aborted) {
            return;
        }
        if (isAccepted) {
            this.#current = token;
            this.#isOutdated = true;
            setHttpToken(session.hub, token);
            this.discardPrefetched();
            this.#observer.renewed();
            return;
        }
        this.#prefetched = isChanged && token !== "" ? token : undefined;
        if (reconnect === "always" || (reconnect === "ifTokenChanged" && isChanged)) {
            this.#connection.reconnectForToken();
        }
        else if (this.#expiresAt === undefined) {
            await this.#send(session, null);
        }
    }
    /**
     * Returns false if this connection cannot renew its token.
     * @param token Null only asks when the current token expires.
     */
    async #send(session, token) {
        try {
            const seconds = await session.invoke("RenewPresenceToken", token);
            this.#expiresAt = performance.now() + (seconds ?? Infinity) * 1000;
            return true;
        }
        catch (error) {
            if (!(error instanceof RefusedError) || policyOf(error) !== "final") {
                throw error;
            }
            this.#canRenew = false;
            this.#expiresAt ??= Infinity;
            return false;
        }
    }
}
