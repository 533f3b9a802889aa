import type { Log } from "./log.js";
type Callback = (...args: any[]) => unknown;
/** Marks a callback of this library, which does not show that the application handles errors. */
export declare function passive<T extends Callback>(callback: T): T;
/** The application's callbacks for an object's events. One that throws or never completes does not affect the others. */
export declare class Listeners<TEvents extends Record<keyof TEvents, Callback>> {
    #private;
    /**
     * @param owner The `this` of the callbacks.
     * @param names The valid events. Omit it to allow any.
     */
    constructor(owner: object, log: Log, names?: readonly (keyof TEvents)[]);
    get isEmpty(): boolean;
    /** Whether the application listens to any of these events. */
    observes(...events: (keyof TEvents)[]): boolean;
    /** Returns a function that removes the callback. */
    add<TEvent extends keyof TEvents>(event: TEvent, callback: TEvents[TEvent]): () => void;
    /** Replaces the callback of the previous `set`, and keeps those of `add`. */
    set<TEvent extends keyof TEvents>(event: TEvent, callback: TEvents[TEvent]): void;
    emit<TEvent extends keyof TEvents>(event: TEvent, ...args: Parameters<TEvents[TEvent]>): void;
}
export {};
