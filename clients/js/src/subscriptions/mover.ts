import type { HubConnection } from "@microsoft/signalr";
import { onDeadline } from "../common/deadline.js";
import type { Log } from "../common/log.js";
import type { Connection } from "../connections/connection.js";
import { retryDelay } from "../connections/retry-delay.js";
import { asError, isOpen, Session } from "../connections/session.js";
import type { TokenRenewal } from "../connections/token-renewal.js";
import type { Reconciler } from "./reconciler.js";
import type { Topics } from "./topics.js";

// A draining node closes the old connection 10 seconds after it has asked.
const STAGE_TIMEOUT_MS = { pausing: 2000, restoring: 6000, flushing: 5000 };

// Limits the backoff to two seconds, because a draining node does not wait long.
const BACKOFF_STEPS_MAX = 2;

/**
 * Moves the client to a second connection when its node is shutting down (draining) and asks for that. The stages are `pausing` (the calls
 * on the old connection complete), `restoring` (the reconciler subscribes to everything on the new one) and `flushing` (the old one
 * delivers its last messages). During the last two, the overlap, the inbox holds back the new connection's messages to keep their order.
 */
export class Mover {
  readonly #connection: Connection;
  readonly #reconciler: Reconciler;
  readonly #topics: Topics;
  readonly #tokens: TokenRenewal;
  readonly #log: Log;
  #isRunning = false;

  constructor(connection: Connection, reconciler: Reconciler, topics: Topics, tokens: TokenRenewal, log: Log) {
    this.#connection = connection;
    this.#reconciler = reconciler;
    this.#topics = topics;
    this.#tokens = tokens;
    this.#log = log;
  }

  async moveIfAsked(): Promise<void> {
    if (this.#isRunning) {
      return;
    }

    this.#isRunning = true;
    const connection = this.#connection;
    for (let failures = 0; connection.isAskedToMove; failures = Math.min(failures + 1, BACKOFF_STEPS_MAX)) {
      await this.#move(connection.session!).catch(error => this.#log.failure("The move", asError(error), { isObserved: true }));
      if (connection.isAskedToMove) {
        await new Promise<void>(resolve => onDeadline(retryDelay(failures, Math.random()), connection.phase, resolve));
      }
    }

    this.#isRunning = false;
  }

  async #move(old: Session): Promise<void> {
    const next = await this.#connection.openNext();
    const [reconciler, over] = [this.#reconciler, new AbortController()];
    // The switch ends the session `old`, so later calls on its connection need a session of their own.
    const previous = new Session(old.hub, false, over.signal, () => {});
    old.onIdle = previous.onIdle = reconciler.checkWaiters;
    let isFlushed = false;
    try {
      reconciler.moveStage = "pausing";
      const session = await this.#when(old, () => old.isIdle && reconciler.isIdle, isIdle => this.#switchTo(next, previous, isIdle));
      await this.#when(session, () => reconciler.isRestored, () => reconciler.run(() => (reconciler.moveStage = "flushing")));
      const flush = previous.invoke("FlushPresenceMessages").then(() => true, () => false);
      isFlushed = await this.#when(session, () => previous.isIdle, isIdle => isIdle && flush);
      this.#log.debug("Moved to another node.");
    } finally {
      over.abort();
      this.#connection.closeOther();
      reconciler.run(() => {
        reconciler.moveStage = reconciler.previousSession = undefined;
        this.#topics.inbox.endOverlap({ isFlushed });
      });
    }
  }

  #switchTo(next: HubConnection, previous: Session, isIdle: boolean): Session {
    const obstacle =
      !isOpen(next) ? "The server closed the new connection."
      : !isIdle ? "A call on the old connection is still pending."
      : this.#tokens.isAttemptOutdated && "The token was renewed after the new connection had opened.";
    if (obstacle) {
      throw new Error(obstacle);
    }

    let session!: Session;
    this.#reconciler.run(() => {
      Object.assign(this.#reconciler, { moveStage: "restoring", previousSession: previous });
      this.#topics.inbox.beginOverlap();
      session = this.#connection.switchTo(next);
    });
    return session;
  }

  /** Calls `proceed` at a moment when the condition holds, or when the time is up. Rejects if the session ends first. */
  async #when<T>(session: Session, condition: () => boolean, proceed: (holds: boolean) => T | Promise<T>): Promise<T> {
    const deadline = performance.now() + STAGE_TIMEOUT_MS[this.#reconciler.moveStage!];
    const isOver = () => session.ended.aborted || condition();

    // `until` checks after each run of the reconciler, which includes the end of a session. It may no longer hold when we resume.
    let isInTime = true;
    while (isInTime && !isOver()) {
      isInTime = await this.#reconciler.until(isOver, Math.max(0, deadline - performance.now()));
    }

    if (session.ended.aborted) {
      throw new Error("The connection was lost.");
    }

    return proceed(condition());
  }
}
