import type { ListedMeta, TokenCallback } from "../common/types.js";
import type { PresenceClient } from "../presence-client.js";

/**
 * An element shows users only while it is `active`, and for the first 3 seconds of a reconnect.
 * - `loading`: waiting for the first connection, or for the server's data.
 * - `disconnected`: the connection failed or was lost.
 * - `rejected`: the server denied access, or a limit was exceeded.
 * - `invalid`: an attribute is missing or wrong.
 */
export type ElementState = "loading" | "active" | "disconnected" | "rejected" | "invalid";

/** A user as the elements show them. Other users can choose these values, so treat them as text. */
export interface ElementUser {
  key: string;

  /** The field `name` of the enricher or a meta, or else the key. */
  name: string;

  /** The URL in the field `avatar`, if its origin is allowed. */
  avatar: string | undefined;

  /** The distinct values of the field `activity` on the user's devices. */
  activities: readonly string[];

  /** `busy` if any device has `doNotDisturb: true`, or else `away` if all have `idle: true`. Absent for an active user. */
  status?: "away" | "busy";

  /** A CSS color that depends only on the key. White text is readable on it. */
  color: string;
  metas: readonly ListedMeta[];
}

/** The `detail` of the event `presence-change`. */
export interface PresenceChange {
  state: ElementState;

  /** Why the state is `disconnected`, `rejected` or `invalid`. A rejection has a `code`. */
  error: (Error & { code?: string | undefined }) | undefined;

  /** The users that the element shows. For `presence-status`, that is its user while they are online. */
  users: readonly ElementUser[];

  /** The number of users, including those that `presence-avatars` only counts. */
  count: number;

  /** For `presence-status`, when an offline user was last online, if that is known. */
  lastSeen?: Date | undefined;
}

/** Every text of the elements. The arguments are already formatted for the element's language. */
export interface ElementStrings {
  /** What a screen reader calls a group of avatars. */
  avatars: string;
  activity: (name: string, activities: string) => string;

  /** Adds `away` or `busy` to the label of an avatar. */
  withStatus?: (label: string, status: string) => string;

  /** The label after the last avatar, such as "+12". */
  more: (number: string, count: number) => string;

  /** That label on hover, and for screen readers. */
  moreLabel: (number: string, count: number) => string;

  /** Adds the activities of up to three counted users to `moreLabel`. */
  moreActivity?: (label: string, activities: string) => string;

  /** Shown in the list of everyone if the server rejects its rows. */
  listFailed?: string;
  online: string;
  away?: string;
  busy?: string;
  offline: string;
  lastSeen: (ago: string, time: Date) => string;

  /** For less than a minute ago. */
  justSeen: string;

  /** For one to three users. */
  typing: (names: string, count: number) => string;
  manyTyping: string;
}

export interface ElementOptions {
  /** The URL of the hub. Default: `/hubs/presence` on the server of `elements.js` or, with npm, of the page. */
  url?: string | URL | undefined;

  /** Returns the user's token. It is called for each connection, and before the token expires. */
  getToken?: TokenCallback | undefined;

  /** Falls back to server-sent events or long polling if WebSockets are blocked. It needs sticky sessions. Default: false. */
  negotiate?: boolean | undefined;

  /** Your own client, instead of `url`, `getToken` and `negotiate`. The elements start it once if necessary, and never stop it. */
  client?: PresenceClient | undefined;

  /** The origins from which pictures may load besides the page's own, such as `https://cdn.example.com`; `*` allows all. */
  imageOrigins?: readonly string[] | undefined;

  /** Replaces English texts. */
  strings?: Partial<ElementStrings> | undefined;
}
