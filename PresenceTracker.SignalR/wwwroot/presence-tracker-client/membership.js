import { RefusedError } from "./refused-error.js";
import { SignIns } from "./sign-ins.js";
/** What is sent, so that it is the same after a reconnect whatever becomes of the object. */
export const copyOf = (meta) => JSON.parse(JSON.stringify(meta ?? {}));
/** One stay of this client in a topic, from `join` to `leave`, over as many connections as it takes. */
export class Membership {
    /** Null for the id of the user. */
    key;
    /** False for who only watches. */
    isPresent;
    /** Whether it is told how many are there, and not who. */
    countOnly;
    /** The latest that was asked for. */
    meta;
    /** The latest that the server has taken; undefined before the first. */
    accepted;
    signIns = new SignIns();
    /** Whether the server has been told of `meta` on this connection. */
    isTold = false;
    /** Those whose answer is the next one. */
    waiting = [];
    /** Who is told when the server has ended it. */
    onLeft;
    constructor({ key = null, isPresent, countOnly }, meta) {
        this.key = key;
        this.isPresent = isPresent;
        this.countOnly = countOnly;
        this.meta = meta;
    }
    /** Resolves with the ref that the server gives this meta. */
    ask(meta) {
        this.meta = meta;
        this.isTold = false;
        return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
    }
    /** Tells the server that it begins, with the meta that was asked for last. */
    async enter(client, topic) {
        const meta = this.meta;
        if (!this.isPresent) {
            return client.invoke(this.countOnly ? "WatchCount" : "Watch", topic);
        }
        // Before the join, so that the server never sends who is there.
        if (this.countOnly) {
            await client.invoke("WatchCount", topic);
        }
        try {
            return await client.invoke("Join", topic, this.key, meta);
        }
        catch (error) {
            if (this.countOnly && error instanceof RefusedError) {
                await client.invoke("Leave", topic);
            }
            throw error;
        }
    }
    takeWaiting() {
        return this.waiting.splice(0);
    }
}
