type Callback = (...args: any[]) => unknown;
/** The application's callbacks for an object's events. One that throws or never completes does not affect the others. */
export declare class Listeners<TEvents extends Record<keyof TEvents, Callback>> {
    #private;
    /**
     * @param owner The `this` of the callbacks.
     * @param names The valid events. Omit it to allow any.
     */
    constructor(owner: object, names?: readonly (keyof TEvents)[]);
    get isEmpty(): boolean;
    /** Returns a function that removes the callback. */
    add<TEvent extends keyof TEvents>(event: TEvent, callback: TEvents[TEvent]): () => void;
    /** Replaces the callback of the previous `set`, and keeps those of `add`. */
    set<TEvent extends keyof TEvents>(event: TEvent, callback: TEvents[TEvent]): void;
    emit<TEvent extends keyof TEvents>(event: TEvent, ...args: Parameters<TEvents[TEvent]>): void;
}
export {};
