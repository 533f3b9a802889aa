import type { RefusedError } from "../common/refused-error.js";
import type { Entries } from "../common/types.js";
import { ConfirmedTopic } from "./confirmed-topic.js";
import { DesiredTopic } from "./desired-topic.js";
import { HeldSends, type Send } from "./held-sends.js";
import { PreviousPresence } from "./previous-presence.js";
import type { Reconciler, Step, Subscription } from "./reconciler.js";
import type { Retry } from "./retry.js";
import { TopicData } from "./topic-data.js";
import { TopicPlanner } from "./topic-planner.js";
import { TopicPublisher } from "./topic-publisher.js";
import type { TopicRequest } from "./topic-request.js";

/**
 * The subscription to one topic, which all requests share, because the server allows one per connection. It passes the application's calls
 * and the server's notices to its parts: `DesiredTopic` is what the application wants, `ConfirmedTopic` is what the server has,
 * `TopicPlanner` chooses the next hub call, and `TopicPublisher` shows the outcome. The .NET client has the same parts.
 */
export class Topic implements Subscription {
  readonly data: TopicData = new TopicData(() => this.requests);
  readonly retries: readonly Retry[];
  readonly #name: string;
  readonly #reconciler: Reconciler;
  readonly #onUnused: () => void;
  readonly #desired = new DesiredTopic();
  readonly #planner: TopicPlanner;
  readonly #publisher: TopicPublisher;
  readonly #sends: HeldSends;
  readonly #previous: PreviousPresence;
  readonly #leaveCallers: { resolve(): void; reject(error: Error): void }[] = [];

  /** @param onUnused Called when neither the client nor the server has any state for the topic. */
  constructor(name: string, reconciler: Reconciler, onUnused: () => void) {
    this.#name = name;
    this.#reconciler = reconciler;
    this.#onUnused = onUnused;
    this.#planner = new TopicPlanner(reconciler, this.#desired, new ConfirmedTopic(name, reconciler.lists), {
      interrupted: (requests, error) => this.#reportInterruption(requests, error),
      left: () => this.data.suspend(),
      leaveRejected: error => this.#leaveCallers.splice(0).forEach(caller => caller.reject(error)),
    });
    this.#publisher = new TopicPublisher(reconciler, this.#desired, this.#planner, this.data);
    this.#sends = new HeldSends(reconciler);
    this.#previous = new PreviousPresence(name, reconciler);
    this.retries = Object.values(this.#planner.retry);
  }

  get requests(): readonly TopicRequest[] {
    return this.#desired.requests;
  }

  /** Adds a request, or applies its new key or meta, which then take precedence over those of other requests. */
  put(request: TopicRequest): void {
    this.#reconciler.run(() => {
      this.#desired.put(request);
      this.#planner.retryOf(request).restart();
      this.#planner.retry.leave.restart();
    });
  }

  /** Resolves when the server no longer has anything that only this request needed. */
  remove(request: TopicRequest, reason: Error): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#reconciler.run(() => {
        this.#desired.remove(request, reason);
        this.#leaveCallers.push({ resolve, reject });
        this.retries.forEach(retry => retry.restart());
        request.setStatus("ended", undefined);
      }),
    );
  }

  /** Calls `send` once no join or move is pending. */
  afterJoin(send: Send): void {
    this.#sends.add(send);
    this.#sends.release(this.#planner.isEntering);
  }

  /** Whether the server has accepted the request's join or watch on the current connection. */
  serves(request: TopicRequest): boolean {
    return this.#planner.serves(request);
  }

  takeState(state: Entries): void {
    this.#reconciler.lists.forget(this.#name);
    this.#reconciler.run(() => this.data.takeState(state));
  }

  /** Handles the notice that the server has ended the subscription, or only its messages. "Disconnected" means by a moderator. */
  takeEnded(error: RefusedError, { onlyMessages }: { onlyMessages: boolean }): void {
    const confirmed = this.#planner.confirmed;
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
        this.#desired.endByRemoval(error);
      }

      for (const retry of new Set(affected.filter(request => !request.closedBy).map(request => this.#planner.retryOf(request)))) {
        // Getting a new token can end the connection.
        if (confirmed === this.#planner.confirmed) {
          retry.revoked(error);
        }
      }

      this.#reportInterruption(affected, error);
    });
  }

  /** The old connection of a move has lost its presence to a moderator. */
  takeRemovedOfPrevious(error: RefusedError): void {
    if (this.#previous.membership) {
      this.#reconciler.run(() => this.#desired.endByRemoval(error));
    }
  }

  /** The server acknowledged a meta update, but rejected it later. Sends the meta again, so that the new call returns the error. */
  resendMeta(): void {
    this.#reconciler.run(() => (this.#planner.confirmed.isMetaUncertain = true));
  }

  /** Whether the leave waits for pending joins. A user who switches rooms must never be in none, or friends would see them go offline. */
  mustOutlastAdditions(): boolean {
    const key = this.#planner.confirmed.membership?.key;
    const keepsUserOnline = (other: Subscription) =>
      other instanceof Topic && other.#planner.confirmed.membership?.key === key && !other.#planner.mustLeave;
    return this.#planner.hasObsoleteMembership && ![...this.#reconciler.subscriptions].some(keepsUserOnline);
  }

  /** The connection has ended or is being replaced, so everything must be set up again on the next one. */
  reset(): void {
    this.#previous.membership = this.#planner.confirmed.membership;
    this.#planner.confirmed = new ConfirmedTopic(this.#name, this.#reconciler.lists);
    this.data.suspend();
  }

  nextStep(): Step | undefined {
    return this.#planner.nextStep();
  }

  publish(): void {
    const confirmed = this.#planner.confirmed;
    const isIdle = !this.#reconciler.isBusy(this);
    if (isIdle) {
      // With no subscription (even the feed "none" is one) and no messages, there is nothing left to be uncertain about.
      confirmed.isUncertain &&= Boolean(confirmed.feed || confirmed.isListening);
      this.#planner.clearObsoleteErrors();
      if (confirmed.feed === "none") {
        this.data.suspend();
        this.data.discardUnusedList();
      }
    }

    this.#previous.leaveIfUnwanted(this.#desired, this.#sends);
    this.#publisher.publish();
    this.#sends.release(this.#planner.isEntering);
    if (!this.#reconciler.isBusy(this) && !this.#planner.hasSurplus && !this.#previous.isLeaving) {
      this.#leaveCallers.splice(0).forEach(caller => caller.resolve());
      if (this.requests.length === 0 && this.#sends.isEmpty) {
        this.retries.forEach(retry => retry.clear());
        this.#reconciler.lists.forget(this.#name);
        this.#onUnused();
      }
    }
  }

  /** Publishes first, so that the status is up to date in the error callback. */
  #reportInterruption(requests: readonly TopicRequest[], error: RefusedError): void {
    this.publish();
    requests.forEach(request => request.closedBy ?? request.observer.interrupted?.(error));
  }
}
