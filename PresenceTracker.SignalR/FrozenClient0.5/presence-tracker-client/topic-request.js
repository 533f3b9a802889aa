import { policyOf } from "./error-policy.js";
/** What one `Presence`, or one group of React hooks, wants from a topic, and what has been reported to it. */
export class TopicRequest {
    isPresent;
    feed;
    isDeclarative;
    observer;
    /** Undefined leaves the choice to other requests, and then to the server. */
    key;
    metaJson;
    wantsMessages = false;
    status = "pending";
    error;
    /** Whether the observer has received a list or a count. */
    hasData = false;
    /** Why the request was removed from its topic; undefined until then. */
    closedBy;
    /** Whether a call is in flight for this request. */
    isSending = false;
    #callers = [];
    #sentMetaJson;
    #accepted;
    #delivery = "none";
    constructor({ isPresent, feed, isDeclarative }, observer) {
        this.isPresent = isPresent;
        this.feed = feed;
        this.isDeclarative = isDeclarative;
        this.observer = observer;
    }
    get hasUnansweredCallers() {
        return this.#callers.some(caller => caller.ref === undefined);
    }
    get wasAccepted() {
        return this.#accepted !== undefined;
    }
    get hasAnsweredCallers() {
        return this.#callers.some(caller => caller.ref !== undefined);
    }
    /** Resolves with the ref of the presence, when the server has accepted the request as it is now. */
    whenAccepted() {
        return new Promise((resolve, reject) => this.#callers.push({ resolve, reject }));
    }
    /** Marks the current meta and callers as those that the next reply applies to. */
    beginCall() {
        this.isSending = true;
        this.#sentMetaJson = this.metaJson;
        this.#callers.forEach(caller => (caller.isSent = true));
    }
    accept(ref) {
        this.#accepted = { metaJson: this.#sentMetaJson };
        this.#callers.filter(caller => caller.isSent).forEach(caller => (caller.ref ??= ref));
    }
    acceptWithoutCall() {
        this.#accepted = { metaJson: this.metaJson };
        this.#callers.forEach(caller => (caller.ref ??= ""));
    }
    /** @param error Why the call failed, if it did. */
    endCall(error) {
        this.isSending = false;
        if (this.closedBy) {
            this.resolveCallers();
            this.#take(() => true).forEach(caller => caller.reject(error ?? this.closedBy));
        }
    }
    /**
     * Passes a rejection to the callers of the call, if it is their concern. Returns false if it is not, and the call must be retried.
     * A rejected first join closes the request, and a rejected meta gives way to the one that was accepted last.
     */
    tryReject(error, { isUpdate }) {
        if (this.closedBy || this.isDeclarative) {
            return this.closedBy !== undefined;
        }
        if (!this.#accepted) {
            this.close(error);
            this.setStatus("failed", error);
            return true;
        }
        if (!isUpdate && policyOf(error) === "temporary") {
            return false;
        }
        const rejected = this.#take(caller => caller.isSent === true && caller.ref === undefined);
        rejected.forEach(caller => caller.reject(error));
        if (!this.hasUnansweredCallers) {
            this.metaJson = this.#accepted.metaJson;
        }
        return rejected.length > 0;
    }
    resolveCallers() {
        this.#take(caller => caller.ref !== undefined).forEach(caller => caller.resolve(caller.ref));
    }
    /** Settles the callers, except those of a call in flight, which get its result. */
    close(reason) {
        this.closedBy = reason;
        this.hasData = false;
        this.resolveCallers();
        this.#take(caller => !(this.isSending && caller.isSent)).forEach(caller => caller.reject(reason));
    }
    endByRemoval(error) {
        this.close(error);
        this.setStatus("failed", error);
        this.observer.removed?.(error);
    }
    setStatus(status, error) {
        if (status !== this.status || error !== this.error) {
            this.status = status;
            this.error = error;
            this.observer.statusChanged();
        }
    }
    deliver(message) {
        // Messages can arrive before the join is accepted. A gap after them must be reported too.
        this.#delivery = this.#delivery === "none" ? "flowing" : this.#delivery;
        this.observer.message(message);
    }
    markGap() {
        this.#delivery = "interrupted";
    }
    /** Reports a gap in the messages when they flow again, so that the application can fetch all that it has missed. */
    trackDelivery({ isListening, isServed }) {
        const before = this.#delivery;
        if (!this.wantsMessages || this.closedBy) {
            this.#delivery = "none";
        }
        else if (!isListening && (before === "flowing" || this.error)) {
            this.#delivery = "interrupted";
        }
        else if (isListening && isServed) {
            this.#delivery = "flowing";
            if (before === "interrupted") {
                this.observer.messagesMissed();
            }
        }
    }
    #take(matches) {
        const taken = this.#callers.filter(matches);
        this.#callers = this.#callers.filter(caller => !matches(caller));
        return taken;
    }
}
