import { coalesce } from "../common/coalesce.js";
import { withDeadline } from "../common/deadline.js";
import { RefusedError } from "../common/refused-error.js";
import type { Connection } from "../connections/connection.js";
import { isAboutCredentials } from "../connections/error-policy.js";
import type { Session } from "../connections/session.js";
import type { TokenRenewal } from "../connections/token-renewal.js";
import { ListDownloads } from "./list-downloads.js";
import type { Retry, RetryContext } from "./retry.js";

/** Hub calls that bring a subscription's confirmed state closer to its desired state. */
export interface Step {
  /** Removals can wait for additions: see `mustOutlastAdditions`. Changes wait for nothing. */
  kind: "add" | "change" | "remove";

  /** Makes the calls, and records their effect in the confirmed state. */
  run(session: Session): Promise<void>;
  rejected(error: RefusedError): void;
}

/** State that the client maintains on the server, such as a topic or the friends list. */
export interface Subscription {
  readonly retries: readonly Retry[];

  /** Compares the desired and the confirmed state, without side effects. Returns undefined if no call is due. */
  nextStep(): Step | undefined;

  /** Whether its removal waits for all additions, so that a user who switches rooms never appears offline. Default: true. */
  mustOutlastAdditions?(): boolean;

  /** Forgets the confirmed state, because the connection has ended. */
  reset(): void;

  /** Reports the current state to the application, and settles the promises that were waiting for it. */
  publish(): void;
}

/**
 * The steps of a move to another node, once the new connection is open. The application's messages wait until it is over.
 * - `pausing`: no step starts, so that the calls on the old connection can complete.
 * - `restoring`: everything is subscribed on the new connection, while the old one still delivers messages.
 * - `flushing`: the old connection delivers the last messages that the new one may have missed.
 */
export type MoveStage = "pausing" | "restoring" | "flushing";

/**
 * The loop that sends the difference between the desired state (what the application asked for) and the confirmed state (what the server
 * has accepted). Each subscription has one step in flight at most, so the server receives its calls in order.
 */
export class Reconciler implements RetryContext {
  readonly subscriptions = new Set<Subscription>();
  readonly lists = new ListDownloads();
  moveStage: MoveStage | undefined;

  /** The old connection of a move, while restoring and flushing. */
  previousSession: Session | undefined;
  readonly #waiters = new Set<() => void>();
  readonly #connection: Connection;
  readonly #tokens: TokenRenewal;
  readonly #inFlight = new Map<Subscription, Step>();
  #isRunning = false;
  #mustRunAgain = false;
  #isAnyKeptActive = false;
  #removalsAccepted = 0;

  // An addition was rejected while a removal was waiting. The server may allow only so many topics, so the order is reversed for now.
  #removesFirst = false;

  constructor(connection: Connection, tokens: TokenRenewal) {
    this.#connection = connection;
    this.#tokens = tokens;
  }

  get session(): Session | undefined {
    return this.#connection.session;
  }

  /** Whether a subscription has an error that another token could resolve. */
  get needsCredentials(): boolean {
    return this.#retries.some(({ error }) => error && isAboutCredentials(error));
  }

  get isIdle(): boolean {
    return this.#inFlight.size === 0;
  }

