import { KeySubscription } from "./key-subscription.js";
import { Listeners } from "./listeners.js";
import { isValidName, NAME_BYTES_MAX, RESERVED_KEY, splitNames } from "./names.js";
import { RefusedError } from "./refused-error.js";
import { Unproxied } from "./unproxied.js";
/** Tracks which of a list of keys are online, in any topic. The list is subscribed again after each reconnect. */
export class FriendsList extends Unproxied {
    /** @internal */
    subscription;
    #connection;
    #log;
    #listeners;
    #addedKeys = new Set();
    // Kept apart, so that the application and its React hooks cannot remove each other's keys.
    #hookKeys = [];
    /** @internal */
    constructor(connection, reconciler, log) {
        super();
        this.#log = log;
        this.#listeners = new Listeners(this, log, ["change", "error", "status"]);
        this.#connection = connection;
        this.subscription = new KeySubscription(reconciler, {
            changed: (key, isOnline) => this.#listeners.emit("change", key, isOnline),
            failed: error => this.#report(error, "status"),
            statusChanged: () => this.#listeners.emit("status", this.status, this.error),
        });
    }
    /** The keys that are online. It keeps its last value while the client is disconnected. */
    get online() {
        return this.subscription.online;
    }
    /** Whether the server is reporting on every key. It is `idle` while the list is empty. */
    get status() {
        return this.subscription.status;
    }
    /** Why the status is `retrying` or `failed`. */
    get error() {
        return this.subscription.error;
    }
    /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
    addListener(event, listener) {
        return this.#listeners.add(event, listener);
    }
    /** Sets the callback for a key that comes online or goes offline. `online` is already up to date when it runs. */
    onChange(callback) {
        this.#listeners.set("change", callback);
    }
    /**
     * Sets the callback for when the server rejects keys or the whole list, or ends its subscription. The affected keys appear offline, and
     * the client retries with backoff.
     */
    onError(callback) {
        this.#listeners.set("error", callback);
    }
    /** Adds keys and returns immediately; `onChange` reports those that are online. An invalid key is skipped and reported to `onError`. */
    add(...keys) {
        this.#validKeys(keys).forEach(key => this.#addedKeys.add(key));
        this.#keysChanged();
    }
    /** Removes keys from the list and from `online`, without calling `onChange`. */
    remove(...keys) {
        keys.forEach(key => this.#addedKeys.delete(key));
        this.#keysChanged();
    }
    /**
     * Returns when each key was last in any topic, by this computer's clock: now if it is online, undefined if the server does not know. The
     * keys do not have to be on the list. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the client is disconnected.
     */
    async lastSeen(...keys) {
        const times = new Map();
        for (const part of splitNames(keys)) {
            const seconds = await this.#connection.invoke("SecondsSinceSeen", part);
            const now = Date.now();
            Object.entries(seconds).forEach(([key, ago]) => times.set(key, ago === null ? undefined : new Date(now - ago * 1000)));
        }
        return times;
    }
    /** @internal */
    setHookKeys(keys) {
        this.#hookKeys = this.#validKeys(keys);
        this.#keysChanged();
    }
    /** @param others The other events that report this error. */
    #report(error, ...others) {
        this.#log.failure("The friends list", error, { isObserved: this.#listeners.observes("error", ...others) });
        this.#listeners.emit("error", error);
    }
    #keysChanged() {
        this.subscription.setKeys(new Set([...this.#addedKeys, ...this.#hookKeys]));
    }
    /** The server would reject the whole list for one invalid key, without naming it. */
    #validKeys(keys) {
        return keys.filter(key => {
            if (isValidName("key", key) && key !== RESERVED_KEY) {
                return true;
            }
            // Reported later, so that `onError` can still be set.
            const expectation = `Expected a well-formed string of 1 to ${NAME_BYTES_MAX.key} bytes other than ${RESERVED_KEY}.`;
            const reason = `Invalid key "${String(key)}" (${typeof key}). ${expectation}`;
            queueMicrotask(() => this.#report(new RefusedError(reason, { code: "InvalidRequest" })));
            return false;
        });
    }
}
