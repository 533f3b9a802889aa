import type { RefusedError } from "../common/refused-error.js";
import { asError, type Session } from "../connections/session.js";
import type { ConfirmedTopic, Membership, ServerFeed } from "./confirmed-topic.js";
import type { DesiredTopic } from "./desired-topic.js";
import type { Step } from "./reconciler.js";
import { Retry, type RetryContext } from "./retry.js";
import type { TopicRequest } from "./topic-request.js";

interface PlannerObserver {
  /** A call for these requests was rejected, and no caller has received the error. */
  interrupted(requests: readonly TopicRequest[], error: RefusedError): void;
  left(): void;
  leaveRejected(error: RefusedError): void;
}

/**
 * Chooses the next hub call that brings a topic's confirmed state closer to the desired one, and handles its outcome. If the server may
 * have dropped part of its state (`isUncertain`), the topic is left and set up again.
 */
export class TopicPlanner {
  /** Replaced for each connection, so that a late reply changes only the state of its own. */
  confirmed: ConfirmedTopic;

  /** The last error and backoff of each kind of call. Separate, so that a rejected join blocks no watch. */
  readonly retry: Record<"join" | "watch" | "listen" | "leave", Retry>;
  readonly #desired: DesiredTopic;
  readonly #observer: PlannerObserver;

  constructor(context: RetryContext, desired: DesiredTopic, confirmed: ConfirmedTopic, observer: PlannerObserver) {
    const create = () => new Retry(context);
    this.retry = { join: create(), watch: create(), listen: create(), leave: create() };
    this.confirmed = confirmed;
    this.#desired = desired;
    this.#observer = observer;
  }

