import type { RefusedError } from "../common/refused-error.js";
import type { AnyMeta, PageRange, PresenceUser, SubscriptionStatus, TopicSummary } from "../common/types.js";
import type { PresenceClient } from "../presence-client.js";
import type { View } from "../views.js";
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
export type ViewRequest = {
    isOptional?: boolean;
} & ({
    kind: "page";
    topic: string;
    range: PageRange;
    hookId: string;
} | {
    kind: "keys";
    topic: string;
    names: readonly string[];
} | {
    kind: "counts";
    preview: number;
    names: readonly string[];
});
/** Keys of one topic share a view, and so do all counts, so that each row of a list can use a hook. */
export declare const viewIdOf: (request: ViewRequest) => string;
/** Opens the kind of view that the request needs. Its keys or topics are left to `updateView`. */
export declare function openView(client: PresenceClient, request: ViewRequest): View;
/** Makes a view serve exactly these requests, which all have its id. */
export declare function updateView(view: View, requests: readonly ViewRequest[]): void;
/**
 * Returns the part of a view that one hook asked for.
 * @param view Undefined on the server, and until the component has mounted.
 */
export declare function snapshotOfView(request: ViewRequest, view: View | undefined): GroupedPageSnapshot | KeysSnapshot | CountsSnapshot;
/** Returns `previous` if `next` has the same content, so that changes to other components' keys or topics cause no render. */
export declare function reuseIfEqual<T extends object>(previous: T, next: T): T;
