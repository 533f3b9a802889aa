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

const POLICIES = new Map<string | undefined, ErrorPolicy>([
  ["RateLimited", "temporary"],
  ["SlowConsumer", "temporary"],
  ["Overloaded", "temporary"],
  ["Unavailable", "temporary"],
  ["Timeout", "temporary"],
  ["InternalError", "temporary"],
  ["Banned", "denied"],
  ["Disconnected", "denied"],
  ["LimitExceeded", "denied"],
  ["NotFound", "denied"],
  ["NotJoined", "denied"],
  ["Forbidden", "unauthorized"],

  // An authorizer's rejection has no code before 0.3.
  [undefined, "unauthorized"],
  ["Unauthenticated", "unauthenticated"],
  ["TokenExpired", "unauthenticated"],
  ["InvalidRequest", "final"],
  ["InvalidMeta", "final"],
  ["InvalidPayload", "final"],
  ["TooLarge", "final"],
  ["ReservedName", "final"],
  ["AlreadyJoined", "final"],
]);

export const policyOf = (error: RefusedError): ErrorPolicy => POLICIES.get(error.code) ?? "denied";

/** Whether another token could change the outcome. */
export const isAboutCredentials = (error: RefusedError): boolean => ["unauthorized", "unauthenticated"].includes(policyOf(error));
