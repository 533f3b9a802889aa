import type { Diff, Entries } from "../common/types.js";
import type { Feed, TopicRequest } from "./topic-request.js";
import { type Change, TopicState } from "./topic-state.js";

// Our hub sends the full list first. If diffs overtake it anyway, the latest ones are kept, because the list may not include them.
const PENDING_DIFFS_MAX = 1000;

/**
 * The client's copy of a topic's user list or user count. Each consumer of the topic (a `Presence` or React hooks) has a request, whose
 * `feed` says which of the two it needs, if any. The `take` methods apply what the server sends, and notify the requests' observers.
 */
export class TopicData {
  readonly #getRequests: () => readonly TopicRequest[];
  #state = new TopicState<any>();

  // Undefined if the count follows from the list.
  #count: number | undefined;

  // Which of the two the server is sending; a list also serves counts. While undefined, the last value stays readable.
  #live: Feed | undefined;
  #pendingDiffs: Diff<any>[] = [];

  constructor(getRequests: () => readonly TopicRequest[]) {
    this.#getRequests = getRequests;
  }

  get entries(): Entries<any> {
    return this.#state.entries;
  }

  get count(): number {
    return this.#count ?? Object.keys(this.entries).length;
  }

  isLiveFor({ feed }: TopicRequest): boolean {
    return feed === undefined || this.#live === "list" || this.#live === feed;
  }

  /** The server has stopped sending changes. */
  suspend(): void {
    this.#live = undefined;
    this.#pendingDiffs = [];
  }

  /** Frees the list, unless a request is showing it. */
  discardUnusedList(): void {
    if (!this.#getRequests().some(request => request.feed === "list")) {
      this.#state = new TopicState();
    }
  }

  /** Gives a request its first data, if there is any. To the request, every user has just joined. */
  attach(request: TopicRequest): void {
    if (request.feed && !request.hasData && !request.closedBy && this.isLiveFor(request)) {
      request.hasData = true;
      request.observer.synced(request.feed === "list" ? new TopicState().replace(this.entries) : []);
    }
  }

  takeState(state: Entries<any>): void {
    this.#live = "list";
    this.#count = undefined;
    this.#report([...this.#state.replace(state), ...this.#pendingDiffs.splice(0).flatMap(diff => this.#state.apply(diff))]);
  }

  takeDiff(diff: Diff<any>): void {
    if (this.#live === "list") {
      this.#report(this.#state.apply(diff));
    } else if (this.#pendingDiffs.push(diff) > PENDING_DIFFS_MAX) {
      this.#pendingDiffs.shift();
    }
  }

  takeCount(count: number): void {
    this.#live = "count";
    this.#count = count;
    this.#pendingDiffs = [];
    this.discardUnusedList();
    this.#report([]);
  }

  #report(changes: Change<any>[]): void {
    // Filtered first, because a callback can attach another request, whose first data already includes these changes.
    for (const request of this.#getRequests().filter(candidate => candidate.hasData && this.isLiveFor(candidate))) {
      request.observer.synced(request.feed === "list" ? changes : []);
    }
  }
}
