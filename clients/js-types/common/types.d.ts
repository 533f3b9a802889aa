/** The default type of a meta: any JSON object. */
export type AnyMeta = Record<string, unknown>;
/** The meta of one connection of a key, with the fields that the server adds. */
export type ListedMeta<TMeta extends object = AnyMeta> = TMeta & {
    /** A unique reference that changes with each update. */
    phx_ref: string;
    /** In the diff of an update, the previous reference. */
    phx_ref_prev?: string;
    /** When the presence joined, in Unix seconds by the server's clock. Only sent if the hub's URL has `?since=true`. */
    phx_since?: number;
};
/** A key in a topic, with one meta for each of its connections. Immutable: a change creates a new entry. */
export interface Entry<TMeta extends object = AnyMeta> {
    metas: ListedMeta<TMeta>[];
    /** Fields that the server's enricher adds. */
    [field: string]: unknown;
}
/** A key in a topic, with one meta for each of its connections. */
export interface PresenceUser<TMeta extends object = AnyMeta> extends Entry<TMeta> {
    key: string;
}
/** The size of a topic. */
export interface TopicCount {
    /** The number of users. */
    keys: number;
    /** The number of presences: one for each tab or device. */
    metas: number;
}
/** The users that a page shows. */
export interface PageRange extends PageFilter {
    /** The number of users to skip. Default: 0. */
    offset?: number | undefined;
    /** The maximum number of users, from 1 to 500. */
    limit: number;
    /** The key of a user who stays in `anchorRow` when others join or leave above. The page's `offset` then changes instead. */
    anchor?: string | undefined;
    /** The row of the page that keeps its user, from 0 to `limit - 1`. Default: 0 with an `anchor`, and otherwise none. */
    anchorRow?: number | undefined;
}
/** Narrows a page. An empty string selects all users. */
export interface PageFilter {
    /**
     * Only the first 100 users in whose `SortBy` field each word of this text begins a word, ignoring case and accents: "doe j" finds
     * Jane Doe. At most 256 characters.
     */
    search?: string | undefined;
    /** Only users whose `SortBy` field starts with this text, ignoring case and accents. At most 256 characters. */
    prefix?: string | undefined;
    /** Only users whose `GroupBy` field has this value. At most 128 characters. */
    group?: string | undefined;
}
export interface CountsOptions {
    /** Also receive up to this many users of each topic, from 1 to 10. */
    preview?: number | undefined;
}
/** A topic in a counts view. */
export interface TopicSummary<TMeta extends object = AnyMeta> extends TopicCount {
    /** The first users, in the server's order. Absent without the `preview` option. */
    users?: readonly PresenceUser<TMeta>[];
}
/** The entries of a topic by key, as sent in `presence_state`. */
export type Entries<TMeta extends object = AnyMeta> = Record<string, Entry<TMeta>>;
/** The payload of `presence_diff`. An update has the new meta in `joins` and the old one in `leaves`. */
export interface Diff<TMeta extends object = AnyMeta> {
    joins: Entries<TMeta>;
    leaves: Entries<TMeta>;
}
/** @param current The key's entry before the join; `undefined` if the key was not present. */
export type JoinCallback<TMeta extends object> = (key: string, current: Entry<TMeta> | undefined, joined: Entry<TMeta>) => void;
/** @param current The key's entry after the leave; it has no metas if the key is gone. */
export type LeaveCallback<TMeta extends object> = (key: string, current: Entry<TMeta>, left: Entry<TMeta>) => void;
/** The meta of one connection was replaced. */
export type UpdateCallback<TMeta extends object> = (key: string, previous: ListedMeta<TMeta>, meta: ListedMeta<TMeta>) => void;
/** @param sender The sender's key; null if the message has none, for example because a backend sent it. */
export type MessageCallback<TPayload = any> = (payload: TPayload, sender: string | null) => void;
/** Returns a valid user token or API key, or nothing for an anonymous user. It must complete within 15 seconds. */
export type TokenCallback = () => string | null | undefined | Promise<string | null | undefined>;
/** A `TokenCallback` for `passTokenSignal`. The signal is aborted after 15 seconds, or when the token is no longer needed. */
export type AbortableTokenCallback = (signal: AbortSignal) => ReturnType<TokenCallback>;
/** Where a client writes its log. `console` and most logging libraries fit. */
export interface Logger {
    /** Connections, moves, and every rejection. */
    debug(message: string): void;
    /** The first occurrence of an error that no listener receives. */
    warn(message: string): void;
    /** Exceptions from your callbacks, and unknown options. */
    error(error: unknown): void;
}
export interface ClientOptions {
    /** Default: warnings and errors go to the console. */
    logger?: Logger | undefined;
    /**
     * Makes the connections of one program to different hubs count as one device. It has 16 to 64 letters, digits, hyphens or underscores.
     * Generate it when the program starts, and do not store it. Default: a random ID for each `start`.
     */
    clientId?: string | undefined;
    /** Whether the token callback receives an `AbortSignal`. Default: false, because it may have an optional parameter of its own. */
    passTokenSignal?: boolean | undefined;
}
/** A client is `connecting` from `start` until its first connection, and `reconnecting` after it has lost one. */
export type ConnectionStatus = "stopped" | "connecting" | "connected" | "reconnecting";
/**
 * The status of a room, a view or the friends list.
 * - `idle`: nothing has been requested.
 * - `pending`: waiting for a connection or for the server.
 * - `active`: up to date.
 * - `retrying`: the server rejected or ended it, and the client will try again.
 * - `failed`: the server rejected it, and the client is not retrying.
 * - `ended`: you left the room or stopped its client, or you closed the view.
 */
export type SubscriptionStatus = "idle" | "pending" | "active" | "retrying" | "failed" | "ended";
/** The payload of `presence_message`. */
export interface TopicMessage {
    name: string;
    payload: unknown;
    sender: string | null;
    /** The same on every node. An application's own hub may send none. */
    id?: string;
}