  /** Whether a list or the first frame of a view may be on its way. Either can arrive before the reply to its call. */
  get isDownloading(): boolean {
    return this.lists.isAnyPending || [...this.#inFlight.values()].some(step => step.kind === "add");
  }

  get isRestoring(): boolean {
    return this.moveStage === "restoring" && this.session !== undefined;
  }

  /** Whether no addition is due or in flight, and no subscription that `keepActive` covers is still waiting for the server. */
  get isRestored(): boolean {
    return !this.#isAnyKeptActive && !this.#has("add");
  }

  /** Called from `publish` while a formerly active subscription waits. If true, it keeps reporting "active", and the move waits for it. */
  keepActive(): boolean {
    this.#isAnyKeptActive ||= this.isRestoring;
    return this.isRestoring;
  }

  isBusy(subscription: Subscription): boolean {
    return this.#inFlight.has(subscription);
  }

  requestToken(wasAllowed: boolean): boolean {
    return this.session !== undefined && this.#tokens.request(this.session, wasAllowed);
  }

  /** Applies a change, if any, and then starts the steps that are due. The application's callbacks may call this recursively. */
  run(change?: () => void): void {
    this.#mustRunAgain = true;
    if (this.#isRunning) {
      change?.();
      return;
    }

    this.#isRunning = true;
    try {
      change?.();
      while (this.#mustRunAgain) {
        this.#mustRunAgain = this.#isAnyKeptActive = false;
        this.subscriptions.forEach(subscription => subscription.publish());
        if (this.moveStage !== "pausing") {
          this.#startDueSteps();
        }
      }
    } finally {
      this.#isRunning = false;
      this.checkWaiters();
    }
  }

  /** Checks the conditions of `until`. Each run does that, so only a change outside of a run needs this call. */
  readonly checkWaiters = (): void => this.#waiters.forEach(check => check());

  /** Resolves with true as soon as the condition holds, or with false when the time is up. */
  async until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    let check!: () => void;
    const holds = new Promise<true>(resolve => (check = () => condition() && resolve(true)));
    this.#waiters.add(check);
    check();
    return (await withDeadline(timeoutMs, undefined, holds).finally(() => this.#waiters.delete(check))) ?? false;
  }

  sessionEnded(): void {
    this.#inFlight.clear();
    this.lists.sessionEnded();
    this.subscriptions.forEach(subscription => subscription.reset());
    this.retryAll();
  }

  retryAll(): void {
    this.run(() => this.#retries.forEach(retry => retry.restart()));
  }

  /** Starts the due steps of one kind, whatever else is pending. */
  start(kind: Step["kind"], mayStart: (subscription: Subscription) => boolean = () => true): void {
    for (const subscription of this.subscriptions) {
      const step = this.isBusy(subscription) ? undefined : subscription.nextStep();
      if (this.session && step?.kind === kind && mayStart(subscription)) {
        void this.#execute(subscription, step, this.session);
      }
    }
  }

  get #retries(): Retry[] {
    return [...this.subscriptions].flatMap(subscription => subscription.retries);
  }

  /** Whether a step of this kind is in flight or due. */
  #has(kind: Step["kind"]): boolean {
    return [...this.subscriptions].some(subscription => (this.#inFlight.get(subscription) ?? subscription.nextStep())?.kind === kind);
  }

  #startDueSteps(): void {
    const hasRemovals = this.#has("remove");
    this.#removesFirst &&= hasRemovals;
    this.start(this.#removesFirst ? "remove" : "add");
    this.start("change");
    if (hasRemovals) {
      this.#startRemovalsSoon();
    }
  }

  /** Deferred, because the caller of `leave` may be about to join another topic. */
  readonly #startRemovalsSoon = coalesce(() => {
    const isAdding = this.#has("add");
    this.start("remove", subscription => !isAdding || subscription.mustOutlastAdditions?.() === false);
  });

  async #execute(subscription: Subscription, step: Step, session: Session): Promise<void> {
    this.#inFlight.set(subscription, step);
    const removalsBefore = this.#removalsAccepted;
    let refusal: RefusedError | undefined;
    try {
      await step.run(session);
    } catch (error) {
      // Other than a lost connection, only an argument that cannot be serialized fails without the server's verdict.
      refusal = error instanceof RefusedError ? error : new RefusedError(String(error), { cause: error, code: "InvalidRequest" });
    }

    if (session.ended.aborted) {
      return;
    }

    this.run(() => {
      // A removal that is pending, or was accepted meanwhile, may make room. The addition is then repeated instead of reported as failed.
      const mayLackRoom = refusal && step.kind === "add" && (this.#removalsAccepted !== removalsBefore || this.#has("remove"));
      this.#removalsAccepted += Number(step.kind === "remove" && !refusal);
      this.#inFlight.delete(subscription);
      if (mayLackRoom) {
        this.#removesFirst = true;
      } else if (refusal) {
        step.rejected(refusal);
      }
    });
  }
}
