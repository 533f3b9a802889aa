import { RefusedError } from "./refused-error.js";
/** @param others The options that remain after the known ones were taken out. */
export function describeUnknown(others, expected) {
    const [name] = Object.keys(others);
    return name === undefined ? undefined : `Unknown option ${JSON.stringify(name)}. Expected ${expected}.`;
}
/** Logs instead of throwing, because applications written for earlier releases may pass an object with further properties. */
export function logUnknown(log, others, expected) {
    const problem = describeUnknown(others, expected);
    if (problem) {
        log.errorOnce(new RefusedError(problem, { code: "InvalidRequest" }));
    }
}
