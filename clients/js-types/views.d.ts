import { RefusedError } from "./common/refused-error.js";
import type { AnyMeta, PageRange, PresenceUser, SubscriptionStatus, TopicSummary } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
/** The events of `View.addListener`. */
export interface ViewEvents {
    change: () => void;
    status: (status: SubscriptionStatus, error: RefusedError | undefined) => void;
}
/**
 * The live result of a query that the server evaluates. It keeps its last value while the client is disconnected, and is subscribed again
 * on each connection until you call `close`.
 */
export declare abstract class View extends Unproxied {
    #private;
    /** It is `pending` until the result of the latest query has arrived, and `idle` while the view has no keys or topics. */
    get status(): SubscriptionStatus;
    /** Why the status is `retrying` or `failed`. After a rejected query, the previous one stays in effect. */
    get error(): RefusedError | undefined;
    /** True until the first result or error arrives. */
    get isLoading(): boolean;
    /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
    addListener<TEvent extends keyof ViewEvents>(event: TEvent, listener: ViewEvents[TEvent]): () => void;
    /** Sets the callback for the first result and for each change. Changes that arrive together cause one call. */
    onChange(callback: () => void): void;
    /** Ends the subscription and empties the view, without calling `onChange`. A closed view cannot be reused. */
    close(): void;
}
/** A range of a topic's users, in the server's order. Open it with `PresenceClient.watchPage`. */
export declare class PageView<TMeta extends object = AnyMeta> extends View {
    readonly topic: string;
    /** The users from `offset` on. Immutable: a change creates a new array. */
    get users(): readonly PresenceUser<TMeta>[];
    /** The position of `users[0]` among the matches. After `setRange`, it changes when the new users arrive. */
    get offset(): number;
    /** The number of users who match; at most 100 for a `search`. By default, it is updated at most once per second. */
    get total(): number;
    /** Whether a `search` has reached a limit, so that further users can match. */
    get hasMore(): boolean;
    /** The number of matches in each group. Empty unless the server has the `GroupBy` option. Immutable. */
    get groups(): ReadonlyMap<string, number>;
    /**
     * Replaces the whole query, including its search and group. You can call it for every scroll event or keystroke: only the latest query is
     * sent, at most ten times per second. An unknown option is skipped, and logged as an error.
     */
    setRange({ offset, limit, search, prefix, group, anchor, anchorRow, ...others }: PageRange): void;
}
/** A view with at most one item for each name (key or topic) in a list. A long list is split into parts, with one query for each. */
export declare abstract class LookupView<TItem> extends View {
    #private;
}
/** Chosen users of a topic, with their metas. Open it with `PresenceClient.watchKeys`. */
export declare class KeysView<TMeta extends object = AnyMeta> extends LookupView<PresenceUser<TMeta>> {
    readonly topic: string;
    /** The users who are in the topic, in the order of your keys. Immutable: a change creates a new map. */
    get users(): ReadonlyMap<string, PresenceUser<TMeta>>;
    /** Replaces the keys. An invalid key is skipped, and reported in `error`. */
    setKeys(keys: readonly string[]): void;
}
/** The sizes of several topics. Open it with `PresenceClient.watchCounts`. */
export declare class CountsView<TMeta extends object = AnyMeta> extends LookupView<TopicSummary<TMeta>> {
    #private;
    /** The counts, in the order of your topics. Topics that the user may not list are absent. Immutable: a change creates a new map. */
    get counts(): ReadonlyMap<string, TopicSummary<TMeta>>;
    /** Replaces the topics. An invalid topic is skipped, and reported in `error`. */
    setTopics(topics: readonly string[]): void;
}
