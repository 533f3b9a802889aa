"use client";

import type { ComponentProps, ReactElement, ReactNode } from "react";
import {
  createContext, createElement, useCallback, useContext, useEffect, useId, useInsertionEffect, useLayoutEffect, useMemo, useRef, useState,
  useSyncExternalStore,
} from "react";
import { ConnectionLostError } from "./common/connection-lost-error.js";
import { notAwaited } from "./common/awaited.js";
import { logUnknown } from "./common/options.js";
import type {
  AbortableTokenCallback, AnyMeta, ClientOptions, ConnectionStatus, CountsOptions, MessageCallback, PageRange, TokenCallback, TopicMessage,
} from "./common/types.js";
import { callTokenCallback } from "./connections/token-source.js";
import {
  type CountsSnapshot, type GroupedPageSnapshot, type KeysSnapshot, reuseIfEqual, snapshotOfView, type SubscriptionState,
  type ViewRequest,
} from "./store/hook-views.js";
import { MetaFilter } from "./react/meta-filter.js";
import { watchIdle } from "./store/idle.js";
import { PresenceStore } from "./store/presence-store.js";
import { RetriedCallback } from "./react/retried-callback.js";
import { type HookRequest, LOADING, type Mode, type TopicSnapshot } from "./store/shared-topic.js";
import { TypingIndicator, type TypingPayload } from "./store/typing-indicator.js";
import { statusAfter } from "./subscriptions/retry.js";
import { PresenceClient } from "./presence-client.js";
import { checkRowHeight, FIRST_RANGE, layOut, type ListContent, type ListOptions, ScrollFollower } from "./scroll-follower.js";
import { previewOf, requireArray } from "./views.js";

export type {
  CountsSnapshot, GroupedPageSnapshot, KeysSnapshot, PageSnapshot, SubscriptionState, ViewSnapshot,
} from "./store/hook-views.js";
export type { ListOptions, ListRow } from "./scroll-follower.js";
export type { PresenceSnapshot, TopicSnapshot } from "./store/shared-topic.js";
export type { PresenceUser } from "./common/types.js";

// A render this soon after a presence event may be its result, through a parent component or an effect.
const RENDER_ECHO_MS = 100;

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

// React 18 warns about a layout effect on the server.
const useBeforePaint = typeof document === "undefined" ? useEffect : useLayoutEffect;

const StoreContext = createContext<PresenceStore | undefined>(undefined);

/** Provides one connection to all the hooks below it. It starts the client when it mounts, and stops it when it unmounts. */
export function PresenceProvider(props: PresenceProviderProps<TokenCallback | AbortableTokenCallback>): ReactElement {
  const { url, getToken, createClient, children } = props;
  if (!url === !createClient) {
    throw new TypeError("PresenceProvider needs either the url prop or the createClient prop, but not both.");
  }

  if (createClient && props.options) {
    throw new TypeError("The options prop cannot be combined with createClient. Pass the options to your PresenceClient instead.");
  }

  const latest = useLatest(props);
  const store = useMemo(() => new PresenceStore(() => createClientFor(url, latest)), [url, latest]);
  useEffect(() => store.open(), [store]);
  useEffect(() => store.tokenCallbackChanged(), [store, getToken]);
  return createElement(StoreContext.Provider, { value: store }, children);
}

/**
 * Joins a topic while the component is mounted, and returns its users. Components that use the same topic share one presence, which has
 * the `key` and the `meta` that were set last. On the server and during hydration, the result is empty and `isLoading` is true.
 */
export function usePresence<TMeta extends object = AnyMeta>(
  topic: string,
  { key, meta, watchOnly = false, ...others }: UsePresenceOptions<TMeta> = {},
): TopicSnapshot<TMeta> {
  const store = useStore("usePresence");
  useUnknownOptions(store, others, "key, meta or watchOnly");
  useAwaitedCheck(store, meta);
  const mode = watchOnly ? "watch" : "join";
  return useRequest(store, { topic, mode, key, metaJson: watchOnly ? undefined : JSON.stringify(meta) });
}

/** Joins a topic like `usePresence`, but does not receive its list. */
export function useTrackPresence<TMeta extends object = AnyMeta>(
  topic: string,
  { key, meta, ...others }: Pick<UsePresenceOptions<TMeta>, "key" | "meta"> = {},
): SubscriptionState {
  const store = useStore("useTrackPresence");
  useUnknownOptions(store, others, "key or meta");
  useAwaitedCheck(store, meta);
  const { status, error } = useRequest(store, { topic, mode: "track", key, metaJson: JSON.stringify(meta) });
  return useMemo(() => ({ status, error }), [status, error]);
}

