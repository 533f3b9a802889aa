import type { HubConnection } from "@microsoft/signalr";
import { onDeadline } from "../common/deadline.js";
import type { Log } from "../common/log.js";
import type { Connection } from "../connections/connection.js";
import { retryDelay } from "../connections/retry-delay.js";
import { asError, isOpen, Session } from "../connections/session.js";
import type { TokenRenewal } from "../connections/token-renewal.js";
import type { Reconciler } from "./reconciler.js";
import type { Topics } from "./topics.js";

// A draining node closes the old connection 10 seconds after it has asked the client to move.
const STAGE_TIMEOUT_MS = { pausing: 2000, restoring: 6000, flushing: 5000 };

// Limits the backoff to two seconds, because a draining node does not wait long.
const BACKOFF_STEPS_MAX = 2;

/**
 * Moves the client to a second connection when its node is shutting down (draining) and asks for that. The stages are `pausing` (the calls
 * on the old connection complete), `restoring` (the reconciler subscribes to everything on the new one) and `flushing` (the old one
 * delivers its last messages). During the last two, the overlap, the inbox holds back the new connection's messages to keep their order.
 * A session tracks the pending calls on one connection. The reconciler makes the calls that subscriptions need, whenever it is `run`.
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
    // `#switchTo` ends the session `old`, so later calls on the old connection use `previous`, a second session that lasts until `over`.
    const previous = new Session(old.hub, false, over.signal, () => {});
    old.onIdle = previous.onIdle = reconciler.checkWaiters;
    let isFlushed = false;
    try {
      reconciler.moveStage = "pausing";
      const session = await this.#when(old, () => old.isIdle && reconciler.isIdle, isIdle => this.#switchTo(next, previous, isIdle));
      await this.#when(session, () => reconciler.isRestored, () => reconciler.run(() => (reconciler.moveStage = "flushing")));
      // Asks the old node for its last messages. If that fails or times out, `endOverlap` reports that some may have been missed.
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

  /** Waits until the condition holds or the stage times out, then calls `proceed` with whether it holds. Rejects if the session ends. */
  async #when<T>(session: Session, condition: () => boolean, proceed: (holds: boolean) => T | Promise<T>): Promise<T> {
    const deadline = performance.now() + STAGE_TIMEOUT_MS[this.#reconciler.moveStage!];
    const isOver = () => session.ended.aborted || condition();

    // `until` checks after each run of the reconciler, also when a session ends. Loop, because the condition may be false again by then.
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
