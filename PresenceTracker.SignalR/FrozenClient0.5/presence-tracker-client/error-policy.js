const POLICIES = new Map([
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
export const policyOf = (error) => POLICIES.get(error.code) ?? "denied";
/** Whether another token could change the outcome. */
export const isAboutCredentials = (error) => ["unauthorized", "unauthenticated"].includes(policyOf(error));
