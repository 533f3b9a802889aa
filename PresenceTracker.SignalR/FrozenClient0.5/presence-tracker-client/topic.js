import { ConfirmedTopic } from "./confirmed-topic.js";
import { Retry, statusAfter } from "./retry.js";
import { asError } from "./session.js";
import { TopicData } from "./topic-data.js";
// How long an accepted join waits for the first list. A node that is starting holds it back, and a derived hub may send none.
const FIRST_DATA_TIMEOUT_MS = 5000;
/** The subscription to one topic. The server allows one per connection, so this merges all requests for the topic. */
export class Topic {
    data = new TopicData(() => this.requests);
    retries;
    #name;
    #reconciler;
    #onUnused;
    // Separate, so that a rejected join does not affect requests that only watch or listen.
    #retry;
    // The desired state, least recently changed first.
    #requests = [];
    #generation = 0;
    #confirmed;
    // The presence on the old connection of a move.
    #previousMembership;
    #isLeavingPrevious = false;
    #leaveCallers = [];
    #heldSends = [];
    #firstDataTimer;
    /** @param onUnused Called when neither the client nor the server has any state for the topic. */
    constructor(name, reconciler, onUnused) {
        this.#name = name;
        this.#confirmed = new ConfirmedTopic(name);
        this.#reconciler = reconciler;
        this.#onUnused = onUnused;
        const create = () => new Retry(reconciler);
        this.#retry = { join: create(), watch: create(), listen: create(), leave: create() };
        this.retries = Object.values(this.#retry);
    }
    get requests() {
        return this.#requests.filter(request => !request.closedBy);
    }
    /** Adds a request, or applies its new key or meta, which then take precedence over those of other requests. */
    put(request) {
        this.#reconciler.run(() => {
            this.#requests = [...this.requests.filter(other => other !== request), request];
            this.#retryOf(request).restart();
            this.#retry.leave.restart();
        });
    }
    /** Resolves when the server no longer has anything that only this request needed. */
    remove(request, reason) {
        return new Promise((resolve, reject) => this.#reconciler.run(() => {
            request.close(reason);
            if (request.isPresent && this.#joiners.length === 0) {
                this.#generation++;
            }
            this.#leaveCallers.push({ resolve, reject });
            this.retries.forEach(retry => retry.restart());
            request.setStatus("ended", undefined);
        }));
    }
    /** Calls `send` once no join is pending, because by default only members may send, and no move, which could reorder messages. */
    afterJoin(send) {
        this.#heldSends.push(send);
        this.#releaseSends();
    }
    /** Whether the server has accepted the request's join or watch on the current connection. */
    serves(request) {
        const { membership, isUncertain } = this.#confirmed;
        return !isUncertain && this.#hasFeedFor(request) && (!request.isPresent || (membership !== undefined && !this.#hasObsoleteMembership));
    }
    /** The server has ended the whole subscription, or only its messages. */
    takeEnded(error, { onlyMessages }) {
        const confirmed = this.#confirmed;
        const affected = this.requests.filter(request => (onlyMessages ? !request.feed && !request.isPresent : this.serves(request)));
        // The server may have run the call in flight before or after it ended the subscription.
        confirmed.isUncertain ||= this.#reconciler.isBusy(this);
        confirmed.isListening = false;
        if (!onlyMessages) {
            confirmed.feed = confirmed.membership = undefined;
            this.data.suspend();
        }
        this.#reconciler.run(() => {
            if (error.code === "Disconnected" && !onlyMessages) {
                this.#endByRemoval(error);
            }
            for (const retry of new Set(affected.filter(request => !request.closedBy).map(request => this.#retryOf(request)))) {
                // Getting a new token can end the connection.
                if (confirmed === this.#confirmed) {
                    retry.revoked(error);
                }
            }
            this.#reportInterruption(affected, error);
        });
    }
    /** The old connection of a move has lost its presence to a moderator. */
    takeRemovedOfPrevious(error) {
        if (this.#previousMembership) {
            this.#reconciler.run(() => this.#endByRemoval(error));
        }
    }
    /** The server has rejected an update after its reply. The meta is sent again, and that call gets the verdict. */
    resendMeta() {
        this.#reconciler.run(() => (this.#confirmed.isMetaUncertain = true));
    }
    /** A user who switches rooms must never be in no room, or friends would see them go offline. */
    mustOutlastAdditions() {
        const keepsUserOnline = (other) => other instanceof Topic && other.#confirmed.membership?.key === this.#confirmed.membership?.key && !other.#mustLeave;
        return this.#hasObsoleteMembership && ![...this.#reconciler.subscriptions].some(keepsUserOnline);
    }
    reset() {
        this.#previousMembership = this.#confirmed.membership;
        this.#confirmed = new ConfirmedTopic(this.#name);
        this.data.suspend();
    }
    nextStep() {
        const { feed, membership, isListening, isUncertain } = this.#confirmed;
        const { join, watch, listen } = this.#retry;
        if (isUncertain || this.#hasObsoleteMembership) {
            return this.#removalStep();
        }
        if (this.#joiners.length > 0 && !membership && join.isDue) {
            return this.#stepFor(this.#joiners, join, "add", session => this.#enter(session, this.#desiredMembership));
        }
        if ((membership || this.#watchers.length > 0) && feed !== this.#desiredFeed && watch.isDue) {
            const unserved = this.requests.filter(request => !this.serves(request) && this.#retryOf(request) === watch);
            return this.#stepFor(unserved, watch, "add", session => this.#enter(session));
        }
        if (this.#wantsMessages && !isListening && listen.isDue) {
            return { kind: "change", run: session => this.#confirmed.setListening(session, true), rejected: error => listen.rejected(error) };
        }
        if (membership && this.#needsUpdate && join.isDue) {
            return this.#stepFor(this.#joiners, join, "change", session => this.#confirmed.update(session, this.#desiredMembership.metaJson));
        }
        return this.#hasSurplus ? this.#removalStep() : undefined;
    }
    publish() {
        const confirmed = this.#confirmed;
        const isIdle = !this.#reconciler.isBusy(this);
        if (isIdle) {
            confirmed.isUncertain &&= Boolean(confirmed.feed || confirmed.isListening);
            this.#clearObsoleteErrors();
            if (confirmed.feed === "none") {
                this.data.suspend();
                this.data.discardUnusedList();
            }
        }
        this.#leavePreviousIfObsolete();
        this.requests.forEach(request => this.#publishTo(request));
        this.#limitWaitForData();
        this.#releaseSends();
        if (!this.#reconciler.isBusy(this) && !this.#hasSurplus && !this.#isLeavingPrevious) {
            this.#leaveCallers.splice(0).forEach(caller => caller.resolve());
            if (this.requests.length === 0 && this.#heldSends.length === 0) {
                this.retries.forEach(retry => retry.clear());
                this.#onUnused();
            }
        }
    }
    get #joiners() {
        return this.requests.filter(request => request.isPresent);
    }
    get #watchers() {
        return this.requests.filter(request => !request.isPresent && request.feed);
    }
    /** The list also serves requests for the count. */
    get #desiredFeed() {
        const { canTrack, feed } = this.#confirmed;
        const needed = ["list", "count"].find(candidate => this.requests.some(request => request.feed === candidate));
        return needed ?? (canTrack ? "none" : (feed ?? "list"));
    }
    get #desiredMembership() {
        const joiners = this.#joiners.reverse();
        return {
            generation: this.#generation,
            key: joiners.find(request => request.key !== undefined)?.key ?? null,
            metaJson: joiners.find(request => request.metaJson !== undefined)?.metaJson ?? "{}",
        };
    }
    /** A request whose join was rejected must not listen either. */
    get #wantsMessages() {
        return this.requests.some(request => request.wantsMessages && this.serves(request));
    }
    get #needsUpdate() {
        const isCurrent = !this.#confirmed.isMetaUncertain && this.#confirmed.membership?.metaJson === this.#desiredMembership.metaJson;
        return this.#joiners.some(request => !isCurrent || request.hasUnansweredCallers);
    }
    get #hasObsoleteMembership() {
        return this.#isObsolete(this.#confirmed.membership);
    }
    #isObsolete(membership) {
        return (membership !== undefined &&
            (this.#joiners.length === 0 || membership.generation !== this.#generation || !Object.is(membership.key, this.#desiredMembership.key)));
    }
    get #mustLeave() {
        const { feed, membership, isUncertain } = this.#confirmed;
        return feed !== undefined && (isUncertain || this.#hasObsoleteMembership || (!membership && this.#watchers.length === 0));
    }
    /** Whether the server has something that no request needs. */
    get #hasSurplus() {
        return this.#mustLeave || (this.#confirmed.isListening && !this.#wantsMessages);
    }
    #hasFeedFor({ feed }) {
        return feed === undefined || this.#confirmed.feed === "list" || this.#confirmed.feed === feed;
    }
    /** The retry state of the call that the request depends on. A member that only lacks its feed is treated like a watcher. */
    #retryOf(request) {
        const { membership } = this.#confirmed;
        const lacksFeed = membership && !this.#hasObsoleteMembership && !this.#hasFeedFor(request);
        return this.#retry[request.isPresent && !lacksFeed ? "join" : request.feed ? "watch" : "listen"];
    }
    /** A step whose outcome goes to the callers of the requests. */
    #stepFor(requests, retry, kind, call) {
        const confirmed = this.#confirmed;
        const describeDesired = () => JSON.stringify([this.#desiredMembership, this.#desiredFeed]);
        let sent;
        return {
            kind,
            run: async (session) => {
                let failure;
                requests.forEach(request => request.beginCall());
                try {
                    sent = describeDesired();
                    const ref = await call(session);
                    // A change of the feed does not send a joiner's meta, so its callers wait for the update that follows.
                    requests.filter(request => !request.isPresent || retry === this.#retry.join).forEach(request => request.accept(ref ?? ""));
                    if (!confirmed.isUncertain) {
                        retry.accepted();
                    }
                }
                catch (error) {
                    throw (failure = asError(error));
                }
                finally {
                    requests.forEach(request => request.endCall(failure));
                }
            },
            rejected: error => {
                const isOutdated = sent !== describeDesired();
                const unhandled = requests.filter(request => !request.tryReject(error, { isUpdate: kind === "change" }));
                // If the desired state has changed, or a caller has withdrawn it, the next call is a different one and needs no backoff.
                if (isOutdated || unhandled.length < requests.length || confirmed !== this.#confirmed) {
                    return;
                }
                confirmed.isUncertain ||= kind === "change" && error.code === "NotJoined";
                retry.rejected(error);
                this.#reportInterruption(unhandled, error);
            },
        };
    }
    #removalStep() {
        const step = {
            kind: "remove",
            run: session => (this.#mustLeave ? this.#leave(session) : this.#confirmed.setListening(session, false)),
            rejected: error => {
                this.#leaveCallers.splice(0).forEach(caller => caller.reject(error));
                this.#retry.leave.revoked(error);
            },
        };
        return this.#retry.leave.isDue ? step : undefined;
    }
    /** Joins the topic or, without a membership, starts or changes its feed. */
    async #enter(session, membership) {
        const confirmed = this.#confirmed;
        // A join that needs no feed must not fail because the user may not list the topic. A later step adds the feed of other requests.
        const feed = membership && !confirmed.feed && this.#joiners.every(request => !request.feed) ? "none" : this.#desiredFeed;
        // Listens first, so that no later message is missed. If that fails, a later step tries again and reports the error.
        if (!confirmed.feed && !confirmed.isListening && this.requests.some(request => request.wantsMessages)) {
            await confirmed.setListening(session, true).catch(() => { });
        }
        const ref = await (membership ? confirmed.join(session, membership, feed) : confirmed.setFeed(session, feed));
        // Some topics let only members listen.
        this.#retry.listen.restart();
        return ref;
    }
    async #leave(session) {
        const confirmed = this.#confirmed;
        // Watch ends the presence without interrupting the list and messages of other requests, if the user may list the topic.
        const keepsList = !confirmed.isUncertain && this.#watchers.some(request => request.feed === "list");
        if (!(keepsList && (await confirmed.watch(session, "list").then(() => true, () => false)))) {
            await confirmed.leave(session);
            this.data.suspend();
        }
    }
    /** An operator has removed the presence, and a rejoin would undo that. */
    #endByRemoval(error) {
        this.#generation++;
        this.#joiners.forEach(request => request.endByRemoval(error));
    }
    /** A presence that ends during a move may never reach the new connection, so the old one sends its last messages and leaves. */
    #leavePreviousIfObsolete() {
        const previous = this.#reconciler.previousSession;
        if (previous && this.#isObsolete(this.#previousMembership)) {
            this.#previousMembership = undefined;
            this.#isLeavingPrevious = true;
            this.#heldSends.splice(0).forEach(send => send(previous));
            this.requests.forEach(request => request.markGap());
            void previous.invoke("Leave", this.#name).catch(() => { }).then(() => this.#reconciler.run(() => (this.#isLeavingPrevious = false)));
        }
    }
    #clearObsoleteErrors() {
        const { feed, membership, isListening, isUncertain } = this.#confirmed;
        const isNeeded = {
            join: this.#needsUpdate,
            watch: (membership || this.#watchers.length > 0) && feed !== this.#desiredFeed,
            listen: !isListening && this.requests.some(request => request.wantsMessages),
            leave: this.#hasSurplus,
        };
        for (const call of ["join", "watch", "listen", "leave"]) {
            if (!isNeeded[call] && !isUncertain) {
                this.#retry[call].clear();
            }
        }
    }
    /** Publishes first, so that the status is up to date in the error callback. */
    #reportInterruption(requests, error) {
        this.publish();
        requests.forEach(request => request.closedBy ?? request.observer.interrupted?.(error));
    }
    #publishTo(request) {
        if (this.serves(request) && !request.isPresent) {
            // A watch needs no call of its own if another request has opened the feed.
            request.acceptWithoutCall();
        }
        if (this.serves(request) || request.isSending || request.isDeclarative) {
            this.data.attach(request);
        }
        if (request.closedBy) {
            return;
        }
        const [isServed, isListening] = [this.serves(request), this.#confirmed.isListening];
        const lacksMessages = request.wantsMessages && !isListening;
        const hasData = this.data.isLiveFor(request);
        const error = (request.isPresent || !isServed ? this.#retryOf(request).error : undefined) ??
            (!isServed ? this.#retry.leave.error : lacksMessages ? this.#retry.listen.error : undefined);
        if (error || (isServed && !lacksMessages && (hasData || !this.#reconciler.session?.isStandardHub))) {
            request.resolveCallers();
        }
        const isActive = (isServed && hasData && !lacksMessages) || (request.status === "active" && this.#reconciler.keepActive());
        request.setStatus(error ? statusAfter(error) : isActive ? "active" : "pending", error);
        if (!this.#reconciler.isRestoring) {
            request.trackDelivery({ isListening, isServed });
        }
    }
    #limitWaitForData() {
        if (this.requests.some(request => request.hasAnsweredCallers)) {
            this.#firstDataTimer ??= setTimeout(() => {
                this.#firstDataTimer = undefined;
                this.requests.forEach(request => request.resolveCallers());
            }, FIRST_DATA_TIMEOUT_MS);
        }
        else {
            clearTimeout(this.#firstDataTimer);
            this.#firstDataTimer = undefined;
        }
    }
    #releaseSends() {
        const willListen = !this.#confirmed.isListening && this.#retry.listen.isDue;
        const isEntering = (request) => this.serves(request) ? request.wantsMessages && willListen : this.#retryOf(request).isDue;
        const { session, moveStage } = this.#reconciler;
        if (!session || (!moveStage && (!this.#retry.leave.isDue || !this.requests.some(isEntering)))) {
            this.#heldSends.splice(0).forEach(send => send());
        }
    }
}
