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
export type ViewRequest = { isOptional?: boolean } & (
  | { kind: "page"; topic: string; range: PageRange; hookId: string }
  | { kind: "keys"; topic: string; names: readonly string[] }
  | { kind: "counts"; preview: number; names: readonly string[] }
);

/** Keys of one topic share a view, and so do all counts, so that each row of a list can use a hook. */
export const viewIdOf = (request: ViewRequest): string =>
  request.kind === "page" ? `page ${request.hookId} ${request.topic}`
  : request.kind === "keys" ? `keys ${request.topic}`
  : `counts ${request.preview}`;

/** Opens the kind of view that the request needs. Its keys or topics are left to `updateView`. */
export function openView(client: PresenceClient, request: ViewRequest): View {
  if (request.kind === "page") {
    return client.watchPage(request.topic, request.range);
  }

  return request.kind === "keys" ? client.watchKeys(request.topic, []) : client.watchCounts([], { preview: request.preview });
}

/** Makes a view serve exactly these requests, which all have its id. */
export function updateView(view: View, requests: readonly ViewRequest[]): void {
  const request = requests[0]!;
  const names = requests.flatMap(each => (each.kind === "page" ? [] : each.names));
  view.setOptional(requests.every(each => each.isOptional));
  if (request.kind === "page") {
    (view as PageView).setRange(request.range);
  } else if (request.kind === "keys") {
    (view as KeysView).setKeys(names);
  } else {
    (view as CountsView).setTopics(names);
  }
}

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
