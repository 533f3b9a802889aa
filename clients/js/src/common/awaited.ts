import { RefusedError } from "./refused-error.js";

/** The error for a meta or a payload that is a promise, which JSON would turn into an empty object. */
export function notAwaited(value: unknown, kind: "meta" | "payload"): RefusedError | undefined {
  const code = kind === "meta" ? "InvalidMeta" : "InvalidPayload";
  return value instanceof Promise ? new RefusedError(`The ${kind} is a promise. Add await, and pass its result.`, { code }) : undefined;
}
