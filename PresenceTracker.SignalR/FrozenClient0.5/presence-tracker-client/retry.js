import { policyOf } from "./error-policy.js";
import { retryDelay } from "./retry-delay.js";
// After this many new tokens, the client assumes that the user has no access.
const TOKEN_REQUESTS_MAX = 4;
/** The last error of one kind of call, such as the join of a topic, and when that call may be made again. */
export class Retry {
    /** Stays set during later attempts, until one succeeds. */
    error;
    isDue = true;
    #context;
    #failures = 0;
    #tokenRequests = 0;
    #acceptedOn;
    #timer;
    constructor(context) {
        this.#context = context;
    }
    /** The server accepted the call. */
    accepted() {
        this.clear();
        this.#acceptedOn = this.#context.session;
    }
    /** The call is no longer needed. */
    clear() {
        this.restart();
        this.error = undefined;
        this.#tokenRequests = 0;
    }
    /** Allows the call now, because the request, the token or the connection has changed. */
    restart() {
        clearTimeout(this.#timer);
        this.isDue = true;
        this.#failures = 0;
    }
    /** The server rejected the call. */
    rejected(error) {
        const policy = policyOf(error);
        clearTimeout(this.#timer);
        this.error = error;
        this.isDue = false;
        if (policy !== "final") {
            this.#timer = setTimeout(() => {
                this.isDue = true;
                this.#context.run();
            }, retryDelay(this.#failures++, Math.random()));
        }
        const needsToken = policy === "unauthenticated" || (policy === "unauthorized" && this.#tokenRequests < TOKEN_REQUESTS_MAX);
        if (needsToken && this.#context.requestToken(this.#acceptedOn !== undefined && this.#acceptedOn !== this.#context.session)) {
            this.#tokenRequests++;
        }
    }
    /** The server withdrew access while the token was valid, so only a missing or expired token is a reason to get another. */
    revoked(error) {
        this.#tokenRequests = Infinity;
        this.rejected(error);
    }
}
export const statusAfter = (error) => (policyOf(error) === "final" ? "failed" : "retrying");
