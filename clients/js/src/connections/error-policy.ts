import type { RefusedError } from "../common/refused-error.js";

/**
 * What the client does about an error.
 * - `temporary`: the server failed, and the request is not at fault. Retry with backoff.
 * - `denied`: the server may decide otherwise later, but not because of a token. Retry with backoff.
 * - `unauthorized`: also try a few new tokens.
 * - `unauthenticated`: also keep trying new tokens.
 * - `final`: do not retry until the request, the token or the connection changes.
 */
export type ErrorPolicy = "temporary" | "denied" | "unauthorized" | "unauthenticated" | "final";

// A rejection by the application's own hub method or filter has no code. Every other code is `denied`.
const CODES: [ErrorPolicy, (string | undefined)[]][] = [
  ["temporary", ["RateLimited", "SlowConsumer", "Overloaded", "Unavailable", "Timeout", "InternalError"]],
  ["unauthorized", ["Forbidden", undefined]],
  ["unauthenticated", ["Unauthenticated", "TokenExpired"]],
  ["final", ["InvalidRequest", "InvalidMeta", "InvalidPayload", "TooLarge", "ReservedName", "AlreadyJoined"]],
];

export const policyOf = (error: RefusedError): ErrorPolicy => CODES.find(([, codes]) => codes.includes(error.code))?.[0] ?? "denied";

/** Whether another token could change the outcome. */
export const isAboutCredentials = (error: RefusedError): boolean => ["unauthorized", "unauthenticated"].includes(policyOf(error));
