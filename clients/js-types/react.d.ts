import type { ReactElement, ReactNode } from "react";
import type { AbortableTokenCallback, AnyMeta, ClientOptions, ConnectionStatus, CountsOptions, MessageCallback, PageRange, TokenCallback } from "./common/types.js";
import { type CountsSnapshot, type GroupedPageSnapshot, type KeysSnapshot, type SubscriptionState } from "./store/hook-views.js";
import { type TopicSnapshot } from "./store/shared-topic.js";
import { PresenceClient } from "./presence-client.js";
import { type ListContent, type ListOptions } from "./scroll-follower.js";
export type { CountsSnapshot, GroupedPageSnapshot, KeysSnapshot, PageSnapshot, SubscriptionState, ViewSnapshot, } from "./store/hook-views.js";
export type { ListOptions, ListRow } from "./scroll-follower.js";
export type { PresenceSnapshot, TopicSnapshot } from "./store/shared-topic.js";
export type { PresenceUser } from "./common/types.js";
export interface PresenceProviderProps<TTokenCallback = TokenCallback> {
    /** The URL of the hub. Changing it opens a new connection. */
    url?: string | undefined;
    /** Returns the user's token. The provider always calls the latest value of this prop, so it does not need to be memoized. */
    getToken?: TTokenCallback | undefined;
    /** The options of the client for `url`. They are read when it is created. */
    options?: ClientOptions | undefined;
    /**
     * Instead of `url`, creates a client with your own SignalR connection. It is called in the browser after mounting, and never on the
     * server. Later values of this prop are ignored; change the provider's `key` to reconnect, for example as another user.
     * @param getToken Calls the latest `getToken` prop. Use it as the `accessTokenFactory`. It is passed only if that prop is present.
     */
    createClient?: ((getToken: () => Promise<string>) => PresenceClient) | undefined;
    children?: ReactNode;
}
export interface UsePresenceOptions<TMeta extends object = AnyMeta> {
    /** The key to be listed under. Default: the id of the authenticated user. */
    key?: string | undefined;
    /** Data that other users see. It is compared as JSON, so it does not need to be memoized. */
    meta?: TMeta | undefined;
    /** Receive the list without being listed. */
    watchOnly?: boolean | undefined;
}
export interface UseMessagesOptions {
    /**
     * Called when the subscription is live: at first, for a new topic or name, and after every gap. Load the topic's history in it, and merge
     * it with the messages by ID. If it throws or rejects, it is called again within 10 seconds.
     */
    onSubscribed?: (() => unknown) | undefined;
    /** Called when messages arrive again after a gap, such as a reconnect. To load a history, use `onSubscribed`. */
    onMissed?: (() => void) | undefined;
}
/** The result of `useTyping`. */
export interface TypingState extends SubscriptionState {
    /** The sorted keys of the users who are typing, including this user's. A key expires five seconds after its last message. */
    typingKeys: readonly string[];
    /** Call it for each keystroke. It sends at most one message every two seconds. */
    notifyTyping: () => void;
    /** Call it when the user submits or clears the text. */
    stopTyping: () => void;
}
/** Provides one connection to all the hooks below it. It starts the client when it mounts, and stops it when it unmounts. */
export declare function PresenceProvider(props: PresenceProviderProps<TokenCallback | AbortableTokenCallback>): ReactElement;
/**
 * Joins a topic while the component is mounted, and returns its users. Components that use the same topic share one presence, which has
 * the `key` and the `meta` that were set last. On the server and during hydration, the result is empty and `isLoading` is true.
 */
export declare function usePresence<TMeta extends object = AnyMeta>(topic: string, { key, meta, watchOnly, ...others }?: UsePresenceOptions<TMeta>): TopicSnapshot<TMeta>;
/** Joins a topic like `usePresence`, but does not receive its list. */
export declare function useTrackPresence<TMeta extends object = AnyMeta>(topic: string, { key, meta, ...others }?: Pick<UsePresenceOptions<TMeta>, "key" | "meta">): SubscriptionState;
/**
 * Returns a range of a topic's users in the server's order, without joining it. The range can change with every scroll event. The previous
 * users and their `offset` stay until the new ones arrive, unless the topic has changed.
 */
export declare function usePresencePage<TMeta extends object = AnyMeta>(topic: string, range: PageRange): GroupedPageSnapshot<TMeta>;
/** The result of `usePresenceList`. */
export interface ListSnapshot<TMeta extends object = AnyMeta> extends GroupedPageSnapshot<TMeta>, ListContent<TMeta> {
    /** Pass it as the `ref` of the element that scrolls. */
    scrollRef: (element: HTMLElement | null) => void;
}
/**
 * Returns the rows of a virtual list of a topic's users, without joining it. It loads the rows near the scroll position, and keeps the
 * reader's place when users join or leave. Another topic or filter scrolls to the top.
 */
export declare function usePresenceList<TMeta extends object = AnyMeta>(topic: string, { rowHeight, ...filter }: ListOptions): ListSnapshot<TMeta>;
/** Returns chosen users of a topic with their metas, without joining it. The array does not need to be memoized. */
export declare function usePresenceKeys<TMeta extends object = AnyMeta>(topic: string, keys: readonly string[]): KeysSnapshot<TMeta>;
/** Returns the sizes of several topics, without joining them. The array does not need to be memoized. */
export declare function usePresenceCounts<TMeta extends object = AnyMeta>(topics: readonly string[], options?: CountsOptions): CountsSnapshot<TMeta>;
/**
 * Calls `onMessage` for each message with this name in the topic, including your own, while the component is mounted. It does not join the
 * topic. The callbacks do not need to be memoized.
 */
export declare function useMessages<TPayload = unknown>(topic: string, name: string, onMessage: MessageCallback<TPayload>, { onSubscribed, onMissed, ...others }?: UseMessagesOptions): SubscriptionState;
/**
 * Returns a function that sends a message with this name to the topic. By default, a component must have joined the topic. The function
 * rejects if the server rejects the message, or the client is disconnected.
 */
export declare function useSend<TPayload = unknown>(topic: string, name: string): (payload?: TPayload) => Promise<void>;
/** Returns who is typing in a topic, using messages named `typing`. By default, a component must have joined the topic to send them. */
export declare function useTyping(topic: string): TypingState;
/**
 * Returns whether this browser tab has had no pointer or keyboard input for a while. It needs no provider.
 * @param timeoutMs A positive number of milliseconds, or the hook throws a `RangeError`. Default: five minutes.
 */
export declare function useIdle(timeoutMs?: number): boolean;
/** Returns whether a key is online in any topic. It is false on the server, and until the hub has responded. */
export declare function useOnline(key: string): boolean;
/** Returns those of the keys that are online in any topic. The array does not need to be memoized. */
export declare function useOnline(keys: readonly string[]): ReadonlySet<string>;
/** Returns when a key was last in any topic. It is undefined while the key is online, and if the time is unknown or has not arrived. */
export declare function useLastSeen(key: string): Date | undefined;
/** Returns the status of the friends list that `useOnline` and `useLastSeen` share. */
export declare function useFriendsStatus(): SubscriptionState;
/** Returns the `status` and `error` of the client. The status is `connecting` on the server and during hydration. */
export declare function useConnectionStatus(): {
    status: ConnectionStatus;
    error: Error | undefined;
};
/** Returns the provider's client. It is undefined on the server, and until the provider has mounted. */
export declare function usePresenceClient(): PresenceClient | undefined;
