import type { RefusedError } from "../common/refused-error.js";
import { policyOf } from "../connections/error-policy.js";
import { retryDelay } from "../connections/retry-delay.js";
import type { Session } from "../connections/session.js";
import { ListTooLargeError } from "./list-too-large-error.js";

// An "unauthorized" call is tried with this many new tokens; then the user is assumed to have no access. "unauthenticated" has no limit.
const TOKEN_REQUESTS_MAX = 4;

/** The loop that makes the hub calls. `session` is the open connection, and `run` makes the calls that are due. */
export interface RetryContext {
  readonly session: Session | undefined;
  run(): void;

  /** Asks for new credentials; false if it did not. `wasAllowed`: an earlier connection had access, so they may just have expired. */
  requestToken(wasAllowed: boolean): boolean;
}

/** The last error of one kind of call, such as the join of a topic, and when that call may be made again. */
export class Retry {
  /** Stays set during later attempts, until one succeeds. */
  error: RefusedError | undefined;
  isDue = true;

  /** Whether the page can do without the call. A denial then asks for no new token, which could reconnect the client. */
  isOptional = false;
  readonly #context: RetryContext;
  #failures = 0;
  #tokenRequests = 0;
  #acceptedOn: Session | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(context: RetryContext) {
    this.#context = context;
  }

  /** The server accepted the call. */
  accepted(): void {
    this.clear();
    this.#acceptedOn = this.#context.session;
  }

  /** The call is no longer needed. */
  clear(): void {
    this.restart();
    this.error = undefined;
    this.#tokenRequests = 0;
  }

  /** Allows the call now, because the request, the token or the connection has changed. */
  restart(): void {
    clearTimeout(this.#timer);
    this.isDue = true;
    this.#failures = 0;
  }

  /** The server rejected the call. */
  rejected(error: RefusedError): void {
    const policy = policyOf(error);
    clearTimeout(this.#timer);
    this.error = error;
    this.isDue = false;
    if (policy !== "final" || error instanceof ListTooLargeError) {
      const delay = error instanceof ListTooLargeError ? error.retryAfterMs : retryDelay(this.#failures++, Math.random());
      this.#timer = setTimeout(() => {
        this.isDue = true;
        this.#context.run();
      }, delay);
    }

    const mayGainAccess = !this.isOptional && this.#tokenRequests < TOKEN_REQUESTS_MAX;
    const needsToken = policy === "unauthenticated" || (policy === "unauthorized" && mayGainAccess);
    if (needsToken && this.#context.requestToken(this.#acceptedOn !== undefined && this.#acceptedOn !== this.#context.session)) {
      this.#tokenRequests++;
    }
  }

  /** The server withdrew access while the token was valid, so only a missing or expired token is a reason to get another. */
  revoked(error: RefusedError): void {
    this.#tokenRequests = Infinity;
    this.rejected(error);
  }
}

export const statusAfter = (error: RefusedError): "failed" | "retrying" => (policyOf(error) === "final" ? "failed" : "retrying");
