import { passive } from "../common/listeners.js";
import type { RefusedError } from "../common/refused-error.js";
import type { AnyMeta, PageRange, PresenceUser, SubscriptionStatus, TopicSummary } from "../common/types.js";
import type { PresenceClient } from "../presence-client.js";
import { NO_GROUPS } from "../subscriptions/view-content.js";
import type { CountsView, KeysView, LookupView, PageView, View } from "../views.js";

export interface SubscriptionState {
  status: SubscriptionStatus;

  /** Why the status is `retrying` or `failed`. */
  error: RefusedError | undefined;
}

/** What the results of all view hooks have in common. */
export interface ViewSnapshot extends SubscriptionState {
  /** True until the first result or error arrives. */
  isLoading: boolean;
}

/** A page of a topic. Immutable. */
export interface PageSnapshot<TMeta extends object = AnyMeta> extends ViewSnapshot {
  users: readonly PresenceUser<TMeta>[];

  /** The position of `users[0]` in the topic. It differs from the requested offset until the new users arrive. */
  offset: number;

  /** The number of users who match; at most 100 for a `search`. */
  total: number;
}

/** The result of `usePresencePage`. Immutable. */
export interface GroupedPageSnapshot<TMeta extends object = AnyMeta> extends PageSnapshot<TMeta> {
  /** The number of matches in each group. Empty unless the server has the `GroupBy` option. */
  groups: ReadonlyMap<string, number>;

  /** Whether a `search` has reached a limit, so that further users can match. The hooks always set it. */
  hasMore?: boolean;
}

/** The result of `usePresenceKeys`. Immutable. */
export interface KeysSnapshot<TMeta extends object = AnyMeta> extends ViewSnapshot {
  /** The users who are in the topic, in the order of your keys. */
  users: ReadonlyMap<string, PresenceUser<TMeta>>;
}

/** The result of `usePresenceCounts`. Immutable. */
export interface CountsSnapshot<TMeta extends object = AnyMeta> extends ViewSnapshot {
  /** The counts, in the order of your topics. Topics that the user may not list are absent. */
  counts: ReadonlyMap<string, TopicSummary<TMeta>>;
}

/** What one hook needs. */
export type ViewRequest =
  | { kind: "page"; topic: string; range: PageRange; hookId: string }
  | { kind: "keys"; topic: string; names: readonly string[] }
  | { kind: "counts"; preview: number; names: readonly string[] };

/** The views of the mounted components. Keys of one topic share a view, and so do all counts, so that each row of a list can use a hook. */
export class HookViews {
  readonly #views = new Map<string, View>();
  readonly #notify: () => void;

  constructor(notify: () => void) {
    this.#notify = passive(notify);
  }

  viewFor(request: ViewRequest): View | undefined {
    return this.#views.get(groupOf(request));
  }

  /** Opens, changes and closes views, so that they serve exactly these requests. */
  apply(client: PresenceClient, requests: Iterable<ViewRequest>): void {
    const groups = new Map<string, { request: ViewRequest; names: string[] }>();
    for (const request of requests) {
      const group = groups.get(groupOf(request)) ?? { request, names: [] };
      groups.set(groupOf(request), group);
      if (request.kind !== "page") {
        request.names.forEach(name => group.names.push(name));
      }
    }

    for (const [id, view] of this.#views) {
      if (!groups.has(id)) {
        this.#views.delete(id);
        view.close();
      }
    }

    for (const [id, { request, names }] of groups) {
      if (request.kind === "page") {
        this.#getOrOpen(id, () => client.watchPage(request.topic, request.range)).setRange(request.range);
      } else if (request.kind === "keys") {
        this.#getOrOpen(id, () => client.watchKeys(request.topic, names)).setKeys(names);
      } else {
        this.#getOrOpen(id, () => client.watchCounts(names, { preview: request.preview })).setTopics(names);
      }
    }
  }

  closeAll(): void {
    this.#views.forEach(view => view.close());
    this.#views.clear();
  }

  #getOrOpen<TView extends View>(id: string, open: () => TView): TView {
    if (!this.#views.has(id)) {
      const view = open();
      view.addListener("change", this.#notify);
      view.addListener("status", this.#notify);
      this.#views.set(id, view);
    }

    return this.#views.get(id) as TView;
  }
}

const groupOf = (request: ViewRequest): string =>
  request.kind === "page" ? `page ${request.hookId} ${request.topic}`
  : request.kind === "keys" ? `keys ${request.topic}`
  : `counts ${request.preview}`;

const LOADING_PAGE: GroupedPageSnapshot = {
  users: [], offset: 0, total: 0, hasMore: false, groups: NO_GROUPS, isLoading: true, status: "pending", error: undefined,
};

/**
 * Returns the part of a view that one hook asked for.
 * @param view Undefined on the server, and until the component has mounted.
 */
export function snapshotOfView(request: ViewRequest, view: View | undefined): GroupedPageSnapshot | KeysSnapshot | CountsSnapshot {
  if (request.kind === "page") {
    const { users, offset, total, hasMore = false, groups, isLoading, status, error } = (view as PageView | undefined) ?? LOADING_PAGE;
    return { users, offset, total, hasMore, groups, isLoading, status, error };
  }

  const state = stateOfNames(request.names, view as LookupView<unknown> | undefined);
  return request.kind === "keys"
    ? { ...state, users: (view as KeysView | undefined)?.select(request.names) ?? new Map() }
    : { ...state, counts: (view as CountsView | undefined)?.select(request.names) ?? new Map() };
}

/** Returns `previous` if `next` has the same content, so that changes to other components' keys or topics cause no render. */
export function reuseIfEqual<T extends object>(previous: T, next: T): T {
  const fields = Object.keys(next) as (keyof T)[];
  return fields.every(field => previous[field] === next[field] || areEqualMaps(previous[field], next[field])) ? previous : next;
}

const areEqualMaps = (one: unknown, other: unknown): boolean =>
  one instanceof Map && other instanceof Map && one.size === other.size && [...one].every(([name, item]) => other.get(name) === item);

function stateOfNames(names: readonly string[], view: LookupView<unknown> | undefined): ViewSnapshot {
  if (names.length === 0) {
    return { isLoading: false, status: "idle", error: undefined };
  }

  const loaded = names.filter(name => view?.hasLoaded(name)).length;
  return view && (view.error || loaded === names.length)
    ? { isLoading: false, status: view.status, error: view.error }
    : { isLoading: loaded === 0, status: "pending", error: undefined };
}
