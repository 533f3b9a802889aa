import { TIMER_MAX_MS } from "../common/deadline.js";
import { RefusedError } from "../common/refused-error.js";
import type { AbortableTokenCallback } from "../common/types.js";
import type { Connection } from "./connection.js";
import { policyOf } from "./error-policy.js";
import { retryDelay } from "./retry-delay.js";
import { asError, type Session } from "./session.js";
import { callTokenCallback, TokenSource } from "./token-source.js";

const RENEW_AHEAD_MAX_MS = 60_000;
const RENEW_INTERVAL_MIN_MS = 1000;

// Backoff for request(). A new token may not help a rejected subscription, so a few attempts are spread over more than a minute.
const REQUEST_PAUSE_MIN_MS = 2000;
const REQUEST_PAUSE_MAX_MS = 60_000;
const REQUEST_PAUSE_GROWTH = 8;

/** Whether a renewal reconnects if the server has accepted no new token on the open connection. Timed renewals use "never". */
type Reconnect = "never" | "ifTokenChanged" | "always";

export interface RenewalObserver {
  renewed(): void;

  /** @param error Undefined if the attempt succeeded, or found nothing to do. */
  attempted(error: Error | undefined): void;
}

/**
 * Calls the application's token callback, and replaces the token of the session (the open connection) before it expires, or on demand.
 * SignalR fetches a token for each connection attempt, and a renewal sends a new one over the open session. A shared session is one that
 * the application has built and also uses. Its HTTP requests keep their token until one gets 401, and SignalR fetches another.
 */
export class TokenRenewal {
  readonly #connection: Connection;
  readonly #observer: RenewalObserver;
  readonly #passesSignal: boolean; // Whether the callback receives an AbortSignal.
  #source: TokenSource | undefined; // Undefined if the application has no token callback.

  // `#current` is the token that the server has; empty if there is none, and undefined if the application started the connection.
  #current: string | undefined;
  #attempted: string | undefined; // The token of the latest connection attempt.
  #isOutdated = false;
  #prefetched: string | undefined; // One that the open session could not accept, kept for the next. Timed renewals stop meanwhile.

  // By performance.now(). Infinity if the token does not expire or the server cannot say; undefined until the server has responded.
  #expiresAt: number | undefined;
  #canRenew = true;
  #failures = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  // Renewals run one at a time, so that an older token cannot replace a newer one. Callers share the one that has not started yet.
  #last: Promise<unknown> = Promise.resolve();
  #queued: { reconnect: Reconnect; done: Promise<void> } | undefined;
  #renewingSession: Session | undefined;
  #requestedAt = -Infinity;
  #requestPause = REQUEST_PAUSE_MIN_MS;

  constructor(connection: Connection, passesSignal: boolean, observer: RenewalObserver) {
    this.#passesSignal = passesSignal;
    this.#connection = connection;
    this.#observer = observer;
  }

  /** Whether a newer token than `#attempted` was requested or accepted. A session that starts with the older one renews it at once. */
  get isAttemptOutdated(): boolean {
    return this.#isOutdated && this.#source !== undefined;
  }

  /** Whether the token of the open connection is being replaced, which may end that connection. */
  get isRenewing(): boolean {
    return this.#queued !== undefined || this.#renewingSession?.ended.aborted === false;
  }

