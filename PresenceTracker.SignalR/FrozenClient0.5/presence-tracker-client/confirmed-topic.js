import { RefusedError } from "./refused-error.js";
/** What the server has for a topic on one connection. Each method calls the hub, and records the effect if the call succeeds. */
export class ConfirmedTopic {
    feed;
    membership;
    isListening = false;
    /** False once the hub has turned out not to offer `TrackPresence`, as before 0.4. */
    canTrack = true;
    /** The server may have less than this, so everything must be removed and added again. */
    isUncertain = false;
    /** The server has rejected an update after its reply, so it may have another meta than `membership`. */
    isMetaUncertain = false;
    #name;
    constructor(name) {
        this.#name = name;
    }
    /** Returns the ref of the presence. */
    async join(session, membership, feed) {
        if (feed === "none") {
            return this.#track(session, membership, () => this.join(session, membership, this.feed === "count" ? "count" : "list"));
        }
        // A join keeps the feed that the connection has, and otherwise starts the list.
        if (feed !== (this.feed ?? "list")) {
            await this.watch(session, feed);
        }
        return this.#enter(session, membership, feed);
    }
    /** Changes what the server sends. A member stays listed, unless it goes from the count to the list on a hub without `TrackPresence`. */
    async setFeed(session, feed) {
        // `Join` would keep the count, so the way from the count to the list leads through `TrackPresence`.
        if (this.membership && feed !== "count" && this.feed !== "none") {
            await this.#track(session, this.membership, async () => { });
        }
        if (this.membership && feed === "list" && this.feed === "none") {
            await this.#enter(session, this.membership, feed);
        }
        else if (feed !== "none") {
            await this.watch(session, feed);
        }
    }
    /** Returns the ref of the presence. */
    async update(session, metaJson) {
        // Cleared first, because the next rejection can arrive together with the reply.
        const wasUncertain = this.isMetaUncertain;
        this.isMetaUncertain = false;
        let ref;
        try {
            ref = await session.invoke("Update", this.#name, JSON.parse(metaJson));
        }
        catch (error) {
            this.isMetaUncertain ||= wasUncertain;
            throw error;
        }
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
    async #enter(session, membership, feed) {
        const method = feed === "none" ? "TrackPresence" : "Join";
        const ref = await session.invoke(method, this.#name, membership.key, JSON.parse(membership.metaJson));
        session.onJoined();
        this.feed = feed;
        this.membership = membership;
        return ref;
    }
    /** @param fallback Runs if the hub does not offer `TrackPresence`. If it fails too, the request itself was invalid. */
    async #track(session, membership, fallback) {
        try {
            return await this.#enter(session, membership, "none");
        }
        catch (error) {
            if (!(error instanceof RefusedError && error.code === "InvalidRequest")) {
                throw error;
            }
        }
        const result = await fallback();
        this.canTrack = false;
        return result;
    }
}