  nextStep(): Step | undefined {
    const { feed, membership, isListening, isUncertain } = this.confirmed;
    const { join, watch, listen } = this.retry;
    if (isUncertain || this.hasObsoleteMembership) {
      return this.#removalStep();
    }

    if (this.#desired.joiners.length > 0 && !membership && join.isDue) {
      return this.#stepFor(this.#desired.joiners, join, "add", session => this.#enter(session, this.#desired.membership));
    }

    if ((membership || this.#desired.watchers.length > 0) && feed !== this.#desiredFeed && watch.isDue) {
      const unserved = this.#desired.requests.filter(request => !this.serves(request) && this.retryOf(request) === watch);
      return this.#stepFor(unserved, watch, "add", session => this.#enter(session));
    }

    if (this.#wantsMessages && !isListening && listen.isDue) {
      return { kind: "change", run: session => this.confirmed.setListening(session, true), rejected: error => listen.rejected(error) };
    }

    if (membership && this.#needsUpdate && join.isDue) {
      const update = (session: Session) => this.confirmed.update(session, this.#desired.membership.metaJson);
      return this.#stepFor(this.#desired.joiners, join, "change", update);
    }

    return this.hasSurplus ? this.#removalStep() : undefined;
  }

  /** Whether the server has accepted the request's join or watch on the current connection. */
  serves(request: TopicRequest): boolean {
    const { membership, isUncertain } = this.confirmed;
    return !isUncertain && this.#hasFeedFor(request) && (!request.isPresent || (membership !== undefined && !this.hasObsoleteMembership));
  }

  /** The retry state of the call that the request depends on. A member that only lacks its feed is treated like a watcher. */
  retryOf(request: TopicRequest): Retry {
    const { membership } = this.confirmed;
    const lacksFeed = membership && !this.hasObsoleteMembership && !this.#hasFeedFor(request);
    return this.retry[request.isPresent && !lacksFeed ? "join" : request.feed ? "watch" : "listen"];
  }

  /** Whether a join, watch or listen is still to come, and not waiting for a retry. */
  get isEntering(): boolean {
    const willListen = !this.confirmed.isListening && this.retry.listen.isDue;
    const isEntering = (request: TopicRequest) =>
      this.serves(request) ? request.wantsMessages && willListen : this.retryOf(request).isDue;
    return this.retry.leave.isDue && this.#desired.requests.some(isEntering);
  }

  get hasObsoleteMembership(): boolean {
    return this.#desired.isObsolete(this.confirmed.membership);
  }

  get mustLeave(): boolean {
    const { feed, membership, isUncertain } = this.confirmed;
    return feed !== undefined && (isUncertain || this.hasObsoleteMembership || (!membership && this.#desired.watchers.length === 0));
  }

  /** Whether the server has something that no request needs, or its state is uncertain and must be rebuilt after a leave. */
  get hasSurplus(): boolean {
    return this.mustLeave || (this.confirmed.isListening && !this.#wantsMessages);
  }

  clearObsoleteErrors(): void {
    const { feed, membership, isListening, isUncertain } = this.confirmed;
    const isNeeded = {
      join: this.#needsUpdate,
      watch: (membership || this.#desired.watchers.length > 0) && feed !== this.#desiredFeed,
      listen: !isListening && this.#desired.requests.some(request => request.wantsMessages),
      leave: this.hasSurplus,
    };
    for (const call of ["join", "watch", "listen", "leave"] as const) {
      if (!isNeeded[call] && !isUncertain) {
        this.retry[call].clear();
      }
    }
  }

  /** A hub that cannot join without the list (`canTrack` is false) always sends it. */
  get #desiredFeed(): ServerFeed {
    return this.confirmed.canTrack && this.#desired.requests.every(request => !request.feed) ? "none" : "list";
  }

  /** A request whose join was rejected must not listen either. */
  get #wantsMessages(): boolean {
    return this.#desired.requests.some(request => request.wantsMessages && this.serves(request));
  }

  get #needsUpdate(): boolean {
    const isCurrent = !this.confirmed.isMetaUncertain && this.confirmed.membership?.metaJson === this.#desired.membership.metaJson;
    return this.#desired.joiners.some(request => !isCurrent || request.hasUnacceptedCallers);
  }

  #hasFeedFor({ feed }: TopicRequest): boolean {
    return feed === undefined || this.confirmed.feed === feed;
  }

  /** A step whose outcome goes to the callers of the requests. */
  #stepFor(requests: TopicRequest[], retry: Retry, kind: "add" | "change", call: (session: Session) => Promise<string | void>): Step {
    const confirmed = this.confirmed;
    const describeDesired = () => JSON.stringify([this.#desired.membership, this.#desiredFeed]);
    let sent: string;
    return {
      kind,
      run: async session => {
        let failure: Error | undefined;
        requests.forEach(request => request.beginCall());
        try {
          sent = describeDesired();
          const ref = await call(session);

          // A change of the feed does not send a joiner's meta, so its callers wait for the update that follows.
          requests.filter(request => !request.isPresent || retry === this.retry.join).forEach(request => request.acceptCall(ref ?? ""));
          if (!confirmed.isUncertain) {
            retry.accepted();
          }
        } catch (error) {
          throw (failure = asError(error));
        } finally {
          requests.forEach(request => request.endCall(failure));
        }
      },
      rejected: error => {
        const isOutdated = sent !== describeDesired();
        const unhandled = requests.filter(request => !request.tryReject(error, { isUpdate: kind === "change" }));

        // If the desired state has changed, or a caller has withdrawn it, the next call is a different one and needs no backoff.
        if (isOutdated || unhandled.length < requests.length || confirmed !== this.confirmed) {
          return;
        }

        confirmed.isUncertain ||= kind === "change" && error.code === "NotJoined";
        retry.rejected(error);
        this.#observer.interrupted(unhandled, error);
      },
    };
  }

  #removalStep(): Step | undefined {
    const step: Step = {
      kind: "remove",
      run: session => (this.mustLeave ? this.#leave(session) : this.confirmed.setListening(session, false)),
      rejected: error => {
        this.#observer.leaveRejected(error);
        this.retry.leave.revoked(error);
      },
    };
    return this.retry.leave.isDue ? step : undefined;
  }

  /** Joins the topic or, without a membership, starts or changes its feed. */
  async #enter(session: Session, membership?: Membership): Promise<string | void> {
    const confirmed = this.confirmed;

    // A join that needs no feed must not fail because the user may not list the topic. A later step adds the feed of other requests.
    const feed = membership && !confirmed.feed && this.#desired.joiners.every(request => !request.feed) ? "none" : this.#desiredFeed;

    // Listens first, so that no later message is missed. If that fails, a later step tries again and reports the error.
    if (!confirmed.feed && !confirmed.isListening && this.#desired.requests.some(request => request.wantsMessages)) {
      await confirmed.setListening(session, true).catch(() => {});
    }

    const ref = await (membership ? confirmed.join(session, membership, feed) : confirmed.setFeed(session, feed));

    // Some topics let only members listen.
    this.retry.listen.restart();
    return ref;
  }

  async #leave(session: Session): Promise<void> {
    const confirmed = this.confirmed;

    // Watch ends the presence without interrupting the list and messages of other requests, if the user may list the topic.
    const keepsList = !confirmed.isUncertain && this.#desired.watchers.some(request => request.feed === "list");
    if (!(keepsList && (await confirmed.watch(session).then(() => true, () => false)))) {
      await confirmed.leave(session);
      this.#observer.left();
    }
  }
}
