import { ConnectionLostError } from "./connection-lost-error.js";
import { copyOf, Membership } from "./membership.js";
import { RefusedError } from "./refused-error.js";
import { reported } from "./reported.js";
import { retryDelay } from "./retry-delay.js";
import { TopicState } from "./topic-state.js";
// Our hub sends the state first. If diffs overtake it anyway, the latest ones are kept, because the state may not include them.
const PENDING_DIFFS_MAX = 1000;
const nothing = () => { };
/**
 * The list of one topic, and this client's own presence in it. The API follows phoenix.js, except that a changed meta is reported only to
 * `onUpdate`. Each event has one callback; setting another replaces it. `state` is already up to date when a callback runs.
 */
export class Presence {
    topic;
    #client;
    // The desired membership, and the one that was sent on this connection. #run makes the second match the first.
    #membership;
    #entered;
    #isRunning = false;
    // The server has ended a subscription of #entered. A join may have crossed that notice, so a leave is still sent.
    #mustRejoin = false;
    // Resolves when the server has responded to the join; undefined if no join is pending.
    #entry;
    #endEntry = nothing;
    #left = Promise.resolve();
    #refusals = 0;
    #retryTimer;
    #topicState = new TopicState();
    #count;
    #hasState = false;
    #pendingDiffs = [];
    #onJoin = nothing;
    #onLeave = nothing;
    #onUpdate = nothing;
    #onSync = nothing;
    #onError = nothing;
    #onMessagesMissed = nothing;
    #onMessage = new Map();
    constructor(client, topic) {
        this.#client = client;
        this.topic = topic;
    }
    /** The presences in the topic, by key. Do not modify it. It is empty until the first state arrives, and after `leave`. */
    get state() {
        return this.#topicState.entries;
    }
    /** The number of keys in the topic. Also available with `countOnly`. */
    get count() {
        return this.#count ?? Object.keys(this.state).length;
    }
    /** Sets the callback for a meta that joins. `current` is undefined if it is the first meta of its key. */
    onJoin(callback) {
        this.#onJoin = reported(callback);
    }
    /** Sets the callback for a meta that leaves. `current.metas` is empty if it was the last meta of its key. */
    onLeave(callback) {
        this.#onLeave = reported(callback);
    }
    /** Sets the callback for a changed meta. An update calls neither `onJoin` nor `onLeave`. */
    onUpdate(callback) {
        this.#onUpdate = reported(callback);
    }
    /** Sets the callback that runs after each state or diff from the server, even if nothing changed. */
    onSync(callback) {
        this.#onSync = reported(callback);
    }
    /**
     * Sets the callback for when the server ends this subscription, or rejects the rejoin after a reconnect. The error has a `code`, such as
     * `Banned`. `state` is not updated meanwhile. The client keeps trying to rejoin, with backoff, until you call `leave`.
     */
    onError(callback) {
        this.#onError = reported(callback);
    }
    /**
     * Sets the callback for a gap in the topic's messages: the client read too slowly, or has just rejoined after a reconnect. Messages
     * are arriving again when it is called, so you can fetch the missing ones from your own backend. Requires a callback set with `on`.
     */
    onMessagesMissed(callback) {
        this.#onMessagesMissed = reported(callback);
    }
    /**
     * Sends a message to all subscribers of the topic, on every server. It is not queued while the client is disconnected; during a rejoin,
     * it waits for the rejoin. Rejects with a `RefusedError` if the server rejects it. By default, you must join before you send.
     * @param name The kind of message, such as `typing`.
     */
    async send(name, payload = null) {
        if (this.#entry && this.#client.isConnected) {
            await this.#entry;
        }
        return this.#client.invoke("SendToTopic", this.topic, name, payload);
    }
    /** Sets the callback for messages with this name, including your own. Set the first one before `join`, so that none is missed. */
    on(name, callback) {
        const isFirst = this.#onMessage.size === 0;
        this.#onMessage.set(name, reported(callback));
        if (isFirst && this.#isEntered && !this.#entry) {
            void this.#listen().catch(nothing);
        }
    }
    list(by) {
        return Object.entries(this.state).map(([key, entry]) => (by ? by(key, entry) : entry));
    }
    /**
     * Joins the topic. Waits for a connection if there is none.
     * @param key Omit it to use the id of the authenticated user.
     * @param countOnly Receive only `count`, by default at most once per second, instead of the list. Use it for rooms with thousands of
     * users. It requires permission to list the topic.
     * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the join.
     */
    async join(key, meta, { countOnly = false } = {}) {
        return this.#enter(new Membership({ key: key ?? null, isPresent: true, countOnly }, copyOf(meta)));
    }
    /** Receives the topic's list without being listed, until you call `leave`. Otherwise the same as `join`. */
    async watch({ countOnly = false } = {}) {
        await this.#enter(new Membership({ isPresent: false, countOnly }, copyOf(undefined)));
    }
    /**
     * Replaces this client's meta with a value, or with the result of a function that receives the latest meta. If the client is
     * disconnected, it rejoins with the new meta.
     * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the meta, and keeps the previous one.
     */
    async update(meta) {
        const membership = this.#membership;
        if (!membership?.isPresent) {
            throw new Error(`The topic ${this.topic} was not joined. Call join() first.`);
        }
        return this.#setMeta(membership, copyOf(meta instanceof Function ? meta(copyOf(membership.meta)) : meta));
    }
    /** Leaves immediately, and calls no more callbacks. If the client is disconnected, the presence ends after the leave grace. */
    leave() {
        const membership = this.#membership;
        if (membership) {
            this.#end(new Error(`The topic ${this.topic} was left.`));
            this.#left =
                membership === this.#entered ? new Promise((resolve, reject) => (membership.onLeft = { resolve, reject })) : Promise.resolve();
            void this.#run();
        }
        return this.#left;
    }
    /** Whether it has left the topic, or is leaving. @internal */
    get hasLeft() {
        return !this.#membership;
    }
    /** Called after a connect, and when the previous presence of the topic has left. @internal */
    connected() {
        void this.#run();
    }
    /** @internal */
    disconnected() {
        this.#entryEnded();
        clearTimeout(this.#retryTimer);
        this.#refusals = 0;
        this.#entered?.onLeft?.resolve();
        this.#markLeft();
        if (this.#membership) {
            this.#membership.isSent = false;
        }
    }
    /** @internal */
    stop() {
        this.#end(new Error("The client was stopped."));
        this.disconnected();
    }
    /** @internal */
    takeState(state) {
        if (this.#isEntered) {
            const changes = this.#topicState.replace(state);
            this.#hasState = true;
            for (const diff of this.#pendingDiffs.splice(0)) {
                changes.push(...this.#topicState.apply(diff));
            }
            this.#reportChanges(changes);
        }
    }
    /** @internal */
    takeDiff(diff) {
        if (!this.#isEntered) {
            return;
        }
        if (this.#hasState) {
            this.#reportChanges(this.#topicState.apply(diff));
            return;
        }
        this.#pendingDiffs.push(diff);
        if (this.#pendingDiffs.length > PENDING_DIFFS_MAX) {
            this.#pendingDiffs.shift();
        }
    }
    /** @internal */
    takeMessage({ name, payload, sender }) {
        if (this.#isEntered) {
            this.#onMessage.get(name)?.(payload, sender);
        }
    }
    /** @internal */
    takeMissed() {
        if (this.#isEntered && this.#onMessage.size > 0) {
            this.#onMessagesMissed(this.topic);
        }
    }
    /** The server has ended the presence, the watch or the messages of this topic. @internal */
    takeEnded(error) {
        const membership = this.#membership;
        if (!membership || !this.#isEntered || this.#mustRejoin) {
            return;
        }
        this.#mustRejoin = true;
        membership.isSent = false;
        membership.signIns.giveUp();
        this.#retryLater();
        this.#onError(error);
    }
    /** @internal */
    takeCount(count) {
        if (this.#isEntered) {
            this.#count = count;
            this.#onSync();
        }
    }
    /** Whether the topic's events belong to the current membership. */
    get #isEntered() {
        return this.#entered !== undefined && this.#entered === this.#membership;
    }
    #reportChanges(changes) {
        for (const change of changes) {
            switch (change.kind) {
                case "join":
                    this.#onJoin(change.key, change.current, change.joined);
                    break;
                case "update":
                    this.#onUpdate(change.key, change.previous, change.meta);
                    break;
                case "leave":
                    this.#onLeave(change.key, change.current, change.left);
                    break;
            }
        }
        this.#onSync();
    }
    #enter(membership) {
        if (this.#membership) {
            throw new Error(`The topic ${this.topic} was joined before. Call update() or leave().`);
        }
        this.#client.claim(this);
        this.#membership = membership;
        this.#beginEntry();
        return this.#setMeta(membership, membership.meta);
    }
    #beginEntry() {
        this.#entry ??= new Promise(resolve => (this.#endEntry = resolve));
    }
    #entryEnded() {
        this.#entry = undefined;
        this.#endEntry();
    }
    #setMeta(membership, meta) {
        const answer = membership.setMeta(meta);
        void this.#run();
        return answer;
    }
    #end(reason) {
        for (const waiting of this.#membership?.takeWaiting() ?? []) {
            waiting.reject(reason);
        }
        this.#membership = undefined;
        this.#entryEnded();
        this.#topicState = new TopicState();
        this.#count = undefined;
        this.#releaseIfOver();
    }
    /** The server no longer has this client in the topic. */
    #markLeft() {
        this.#entered = undefined;
        this.#releaseIfOver();
    }
    /** Runs synchronously, so that the topic is free by the time `leave` resolves. */
    #releaseIfOver() {
        if (!this.#membership && !this.#entered) {
            this.#client.release(this);
        }
    }
    /** Makes one call at a time, so that the server receives them in order. */
    async #run() {
        if (this.#isRunning) {
            return;
        }
        clearTimeout(this.#retryTimer);
        this.#isRunning = true;
        try {
            while (this.#client.isConnected && this.#client.isActive(this)) {
                if (this.#entered && this.#entered !== this.#membership) {
                    await this.#sendLeave(this.#entered);
                }
                else if (!this.#membership || this.#membership.isSent || !(await this.#sendMeta(this.#membership))) {
                    break;
                }
            }
        }
        finally {
            this.#isRunning = false;
        }
    }
    /** Sends a join or an update. Returns whether to continue immediately. */
    async #sendMeta(membership) {
        const { meta } = membership;
        const waiting = membership.takeWaiting();
        const isJoin = this.#entered !== membership || this.#mustRejoin;
        const isRejoin = isJoin && membership.accepted !== undefined;
        this.#mustRejoin = false;
        membership.isSent = true;
        if (isJoin) {
            this.#beginEntry();
            this.#entered = membership;
            this.#hasState = false;
            this.#pendingDiffs = [];
        }
        try {
            // Listens before the join, so that no later message is missed.
            const isListening = isJoin && this.#onMessage.size > 0 && !(await this.#client.askForMessages("ListenToTopic", this.topic));
            const ref = await (isJoin ? membership.enter(this.#client, this.topic) : this.#client.invoke("Update", this.topic, meta));
            if (isJoin && !isListening && this.#onMessage.size > 0) {
                // Some topics let only members listen, or a callback was set in the meantime.
                await this.#listen();
            }
            membership.accepted = meta;
            if (!this.#mustRejoin) {
                membership.signIns.reset();
                this.#refusals = 0;
            }
            if (membership === this.#membership) {
                this.#entryEnded();
                if (isRejoin) {
                    this.takeMissed();
                }
            }
            waiting.forEach(one => one.resolve(ref));
            return true;
        }
        catch (error) {
            if (!(error instanceof ConnectionLostError)) {
                return this.#refused(membership, { meta, isJoin, waiting, error: error });
            }
            if (membership === this.#membership) {
                membership.waiting.unshift(...waiting);
            }
            else {
                waiting.forEach(one => one.reject(error));
            }
            return true;
        }
    }
    /** Subscribes to the topic's messages. If the server is busy, retries in the background and then reports the gap. */
    async #listen(attempt = 0) {
        const [entered, ended] = [this.#entered, this.#client.lifetime];
        const refused = await this.#client.askForMessages("ListenToTopic", this.topic);
        if (refused?.code === "RateLimited" || refused?.code === "Overloaded") {
            const retry = () => !ended.aborted && this.#isEntered && this.#entered === entered && void this.#listen(attempt + 1).catch(nothing);
            setTimeout(retry, retryDelay(attempt, Math.random()));
        }
        else if (!refused && attempt > 0) {
            this.takeMissed();
        }
    }
    #refused(membership, { meta, isJoin, waiting, error }) {
        waiting.forEach(one => one.reject(error));
        if (isJoin) {
            if (this.#onMessage.size > 0) {
                // A client that cannot join must not listen either. Sent first, because the next presence may start listening immediately.
                void this.#client.askForMessages("UnlistenToTopic", this.topic).catch(nothing);
            }
            this.#markLeft();
            membership.onLeft?.resolve();
        }
        if (membership.accepted === undefined) {
            if (membership === this.#membership) {
                this.#end(error);
            }
            return true;
        }
        // A rejected call changes nothing, so the previous meta applies, unless a newer one was set in the meantime.
        if (membership.isSent) {
            membership.meta = membership.accepted;
        }
        if (!isJoin) {
            return true;
        }
        membership.isSent = false;
        if (meta !== membership.accepted || membership !== this.#membership) {
            return true;
        }
        this.#entryEnded();
        // The join was accepted before, so the token or cookie may have expired before the reconnect. A new one may be available now.
        if (!(membership.signIns.mayHelp(error, this.#client.lifetime) && this.#client.trySignIn())) {
            this.#retryLater();
        }
        this.#onError(error);
        return false;
    }
    #retryLater() {
        clearTimeout(this.#retryTimer);
        this.#retryTimer = setTimeout(() => void this.#run(), retryDelay(this.#refusals++, Math.random()));
    }
    async #sendLeave(entered) {
        try {
            await this.#client.invoke("Leave", this.topic);
            this.#markLeft();
            entered.onLeft?.resolve();
        }
        catch (error) {
            this.#markLeft();
            if (error instanceof ConnectionLostError || (error instanceof RefusedError && error.code === "NotJoined")) {
                // There is nothing to leave, and `disconnected` will not resolve the promise.
                entered.onLeft?.resolve();
            }
            else {
                entered.onLeft?.reject(error);
            }
        }
    }
}
