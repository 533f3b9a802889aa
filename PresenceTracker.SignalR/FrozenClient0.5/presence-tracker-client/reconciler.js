import { isAboutCredentials } from "./error-policy.js";
import { RefusedError } from "./refused-error.js";
/**
 * The loop that sends the difference between the desired and the confirmed state. Each subscription has one step in flight at most, so
 * the server receives its calls in order.
 */
export class Reconciler {
    subscriptions = new Set();
    moveStage;
    /** The old connection of a move, while restoring and flushing. */
    previousSession;
    afterRun = () => { };
    #connection;
    #tokens;
    #inFlight = new Map();
    #isRunning = false;
    #mustRunAgain = false;
    #isAnyKeptActive = false;
    #areRemovalsScheduled = false;
    #removalsAccepted = 0;
    // An addition was rejected while a removal was waiting. The server may allow only so many topics, so the order is reversed for now.
    #removesFirst = false;
    constructor(connection, tokens) {
        this.#connection = connection;
        this.#tokens = tokens;
    }
    get session() {
        return this.#connection.session;
    }
    /** Whether a subscription has an error that another token could resolve. */
    get needsCredentials() {
        return this.#retries.some(({ error }) => error && isAboutCredentials(error));
    }
    get isIdle() {
        return this.#inFlight.size === 0;
    }
    get isRestoring() {
        return this.moveStage === "restoring" && this.session !== undefined;
    }
    /** Whether the new connection of a move has all that it is going to get soon. */
    get isRestored() {
        return !this.#isAnyKeptActive && !this.#has("add");
    }
    /** Whether a subscription that was active, and is now waiting for the server, stays active. If so, the move waits for it. */
    keepActive() {
        this.#isAnyKeptActive ||= this.isRestoring;
        return this.isRestoring;
    }
    isBusy(subscription) {
        return this.#inFlight.has(subscription);
    }
    requestToken(wasAllowed) {
        return this.session !== undefined && this.#tokens.request(this.session, wasAllowed);
    }
    /** Applies a change, if any, and then starts the steps that are due. The application's callbacks may call this recursively. */
    run(change) {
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
        }
        finally {
            this.#isRunning = false;
            this.afterRun();
        }
    }
    sessionEnded() {
        this.#inFlight.clear();
        this.subscriptions.forEach(subscription => subscription.reset());
        this.retryAll();
    }
    retryAll() {
        this.run(() => {
            this.subscriptions.forEach(subscription => subscription.accessMayHaveChanged?.());
            this.#retries.forEach(retry => retry.restart());
        });
    }
    /** Starts the due steps of one kind, whatever else is pending. */
    start(kind, mayStart = () => true) {
        for (const subscription of this.subscriptions) {
            const step = this.isBusy(subscription) ? undefined : subscription.nextStep();
            if (this.session && step?.kind === kind && mayStart(subscription)) {
                void this.#execute(subscription, step, this.session);
            }
        }
    }
    get #retries() {
        return [...this.subscriptions].flatMap(subscription => subscription.retries);
    }
    /** Whether a step of this kind is in flight or due. */
    #has(kind) {
        return [...this.subscriptions].some(subscription => (this.#inFlight.get(subscription) ?? subscription.nextStep())?.kind === kind);
    }
    #startDueSteps() {
        const hasRemovals = this.#has("remove");
        this.#removesFirst &&= hasRemovals;
        this.start(this.#removesFirst ? "remove" : "add");
        this.start("change");
        if (hasRemovals && !this.#areRemovalsScheduled) {
            // Deferred, because the caller of `leave` may be about to join another topic.
            this.#areRemovalsScheduled = true;
            queueMicrotask(() => {
                this.#areRemovalsScheduled = false;
                const isAdding = this.#has("add");
                this.start("remove", subscription => !isAdding || subscription.mustOutlastAdditions?.() === false);
            });
        }
    }
    async #execute(subscription, step, session) {
        this.#inFlight.set(subscription, step);
        const removalsBefore = this.#removalsAccepted;
        let refusal;
        try {
            await step.run(session);
        }
        catch (error) {
            // Other than a lost connection, only an argument that cannot be serialized fails without the server's verdict.
            refusal = error instanceof RefusedError ? error : new RefusedError(String(error), { cause: error, code: "InvalidRequest" });
        }
        if (session.ended.aborted) {
            return;
        }
        this.run(() => {
            const mayLackRoom = refusal && step.kind === "add" && (this.#removalsAccepted !== removalsBefore || this.#has("remove"));
            this.#removalsAccepted += Number(step.kind === "remove" && !refusal);
            this.#inFlight.delete(subscription);
            if (mayLackRoom) {
                this.#removesFirst = true;
            }
            else if (refusal) {
                step.rejected(refusal);
            }
        });
    }
}