/**
 * Returns a range of a topic's users in the server's order, without joining it. The range can change with every scroll event. The previous
 * users and their `offset` stay until the new ones arrive, unless the topic has changed.
 */
export function usePresencePage<TMeta extends object = AnyMeta>(topic: string, range: PageRange): GroupedPageSnapshot<TMeta> {
  const hookId = useId();
  const { offset, limit, search, prefix, group, anchor, anchorRow } = range;
  const request = useMemo(
    () => ({ kind: "page", topic, range, hookId }) as const,
    [topic, offset, limit, search, prefix, group, anchor, anchorRow, Object.keys(range).join(), hookId],
  );
  return useView("usePresencePage", request) as GroupedPageSnapshot<TMeta>;
}

/** The result of `usePresenceList`. */
export interface ListSnapshot<TMeta extends object = AnyMeta> extends GroupedPageSnapshot<TMeta>, ListContent<TMeta> {
  /** Pass it as the `ref` of the element that scrolls. */
  scrollRef: (element: HTMLElement | null) => void;
}

/**
 * Returns the rows of a virtual list of a topic's users, without joining it. It loads the rows near the scroll position, and keeps the
 * reader's place when users join or leave. Another topic or filter scrolls to the top.
 */
export function usePresenceList<TMeta extends object = AnyMeta>(topic: string, { rowHeight, ...filter }: ListOptions): ListSnapshot<TMeta> {
  checkRowHeight(rowHeight);
  const [element, scrollRef] = useState<HTMLElement | null>(null);
  const [range, setRange] = useState(FIRST_RANGE);
  const follower = useRef<ScrollFollower | undefined>(undefined);
  const page = usePresencePage<TMeta>(topic, { ...filter, ...range });
  const query = JSON.stringify([topic, filter.search, filter.prefix, filter.group]);
  const shownQuery = useRef(query);

  // When Activity or Suspense hides the list and shows it again, React resets the ref and reruns these effects. The place must survive.
  useBeforePaint(() => {
    if (element) {
      follower.current = follower.current?.isFor(element, rowHeight) ? follower.current : new ScrollFollower(element, rowHeight, setRange);
      follower.current.start();
    }

    return () => follower.current?.stop();
  }, [element, rowHeight]);
  useBeforePaint(() => {
    if (query !== shownQuery.current) {
      shownQuery.current = query;
      follower.current?.restart();
    }
  }, [query]);
  useBeforePaint(() => (element ? follower.current?.drawn(page, page.isLoading) : undefined), [page, element, rowHeight]);
  return useMemo(() => ({ ...page, ...layOut(page, range, rowHeight), scrollRef }), [page, range, rowHeight]);
}

/** Returns chosen users of a topic with their metas, without joining it. The array does not need to be memoized. */
export function usePresenceKeys<TMeta extends object = AnyMeta>(topic: string, keys: readonly string[]): KeysSnapshot<TMeta> {
  const names = useStableArray("keys", keys);
  return useView("usePresenceKeys", useMemo(() => ({ kind: "keys", topic, names }), [topic, names])) as KeysSnapshot<TMeta>;
}

/** Returns the sizes of several topics, without joining them. The array does not need to be memoized. */
export function usePresenceCounts<TMeta extends object = AnyMeta>(
  topics: readonly string[],
  options: CountsOptions = {},
): CountsSnapshot<TMeta> {
  const preview = previewOf(options);
  const names = useStableArray("topics", topics);
  return useView("usePresenceCounts", useMemo(() => ({ kind: "counts", names, preview }), [names, preview])) as CountsSnapshot<TMeta>;
}

/**
 * Calls `onMessage` for each message with this name in the topic, including your own, while the component is mounted. It does not join the
 * topic. The callbacks do not need to be memoized.
 */
export function useMessages<TPayload = unknown>(
  topic: string,
  name: string,
  onMessage: MessageCallback<TPayload>,
  { onSubscribed, onMissed, ...others }: UseMessagesOptions = {},
): SubscriptionState {
  const store = useStore("useMessages");
  useUnknownOptions(store, others, "onSubscribed or onMissed");
  const latest = useLatest({ topic, name, onMessage, onSubscribed, onMissed });
  useEffect(() => {
    // The callbacks of a new topic must not receive the last messages of the previous one.
    const current = () => (latest.current.topic === topic ? latest.current : undefined);
    const deliver = (message: TopicMessage) =>
      message.name === current()?.name && latest.current.onMessage(message.payload as TPayload, message.sender);
    const subscribed = new RetriedCallback(() => current()?.onSubscribed?.(), error => store.log.error(error));
    const missed = () => current()?.onMissed?.();
    const remove = store.addTopic({ topic, mode: "listen", onMessage: deliver, onSubscribed: subscribed.call, onMissed: missed });
    return () => {
      subscribed.cancel();
      remove();
    };
  }, [store, topic, name, latest]);
  const { status, error } = useSnapshot(store, topic, "listen");
  return useMemo(() => ({ status, error }), [status, error]);
}

