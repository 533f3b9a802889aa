import type { Diff, Entries } from "../common/types.js";
import type { TopicRequest } from "./topic-request.js";
import { type Change, TopicState } from "./topic-state.js";

// Our hub sends the full list first. If diffs overtake it anyway, the latest ones are kept, because the list may not include them.
const PENDING_DIFFS_MAX = 1000;

/**
 * The client's copy of a topic's user list. Each consumer of the topic (a `Presence` or React hooks) has a request, whose `feed` says
 * whether it needs the list. The `take` methods apply what the server sends, and notify the requests' observers.
 */
export class TopicData {
  readonly #getRequests: () => readonly TopicRequest[];
  #state = new TopicState<any>();

  // Whether the server is sending the list. If not, the last one stays readable.
  #isLive = false;
  #pendingDiffs: Diff<any>[] = [];

  constructor(getRequests: () => readonly TopicRequest[]) {
    this.#getRequests = getRequests;
  }

  get entries(): Entries<any> {
    return this.#state.entries;
  }

  get count(): number {
    return Object.keys(this.entries).length;
  }

  isLiveFor({ feed }: TopicRequest): boolean {
    return feed === undefined || this.#isLive;
  }

  /** The server has stopped sending changes. */
  suspend(): void {
    this.#isLive = false;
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
      request.observer.synced(new TopicState().replace(this.entries));
    }
  }

  takeState(state: Entries<any>): void {
    this.#isLive = true;
    this.#report([...this.#state.replace(state), ...this.#pendingDiffs.splice(0).flatMap(diff => this.#state.apply(diff))]);
  }

  takeDiff(diff: Diff<any>): void {
    if (this.#isLive) {
      this.#report(this.#state.apply(diff));
    } else if (this.#pendingDiffs.push(diff) > PENDING_DIFFS_MAX) {
      this.#pendingDiffs.shift();
    }
  }

  #report(changes: Change<any>[]): void {
    // Filtered first, because a callback can attach another request, whose first data already includes these changes.
    for (const request of this.#getRequests().filter(candidate => candidate.hasData && this.isLiveFor(candidate))) {
      request.observer.synced(changes);
    }
  }
}
