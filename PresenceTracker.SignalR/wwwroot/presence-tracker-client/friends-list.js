import { ConnectionLostError } from "./connection-lost-error.js";
import { RefusedError } from "./refused-error.js";
import { reported } from "./reported.js";
import { retryDelay } from "./retry-delay.js";
import { SignIns } from "./sign-ins.js";
// As on the server, where a setting may lower it.
const KEY_BYTES_MAX = 256;
/** Which of some keys are online, in any topic. The server is told of the keys on every connection. */
export class FriendsList {
    #client;
    #keys = new Set();
    #online = new Set();
    // The keys that the server has refused by name on this connection; whichever was asked for last comes last.
    #refused = new Set();
    // The connection on which the server last took any keys.
    #acceptedOn;
    #signIns = new SignIns();
    // Whether the server has been told of the keys on this connection.
    #isTold = true;
    #isRunning = false;
    #refusals = 0;
    #retryTimer;
    #onChange = () => { };
    #onError = () => { };
    /** @internal */
    constructor(client) {
        this.#client = client;
    }
    /** The keys that are online; to be read only. As it was while there is no connection. */
    get online() {
        return this.#online;
    }
    /** A key has come online, or gone offline. `online` has the whole message then. */
    onChange(callback) {
        this.#onChange = reported(callback);
    }
    /**
     * The server does not take these keys. It is asked again, less and less often. If its reason names one of the keys, the client leaves out only that one meanwhile;
     * of several such, it asks for one at a time.
     */
    onError(callback) {
        this.#onError = reported(callback);
    }
    /** Returns at once: `onChange` tells which of them are online. What can be nobody's key is not added, and `onError` tells that. */
    add(...keys) {
        for (const key of keys) {
            if (isKey(key)) {
                this.#keys.add(key);
            }
            else {
                // The server would refuse the whole list without naming this key. Told later, as its refusals are, so that `onError` may be set after this call.
                const reason = `the ${typeof key} "${String(key)}" is no key: a key is a well-formed string of 1 to ${KEY_BYTES_MAX} bytes, and not __proto__`;
                queueMicrotask(() => this.#onError(new RefusedError(reason)));
            }
        }
        this.#tell();
    }
    /** They are not `online` any more, without a call of `onChange`. */
    remove(...keys) {
        for (const key of keys) {
            this.#keys.delete(key);
            this.#online.delete(key);
        }
        this.#tell();
    }
    /**
     * When each of some keys was last in any topic, by the clock of this computer, whether they are on the list or not: now, if it is in one; undefined if the server
     * does not know any more. Rejects with a ConnectionLostError or a RefusedError.
     */
    async lastSeen(...keys) {
        const seconds = await this.#client.invoke("SecondsSinceSeen", keys);
        const now = Date.now();
        return new Map(Object.entries(seconds).map(([key, ago]) => [key, ago === null ? undefined : new Date(now - ago * 1000)]));
    }
    /** @internal */
    connected() {
        if (this.#keys.size > 0) {
            this.#tell();
        }
    }
    /** @internal */
    disconnected() {
        clearTimeout(this.#retryTimer);
        this.#refusals = 0;
        // The next connection may have other rights, and a friend who is left out would be told as offline.
        this.#refused.clear();
    }
    /** @internal */
    takeState(online) {
        const state = new Set(online);
        this.takeDiff({ online, offline: [...this.#online].filter(key => !state.has(key)) });
    }
    /** @internal */
    takeDiff(diff) {
        // What is still said of a key that was removed is not of interest.
        const online = diff.online.filter(key => this.#keys.has(key) && !this.#online.has(key));
        const offline = diff.offline.filter(key => this.#online.delete(key));
        online.forEach(key => this.#online.add(key));
        online.forEach(key => this.#onChange(key, true));
        offline.forEach(key => this.#onChange(key, false));
    }
    #tell() {
        this.#isTold = false;
        void this.#run();
    }
    /** One call at a time, so that the server hears them in their order. */
    async #run() {
        if (this.#isRunning) {
            return;
        }
        this.#isRunning = true;
        try {
            while (this.#client.isConnected && !this.#isTold) {
                this.#isTold = true;
                clearTimeout(this.#retryTimer);
                await this.#tellKeys();
            }
        }
        finally {
            this.#isRunning = false;
        }
    }
    async #tellKeys() {
        const { life } = this.#client;
        // Each refusal costs one of the connection's calls, so it asks for only one of the refused keys.
        this.#refused.forEach(key => this.#keys.has(key) || this.#refused.delete(key));
        const [again] = this.#refused;
        const told = new Set([...this.#keys].filter(key => key === again || !this.#refused.has(key)));
        for (;;) {
            try {
                await this.#client.invoke("SubscribeKeys", [...told]);
                break;
            }
            catch (error) {
                // What the connection took with it is told on the next one.
                if (error instanceof ConnectionLostError) {
                    return;
                }
                const named = error instanceof RefusedError ? error.namedOf(told) : undefined;
                if (named !== undefined) {
                    told.delete(named);
                    this.#refused.delete(named);
                    this.#refused.add(named);
                }
                if (named === undefined || told.size === 0) {
                    // An earlier connection could watch, so the token may have run out since.
                    const mayHelp = this.#acceptedOn && this.#acceptedOn !== life && this.#signIns.mayHelp(error, life);
                    if (!(mayHelp && this.#client.trySignIn())) {
                        this.#tellLater();
                    }
                    this.#onError(error);
                    return;
                }
                this.#onError(error);
            }
        }
        this.#signIns.reset();
        if (told.size > 0) {
            this.#acceptedOn = life;
        }
        if (again === undefined || told.has(again)) {
            this.#refusals = 0;
        }
        told.forEach(key => this.#refused.delete(key));
        if (this.#refused.size > 0) {
            this.#tellLater();
        }
    }
    #tellLater() {
        this.#retryTimer = setTimeout(() => this.#tell(), retryDelay(this.#refusals++, Math.random()));
    }
}
// With the flag u, only half of a surrogate pair that stands alone is a surrogate.
const isKey = (key) => typeof key === "string" && key !== "" && key !== "__proto__" && !/\p{Surrogate}/u.test(key) && new TextEncoder().encode(key).length <= KEY_BYTES_MAX;
