import { RefusedError } from "./refused-error.js";
/** What the server has for a topic on one connection. Each method calls the hub, and records the effect if the call succeeds. */
export class ConfirmedTopic {
    feed;
    membership;
    isListening = false;
    /** The server may have less than this, so everything must be removed and added again. */
    isUncertain = false;
    #name;
    constructor(name) {
        this.#name = name;
    }
    /** Returns the ref of the presence. */
    async join(session, membership, feed) {
        // A join keeps the feed that the connection has, and otherwise starts the list.
        if (feed !== (this.feed ?? "list")) {
            await this.watch(session, feed);
        }
        const ref = await session.invoke("Join", this.#name, membership.key, JSON.parse(membership.metaJson));
        this.feed = feed;
        this.membership = membership;
        return ref;
    }
    /** Returns the ref of the presence. */
    async update(session, metaJson) {
        const ref = await session.invoke("Update", this.#name, JSON.parse(metaJson));
        this.membership &&= { ...this.membership, metaJson };
        return ref;
    }
    /** Watching the list ends the connection's presence. Watching the count keeps it. */
    async watch(session, feed) {
        await session.invoke(feed === "list" ? "Watch" : "WatchCount", this.#name);
        this.feed = feed;
        this.membership = feed === "list" ? undefined : this.membership;
    }
    async setListening(session, isListening) {
        await session.invoke(isListening ? "ListenToTopic" : "UnlistenToTopic", this.#name);
        this.isListening = isListening;
    }
    async leave(session) {
        try {
            await session.invoke("Leave", this.#name);
            this.isListening = false;
        }
        catch (error) {
            if (!(error instanceof RefusedError && error.code === "NotJoined")) {
                throw error;
            }
            // The server had already ended the subscription, with or without its messages.
            this.isUncertain = true;
        }
        this.feed = this.membership = undefined;
    }
}
