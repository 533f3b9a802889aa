import type { RefusedError } from "./refused-error.js";
import type { Session } from "./session.js";
/** What a `Retry` needs from the reconciler. */
export interface RetryContext {
    readonly session: Session | undefined;
    run(): void;
    /** See `TokenRenewal.request`. */
    requestToken(wasAllowed: boolean): boolean;
}
/** The last error of one kind of call, such as the join of a topic, and when that call may be made again. */
export declare class Retry {
    #private;
    /** Stays set during later attempts, until one succeeds. */
    error: RefusedError | undefined;
    isDue: boolean;
    constructor(context: RetryContext);
    /** The server accepted the call. */
    accepted(): void;
    /** The call is no longer needed. */
    clear(): void;
    /** Allows the call now, because the request, the token or the connection has changed. */
    restart(): void;
    /** The server rejected the call. */
    rejected(error: RefusedError): void;
    /** The server withdrew access while the token was valid, so only a missing or expired token is a reason to get another. */
    revoked(error: RefusedError): void;
}
export declare const statusAfter: (error: RefusedError) => "failed" | "retrying";
