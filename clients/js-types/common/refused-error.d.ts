/** Why the server rejected a call or ended a subscription. A newer server can send codes that are not listed here. */
export type PresenceErrorCode = "InvalidRequest" | "InvalidMeta" | "InvalidPayload" | "LimitExceeded" | "TooLarge" | "Unauthenticated" | "TokenExpired" | "Forbidden" | "Banned" | "ReservedName" | "Disconnected" | "NotFound" | "NotJoined" | "AlreadyJoined" | "RateLimited" | "SlowConsumer" | "Overloaded" | "Unavailable" | "Timeout" | "InternalError" | "Replaced" | "Superseded" | (string & {});
/** Why the server ended a subscription, rejected a key, or is closing the connection. */
export interface Notice {
    code: string;
    reason: string;
    subscription?: "presence" | "messages" | "keys";
}
/** The server rejected a call, or ended a subscription or the connection. `message` is for people; use `code` in your program. */
export declare class RefusedError extends Error {
    readonly name = "RefusedError";
    /** The stable error code. It can be undefined if your own hub method or filter threw the error. */
    readonly code: PresenceErrorCode | undefined;
    constructor(message?: string, options?: ErrorOptions & {
        code?: PresenceErrorCode | undefined;
    });
}
