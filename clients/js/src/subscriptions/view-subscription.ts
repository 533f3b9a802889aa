import { RefusedError } from "../common/refused-error.js";
import { PAGE_LIMIT_MAX, PREVIEW_MAX } from "../common/view-limits.js";
import type { Session } from "../connections/session.js";
import type { Reconciler, Step, Subscription } from "./reconciler.js";
import { Retry } from "./retry.js";
import { namesIn, ViewContent, type ViewFrame, type ViewQuery } from "./view-content.js";
import type { ViewRouter } from "./view-router.js";

// A list that is being scrolled uses at most half of the server's default limit of 20 calls per second.
const QUERY_INTERVAL_MS = 100;
const FIRST_FRAME_TIMEOUT_MS = 30_000;

/** A view that is open on the current connection. The server sends frames for it: all content (`reset`) for each query, then changes. */
interface ServerView {
  readonly id: string;

  /** The last query that the server accepted. */
  accepted?: ViewQuery;

  /** A query whose first frame has not arrived. Frames do not name their query, so no other is sent until then. */
  awaited?: ViewQuery | undefined;
  firstFrameTimer?: ReturnType<typeof setTimeout>;
}

/** A slice of the application's view whose query fits in one SignalR message. It has its own view on the server. */
interface Part {
  desired: ViewQuery | undefined;
  server?: ServerView | undefined;

  /** Kept during a reconnect or a query change, until the new content arrives. */
  content?: ViewContent | undefined;
}

export interface ViewObserver {
  contentChanged(): void;
  statusMayHaveChanged(): void;
}

/**
 * Keeps a view up to date: a live query for a page of a topic, for some keys, or for the counts of topics. The reconciler is the client's
 * loop: each pass calls `publish` to update the status, then makes the hub call that `nextStep` returns. `run` applies a change and starts
 * a pass, and `reset` follows a lost connection. A `Retry` is a call's backoff; `revoked` is `rejected` with fewer requests for new tokens.
 */
export class ViewSubscription implements Subscription {
  readonly retries: readonly Retry[];

  /** Whether the content matches the desired queries and is live. It stays true while the client moves to another node. */
  isActive = false;
  readonly #reconciler: Reconciler;
  readonly #router: ViewRouter; // Assigns view ids, and delivers the server's frames by id.
  readonly #observer: ViewObserver;
  readonly #watchRetry: Retry;
  readonly #unwatchRetry: Retry;
  readonly #parts: Part[] = [];
  readonly #idsToUnwatch = new Set<string>();
  #intervalTimer: ReturnType<typeof setTimeout> | undefined;
  #awaitsRoom = false;

