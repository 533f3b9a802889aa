import { TopicState } from "./topic-state.js";
// Our hub sends the state first. If diffs overtake it anyway, the latest ones are kept, because the state may not include them.
const PENDING_DIFFS_MAX = 1000;
/** The list or count of a topic, shared by all its requests. It keeps its last value while the server sends nothing. */
export class TopicData {
    #getRequests;
    #state = new TopicState();
    // Undefined if the count follows from the list.
    #count;
    // What the server is keeping up to date.
    #live;
    #pendingDiffs = [];
    constructor(getRequests) {
        this.#getRequests = getRequests;
    }
    get entries() {
        return this.#state.entries;
    }
    get count() {
        return this.#count ?? Object.keys(this.entries).length;
    }
    isLiveFor({ feed }) {
        return feed === undefined || this.#live === "list" || this.#live === feed;
    }
    /** The server has stopped sending changes. */
    suspend() {
        this.#live = undefined;
        this.#pendingDiffs = [];
    }
    /** Frees the list, unless a request is showing it. */
    discardUnusedList() {
        if (!this.#getRequests().some(request => request.feed === "list")) {
            this.#state = new TopicState();
        }
    }
    /** Gives a request its first data, if there is any. To the request, every user has just joined. */
    attach(request) {
        if (request.feed && !request.hasData && !request.closedBy && this.isLiveFor(request)) {
            request.hasData = true;
            request.observer.synced(request.feed === "list" ? new TopicState().replace(this.entries) : []);
        }
    }
    takeState(state) {
        this.#live = "list";
        this.#count = undefined;
        this.#report([...this.#state.replace(state), ...this.#pendingDiffs.splice(0).flatMap(diff => this.#state.apply(diff))]);
    }
    takeDiff(diff) {
        if (this.#live === "list") {
            this.#report(this.#state.apply(diff));
        }
        else if (this.#pendingDiffs.push(diff) > PENDING_DIFFS_MAX) {
            this.#pendingDiffs.shift();
        }
    }
    takeCount(count) {
        this.#live = "count";
        this.#count = count;
        this.#pendingDiffs = [];
        this.discardUnusedList();
        this.#report([]);
    }
    #report(changes) {
        // Filtered first, because a callback can attach another request, whose first data already includes these changes.
        for (const request of this.#getRequests().filter(candidate => candidate.hasData && this.isLiveFor(candidate))) {
            request.observer.synced(request.feed === "list" ? changes : []);
        }
    }
}
