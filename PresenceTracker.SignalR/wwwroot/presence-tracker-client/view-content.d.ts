import type { Entry, PresenceUser, TopicCount } from "./types.js";
/** The second argument of `WatchPresenceView`. Its members decide the kind of view. */
export interface ViewQuery {
    topic?: string;
    keys?: readonly string[];
    topics?: readonly string[];
    offset?: number;
    limit?: number;
}
/** The payload of `presence_view`. An absent member is unchanged. */
export interface ViewFrame {
    reset?: boolean;
    set?: Record<string, Entry | TopicCount>;
    remove?: string[];
    order?: string[];
    total?: number;
}
/** The keys or topics that a query lists. */
export declare const namesIn: (query: ViewQuery | undefined) => readonly string[];
/** The result of one query, built from the server's frames. */
export declare class ViewContent {
    readonly query: ViewQuery;
    readonly names: ReadonlySet<string>;
    /** Users by key, or counts by topic. */
    readonly items: Map<string, TopicCount | PresenceUser<import("./types.js").AnyMeta>>;
    order: readonly string[];
    total: number;
    constructor(query: ViewQuery);
    apply({ set, remove, order, total }: ViewFrame): void;
}