  /** Adopts the application's callback, and returns the one that SignalR calls to connect. */
  wrap(callback: AbortableTokenCallback): () => Promise<string> {
    const source = (this.#source ??= new TokenSource(signal => callTokenCallback(callback, this.#passesSignal ? signal : undefined)));
    return async () => {
      // On an open shared session, SignalR wants the token for an HTTP request or a stateful reconnect, so it is not a connection attempt.
      const { session, phase } = this.#connection;
      if (session?.isShared) {
        return source.fetch(phase);
      }

      this.#isOutdated = false;
      return (this.#attempted = (session ? undefined : this.#prefetched) ?? (await source.fetch(phase)));
    };
  }

  sessionStarted(session: Session): void {
    this.#current = this.#attempted;
    this.discardPrefetched();
    this.#canRenew = true;
    this.#failures = 0;
    this.#expiresAt = this.#source && this.#current !== "" ? undefined : Infinity;
    if (this.isAttemptOutdated) {
      void this.#enqueue(session, "ifTokenChanged");
    } else if (this.#expiresAt === undefined) {
      // Only asks when the token expires, to schedule the first renewal.
      void this.#attempt(session, () => this.#send(session, null)).catch(() => {});
    }
  }

  sessionEnded(): void {
    clearTimeout(this.#timer);

    // A renewal that is still queued was requested after the prefetched token was fetched.
    if (this.#queued) {
      this.discardPrefetched();
    }

    this.#queued = undefined;
  }

  discardPrefetched(): void {
    this.#prefetched = undefined;
  }

  /** The user or their permissions may have changed, so tokens that were requested earlier must not be used. */
  discardUnused(): void {
    this.discardPrefetched();
    this.#source?.discardLateTokens();
  }

  /** Renews now. With `includingCookie`, a client without a token reconnects, because only a new connection can send a new cookie. */
  async renew({ includingCookie }: { includingCookie: boolean }): Promise<void> {
    const { session } = this.#connection;
    this.discardUnused();
    this.#isOutdated = true;
    if (!session) {
      this.#connection.connectNow();
    } else if (this.#source) {
      await this.#enqueue(session, includingCookie && this.#current === "" ? "always" : "ifTokenChanged");
    } else if (includingCookie) {
      this.#connection.reconnectForToken();
    }
  }

  /**
   * Gets new credentials for a rejected subscription. Returns false if that cannot help, or was tried too recently.
   * @param wasAllowed Whether an earlier connection had access, which suggests that this one was opened with expired credentials.
   */
  request(session: Session, wasAllowed: boolean): boolean {
    const elapsed = performance.now() - this.#requestedAt;
    if (elapsed < this.#requestPause || !(this.#source || wasAllowed)) {
      return false;
    }

    this.#requestedAt = performance.now();
    this.#requestPause =
      elapsed > 2 * REQUEST_PAUSE_MAX_MS ? REQUEST_PAUSE_MIN_MS : Math.min(REQUEST_PAUSE_GROWTH * this.#requestPause, REQUEST_PAUSE_MAX_MS);
    if (this.#source) {
      void this.#enqueue(session, wasAllowed ? "always" : "ifTokenChanged");
    } else {
      this.#connection.reconnectForToken();
    }

    return true;
  }

  #enqueue(session: Session, reconnect: Reconnect): Promise<void> {
    if (!this.#queued) {
      const done = this.#last.then(async () => {
        if (this.#queued === queued) {
          this.#queued = undefined;
          this.#renewingSession = session;
          const replace = () => this.#replaceToken(session, queued.reconnect).finally(() => (this.#renewingSession = undefined));
          await this.#attempt(session, replace);
        }
      });
      const queued: { reconnect: Reconnect; done: Promise<void> } = { reconnect, done };
      this.#queued = queued;

      // A failure must not block later renewals. The observer has received the error.
      this.#last = done.catch(() => {});
    } else if (this.#queued.reconnect === "never") {
      this.#queued.reconnect = reconnect;
    }

    return this.#queued.done;
  }

  /** Runs the action, reports its outcome and schedules the next renewal. An ended session needs neither: the next one gets a token. */
  async #attempt(session: Session, action: () => Promise<unknown>): Promise<void> {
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

  #schedule(session: Session): void {
    clearTimeout(this.#timer);
    const remaining = (this.#expiresAt ?? Infinity) - performance.now();

    // If the connection has outlived its token, the server does not enforce the expiry, and there is no hurry.
    const untilRenewal = remaining < 0 ? RENEW_AHEAD_MAX_MS : remaining - Math.min(RENEW_AHEAD_MAX_MS, (remaining * 2) / 3);
    const delay = Math.min(untilRenewal, this.#failures > 0 ? retryDelay(this.#failures, Math.random()) : Infinity);
    if (delay < Infinity && this.#prefetched === undefined) {
      this.#timer = setTimeout(() => void this.#enqueue(session, "never"), Math.min(Math.max(delay, RENEW_INTERVAL_MIN_MS), TIMER_MAX_MS));
    }
  }

  async #replaceToken(session: Session, reconnect: Reconnect): Promise<void> {
    const token = await this.#source!.fetch(session.ended);
    const isChanged = token !== this.#current;
    const isAccepted = isChanged && token !== "" && this.#canRenew && (await this.#send(session, token));
    if (session.ended.aborted) {
      return;
    }

    if (isAccepted) {
      // The open connection now has a newer token than the latest connection attempt had.
      this.#current = token;
      this.#isOutdated = true;
      this.discardPrefetched();
      this.#observer.renewed();
      return;
    }

    this.#prefetched = isChanged && token !== "" ? token : undefined;
    if (reconnect === "always" || (reconnect === "ifTokenChanged" && isChanged)) {
      this.#connection.reconnectForToken();
    } else if (this.#expiresAt === undefined) {
      await this.#send(session, null);
    }
  }

  /**
   * Returns false if this connection cannot renew its token.
   * @param token Null only asks when the current token expires.
   */
  async #send(session: Session, token: string | null): Promise<boolean> {
    try {
      const seconds = await session.invoke<number | null>("RenewPresenceToken", token);
      this.#expiresAt = performance.now() + (seconds ?? Infinity) * 1000;
      return true;
    } catch (error) {
      RefusedError.rethrowUnless(error, refusal => policyOf(refusal) === "final");
      this.#canRenew = false;
      this.#expiresAt ??= Infinity;
      return false;
    }
  }
}
