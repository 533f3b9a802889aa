import type { DesiredTopic } from "./desired-topic.js";
import type { Reconciler } from "./reconciler.js";
import { statusAfter } from "./retry.js";
import type { TopicData } from "./topic-data.js";
import type { TopicPlanner } from "./topic-planner.js";
import type { TopicRequest } from "./topic-request.js";

// How long an accepted join waits for the first list. A node that is starting holds it back, and a derived hub may send none.
const FIRST_DATA_TIMEOUT_MS = 5000;

/**
 * Shows a topic's state to its requests, and settles their callers: the application's pending promises, which are accepted when the hub
 * call succeeds, but normally resolve only when the first list has arrived.
 */
export class TopicPublisher {
  readonly #reconciler: Reconciler;
  readonly #desired: DesiredTopic;
  readonly #planner: TopicPlanner;
  readonly #data: TopicData;
  #firstDataTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(reconciler: Reconciler, desired: DesiredTopic, planner: TopicPlanner, data: TopicData) {
    this.#reconciler = reconciler;
    this.#desired = desired;
    this.#planner = planner;
    this.#data = data;
  }

  publish(): void {
    this.#desired.requests.forEach(request => this.#publishTo(request));
    this.#limitWaitForData();
  }

  // Updates the request's data, callers and status. Callers stop waiting for the first list on an error, or if the hub is custom
  // (not `isStandardHub`) and may send none. While a move restores subscriptions, `keepActive` hides the interruption from the status.
  #publishTo(request: TopicRequest): void {
    if (this.#planner.serves(request) && !request.isPresent) {
      // A watch needs no call of its own if another request has opened the feed.
      request.acceptWithoutCall();
    }

    if (this.#planner.serves(request) || request.isSending || request.isDeclarative) {
      this.#data.attach(request);
    }

    if (request.closedBy) {
      return;
    }

    const [isServed, isListening] = [this.#planner.serves(request), this.#planner.confirmed.isListening];
    const lacksMessages = request.wantsMessages && !isListening;
    const hasData = this.#data.isLiveFor(request);
    const error =
      (request.isPresent || !isServed ? this.#planner.retryOf(request).error : undefined) ??
      (!isServed ? this.#planner.retry.leave.error : lacksMessages ? this.#planner.retry.listen.error : undefined);
    if (error || (isServed && !lacksMessages && (hasData || !this.#reconciler.session?.isStandardHub))) {
      request.resolveAcceptedCallers();
    }

    const isActive = (isServed && hasData && !lacksMessages) || (request.status === "active" && this.#reconciler.keepActive());
    request.setStatus(error ? statusAfter(error) : isActive ? "active" : "pending", error);
    if (!this.#reconciler.isRestoring) {
      request.trackDelivery({ isListening, isServed });
    }
  }

  #limitWaitForData(): void {
    if (this.#desired.requests.some(request => request.hasAcceptedCallers)) {
      this.#firstDataTimer ??= setTimeout(() => {
        this.#firstDataTimer = undefined;

        // The application takes a resolved join as the start of its messages.
        this.#desired.requests
          .filter(request => request.hasAcceptedCallers && request.wantsMessages && !request.isSubscribed)
          .forEach(request => request.markGap());
        this.#desired.requests.forEach(request => request.resolveAcceptedCallers());
      }, FIRST_DATA_TIMEOUT_MS);
    } else {
      clearTimeout(this.#firstDataTimer);
      this.#firstDataTimer = undefined;
    }
  }
}
