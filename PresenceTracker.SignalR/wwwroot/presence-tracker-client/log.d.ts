import type { Logger } from "./types.js";
/** Writes to the application's logger or, without one, writes warnings and errors to the console. */
export declare class Log {
    #private;
    constructor(logger?: Logger);
    debug(message: string): void;
    readonly error: (error: unknown) => void;
    errorOnce(error: Error): void;
    /** Logs an error, if there is one. The first of each subject and code is a warning, unless the application receives it too. */
    failure(subject: string, error: (Error & {
        code?: unknown;
    }) | undefined, { isObserved }: {
        isObserved: boolean;
    }): void;
    /** Calls the application's code and logs its errors. SignalR would swallow them, and a rejected promise would end Node.js. */
    guard(callback: () => unknown): void;
}
