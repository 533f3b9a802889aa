import type { Log } from "./log.js";
import { RefusedError } from "./refused-error.js";

/** @param others The options that remain after the known ones were taken out. */
export function describeUnknown(others: object, expected: string): string | undefined {
  const [name] = Object.keys(others);
  return name === undefined ? undefined : `Unknown option ${JSON.stringify(name)}. Expected ${expected}.`;
}

/** Logs instead of throwing, because an application may pass an object that has further properties, such as its props. */
export function logUnknown(log: Log, others: object, expected: string): void {
  const problem = describeUnknown(others, expected);
  if (problem) {
    log.errorOnce(new RefusedError(problem, { code: "InvalidRequest" }));
  }
}