/**
 * Returns a function that sends a message with this name to the topic. By default, a component must have joined the topic. The function
 * rejects if the server rejects the message, or the client is disconnected.
 */
export function useSend<TPayload = unknown>(topic: string, name: string): (payload?: TPayload) => Promise<void> {
  const store = useStore("useSend");
  return useCallback(payload => store.send(topic, name, payload), [store, topic, name]);
}

/** Returns who is typing in a topic, using messages named `typing`. By default, a component must have joined the topic to send them. */
export function useTyping(topic: string): TypingState {
  const store = useStore("useTyping");

  // The connection's status already reports a lost connection.
  const report = (error: unknown) => error instanceof ConnectionLostError || store.log.error(error);
  const indicator = useMemo(() => new TypingIndicator(payload => void store.send(topic, "typing", payload).catch(report)), [store, topic]);
  const { notifyTyping, stopTyping } = indicator;
  const state = useMessages<TypingPayload>(topic, "typing", indicator.receive);
  const typingKeys = useSyncExternalStore(indicator.subscribe, indicator.getKeys, indicator.getKeys);
  return useMemo(() => ({ ...state, typingKeys, notifyTyping, stopTyping }), [state, typingKeys, notifyTyping, stopTyping]);
}

/**
 * Returns whether this browser tab has had no pointer or keyboard input for a while. It needs no provider.
 * @param timeoutMs A positive number of milliseconds, or the hook throws a `RangeError`. Default: five minutes.
 */
export function useIdle(timeoutMs = 300_000): boolean {
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) {
    throw new RangeError(`Invalid timeoutMs '${timeoutMs}' (${typeof timeoutMs}). Expected a positive number of milliseconds.`);
  }

  const [isIdle, setIdle] = useState(false);
  useEffect(() => watchIdle(timeoutMs, setIdle), [timeoutMs]);
  return isIdle;
}

/** Returns whether a key is online in any topic. It is false on the server, and until the hub has responded. */
export function useOnline(key: string): boolean;

/** Returns those of the keys that are online in any topic. The array does not need to be memoized. */
export function useOnline(keys: readonly string[]): ReadonlySet<string>;

export function useOnline(keyOrKeys: string | readonly string[]): boolean | ReadonlySet<string> {
  const store = useStore("useOnline");
  const keys = typeof keyOrKeys === "string" ? [keyOrKeys] : keyOrKeys;

  // Compared as JSON, so that a new array does not subscribe again, and other components' keys do not cause a render.
  const keysJson = JSON.stringify(keys);
  useEffect(() => store.addKeys(JSON.parse(keysJson) as string[]), [store, keysJson]);
  const onlineJson = useSyncExternalStore(store.subscribe, () => JSON.stringify(keys.filter(key => store.isOnline(key))), () => "[]");
  const online = useMemo(() => new Set(JSON.parse(onlineJson) as string[]), [onlineJson]);
  return typeof keyOrKeys === "string" ? online.has(keyOrKeys) : online;
}

/** Returns when a key was last in any topic. It is undefined while the key is online, and if the time is unknown or has not arrived. */
export function useLastSeen(key: string): Date | undefined {
  const store = useStore("useLastSeen");
  useEffect(() => store.addKeys([key], { withLastSeen: true }), [store, key]);
  return useSelector(store, () => store.lastSeen?.get(key), undefined);
}

/** Returns the status of the friends list that `useOnline` and `useLastSeen` share. */
export function useFriendsStatus(): SubscriptionState {
  const store = useStore("useFriendsStatus");
  const error = useSelector(store, () => store.client?.friends.error ?? store.lastSeen?.error, undefined);
  const status = useSelector(store, () => store.client?.friends.status, "pending");
  return useMemo(() => ({ status: error ? statusAfter(error) : status, error }), [status, error]);
}

/** Returns the `status` and `error` of the client. The status is `connecting` on the server and during hydration. */
export function useConnectionStatus(): { status: ConnectionStatus; error: Error | undefined } {
  const store = useStore("useConnectionStatus");
  const error = useSelector(store, () => store.client?.error, undefined);
  const status = useSelector(store, () => store.client?.status, "connecting");
  return useMemo(() => ({ status, error }), [status, error]);
}

