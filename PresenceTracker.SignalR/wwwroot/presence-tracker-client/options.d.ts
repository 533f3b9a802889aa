import type { Log } from "./log.js";
/** @param others The options that remain after the known ones were taken out. */
export declare function describeUnknown(others: object, expected: string): string | undefined;
/** Logs instead of throwing, because applications written for earlier releases may pass an object with further properties. */
export declare function logUnknown(log: Log, others: object, expected: string): void;
