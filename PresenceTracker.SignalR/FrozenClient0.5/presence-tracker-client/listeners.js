const passiveCallbacks = new WeakSet();
/** Marks a callback of this library, which does not show that the application handles errors. */
export function passive(callback) {
    passiveCallbacks.add(callback);
    return callback;
}
/** The application's callbacks for an object's events. One that throws or never completes does not affect the others. */
export class Listeners {
    #owner;
    #log;
    #names;
    #entries = new Set();
    #unsetters = new Map();
    /**
     * @param owner The `this` of the callbacks.
     * @param names The valid events. Omit it to allow any.
     */
    constructor(owner, log, names) {
        this.#owner = owner;
        this.#log = log;
        this.#names = names;
    }
    get isEmpty() {
        return this.#entries.size === 0;
    }
    /** Whether the application listens to any of these events. */
    observes(...events) {
        return [...this.#entries].some(({ event, callback }) => events.includes(event) && !passiveCallbacks.has(callback));
    }
    /** Returns a function that removes the callback. */
    add(event, callback) {
        if (this.#names && !this.#names.includes(event)) {
            throw new TypeError(`Unknown event '${String(event)}'. Expected one of: ${this.#names.join(", ")}.`);
        }
        const entry = { event, callback };
        this.#entries.add(entry);
        return () => void this.#entries.delete(entry);
    }
    /** Replaces the callback of the previous `set`, and keeps those of `add`. */
    set(event, callback) {
        this.#unsetters.get(event)?.();
        this.#unsetters.set(event, this.add(event, callback));
    }
    emit(event, ...args) {
        for (const entry of [...this.#entries].filter(candidate => candidate.event === event)) {
            if (this.#entries.has(entry)) {
                this.#log.guard(() => entry.callback.apply(this.#owner, args));
            }
        }
    }
}
