import { isAboutCredentials, policyOf } from "./error-policy.js";
import { splitNames } from "./names.js";
import { RefusedError } from "./refused-error.js";
import { Retry, statusAfter } from "./retry.js";
/** What the server has on the current connection. */
class Confirmed {
    keys = new Set();
    /** The version of the desired keys that the server has accepted; undefined if no list was sent. */
    version;
    hasState = false;
    /** The keys that the server does not let this client watch, least recently tried first. */
    rejected = new Map();
    /** Whether the hub lacks `WatchPresenceKeys`, or rejects it because the application overrides `SubscribeKeys`. */
    isLegacy = false;
}
/** The subscription behind the friends list. */
export class KeySubscription {
    online = new Set();
    retries;
    status = "idle";
    error;
    /** Called when the server has sent the state of all keys. */
    onState = () => { };
    #reconciler;
    #observer;
    #retry;
    #keys = new Set();
    // Versions are compared instead of keys, because a key that was removed and added again needs a new state.
    #version = 0;
    #activeVersion;
    #confirmed = new Confirmed();
    constructor(reconciler, observer) {
        this.#reconciler = reconciler;
        this.#observer = observer;
        this.#retry = new Retry(reconciler);
        this.retries = [this.#retry];
        reconciler.subscriptions.add(this);
    }
    get hasState() {
        return this.#confirmed.hasState;
    }
    /** Whether the server is reporting this key's changes. */
    serves(key) {
        return this.#confirmed.keys.has(key) && !this.#confirmed.rejected.has(key);
    }
    setKeys(keys) {
        if (keys.size !== this.#keys.size || [...keys].some(key => !this.#keys.has(key))) {
            this.#keys = keys;
            this.#version++;
            this.online.forEach(key => keys.has(key) || this.online.delete(key));
            this.#reconciler.run(() => (keys.size > 0 ? this.#retry.restart() : this.#retry.clear()));
        }
    }
    handleEventsOf(hub) {
        const on = (event, handle) => hub.on(event, (payload) => this.#reconciler.session && this.#reconciler.run(() => handle(payload)));
        on("keys_state", online => {
            const state = new Set(online);
            this.#confirmed.hasState = true;
            this.onState();
            this.#apply(online, [...this.online].filter(key => !state.has(key)));
        });
        on("keys_diff", ({ online, offline }) => this.#apply(online, offline));
        on("presence_keys_rejected", notices => {
            this.#confirmed.rejected = new Map(Object.entries(notices).map(([key, notice]) => [key, RefusedError.fromNotice(notice)]));
            if (!this.#reconciler.isBusy(this)) {
                this.#handleRejectedKeys();
            }
        });
        hub.on("presence_ended", (topic, notice) => {
            if (topic === null && this.#reconciler.session) {
                this.#reconciler.run(() => this.#ended(RefusedError.fromNotice(notice)));
            }
        });
    }
    reset() {
        this.#confirmed = new Confirmed();
    }
    nextStep() {
        if (!this.#retry.isDue || (this.#isCurrent && !this.#retry.error)) {
            return undefined;
        }
        const version = this.#version;
        return {
            kind: "change",
            run: session => this.#send(session),
            rejected: error => {
                if (version === this.#version) {
                    this.#retry.rejected(error);
                }
                this.#clearUnserved();
                this.#report(error);
            },
        };
    }
    publish() {
        const { error } = this.#retry;
        const isActive = (this.#isCurrent && this.#confirmed.hasState) || (this.#activeVersion === this.#version && this.#reconciler.keepActive());
        this.#activeVersion = isActive && !error ? this.#version : undefined;
        const status = error ? statusAfter(error) : this.#keys.size === 0 ? "idle" : isActive ? "active" : "pending";
        if (status !== this.status || error !== this.error) {
            this.status = status;
            this.error = error;
            this.#observer.statusChanged();
        }
    }
    get #isCurrent() {
        const { version } = this.#confirmed;
        return version === undefined ? this.#keys.size === 0 : version === this.#version;
    }
    async #send(session) {
        const [confirmed, keys, version] = [this.#confirmed, this.#keys, this.#version];
        if (!confirmed.isLegacy) {
            await this.#sendInParts(session, confirmed, keys);
        }
        if (confirmed.isLegacy) {
            await this.#sendWhole(session, confirmed, keys);
        }
        Object.assign(confirmed, { keys, version });
        if (!session.ended.aborted) {
            this.#handleRejectedKeys();
        }
    }
    async #sendInParts(session, confirmed, keys) {
        const rejectedBefore = confirmed.rejected;
        let offset = 0;
        try {
            for (const part of splitNames(keys)) {
                await session.invoke("WatchPresenceKeys", part, offset, keys.size);
                offset += part.length;
            }
        }
        catch (error) {
            if (!(error instanceof RefusedError && error.code === "InvalidRequest")) {
                throw error;
            }
            confirmed.isLegacy = true;
        }
        // The server sends no event if it accepts every key.
        if (confirmed.rejected === rejectedBefore) {
            confirmed.rejected = new Map();
        }
    }
    /** `SubscribeKeys` rejects the whole list for one key, and only its message can say which. This omits such keys one by one. */
    async #sendWhole(session, { rejected }, desired) {
        // Each rejection counts against the rate limit, so only one of the rejected keys is retried.
        rejected.forEach((_, key) => desired.has(key) || rejected.delete(key));
        const [retried] = rejected.keys();
        const keys = new Set([...desired].filter(key => key === retried || !rejected.has(key)));
        for (;;) {
            try {
                await session.invoke("SubscribeKeys", [...keys]);
                keys.forEach(key => rejected.delete(key));
                return;
            }
            catch (error) {
                const canName = error instanceof RefusedError && (isAboutCredentials(error) || error.code === "ReservedName");
                const named = canName ? error.namedOf(keys) : undefined;
                if (!canName || named === undefined) {
                    throw error;
                }
                keys.delete(named);
                rejected.delete(named);
                rejected.set(named, error);
                if (keys.size === 0) {
                    throw error;
                }
                this.#observer.failed(error);
            }
        }
    }
    /** Sends the list again after a backoff while any key is rejected, because the authorizer may allow it later. */
    #handleRejectedKeys() {
        const { keys, rejected, isLegacy } = this.#confirmed;
        const errors = [...rejected.values()];
        const error = errors.find(candidate => policyOf(candidate) !== "final") ?? errors[0];
        if (!error) {
            this.#retry.accepted();
            return;
        }
        if (!this.#isCurrent) {
            return;
        }
        // If some keys are allowed, the credentials are valid.
        if (rejected.size < keys.size) {
            this.#retry.revoked(error);
        }
        else {
            this.#retry.rejected(error);
        }
        if (!isLegacy) {
            this.publish();
            new Map(errors.map(each => [each.message, each])).forEach(distinct => this.#observer.failed(distinct));
        }
    }
    #ended(error) {
        // The new version also invalidates a call in flight, which the server may have run before it ended the subscription.
        this.#version++;
        this.#confirmed.keys = new Set();
        this.#retry.revoked(error);
        // Unless there will be no retry, its result decides who goes offline, so that friends who are still allowed do not flicker.
        if (policyOf(error) === "final") {
            this.#clearUnserved();
        }
        this.#report(error);
    }
    /** Keys that the server is not watching go offline, or they would appear online for ever. */
    #clearUnserved() {
        this.#apply([], [...this.online].filter(key => !this.serves(key)));
    }
    #report(error) {
        this.publish();
        this.#observer.failed(error);
    }
    #apply(online, offline) {
        // Ignores late events about keys that were removed.
        const cameOnline = online.filter(key => this.#keys.has(key) && !this.online.has(key));
        const wentOffline = offline.filter(key => this.online.delete(key));
        cameOnline.forEach(key => this.online.add(key));
        cameOnline.forEach(key => this.#observer.changed(key, true));
        wentOffline.forEach(key => this.#observer.changed(key, false));
    }
}
