import { RefusedError } from "./refused-error.js";
import { Retry } from "./retry.js";
import { namesIn, ViewContent } from "./view-content.js";
// A list that is being scrolled uses at most half of the server's default limit of 20 calls per second.
const QUERY_INTERVAL_MS = 100;
const FIRST_FRAME_TIMEOUT_MS = 30_000;
/** The subscription behind one of the application's views. A long list of keys or topics needs several views on the server. */
export class ViewSubscription {
    retries;
    /** Whether the content is that of the desired queries, and is up to date or being restored by a move. */
    isActive = false;
    #reconciler;
    #router;
    #observer;
    #watchRetry;
    #unwatchRetry;
    #parts = [];
    #idsToUnwatch = new Set();
    #intervalTimer;
    constructor(reconciler, router, observer) {
        this.#reconciler = reconciler;
        this.#router = router;
        this.#observer = observer;
        this.#watchRetry = new Retry(reconciler);
        this.#unwatchRetry = new Retry(reconciler);
        this.retries = [this.#watchRetry, this.#unwatchRetry];
    }
    get error() {
        return this.#watchRetry.error;
    }
    get hasQuery() {
        return this.#parts.some(part => part.desired);
    }
    get hasContent() {
        return this.#parts.some(part => part.content);
    }
    get #isCurrent() {
        return this.#parts.every(({ desired, server, content }) => isSame(desired, server?.accepted) && !server?.awaited &&
            isSame(desired, content?.query));
    }
    contentOf(partIndex) {
        return this.#parts[partIndex]?.content;
    }
    /** @param queries The query of each part. A part without one is closed. */
    setQueries(queries) {
        this.#reconciler.run(() => {
            this.#reconciler.subscriptions.add(this);
            this.isActive = false;
            this.#watchRetry.restart();
            for (let index = 0; index < Math.max(queries.length, this.#parts.length); index++) {
                const part = (this.#parts[index] ??= { desired: undefined });
                part.desired = queries[index];
                if (!part.desired) {
                    this.#abandonServerView(part);
                    this.#clearContent(part);
                }
            }
        });
    }
    reset() {
        this.#parts.forEach(part => this.#abandonServerView(part));
        this.#idsToUnwatch.clear();
        this.#unwatchRetry.clear();
        clearTimeout(this.#intervalTimer);
        this.#intervalTimer = undefined;
    }
    nextStep() {
        const [id] = this.#idsToUnwatch;
        if (id !== undefined && this.#unwatchRetry.isDue) {
            return { kind: "remove", run: session => this.#unwatch(session, id), rejected: error => this.#unwatchRetry.revoked(error) };
        }
        // Parts that shrink go first, so that replacing a long list never exceeds the connection's limit.
        const [part] = this.#outdatedParts.sort((one, other) => growthOf(one) - growthOf(other));
        if (!part?.desired || part.server?.awaited || !this.#watchRetry.isDue || this.#intervalTimer !== undefined) {
            return undefined;
        }
        const query = part.desired;
        return {
            kind: part.server?.accepted ? "change" : "add",
            run: session => this.#watch(session, part, query),
            rejected: error => {
                if (isSame(query, part.desired)) {
                    // Content from an earlier connection would never be updated.
                    this.#parts.filter(each => !each.server?.accepted).forEach(each => this.#clearContent(each));
                    this.#watchRetry.rejected(error);
                }
            },
        };
    }
    publish() {
        if (this.#outdatedParts.length === 0) {
            this.#watchRetry.clear();
        }
        if (!this.hasQuery && this.#idsToUnwatch.size === 0 && !this.#reconciler.isBusy(this)) {
            this.reset();
            this.#reconciler.subscriptions.delete(this);
        }
        this.isActive = this.#isCurrent || (this.isActive && !this.error && this.#reconciler.keepActive());
        this.#observer.statusMayHaveChanged();
    }
    get #outdatedParts() {
        return this.#parts.filter(part => !isSame(part.desired, part.server?.accepted));
    }
    async #watch(session, part, query) {
        const server = (part.server ??= {
            id: this.#router.add({ received: frame => this.#receive(part, server, frame), closed: error => this.#fail(part, error) }),
        });
        server.awaited = query;
        this.#intervalTimer = setTimeout(() => this.#reconciler.run(() => (this.#intervalTimer = undefined)), QUERY_INTERVAL_MS);
        try {
            await session.invoke("WatchPresenceView", server.id, query);
        }
        catch (error) {
            server.awaited = undefined;
            throw RefusedError.isMissingMethod(error) ? viewsUnsupported(error) : error;
        }
        if (server === part.server) {
            server.accepted = query;
            this.#watchRetry.accepted();
            if (server.awaited) {
                server.firstFrameTimer = setTimeout(() => this.#fail(part, firstFrameTimeout()), FIRST_FRAME_TIMEOUT_MS);
            }
        }
    }
    async #unwatch(session, id) {
        await session.invoke("UnwatchPresenceView", id).catch((error) => {
            if (!RefusedError.isMissingMethod(error)) {
                throw error;
            }
        });
        this.#idsToUnwatch.delete(id);
        this.#unwatchRetry.clear();
    }
    #receive(part, server, frame) {
        const query = server.awaited ?? part.content?.query;
        if (frame.reset && query) {
            part.content = new ViewContent(query);
            server.awaited = undefined;
            clearTimeout(server.firstFrameTimer);
        }
        part.content?.apply(frame);
        this.#observer.contentChanged();
        if (frame.reset) {
            this.#reconciler.run();
        }
    }
    /** Starts over with a new id after a backoff. The old id is unwatched, because a call in flight may have reopened it. */
    #fail(part, error) {
        this.#reconciler.run(() => {
            this.#abandonServerView(part);
            this.#clearContent(part);
            this.#watchRetry.revoked(error);
        });
    }
    #abandonServerView(part) {
        if (part.server) {
            clearTimeout(part.server.firstFrameTimer);
            this.#router.remove(part.server.id);
            this.#idsToUnwatch.add(part.server.id);
            part.server = undefined;
        }
    }
    #clearContent(part) {
        if (part.content) {
            part.content = undefined;
            this.#observer.contentChanged();
        }
    }
}
// Queries are compared in every pass of the reconciler, and can list hundreds of keys.
const jsonCache = new WeakMap();
const jsonOf = (query) => jsonCache.get(query) ?? jsonCache.set(query, JSON.stringify(query)).get(query);
const isSame = (one, other) => (one && jsonOf(one)) === (other && jsonOf(other));
const growthOf = (part) => namesIn(part.desired).length - namesIn(part.server?.accepted).length;
const viewsUnsupported = (cause) => new RefusedError("The hub has no WatchPresenceView method. Views need PresenceTracker 0.4 or later.", { cause, code: "InvalidRequest" });
const firstFrameTimeout = () => new RefusedError(`The server did not send the view within ${FIRST_FRAME_TIMEOUT_MS / 1000} seconds.`, { code: "Timeout" });
