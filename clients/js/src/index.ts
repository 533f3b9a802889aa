export { withConnectTimeout } from "./connect-timeout.js";
export type { FriendsEvents, FriendsList } from "./friends-list.js";
export { Presence, type PresenceEvents } from "./presence.js";
export { type ClientEvents, PresenceClient } from "./presence-client.js";
export { type PresenceErrorCode, RefusedError } from "./refused-error.js";
export type {
  AnyMeta, ConnectionStatus, Diff, Entries, Entry, JoinCallback, LeaveCallback, ListedMeta, MessageCallback, PageRange, PresenceUser,
  SubscriptionStatus, TokenCallback, TopicCount, UpdateCallback,
} from "./types.js";
export type { CountsView, KeysView, PageView, View, ViewEvents } from "./views.js";
