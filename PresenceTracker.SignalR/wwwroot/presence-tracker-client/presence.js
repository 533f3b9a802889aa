import { ConnectionLostError } from "./connection-lost-error.js";
import { copyOf, Membership } from "./membership.js";
import { reported } from "./reported.js";
import { retryDelay } from "./retry-delay.js";
import { TopicState } from "./topic-state.js";
// A hub of PresenceTracker sends the state first. Where diffs may overtake it, the latest are those that it may not cover.
const PENDING_DIFFS_MAX = 1000;
const nothing = () => { };
/**
 * One topic: who is in it, and this client in it. As phoenix.js has it, except that an update is told by `onUpdate` alone. Each kind of
 * event has one callback, the last one set; when it is called, the whole message is in `state` already.
 */
export class Presence {
    topic;
    #client;
    // What is wanted, and what the server has been told on this connection. #run makes the second the first.
    #membership;
    #entered;
    #isRunning = false;
    // Resolves when the server has answered whether this client is in; undefined unless somebody waits for that.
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
    #onMessage = new Map();
    constructor(client, topic) {
        this.#client = client;
        this.topic = topic;
    }
    /** Who is in the topic, by key; to be read only. Empty before the first state, and after `leave`. */
    get state() {
        return this.#topicState.entries;
    }
    /** How many keys are in the topic, also for who is told no more than that. */
    get count() {
        return this.#count ?? Object.keys(this.state).length;
    }
    /** A meta has joined: of a key that was not there, if `current` is undefined. */
    onJoin(callback) {
        this.#onJoin = reported(callback);
    }
    /** A meta has left: the last one of its key, if `current` has no metas. */
    onLeave(callback) {
        this.#onLeave = reported(callback);
    }
    /** A connection has given itself another meta. Neither `onJoin` nor `onLeave` is called for that. */
    onUpdate(callback) {
        this.#onUpdate = reported(callback);
    }
    /** Called after the changes of each message, also when there were none. */
    onSync(callback) {
        this.#onSync = reported(callback);
    }
    /** The server does not take this client back after a reconnect. It is asked again, less and less often, until `leave`. */
    onError(callback) {
        this.#onError = reported(callback);
    }
    /**
     * Tells all in the topic, on whichever server: now or not at all; after a reconnect, as soon as this client is in the topic again. Rejects with a RefusedError if the
     * server refuses; by default only who has joined may speak.
     * @param name What kind of message it is, such as `typing`.
     */
    async send(name, payload = null) {
        if (this.#entry && this.#client.isConnected) {
            await this.#entry;
        }
        return this.#client.invoke("SendToTopic", this.topic, name, payload);
    }
    /** Called with each message of that name, also with this client's own. Set the first one before `join`, so that it misses nothing. */
    on(name, callback) {
        const isFirst = this.#onMessage.size === 0;
        this.#onMessage.set(name, reported(callback));
        if (isFirst && this.#isEntered && !this.#entry) {
            void this.#client.askForMessages("ListenToTopic", this.topic).catch(nothing);
        }
    }
    list(by) {
        return Object.entries(this.state).map(([key, entry]) => (by ? by(key, entry) : entry));
    }
    /**
     * Joins the topic. Waits for a connection if there is none.
     * @param key None is the id of the user that the server knows the connection by.
     * @param countOnly For rooms of thousands: `count` is all that is told of the topic, once a second at most, by `onSync`. It takes the right to list the topic.
     * @returns The ref of the presence; rejects with a RefusedError if the server refuses.
     */
    async join(key, meta, { countOnly = false } = {}) {
        return this.#enter(new Membership({ key: key ?? null, isPresent: true, countOnly }, copyOf(meta)));
    }
    /** Is told who is in the topic without being in it, until `leave`. Otherwise like `join`. */
    async watch({ countOnly = false } = {}) {
        await this.#enter(new Membership({ isPresent: false, countOnly }, copyOf(undefined)));
    }
    /**
     * Gives this client another meta, or what a function makes of the one that was asked for last. Without a connection it is the one that is joined with on the next.
     * @returns The ref of the presence. Rejects with a RefusedError if the server refuses: then the meta before is kept.
     */
    async update(meta) {
        const membership = this.#membership;
        if (!membership?.isPresent) {
            throw new Error(`${this.topic} was not joined`);
        }
        return this.#ask(membership, copyOf(meta instanceof Function ? meta(copyOf(membership.meta)) : meta));
    }
    /** Leaves at once: no callback is called from now on. Without a connection the server ends the presence after its leave grace. */
    leave() {
        const membership = this.#membership;
        if (membership) {
            this.#end(new Error(`${this.topic} was left`));
            this.#left =
                membership === this.#entered ? new Promise((resolve, reject) => (membership.onLeft = { resolve, reject })) : Promise.resolve();
            void this.#run();
        }
        return this.#left;
    }
    /** Whether it has left, or is leaving. @internal */
    get hasLeft() {
        return !this.#membership;
    }
    /** It has the topic, and there may be a connection. @internal */
    connected() {
        void this.#run();
    }
    /** @internal */
    disconnected() {
        this.#entryEnded();
        clearTimeout(this.#retryTimer);
        this.#refusals = 0;
        this.#entered?.onLeft?.resolve();
        this.#isOut();
        if (this.#membership) {
            this.#membership.isTold = false;
        }
    }
    /** @internal */
    stop() {
        this.#end(new Error("the client was stopped"));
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
            this.#tellChanges(changes);
        }
    }
    /** @internal */
    takeDiff(diff) {
        if (!this.#isEntered) {
            return;
        }
        if (this.#hasState) {
            this.#tellChanges(this.#topicState.apply(diff));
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
    takeCount(count) {
        if (this.#isEntered) {
            this.#count = count;
            this.#onSync();
        }
    }
    /** Whether what the server says of the topic is meant for this stay in it. */
    get #isEntered() {
        return this.#entered !== undefined && this.#entered === this.#membership;
    }
    #tellChanges(changes) {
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
            throw new Error(`${this.topic} was joined before; update or leave it`);
        }
        this.#client.claim(this);
        this.#membership = membership;
        this.#beginEntry();
        return this.#ask(membership, membership.meta);
    }
    #beginEntry() {
        this.#entry ??= new Promise(resolve => (this.#endEntry = resolve));
    }
    #entryEnded() {
        this.#entry = undefined;
        this.#endEntry();
    }
    #ask(membership, meta) {
        const answer = membership.ask(meta);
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
    /** The server has this client in the topic no more. */
    #isOut() {
        this.#entered = undefined;
        this.#releaseIfOver();
    }
    /** At once, so that the topic is free when whoever left it is told. */
    #releaseIfOver() {
        if (!this.#membership && !this.#entered) {
            this.#client.release(this);
        }
    }
    /** One call at a time, so that the server hears them in their order. */
    async #run() {
        if (this.#isRunning) {
            return;
        }
        clearTimeout(this.#retryTimer);
        this.#isRunning = true;
        try {
            while (this.#client.isConnected && this.#client.isTurnOf(this)) {
                if (this.#entered && this.#entered !== this.#membership) {
                    await this.#tellLeave(this.#entered);
                }
                else if (!this.#membership || this.#membership.isTold || !(await this.#tell(this.#membership))) {
                    break;
                }
            }
        }
        finally {
            this.#isRunning = false;
        }
    }
    /** Answers whether to go on at once. */
    async #tell(membership) {
        const { meta } = membership;
        const waiting = membership.takeWaiting();
        const isJoin = this.#entered !== membership;
        membership.isTold = true;
        if (isJoin) {
            this.#beginEntry();
            this.#entered = membership;
            this.#hasState = false;
            this.#pendingDiffs = [];
        }
        try {
            // Before the join, so that nothing is missed after it.
            const isHearing = isJoin && this.#onMessage.size > 0 && (await this.#client.askForMessages("ListenToTopic", this.topic));
            const ref = isJoin ? await membership.enter(this.#client, this.topic) : await this.#client.invoke("Update", this.topic, meta);
            if (isJoin && !isHearing && this.#onMessage.size > 0) {
                // Some rooms are heard by their members alone; or a callback has come meanwhile.
                await this.#client.askForMessages("ListenToTopic", this.topic);
            }
            membership.accepted = meta;
            membership.signIns.reset();
            this.#refusals = 0;
            if (membership === this.#membership) {
                this.#entryEnded();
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
    #refused(membership, { meta, isJoin, waiting, error }) {
        waiting.forEach(one => one.reject(error));
        if (isJoin) {
            if (this.#onMessage.size > 0) {
                // Whoever is not let in is not to hear the room either. Said first, because the next one may ask for messages at once.
                void this.#client.askForMessages("UnlistenToTopic", this.topic).catch(nothing);
            }
            this.#isOut();
            membership.onLeft?.resolve();
        }
        if (membership.accepted === undefined) {
            if (membership === this.#membership) {
                this.#end(error);
            }
            return true;
        }
        // A refused call has changed nothing, so the meta before still holds, unless another one was asked for meanwhile.
        if (membership.isTold) {
            membership.meta = membership.accepted;
        }
        if (!isJoin) {
            return true;
        }
        membership.isTold = false;
        if (meta !== membership.accepted || membership !== this.#membership) {
            return true;
        }
        this.#entryEnded();
        // It was let in before: its token or cookie may have run out when it connected again, and may be a new one by now.
        if (!(membership.signIns.mayHelp(error, this.#client.life) && this.#client.trySignIn())) {
            this.#retryTimer = setTimeout(() => void this.#run(), retryDelay(this.#refusals++, Math.random()));
        }
        this.#onError(error);
        return false;
    }
    async #tellLeave(entered) {
        try {
            await this.#client.invoke("Leave", this.topic);
            this.#isOut();
            entered.onLeft?.resolve();
        }
        catch (error) {
            this.#isOut();
            if (error instanceof ConnectionLostError) {
                // Without a connection there is nothing to leave, and `disconnected` is not called any more.
                entered.onLeft?.resolve();
            }
            else {
                entered.onLeft?.reject(error);
            }
        }
    }
}
