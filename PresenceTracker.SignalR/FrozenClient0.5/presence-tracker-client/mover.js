import { onDeadline } from "./deadline.js";
import { retryDelay } from "./retry-delay.js";
import { asError, isOpen, Session } from "./session.js";
// A draining node closes the old connection 10 seconds after it has asked.
const STAGE_TIMEOUT_MS = { pausing: 2000, restoring: 6000, flushing: 5000 };
// Limits the backoff to two seconds, because a draining node does not wait long.
const BACKOFF_STEPS_MAX = 2;
/** Moves the client to another node when its own asks for that. See `MoveStage` for the steps. */
export class Mover {
    #connection;
    #reconciler;
    #topics;
    #tokens;
    #log;
    #isRunning = false;
    #wake = () => { };
    constructor(connection, reconciler, topics, tokens, log) {
        this.#connection = connection;
        this.#reconciler = reconciler;
        this.#topics = topics;
        this.#tokens = tokens;
        this.#log = log;
        reconciler.afterRun = () => this.#wake();
    }
    async moveIfAsked() {
        if (this.#isRunning) {
            return;
        }
        this.#isRunning = true;
        const connection = this.#connection;
        for (let failures = 0; connection.isAskedToMove; failures = Math.min(failures + 1, BACKOFF_STEPS_MAX)) {
            await this.#move(connection.session).catch(error => this.#log.failure("The move", asError(error), { isObserved: true }));
            if (connection.isAskedToMove) {
                await new Promise(resolve => onDeadline(retryDelay(failures, Math.random()), connection.phase, resolve));
            }
        }
        this.#isRunning = false;
    }
    async #move(old) {
        const next = await this.#connection.openNext();
        const [reconciler, over] = [this.#reconciler, new AbortController()];
        const previous = new Session(old.hub, false, over.signal, () => { });
        old.onIdle = previous.onIdle = () => this.#wake();
        let isFlushed = false;
        try {
            reconciler.moveStage = "pausing";
            const session = await this.#when(old, () => old.isIdle && reconciler.isIdle, isIdle => this.#switchTo(next, previous, isIdle));
            await this.#when(session, () => reconciler.isRestored, () => reconciler.run(() => (reconciler.moveStage = "flushing")));
            const flush = previous.invoke("FlushPresenceMessages").then(() => true, () => false);
            isFlushed = await this.#when(session, () => previous.isIdle, isIdle => isIdle && flush);
            this.#log.debug("Moved to another node.");
        }
        finally {
            over.abort();
            this.#connection.closeOther();
            reconciler.run(() => {
                reconciler.moveStage = reconciler.previousSession = undefined;
                this.#topics.inbox.endOverlap({ isFlushed });
            });
        }
    }
    #switchTo(next, previous, isIdle) {
        const obstacle = !isOpen(next) ? "The server closed the new connection."
            : !isIdle ? "A call on the old connection is still pending."
                : this.#tokens.isAttemptOutdated && "The token was renewed after the new connection had opened.";
        if (obstacle) {
            throw new Error(obstacle);
        }
        let session;
        this.#reconciler.run(() => {
            Object.assign(this.#reconciler, { moveStage: "restoring", previousSession: previous });
            this.#topics.inbox.beginOverlap();
            session = this.#connection.switchTo(next);
        });
        return session;
    }
    /** Calls `proceed` at a moment when the condition holds, or when the time is up. Rejects if the session ends first. */
    async #when(session, condition, proceed) {
        let isOver = session.ended.aborted;
        const cancel = onDeadline(STAGE_TIMEOUT_MS[this.#reconciler.moveStage], session.ended, () => {
            isOver = true;
            this.#wake();
        });
        while (!isOver && !condition()) {
            await new Promise(resolve => (this.#wake = resolve));
        }
        cancel();
        if (session.ended.aborted) {
            throw new Error("The connection was lost.");
        }
        return proceed(condition());
    }
}
