"use client";

// src/react.ts
import {
  createContext,
  createElement,
  useCallback,
  useContext,
  useEffect,
  useId,
  useInsertionEffect,
  useLayoutEffect,
  useMemo,
  useRef,
  useState,
  useSyncExternalStore
} from "react";
import { ConnectionLostError as ConnectionLostError2 } from "./index.js";
import { notAwaited } from "./index.js";
import { logUnknown } from "./index.js";
import { callTokenCallback } from "./index.js";

// src/store/hook-views.ts
import { NO_GROUPS } from "./index.js";
var viewIdOf = (request) => request.kind === "page" ? `page ${request.hookId} ${request.topic}` : request.kind === "keys" ? `keys ${request.topic}` : `counts ${request.preview}`;
function openView(client, request) {
  if (request.kind === "page") {
    return client.watchPage(request.topic, request.range);
  }
  return request.kind === "keys" ? client.watchKeys(request.topic, []) : client.watchCounts([], { preview: request.preview });
}
function updateView(view, requests) {
  const request = requests[0];
  const names = requests.flatMap((each) => each.kind === "page" ? [] : each.names);
  view.setOptional(requests.every((each) => each.isOptional));
  if (request.kind === "page") {
    view.setRange(request.range);
  } else if (request.kind === "keys") {
    view.setKeys(names);
  } else {
    view.setTopics(names);
  }
}
var LOADING_PAGE = {
  users: [],
  offset: 0,
  total: 0,
  hasMore: false,
  groups: NO_GROUPS,
  isLoading: true,
  status: "pending",
  error: void 0
};
function snapshotOfView(request, view) {
  if (request.kind === "page") {
    const { users, offset, total, hasMore = false, groups, isLoading, status, error } = view ?? LOADING_PAGE;
    return { users, offset, total, hasMore, groups, isLoading, status, error };
  }
  const state = stateOfNames(request.names, view);
  return request.kind === "keys" ? { ...state, users: view?.select(request.names) ?? /* @__PURE__ */ new Map() } : { ...state, counts: view?.select(request.names) ?? /* @__PURE__ */ new Map() };
}
function reuseIfEqual(previous, next) {
  const fields = Object.keys(next);
  return fields.every((field) => previous[field] === next[field] || areEqualMaps(previous[field], next[field])) ? previous : next;
}
var areEqualMaps = (one, other) => one instanceof Map && other instanceof Map && one.size === other.size && [...one].every(([name, item]) => other.get(name) === item);
function stateOfNames(names, view) {
  if (names.length === 0) {
    return { isLoading: false, status: "idle", error: void 0 };
  }
  const loaded = names.filter((name) => view?.hasLoaded(name)).length;
  return view && (view.error || loaded === names.length) ? { isLoading: false, status: view.status, error: view.error } : { isLoading: loaded === 0, status: "pending", error: void 0 };
}

