export { withConnectTimeout } from "./connections/connect-timeout.js";
export type { FriendsEvents, FriendsList } from "./friends-list.js";
export { Presence, type PresenceEvents } from "./presence.js";
export { type ClientEvents, PresenceClient } from "./presence-client.js";
export { type PresenceErrorCode, RefusedError } from "./common/refused-error.js";
export type { ListContent, ListOptions, ListRow } from "./scroll-follower.js";
export { ScrollingList, type ScrollingListOptions } from "./scrolling-list.js";
export type { AbortableTokenCallback, AnyMeta, ClientOptions, ConnectionStatus, CountsOptions, Diff, Entries, Entry, JoinCallback, LeaveCallback, ListedMeta, Logger, MessageCallback, PageFilter, PageRange, PresenceUser, SubscriptionStatus, TokenCallback, TopicCount, TopicSummary, UpdateCallback, } from "./common/types.js";
export type { CountsView, KeysView, PageView, View, ViewEvents } from "./views.js";
