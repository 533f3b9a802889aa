import type { RefusedError } from "./refused-error.js";
/**
 * What the client does about an error.
 * - `temporary`: the server failed, and the request is not at fault. Retry with backoff.
 * - `denied`: the server may decide otherwise later, but not because of a token. Retry with backoff.
 * - `unauthorized`: also try a few new tokens.
 * - `unauthenticated`: also keep trying new tokens.
 * - `final`: do not retry until the request, the token or the connection changes.
 */
export type ErrorPolicy = "temporary" | "denied" | "unauthorized" | "unauthenticated" | "final";
export declare const policyOf: (error: RefusedError) => ErrorPolicy;
/** Whether another token could change the outcome. */
export declare const isAboutCredentials: (error: RefusedError) => boolean;