// src/react/meta-filter.ts
var CLOCK_STEP_MS = 2;
var MetaFilter = class {
  #publishedJson;
  #previous;
  // The fields that changed in the previous probe.
  #unstableFields;
  decide(render) {
    const previous = this.#previous;
    this.#previous = render;
    if (!previous) {
      return this.#publish(render);
    }
    if (render.metaJson === this.#publishedJson) {
      return "skip";
    }
    if (render.cause === "application") {
      return this.#publish(render);
    }
    if (render.cause === "presence" || render.time - previous.time < CLOCK_STEP_MS) {
      this.#unstableFields = void 0;
      return "probe";
    }
    const unstable = changedFields(parse(previous.metaJson), parse(render.metaJson));
    if (changedFields(parse(this.#publishedJson), parse(render.metaJson)).some((field) => !unstable.includes(field))) {
      return this.#publish(render);
    }
    const isConfirmed = this.#unstableFields === unstable.join();
    this.#unstableFields = unstable.join();
    return isConfirmed ? "skip" : "probe";
  }
  #publish({ metaJson }) {
    this.#publishedJson = metaJson;
    this.#unstableFields = void 0;
    return "publish";
  }
};
var parse = (json) => json === void 0 ? void 0 : JSON.parse(json);
var isObject = (value) => typeof value === "object" && value !== null;
function changedFields(one, other, path = "") {
  if (isObject(one) && isObject(other) && Array.isArray(one) === Array.isArray(other)) {
    return Object.keys({ ...one, ...other }).flatMap((name) => changedFields(one[name], other[name], `${path}/${name}`));
  }
  return one === other ? [] : [path];
}

// src/store/idle.ts
import { TIMER_MAX_MS } from "./index.js";
var FRAME_INPUT = "presence-frame-input";
var INPUT_EVENTS = ["pointermove", "pointerdown", "keydown", "input", "wheel", FRAME_INPUT];
function watchIdle(timeoutMs, report, hiddenMs) {
  if (typeof addEventListener !== "function") {
    return () => {
    };
  }
  let lastInputAt = Date.now();
  let hiddenDeadline = Infinity;
  let timer;
  const check = () => {
    const remainingMs = Math.min(lastInputAt + timeoutMs, hiddenDeadline) - Date.now();
    clearTimeout(timer);
    timer = remainingMs > 0 ? setTimeout(check, Math.min(remainingMs, TIMER_MAX_MS)) : void 0;
    report(timer === void 0);
  };
  const onInput = () => {
    lastInputAt = Date.now();
    timer ??= setTimeout(check);
  };
  const listening = new AbortController();
  INPUT_EVENTS.forEach((event) => addEventListener(event, onInput, { capture: true, passive: true, signal: listening.signal }));
  addEventListener("focus", onInput, { signal: listening.signal });
  if (hiddenMs !== void 0) {
    const onVisibilityChange = () => {
      const isHidden = document.visibilityState === "hidden";
      hiddenDeadline = isHidden ? Date.now() + hiddenMs : Infinity;
      lastInputAt = isHidden ? lastInputAt : Date.now();
      check();
    };
    document.addEventListener("visibilitychange", onVisibilityChange, { signal: listening.signal });
    onVisibilityChange();
  } else {
    check();
  }
  return () => {
    listening.abort();
    clearTimeout(timer);
  };
}

// src/store/presence-store.ts
import { coalesce } from "./index.js";
import { ConnectionLostError } from "./index.js";
import { passive } from "./index.js";
import { Log } from "./index.js";
import { retryDelay } from "./index.js";

// src/store/last-seen-times.ts
import { Retry } from "./index.js";
var LastSeenTimes = class {
  retries;
  error;
  #friends;
  #reconciler;
  #notify;
  #retry;
  #entries = /* @__PURE__ */ new Map();
  constructor(friends, reconciler, notify) {
    this.#friends = friends;
    this.#reconciler = reconciler;
    this.#notify = notify;
    this.#retry = new Retry(reconciler);
    this.retries = [this.#retry];
    friends.addListener("change", (key) => this.#entries.has(key) && this.#invalidate(key));
    const resetOtherStores = friends.subscription.onState;
    friends.subscription.onState = () => {
      resetOtherStores();
      this.reset();
    };
    reconciler.subscriptions.add(this);
  }
  get(key) {
    return this.#entries.get(key)?.time;
  }
  /** @param keys Keys that are also on the friends list. */
  setKeys(keys) {
    if (keys.some((key) => !this.#entries.has(key))) {
      this.#retry.restart();
    }
    this.#entries = new Map(keys.map((key) => [key, this.#entries.get(key) ?? {}]));
  }
  reset() {
    this.#entries.forEach(({ time }, key) => this.#invalidate(key, time));
  }
  nextStep() {
    const keys = this.#missingKeys;
    const isDue = keys.length > 0 && this.#retry.isDue && this.#friends.subscription.hasState;
    return isDue ? { kind: "change", run: () => this.#query(keys), rejected: (error) => this.#retry.revoked(error) } : void 0;
  }
  /** Also drops the times of keys that the server now rejects. */
  publish() {
    if (this.#missingKeys.length === 0) {
      this.#retry.clear();
    }
    const denied = this.#deniedKeys;
    denied.forEach((key) => this.#invalidate(key));
    if (denied.length > 0 || this.error !== this.#retry.error) {
      this.error = this.#retry.error;
      this.#notify();
    }
  }
  /** Makes the key need a new query, and shows `time` until then. The entry is replaced, so that a query in flight cannot confirm it. */
  #invalidate(key, time) {
    this.#entries.set(key, { time });
  }
  async #query(keys) {
    const entriesAtStart = new Map(this.#entries);
    const times = await this.#friends.lastSeen(...keys);
    keys.forEach((key) => Object.assign(entriesAtStart.get(key), { time: times.get(key), isConfirmed: true }));
    this.#notify();
  }
  /** The keys that have a time, but that the server no longer lets this client watch. */
  get #deniedKeys() {
    const isSettled = this.#reconciler.session && !this.#reconciler.isRestoring;
    const { error, subscription } = this.#friends;
    return isSettled && error ? [...this.#entries.keys()].filter((key) => this.get(key) && !subscription.serves(key)) : [];
  }
  /** Omits keys that the server does not let this client watch, because one of them would fail the whole query. */
  get #missingKeys() {
    const { online, subscription } = this.#friends;
    return [...this.#entries.keys()].filter((key) => !this.#entries.get(key).isConfirmed && !online.has(key) && subscription.serves(key));
  }
};

// src/store/resource-pool.ts
var ResourcePool = class {
  /** Oldest first. A change takes effect at the next `apply`. */
  requests = /* @__PURE__ */ new Set();
  #idOf;
  #resources = /* @__PURE__ */ new Map();
  constructor(idOf) {
    this.#idOf = idOf;
  }
  get(request) {
    return this.#resources.get(this.#idOf(request));
  }
  /** Opens the missing resources, updates each with its requests (oldest first), and then closes those that have none. */
  apply(open, update) {
    const groups = /* @__PURE__ */ new Map();
    for (const request of this.requests) {
      const id = this.#idOf(request);
      this.#resources.set(id, this.#resources.get(id) ?? open(request));
      groups.set(id, groups.get(id) ?? []).get(id).push(request);
    }
    groups.forEach((requests, id) => update(this.#resources.get(id), requests));
    this.closeAll({ except: groups });
  }
  closeAll({ except } = {}) {
    for (const [id, resource] of this.#resources) {
      if (!except?.has(id)) {
        this.#resources.delete(id);
        resource.close();
      }
    }
  }
};

// src/store/shared-topic.ts
import { TopicRequest } from "./index.js";
var MODES = {
  join: { isPresent: true, feed: "list", sameDataAs: "watch" },
  track: { isPresent: true, feed: void 0, sameDataAs: "track" },
  watch: { isPresent: false, feed: "list", sameDataAs: "join" },
  listen: { isPresent: false, feed: void 0, sameDataAs: "listen" }
};
var LOADING = { users: [], count: 0, isLoading: true, error: void 0, status: "pending" };
var SharedTopic = class {
  snapshot = LOADING;
  #topic;
  #log;
  #request;
  #notify;
  #hooks = [];
  #users = LOADING.users;
  #isDenied = false;
  constructor({ topics, internalLog: log }, { topic: name, mode, explain }, notify) {
    const topic = this.#topic = topics.getOrAdd(name);
    this.#log = log;
    this.#notify = notify;
    this.#request = new TopicRequest(
      { ...MODES[mode], isDeclarative: true },
      // Retry after a rejection, because a hook has no promise to reject.
      {
        synced: () => this.#synced(),
        statusChanged: () => {
          const { error } = this.#request;
          log.failure(`The subscription to ${JSON.stringify(name)}`, explain?.(error) ?? error, { isObserved: false });
          this.#isDenied = error !== void 0 && !topic.serves(this.#request);
          this.#publish();
        },
        message: (message) => this.#hooks.forEach((hook) => log.guard(() => hook.onMessage?.(message))),
        messagesMissed: () => this.#hooks.forEach((hook) => log.guard(() => hook.onMissed?.())),
        subscribed: () => this.#reportSubscribed(this.#hooks)
      }
    );
    this.#request.wantsMessages = mode === "listen";
  }
  /** Subscribes, or sends a changed key or meta, unless the request has ended (`closedBy`). `hooks` is newest first; the newest wins. */
  apply(hooks) {
    const key = hooks.find((hook) => hook.key !== void 0)?.key;
    const metaJson = hooks.find((hook) => hook.metaJson !== void 0)?.metaJson;
    const isChanged = this.#hooks.length === 0 || key !== this.#request.key || metaJson !== this.#request.metaJson;
    const added = hooks.filter((hook) => hook.onSubscribed && !this.#hooks.includes(hook));
    this.#hooks = hooks;
    if (this.#request.isSubscribed) {
      this.#reportSubscribed(added);
    }
    if (isChanged && !this.#request.closedBy) {
      this.#topic.put(Object.assign(this.#request, { key, metaJson }));
    }
  }
  close() {
    if (!this.#request.closedBy) {
      this.#topic.remove(this.#request, new Error("The component was unmounted.")).catch(this.#log.error);
    }
  }
  #reportSubscribed(hooks) {
    hooks.forEach((hook) => this.#log.guard(() => hook.onSubscribed?.()));
  }
  #synced() {
    const { entries } = this.#topic.data;
    this.#users = Object.keys(entries).sort().map((key) => ({ ...entries[key], key }));
    this.#publish();
  }
  #publish() {
    const { status, error, hasData } = this.#request;
    const { users, count } = hasData && !this.#isDenied ? { users: this.#users, count: this.#topic.data.count } : LOADING;
    const next = { users, count, isLoading: !hasData && !error, error, status };
    if (Object.keys(next).some((field) => next[field] !== this.snapshot[field])) {
      this.snapshot = next;
      this.#notify();
    }
  }
};

// src/store/presence-store.ts
var PROBE_DELAY_MS = 10;
var PresenceStore = class {
  /** Undefined until the provider has mounted. */
  client;
  lastSeen;
  views = new ResourcePool(viewIdOf);
  /** When the components were last notified, by performance.now(). `usePresence` takes a render soon after as caused by the store. */
  notifiedAt = -Infinity;
  /** Counts the extra renders that `requestProbe` has caused, so that `usePresence` can recognize them. */
  probes = 0;
  /** The log of the latest client. */
  log = new Log();
  #createClient;
  #listeners = /* @__PURE__ */ new Set();
  // What the components need, oldest first. A pool opens one resource for all requests with the same id, and closes it after the last.
  #providers = /* @__PURE__ */ new Set();
  #topics = new ResourcePool(({ topic, mode }) => `${mode} ${topic}`);
  #keyRequests = /* @__PURE__ */ new Set();
  #hookKeysJson = "[]";
  #schedule = coalesce(() => this.#apply());
  #tokenTimer;
  #tokenAttempts = 0;
  constructor(createClient) {
    this.#createClient = createClient;
  }
  subscribe = (listener) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };
  /** Keeps the client running until the returned function is called. */
  open() {
    return this.#add(this.#providers, {});
  }
  /** Joins, watches or listens to the topic until the returned function is called. */
  addTopic(request) {
    return this.#add(this.#topics.requests, request);
  }
  /** Keeps the request in a view until the returned function is called. */
  addView(request) {
    return this.#add(this.views.requests, request);
  }
  /** Tracks whether the keys (user IDs) are online, until the returned function is called. */
  addKeys(keys, { withLastSeen = false, isOptional = false } = {}) {
    return this.#add(this.#keyRequests, { keys, withLastSeen, isOptional });
  }
  snapshotOf(topic, mode) {
    const counterpart = this.#topics.get({ topic, mode: MODES[mode].sameDataAs })?.snapshot;
    return this.#topics.get({ topic, mode })?.snapshot ?? (counterpart && !counterpart.error ? counterpart : LOADING);
  }
  isOnline(key) {
    return this.client?.friends.online.has(key) ?? false;
  }
  async send(topic, name, payload) {
    await void 0;
    if (!this.client) {
      throw new ConnectionLostError("The client is not connected.");
    }
    await this.client.topics.send(topic, name, payload ?? null);
  }
  // Publishing a meta causes a render, so a meta like `{ at: Date.now() }` would be published forever. If a meta changes in such a render,
  // `usePresence` first asks here for an extra render (a probe). A real change keeps its value in that one, while a timestamp does not.
  requestProbe = coalesce(() => {
    this.probes++;
    this.#notify();
  }, (run) => setTimeout(run, PROBE_DELAY_MS));
  /** Tries a new access token callback if a subscription lacks access. Backs off, because an inline callback changes in every render. */
  tokenCallbackChanged() {
    if (!this.client?.reconciler.needsCredentials) {
      this.#tokenAttempts = 0;
      return;
    }
    this.#tokenTimer ??= setTimeout(() => {
      this.#tokenTimer = void 0;
      this.client?.checkForNewToken();
    }, retryDelay(this.#tokenAttempts++, Math.random()));
  }
  #add(requests, request) {
    requests.add(request);
    this.#schedule();
    return () => {
      requests.delete(request);
      this.#schedule();
    };
  }
  /** `run` holds back hub calls until all changes are made. `hooks` are a topic's requests, which `shared` needs newest first. */
  #apply() {
    if (this.#providers.size === 0) {
      this.#stop();
      return;
    }
    const client = this.client ??= this.#start();
    client.reconciler.run(() => {
      this.#topics.apply((request) => new SharedTopic(client, request, this.#notify), (shared, hooks) => shared.apply(hooks.reverse()));
      this.#applyKeys(client);
      this.views.apply((request) => this.#observe(openView(client, request)), updateView);
    });
  }
  /** `passive` marks a listener as the library's own, so that it does not count as the application handling errors. */
  #start() {
    const client = this.#createClient();
    this.log = client.internalLog;
    this.lastSeen = new LastSeenTimes(client.friends, client.reconciler, this.#notify);
    client.addListener("status", passive(this.#notify));
    this.#observe(client.friends);
    if (client.status === "stopped") {
      client.start();
    }
    this.#notify();
    return client;
  }
  #observe(source) {
    source.addListener("change", this.#notify);
    source.addListener("status", passive(this.#notify));
    return source;
  }
  #stop() {
    this.client?.stop().catch(this.log.error);
    this.client?.friends.setHookKeys([], this);
    this.lastSeen?.setKeys([]);
    this.#topics.closeAll();
    this.views.closeAll();
    this.#hookKeysJson = "[]";
    clearTimeout(this.#tokenTimer);
    this.client = this.lastSeen = this.#tokenTimer = void 0;
  }
  #applyKeys(client) {
    const requests = [...this.#keyRequests];
    const json = JSON.stringify(requests);
    if (json !== this.#hookKeysJson) {
      this.#hookKeysJson = json;
      client.friends.setHookKeys(requests.flatMap((request) => request.keys), this, requests.every((request) => request.isOptional));
      this.lastSeen?.setKeys(requests.flatMap((request) => request.withLastSeen ? request.keys : []));
    }
  }
  /** Notifies once for all the changes of an event. Otherwise a state with n friends would evaluate n hooks n times. */
  #notify = coalesce(() => {
    this.notifiedAt = performance.now();
    this.#listeners.forEach((listener) => listener());
  });
};

// src/react/retried-callback.ts
import { retryDelay as retryDelay2 } from "./index.js";
var RetriedCallback = class {
  #callback;
  #report;
  #timer;
  // Identifies the latest call. The failure of an earlier one needs no retry.
  #calls = 0;
  constructor(callback, report) {
    this.#callback = callback;
    this.#report = report;
  }
  call = () => void this.#run(0);
  cancel() {
    clearTimeout(this.#timer);
    this.#calls++;
  }
  async #run(failures) {
    this.cancel();
    const call = this.#calls;
    try {
      await this.#callback();
    } catch (error) {
      this.#report(error);
      if (call === this.#calls) {
        this.#timer = setTimeout(() => void this.#run(failures + 1), retryDelay2(failures, Math.random()));
      }
    }
  }
};

// src/store/typing-indicator.ts
var REPEAT_AFTER_MS = 2e3;
var EXPIRE_AFTER_MS = 5e3;
var TypingIndicator = class {
  #send;
  #expiryTimers = /* @__PURE__ */ new Map();
  #keys = [];
  #listener;
  #sentAt = -Infinity;
  constructor(send) {
    this.#send = send;
  }
  getKeys = () => this.#keys;
  /** Sets the only listener. The returned function removes it, and cancels the timers. */
  subscribe = (listener) => {
    this.#listener = listener;
    return () => {
      this.#listener = void 0;
      this.#keys.forEach((key) => this.#setTyping(key, false));
    };
  };
  receive = (payload, sender) => {
    if (sender !== null) {
      this.#setTyping(sender, payload?.isTyping !== false);
    }
  };
  notifyTyping = () => {
    if (performance.now() - this.#sentAt >= REPEAT_AFTER_MS) {
      this.#sentAt = performance.now();
      this.#send({ isTyping: true });
    }
  };
  stopTyping = () => {
    if (performance.now() - this.#sentAt < EXPIRE_AFTER_MS) {
      this.#sentAt = -Infinity;
      this.#send({ isTyping: false });
    }
  };
  #setTyping(key, isTyping) {
    clearTimeout(this.#expiryTimers.get(key));
    const wasTyping = this.#expiryTimers.delete(key);
    if (isTyping) {
      this.#expiryTimers.set(key, setTimeout(() => this.#setTyping(key, false), EXPIRE_AFTER_MS));
    }
    if (isTyping !== wasTyping) {
      this.#keys = [...this.#expiryTimers.keys()].sort();
      this.#listener?.();
    }
  }
};

// src/react.ts
import { statusAfter } from "./index.js";
import { PresenceClient } from "./index.js";
import { checkRowHeight, FIRST_RANGE, layOut, ScrollFollower } from "./index.js";
import { previewOf, requireArray } from "./index.js";
var RENDER_ECHO_MS = 100;
var useBeforePaint = typeof document === "undefined" ? useEffect : useLayoutEffect;
var StoreContext = createContext(void 0);
function PresenceProvider(props) {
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
function usePresence(topic, { key, meta, watchOnly = false, ...others } = {}) {
  const store = useStore("usePresence");
  useUnknownOptions(store, others, "key, meta or watchOnly");
  useAwaitedCheck(store, meta);
  const mode = watchOnly ? "watch" : "join";
  return useRequest(store, { topic, mode, key, metaJson: watchOnly ? void 0 : JSON.stringify(meta) });
}
function useTrackPresence(topic, { key, meta, ...others } = {}) {
  const store = useStore("useTrackPresence");
  useUnknownOptions(store, others, "key or meta");
  useAwaitedCheck(store, meta);
  const { status, error } = useRequest(store, { topic, mode: "track", key, metaJson: JSON.stringify(meta) });
  return useMemo(() => ({ status, error }), [status, error]);
}
function usePresencePage(topic, range) {
  const hookId = useId();
  const { offset, limit, search, prefix, group, anchor, anchorRow } = range;
  const request = useMemo(
    () => ({ kind: "page", topic, range, hookId }),
    [topic, offset, limit, search, prefix, group, anchor, anchorRow, Object.keys(range).join(), hookId]
  );
  return useView("usePresencePage", request);
}
function usePresenceList(topic, { rowHeight, ...filter }) {
  checkRowHeight(rowHeight);
  const [element, scrollRef] = useState(null);
  const [range, setRange] = useState(FIRST_RANGE);
  const follower = useRef(void 0);
  const page = usePresencePage(topic, { ...filter, ...range });
  const query = JSON.stringify([topic, filter.search, filter.prefix, filter.group]);
  const shownQuery = useRef(query);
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
  useBeforePaint(() => element ? follower.current?.drawn(page, page.isLoading) : void 0, [page, element, rowHeight]);
  return useMemo(() => ({ ...page, ...layOut(page, range, rowHeight), scrollRef }), [page, range, rowHeight]);
}
function usePresenceKeys(topic, keys) {
  const names = useStableArray("keys", keys);
  return useView("usePresenceKeys", useMemo(() => ({ kind: "keys", topic, names }), [topic, names]));
}
function usePresenceCounts(topics, options = {}) {
  const preview = previewOf(options);
  const names = useStableArray("topics", topics);
  return useView("usePresenceCounts", useMemo(() => ({ kind: "counts", names, preview }), [names, preview]));
}
function useMessages(topic, name, onMessage, { onSubscribed, onMissed, ...others } = {}) {
  const store = useStore("useMessages");
  useUnknownOptions(store, others, "onSubscribed or onMissed");
  const latest = useLatest({ topic, name, onMessage, onSubscribed, onMissed });
  useEffect(() => {
    const current = () => latest.current.topic === topic ? latest.current : void 0;
    const deliver = (message) => message.name === current()?.name && latest.current.onMessage(message.payload, message.sender);
    const subscribed = new RetriedCallback(() => current()?.onSubscribed?.(), (error2) => store.log.error(error2));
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
function useSend(topic, name) {
  const store = useStore("useSend");
  return useCallback((payload) => store.send(topic, name, payload), [store, topic, name]);
}
function useTyping(topic) {
  const store = useStore("useTyping");
  const report = (error) => error instanceof ConnectionLostError2 || store.log.error(error);
  const indicator = useMemo(() => new TypingIndicator((payload) => void store.send(topic, "typing", payload).catch(report)), [store, topic]);
  const { notifyTyping, stopTyping } = indicator;
  const state = useMessages(topic, "typing", indicator.receive);
  const typingKeys = useSyncExternalStore(indicator.subscribe, indicator.getKeys, indicator.getKeys);
  return useMemo(() => ({ ...state, typingKeys, notifyTyping, stopTyping }), [state, typingKeys, notifyTyping, stopTyping]);
}
function useIdle(timeoutMs = 3e5) {
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) {
    throw new RangeError(`Invalid timeoutMs '${timeoutMs}' (${typeof timeoutMs}). Expected a positive number of milliseconds.`);
  }
  const [isIdle, setIdle] = useState(false);
  useEffect(() => watchIdle(timeoutMs, setIdle), [timeoutMs]);
  return isIdle;
}
function useOnline(keyOrKeys) {
  const store = useStore("useOnline");
  const keys = typeof keyOrKeys === "string" ? [keyOrKeys] : keyOrKeys;
  const keysJson = JSON.stringify(keys);
  useEffect(() => store.addKeys(JSON.parse(keysJson)), [store, keysJson]);
  const onlineJson = useSyncExternalStore(store.subscribe, () => JSON.stringify(keys.filter((key) => store.isOnline(key))), () => "[]");
  const online = useMemo(() => new Set(JSON.parse(onlineJson)), [onlineJson]);
  return typeof keyOrKeys === "string" ? online.has(keyOrKeys) : online;
}
function useLastSeen(key) {
  const store = useStore("useLastSeen");
  useEffect(() => store.addKeys([key], { withLastSeen: true }), [store, key]);
  return useSelector(store, () => store.lastSeen?.get(key), void 0);
}
function useFriendsStatus() {
  const store = useStore("useFriendsStatus");
  const error = useSelector(store, () => store.client?.friends.error ?? store.lastSeen?.error, void 0);
  const status = useSelector(store, () => store.client?.friends.status, "pending");
  return useMemo(() => ({ status: error ? statusAfter(error) : status, error }), [status, error]);
}
function useConnectionStatus() {
  const store = useStore("useConnectionStatus");
  const error = useSelector(store, () => store.client?.error, void 0);
  const status = useSelector(store, () => store.client?.status, "connecting");
  return useMemo(() => ({ status, error }), [status, error]);
}
function usePresenceClient() {
  const store = useStore("usePresenceClient");
  return useSelector(store, () => store.client, void 0);
}
function createClientFor(url, props) {
  const getToken = (signal) => callTokenCallback(props.current.getToken, signal);
  if (url) {
    return new PresenceClient(url, getToken, props.current.options);
  }
  const create = props.current.createClient;
  return "getToken" in props.current ? create(getToken) : create();
}
function useRequest(store, request) {
  const { topic, mode, key, metaJson } = request;
  const snapshot = useSnapshot(store, topic, mode);
  const probes = useSelector(store, () => store.probes, 0);
  const mounted = useRef(void 0);
  const time = performance.now();
  useEffect(() => {
    mounted.current = { filter: new MetaFilter() };
    return () => mounted.current?.remove?.();
  }, [store, topic, mode, key]);
  useEffect(() => {
    const last = mounted.current;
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
function useUnknownOptions(store, others, expected) {
  const names = Object.keys(others).join();
  const log = useSelector(store, () => names ? store.client?.internalLog : void 0, void 0);
  useEffect(() => log && logUnknown(log, others, expected), [log, names]);
}
function useAwaitedCheck(store, meta) {
  const mistake = notAwaited(meta, "meta");
  const log = useSelector(store, () => mistake ? store.client?.internalLog : void 0, void 0);
  useEffect(() => mistake && log?.errorOnce(mistake), [log]);
}
function useView(hook, request) {
  const store = useStore(hook);
  useEffect(() => store.addView(request), [store, request]);
  const { select, initial } = useMemo(() => {
    let last = snapshotOfView(request, void 0);
    return { initial: last, select: () => last = reuseIfEqual(last, snapshotOfView(request, store.views.get(request))) };
  }, [store, request]);
  return useSelector(store, select, initial);
}
function useStableArray(parameter, names) {
  requireArray(parameter, names);
  const json = JSON.stringify(names);
  return useMemo(() => JSON.parse(json), [json]);
}
function useSnapshot(store, topic, mode) {
  return useSelector(store, () => store.snapshotOf(topic, mode), LOADING);
}
function useSelector(store, select, initial) {
  return useSyncExternalStore(store.subscribe, () => select() ?? initial, () => initial);
}
function useLatest(value) {
  const latest = useRef(value);
  useInsertionEffect(() => {
    latest.current = value;
  });
  return latest;
}
function useStore(hook) {
  const store = useContext(StoreContext);
  if (!store) {
    throw new Error(`${hook} must be used inside a PresenceProvider.`);
  }
  return store;
}
export {
  PresenceProvider,
  useConnectionStatus,
  useFriendsStatus,
  useIdle,
  useLastSeen,
  useMessages,
  useOnline,
  usePresence,
  usePresenceClient,
  usePresenceCounts,
  usePresenceKeys,
  usePresenceList,
  usePresencePage,
  useSend,
  useTrackPresence,
  useTyping
};