/** Returns the provider's client. It is undefined on the server, and until the provider has mounted. */
export function usePresenceClient(): PresenceClient | undefined {
  const store = useStore("usePresenceClient");
  return useSelector(store, () => store.client, undefined);
}

function createClientFor(url: string | undefined, props: { current: ComponentProps<typeof PresenceProvider> }): PresenceClient {
  const getToken = (signal?: AbortSignal) => callTokenCallback(props.current.getToken, signal);
  if (url) {
    return new PresenceClient(url, getToken, props.current.options);
  }

  // A function that does not expect the callback may have an optional parameter of its own.
  const create = props.current.createClient!;
  return "getToken" in props.current ? create(getToken) : (create as () => PresenceClient)();
}

/**
 * Keeps the request in the store while the component is mounted, and returns its snapshot. Publishing a meta such as `{ at: Date.now() }`
 * causes a render (an echo) with yet another meta. To end that loop, the filter asks for an extra render (a probe) to see if it is stable.
 */
function useRequest(store: PresenceStore, request: HookRequest): TopicSnapshot<any> {
  const { topic, mode, key, metaJson } = request;
  const snapshot = useSnapshot(store, topic, mode);
  const probes = useSelector(store, () => store.probes, 0);
  const mounted = useRef<{ filter: MetaFilter; remove?: () => void; probes?: number; snapshot?: object } | undefined>(undefined);
  const time = performance.now();
  useEffect(() => {
    mounted.current = { filter: new MetaFilter() };
    return () => mounted.current?.remove?.();
  }, [store, topic, mode, key]);
  useEffect(() => {
    const last = mounted.current!;
    const isEcho = snapshot !== last.snapshot || time - store.notifiedAt < RENDER_ECHO_MS;
    const decision = last.filter.decide({ metaJson, time, cause: probes !== last.probes ? "probe" : isEcho ? "presence" : "application" });
    Object.assign(last, { probes, snapshot });
    if (decision === "publish") {
      last.remove?.();
      last.remove = store.addTopic(request);
    } else if (decision === "probe") {
      store.requestProbe();
    }
  });
  return snapshot;
}

/** Logs once the client, and so its logger, exists. */
function useUnknownOptions(store: PresenceStore, others: object, expected: string): void {
  const names = Object.keys(others).join();
  const log = useSelector(store, () => (names ? store.client?.internalLog : undefined), undefined);
  useEffect(() => log && logUnknown(log, others, expected), [log, names]);
}

// Logs instead of throwing, which would unmount the page.
function useAwaitedCheck(store: PresenceStore, meta: unknown): void {
  const mistake = notAwaited(meta, "meta");
  const log = useSelector(store, () => (mistake ? store.client?.internalLog : undefined), undefined);
  useEffect(() => mistake && log?.errorOnce(mistake), [log]);
}

/** @param request Must be memoized. */
function useView(hook: string, request: ViewRequest): GroupedPageSnapshot | KeysSnapshot | CountsSnapshot {
  const store = useStore(hook);
  useEffect(() => store.addView(request), [store, request]);
  const { select, initial } = useMemo(() => {
    let last = snapshotOfView(request, undefined);
    return { initial: last, select: () => (last = reuseIfEqual(last, snapshotOfView(request, store.views.get(request)))) };
  }, [store, request]);
  return useSelector(store, select, initial);
}

/** Returns the same array for as long as the elements are the same. */
function useStableArray(parameter: string, names: readonly string[]): readonly string[] {
  requireArray(parameter, names);
  const json = JSON.stringify(names);
  return useMemo(() => JSON.parse(json) as string[], [json]);
}

function useSnapshot(store: PresenceStore, topic: string, mode: Mode): TopicSnapshot<any> {
  return useSelector(store, () => store.snapshotOf(topic, mode), LOADING);
}

/** @param initial The value on the server, during hydration, and while `select` returns undefined. */
function useSelector<T>(store: PresenceStore, select: () => T | undefined, initial: T): T {
  return useSyncExternalStore(store.subscribe, () => select() ?? initial, () => initial);
}

/** The value of the last committed render. An insertion effect runs before all other effects, and does not warn on the server. */
function useLatest<T>(value: T): { current: T } {
  const latest = useRef(value);
  useInsertionEffect(() => {
    latest.current = value;
  });
  return latest;
}

function useStore(hook: string): PresenceStore {
  const store = useContext(StoreContext);
  if (!store) {
    throw new Error(`${hook} must be used inside a PresenceProvider.`);
  }

  return store;
}