  constructor(reconciler: Reconciler, router: ViewRouter, observer: ViewObserver) {
    this.#reconciler = reconciler;
    this.#router = router;
    this.#observer = observer;
    this.#watchRetry = new Retry(reconciler);
    this.#unwatchRetry = new Retry(reconciler);
    this.retries = [this.#watchRetry, this.#unwatchRetry];
  }

  get error(): RefusedError | undefined {
    return this.#watchRetry.error;
  }

  get hasQuery(): boolean {
    return this.#parts.some(part => part.desired);
  }

  get hasContent(): boolean {
    return this.#parts.some(part => part.content);
  }

  get #isCurrent(): boolean {
    return this.#parts.every(({ desired, server, content }) => isSame(desired, server?.accepted) && !server?.awaited &&
      isSame(desired, content?.query));
  }

  contentOf(partIndex: number): ViewContent | undefined {
    return this.#parts[partIndex]?.content;
  }

  /** @param queries The query of each part. A part without one is closed. */
  setQueries(queries: readonly (ViewQuery | undefined)[]): void {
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

  reset(): void {
    this.#parts.forEach(part => this.#abandonServerView(part));
    this.#idsToUnwatch.clear();
    this.#unwatchRetry.clear();
    clearTimeout(this.#intervalTimer);
    this.#intervalTimer = undefined;
  }

  nextStep(): Step | undefined {
    const [id] = this.#idsToUnwatch;
    if (id !== undefined && this.#unwatchRetry.isDue) {
      return { kind: "remove", run: session => this.#unwatch(session, id), rejected: error => this.#unwatchRetry.revoked(error) };
    }

    // Parts that shrink go first, so that replacing a long list never exceeds the connection's limit.
    const [part] = this.#outdatedParts.sort((one, other) => growthOf(one) - growthOf(other));
    if (!part?.desired || part.server?.awaited || !this.#watchRetry.isDue || this.#intervalTimer !== undefined || this.#awaitsRoom) {
      return undefined;
    }

    const query = part.desired;
    return {
      kind: part.server?.accepted ? "change" : "add",
      run: session => this.#watch(session, part, query),
      rejected: error => isSame(query, part.desired) && this.#rejected(query, error),
    };
  }

  /** Another view may be waiting for the room that an optional one takes. */
  mustOutlastAdditions(): boolean {
    return !this.#unwatchRetry.isOptional;
  }

  publish(): void {
    if (this.#outdatedParts.length === 0) {
      this.#watchRetry.clear();
    }

    if (!this.hasQuery && this.#idsToUnwatch.size === 0 && !this.#reconciler.isBusy(this)) {
      this.reset();
      this.#reconciler.subscriptions.delete(this);
    }

    this.isActive = this.#isCurrent || (this.isActive && !this.error && this.#reconciler.keepActive()); // keepActive: moving to a new node.
    this.#observer.statusMayHaveChanged();
  }

  get #outdatedParts(): Part[] {
    return this.#parts.filter(part => !isSame(part.desired, part.server?.accepted));
  }

  async #watch(session: Session, part: Part, query: ViewQuery): Promise<void> {
    const server: ServerView = (part.server ??= {
      id: this.#router.add({ received: frame => this.#receive(part, server, frame), closed: error => this.#fail(part, error) }),
    });
    server.awaited = query;
    this.#intervalTimer = setTimeout(() => this.#reconciler.run(() => (this.#intervalTimer = undefined)), QUERY_INTERVAL_MS);
    try {
      await session.invoke("WatchPresenceView", server.id, query);
    } catch (error) {
      server.awaited = undefined;
      throw RefusedError.isMissingMethod(error) ? viewsUnsupported(error) : error;
    }

    if (server === part.server) { // Otherwise the view was abandoned during the call.
      server.accepted = query;
      this.#watchRetry.accepted();
      if (server.awaited) { // The first frame can arrive before the reply.
        server.firstFrameTimer = setTimeout(() => this.#fail(part, firstFrameTimeout()), FIRST_FRAME_TIMEOUT_MS);
      }
    }
  }

  /** A query that exceeds a limit of the connection is repeated without an error if optional views can give way. */
  #rejected(query: ViewQuery, error: RefusedError): void {
    const room = error.code === "LimitExceeded" && isWithinFixedLimits(query) && this.#router.makeRoom?.();
    if (room) {
      this.#awaitsRoom = true;
      void room.then(() => this.#reconciler.run(() => (this.#awaitsRoom = false)));
      return;
    }

    // Content from an earlier connection would never be updated.
    this.#parts.filter(each => !each.server?.accepted).forEach(each => this.#clearContent(each));
    this.#watchRetry.rejected(error);
  }

  async #unwatch(session: Session, id: string): Promise<void> {
    await session.invoke("UnwatchPresenceView", id).catch(error => RefusedError.rethrowUnless(error, RefusedError.isMissingMethod));
    this.#idsToUnwatch.delete(id);
    this.#unwatchRetry.clear();
  }

  #receive(part: Part, server: ServerView, frame: ViewFrame): void {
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
  #fail(part: Part, error: RefusedError): void {
    this.#reconciler.run(() => {
      this.#abandonServerView(part);
      this.#clearContent(part);
      this.#watchRetry.revoked(error);
    });
  }

  #abandonServerView(part: Part): void {
    if (part.server) {
      clearTimeout(part.server.firstFrameTimer);
      this.#router.remove(part.server.id);
      this.#idsToUnwatch.add(part.server.id);
      part.server = undefined;
    }
  }

  #clearContent(part: Part): void {
    if (part.content) {
      part.content = undefined;
      this.#observer.contentChanged();
    }
  }
}

// Queries are compared in every pass of the reconciler, and can list hundreds of keys.
const jsonCache = new WeakMap<ViewQuery, string>();
const jsonOf = (query: ViewQuery): string => jsonCache.get(query) ?? jsonCache.set(query, JSON.stringify(query)).get(query)!;
const isSame = (one: ViewQuery | undefined, other: ViewQuery | undefined): boolean => (one && jsonOf(one)) === (other && jsonOf(other));

const isWithinFixedLimits = ({ limit = 0, preview = 0 }: ViewQuery): boolean => limit <= PAGE_LIMIT_MAX && preview <= PREVIEW_MAX;

const growthOf = (part: Part): number => namesIn(part.desired).length - namesIn(part.server?.accepted).length;

const viewsUnsupported = (cause: unknown): RefusedError =>
  new RefusedError("The hub has no WatchPresenceView method. Views need the methods of PresenceHub.", { cause, code: "InvalidRequest" });

const firstFrameTimeout = (): RefusedError =>
  new RefusedError(`The server did not send the view within ${FIRST_FRAME_TIMEOUT_MS / 1000} seconds.`, { code: "Timeout" });
