import { Retry } from "./retry.js";
/** Keeps the last-seen times of offline friends up to date, with one query for all the keys that lack one. */
export class LastSeenTimes {
    retries;
    error;
    #friends;
    #reconciler;
    #notify;
    #retry;
    // An entry is replaced when its time becomes outdated, so a reply that was in flight then has no effect.
    #entries = new Map();
    constructor(friends, reconciler, notify) {
        this.#friends = friends;
        this.#reconciler = reconciler;
        this.#notify = notify;
        this.#retry = new Retry(reconciler);
        this.retries = [this.#retry];
        friends.addListener("change", key => this.#entries.has(key) && this.#entries.set(key, {}));
        // The server sends a state when it hides or reveals an offline key, which then loses or regains its time.
        friends.subscription.onState = () => this.reset();
        reconciler.subscriptions.add(this);
    }
    get(key) {
        return this.#entries.get(key)?.time;
    }
    /** @param keys Keys that are also on the friends list. */
    setKeys(keys) {
        if (keys.some(key => !this.#entries.has(key))) {
            this.#retry.restart();
        }
        this.#entries = new Map(keys.map(key => [key, this.#entries.get(key) ?? {}]));
    }
    reset() {
        this.#entries.forEach(({ time }, key) => this.#entries.set(key, { time }));
    }
    /** Servers before 0.5 send no event when they hide or reveal an offline key. */
    accessMayHaveChanged() {
        this.reset();
    }
    nextStep() {
        const keys = this.#missingKeys;
        const run = async () => {
            const entries = new Map(this.#entries);
            const times = await this.#friends.lastSeen(...keys);
            keys.forEach(key => Object.assign(entries.get(key), { time: times.get(key), isConfirmed: true }));
            this.#notify();
        };
        const isDue = keys.length > 0 && this.#retry.isDue && this.#friends.subscription.hasState;
        return isDue ? { kind: "change", run, rejected: error => this.#retry.revoked(error) } : undefined;
    }
    publish() {
        if (this.#missingKeys.length === 0) {
            this.#retry.clear();
        }
        const hasRejections = this.#reconciler.session && !this.#reconciler.isRestoring && this.#friends.error;
        const denied = hasRejections ? [...this.#entries.keys()].filter(key => this.get(key) && !this.#friends.subscription.serves(key)) : [];
        denied.forEach(key => this.#entries.set(key, {}));
        if (denied.length > 0 || this.error !== this.#retry.error) {
            this.error = this.#retry.error;
            this.#notify();
        }
    }
    /** Omits keys that the server does not let this client watch, because one of them would fail the whole query. */
    get #missingKeys() {
        const { online, subscription } = this.#friends;
        return [...this.#entries.keys()].filter(key => !this.#entries.get(key).isConfirmed && !online.has(key) && subscription.serves(key));
    }
}
