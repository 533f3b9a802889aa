// src/elements/avatars.ts
import { PREVIEW_MAX as PREVIEW_MAX2 } from "./index.js";

// src/elements/attributes.ts
import { isValidName, NAME_BYTES_MAX, RESERVED_KEY } from "./index.js";
function invalidAttribute(element, name, expected) {
  const value = element.getAttribute(name);
  const problem = value === null ? `Missing attribute ${name}` : `Invalid attribute ${name}=${JSON.stringify(value.slice(0, 100))}`;
  return new TypeError(`${problem} on <${element.localName}>. Expected ${expected}.`);
}
function readName(element, name, kind) {
  const value = element.getAttribute(name) ?? "";
  if (!isValidName(kind, value) || value === RESERVED_KEY) {
    throw invalidAttribute(element, name, `a ${kind} of 1 to ${NAME_BYTES_MAX[kind]} bytes, other than ${RESERVED_KEY}`);
  }
  return value;
}
var readUser = (element, name) => (element.getAttribute(name) && readName(element, name, "key")) ?? void 0;
var isSet = (element, name) => !/^\s*false\s*$/i.test(element.getAttribute(name) ?? "false");
function readFlag(element, name) {
  if (!["", "true", "false", name].includes(element.getAttribute(name)?.trim().toLowerCase() ?? "")) {
    throw invalidAttribute(element, name, '"true", "false" or no value');
  }
  return isSet(element, name);
}
function readInteger(element, name, max, kind = "an integer") {
  const text = element.getAttribute(name)?.trim();
  if (text && !(/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max)) {
    throw invalidAttribute(element, name, `${kind} from 1 to ${max}`);
  }
  return text ? Number(text) : void 0;
}
function readObject(element, name) {
  try {
    const value = JSON.parse(element.getAttribute(name)?.trim() || "null");
    if (typeof value === "object" && !Array.isArray(value)) {
      return value ?? void 0;
    }
  } catch {
  }
  throw invalidAttribute(element, name, 'a JSON object, such as {"name":"Ann"}');
}

// src/elements/dom.ts
var styleSheets = /* @__PURE__ */ new Map();
function styleSheetOf(css) {
  if (!styleSheets.has(css)) {
    styleSheets.set(css, new CSSStyleSheet()).get(css).replaceSync(css);
  }
  return styleSheets.get(css);
}
function createPart(name, attributes = {}, ...children) {
  const part = document.createElement("span");
  setAttributes(part, { part: name, class: name, ...attributes });
  part.append(...children);
  return part;
}
function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === void 0) {
      element.removeAttribute(name);
    } else {
      element.setAttribute(name, value);
    }
  }
}
function consume(event) {
  event.preventDefault();
  event.stopPropagation();
}
function setText(node, text) {
  if (node.textContent !== text) {
    node.textContent = text;
  }
}
function setChildren(parent, children) {
  Array.from(parent.children).forEach((child) => children.includes(child) || child.remove());
  children.forEach((child, index) => parent.children[index] === child || parent.insertBefore(child, parent.children[index] ?? null));
}

// src/elements/language.ts
var RIGHT_TO_LEFT = /[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}\p{sc=Adlam}]/u;
var ALPHABETIC = /^[\d\p{Cased}\p{sc=Arabic}\p{sc=Hebrew}]/u;
var CHARACTER = /^(\p{RI}{2}|.)(\p{M}|\p{EMod}|\u200d.)*/su;
var UNITS = [["year", 31536e3], ["month", 2628e3], ["day", 86400], ["hour", 3600], ["minute", 60]];
function localeOf(element) {
  const tag = element.closest("[lang]")?.getAttribute("lang");
  const root = element.getRootNode();
  try {
    return tag ? Intl.getCanonicalLocales(tag.replace("_", "-"))[0] : root instanceof ShadowRoot ? localeOf(root.host) : "en";
  } catch {
    return "en";
  }
}
var formatList = (items, locale) => new Intl.ListFormat(locale).format(items);
function formatAgo(time, locale) {
  const seconds = (Date.now() - time.getTime()) / 1e3;
  const unit = UNITS.find(([, length]) => seconds >= length);
  return unit && new Intl.RelativeTimeFormat(locale).format(-Math.floor(seconds / unit[1]), unit[0]);
}
function withNames(names, toSentence) {
  const sentence = toSentence(names);
  return RIGHT_TO_LEFT.test(sentence) ? toSentence(names.map((name) => `\u2068${name}\u2069`)) : sentence;
}
function initialsOf(name, locale) {
  const words = name.replace(/(?!^)\(.*\)/, "").match(/[\p{L}\p{N}]\S*/gu) ?? [name];
  const [first = "", last = ""] = [words[0], words.slice(1).at(-1)].map((word) => word && firstCharacterOf(word.toLocaleUpperCase(locale)));
  return ALPHABETIC.test(first) && ALPHABETIC.test(last) ? `${first}${RIGHT_TO_LEFT.test(first) ? "\u200C" : ""}${last}` : first;
}
var firstCharacterOf = (word) => Intl.Segmenter ? new Intl.Segmenter().segment(word).containing(0).segment : CHARACTER.exec(word)[0];

// src/elements/page.ts
import { coalesce as coalesce2 } from "./index.js";
import { Log as Log2 } from "./index.js";

// src/elements/connector.ts
import { loadSignalR } from "./index.js";

// src/elements/own-client.ts
import { withConnectTimeout } from "./index.js";
import { PresenceClient } from "./index.js";
var ADVICE = "To use another transport where WebSockets are blocked, call configure({ negotiate: true }).";
function createWebSocketClient(url, getToken) {
  const warn = (text) => console.warn(client.status === "connecting" && text.includes("WebSocket") ? `${text} ${ADVICE}` : text);
  const client = new PresenceClient(url, getToken, { logger: { debug() {
  }, warn, error: (error) => console.error(error) } });
  return client;
}
function createNegotiatingClient(signalR, url, getToken) {
  const options = withConnectTimeout(getToken && { accessTokenFactory: getToken });
  return new PresenceClient(new signalR.HubConnectionBuilder().withUrl(url, options).configureLogging(signalR.LogLevel.None).build());
}

// src/elements/shared-connection.ts
import { ConnectionLostError as ConnectionLostError2 } from "./index.js";

// src/store/presence-store.ts
import { coalesce } from "./index.js";
import { ConnectionLostError } from "./index.js";
import { passive } from "./index.js";
import { Log } from "./index.js";
import { retryDelay } from "./index.js";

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
  constructor({ topics, internalLog: log }, { topic: name, mode, explain: explain2 }, notify) {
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
          log.failure(`The subscription to ${JSON.stringify(name)}`, explain2?.(error) ?? error, { isObserved: false });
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

// src/elements/own-user-id.ts
import { policyOf } from "./index.js";
import { Retry as Retry2 } from "./index.js";
var OwnUserId = class {
  retries;
  /** Undefined until the first reply; null for an anonymous user. */
  value;
  #log;
  #notify;
  #isConfirmed = false;
  #refsByJoin = /* @__PURE__ */ new WeakMap();
  constructor(reconciler, log, notify) {
    this.retries = [new Retry2(reconciler)];
    this.#log = log;
    this.#notify = notify;
    reconciler.run(() => reconciler.subscriptions.add(this));
  }
  /** If the application's hub or its filter has rejected the call, finds the user by the ref of their own presence. */
  recognize(topic, users) {
    const join = topic.requests.find((request) => request.isPresent && topic.serves(request));
    if (this.value !== null || !join) {
      return;
    }
    if (!this.#refsByJoin.has(join)) {
      this.#refsByJoin.set(join, void 0);
      join.whenAccepted().then((ref) => this.#refsByJoin.set(join, ref) && this.#notify(), () => {
      });
      topic.put(join);
    }
    this.value = users.find((user) => user.metas.some((meta) => meta.phx_ref === this.#refsByJoin.get(join)))?.key ?? null;
  }
  nextStep() {
    const [retry] = this.retries;
    const step = {
      kind: "change",
      run: async (session) => this.#confirm(await session.invoke("GetPresenceUserId")),
      rejected: (error) => {
        this.#log.failure("Looking up the current user (set the user attribute to avoid that)", error, { isObserved: false });
        this.#confirm(this.value);
        if (policyOf(error) === "temporary") {
          this.#isConfirmed = false;
          retry.revoked(error);
        }
      }
    };
    return !this.#isConfirmed && retry.isDue ? step : void 0;
  }
  reset() {
    this.#refsByJoin = /* @__PURE__ */ new WeakMap();
    this.#isConfirmed = false;
  }
  publish() {
    if (this.#isConfirmed) {
      this.retries[0].clear();
    }
  }
  #confirm(id) {
    this.value = id ?? null;
    this.#isConfirmed = true;
    this.#notify();
  }
};

// src/elements/shared-connection.ts
var REMOVAL_TIMEOUT_MS = 5e3;
var SharedConnection = class {
  client;
  store;
  observer;
  /** The avatars that have more users than they show, oldest first. See `Reader.withNextUsers`. */
  overflowing = /* @__PURE__ */ new Set();
  /** Whether a view of an element or of the application has exceeded a limit of the server. Optional views then give way. */
  hasReachedLimit = false;
  #closeStore;
  #requests = /* @__PURE__ */ new Map();
  #ownUserId;
  // Set while the server has not confirmed the removal of a request that gives way.
  #room;
  constructor(client, observer) {
    this.client = client;
    this.observer = observer;
    this.store = new PresenceStore(() => client);
    this.#closeStore = this.store.open();
    this.store.subscribe(() => {
      if (!this.isOpen) {
        this.#requests.forEach((request) => request.isCurrent = false);
      }
      observer.changed();
    });
    client.viewRouter.makeRoom = () => this.#makeRoom();
  }
  /** Not the client's status, which stays `connected` in the back/forward cache. */
  get isOpen() {
    return this.client.reconciler.session !== void 0;
  }
  /** Why the connection is not open. Undefined during the first attempt. */
  get error() {
    const isFirstAttempt = !this.store.client || this.client.status === "connecting";
    const closed = () => isFirstAttempt ? void 0 : new ConnectionLostError2("The client is not connected.");
    return this.isOpen ? void 0 : this.client.error ?? closed();
  }
  /** The first use starts the lookup. */
  get ownUserId() {
    return this.#ownUserId ??= new OwnUserId(this.client.reconciler, this.client.internalLog, this.observer.changed);
  }
  /** Returns the request with this ID. Calls `add` if there is none, or if its version differs. */
  request(id, add, version) {
    const previous = this.#requests.get(id);
    if (previous && previous.version === version) {
      return previous;
    }
    previous?.remove();
    const request = { version, remove: add(), isCurrent: previous?.isCurrent ?? false };
    this.#requests.set(id, request);
    return request;
  }
  keepOnly(ids) {
    for (const [id, request] of this.#requests) {
      if (!ids.has(id)) {
        this.#requests.delete(id);
        request.remove();
        if (request.givesWay) {
          this.#room ??= this.#untilRemoved().finally(() => this.#room = void 0);
        }
      }
    }
  }
  /** Resolves with the server's reply, and logs a rejection. The elements' state already reports a lost connection. */
  send(topic, name, payload) {
    return this.store.send(topic, name, payload).catch((error) => {
      const isObserved = error.name === "ConnectionLostError" || payload === null;
      this.client.internalLog.failure(`Sending "${name}" to ${JSON.stringify(topic)}`, error, { isObserved });
    });
  }
  /** Resolves when the server has confirmed the leaves, or has taken too long. */
  leaveAll() {
    this.keepOnly(/* @__PURE__ */ new Set());
    return this.#untilRemoved();
  }
  /** Leaves first, or the user would stay listed for the leave grace. */
  close() {
    void this.leaveAll().then(this.#closeStore);
  }
  #makeRoom() {
    const required = [...this.#requests].flatMap(([id, { givesWay }]) => givesWay ? [] : id);
    if (required.length < this.#requests.size) {
      this.hasReachedLimit = true;
      this.keepOnly(new Set(required));
      this.observer.changed();
    }
    return this.#room;
  }
  async #untilRemoved() {
    const { reconciler } = this.client;
    await void 0;
    const isConfirmed = () => reconciler.isIdle && ![...reconciler.subscriptions].some((each) => each.nextStep()?.kind === "remove");
    await reconciler.until(() => !this.isOpen || isConfirmed(), REMOVAL_TIMEOUT_MS);
  }
};

// src/elements/connector.ts
var Connector = class {
  current;
  #observer;
  // Closing one would stop the application's client, so they are kept for reuse.
  #borrowed = /* @__PURE__ */ new WeakMap();
  #settings;
  #user;
  #pendingRenewals = 0;
  #signalR;
  constructor(observer) {
    this.#observer = observer;
  }
  /** Returns undefined while the application's client is reconnecting as the new user, or SignalR is loading. */
  connect(settings, defaultUrl, user) {
    const { client, url, getToken, negotiate } = settings;
    const [previous, isOtherUser] = [this.#settings, user !== this.#user];
    [this.#settings, this.#user] = [settings, user];
    const isOtherHub = client !== previous?.client || url !== previous?.url || !negotiate !== !previous?.negotiate;
    if (isOtherUser || isOtherHub || !getToken !== !previous?.getToken) {
      this.release();
    } else if (getToken !== previous?.getToken) {
      this.current?.store.tokenCallbackChanged();
    }
    if (client) {
      this.current = this.#borrowed.get(client) ?? new SharedConnection(client, this.#observer);
      this.#borrowed.set(client, this.current);
      if (isOtherUser && client === previous?.client) {
        void this.#renew(this.current);
      }
    } else if (negotiate && !this.#signalR) {
      void loadSignalR().then((signalR) => {
        this.#signalR = signalR;
        this.#observer.changed();
      });
    } else if (!this.current) {
      const target = [url ?? defaultUrl, getToken && (() => this.#settings?.getToken?.())];
      const own = negotiate ? createNegotiatingClient(this.#signalR, ...target) : createWebSocketClient(...target);
      this.current = new SharedConnection(own, this.#observer);
    }
    return client && this.#pendingRenewals > 0 ? void 0 : this.current;
  }
  release() {
    if (this.current && this.#borrowed.has(this.current.client)) {
      void this.current.leaveAll();
    } else {
      this.current?.close();
    }
    this.current = void 0;
  }
  async #renew(connection) {
    this.#pendingRenewals++;
    await connection.leaveAll();
    await connection.client.renewToken().catch(() => {
    });
    this.#pendingRenewals--;
    this.#observer.changed();
  }
};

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
  const check2 = () => {
    const remainingMs = Math.min(lastInputAt + timeoutMs, hiddenDeadline) - Date.now();
    clearTimeout(timer);
    timer = remainingMs > 0 ? setTimeout(check2, Math.min(remainingMs, TIMER_MAX_MS)) : void 0;
    report(timer === void 0);
  };
  const onInput = () => {
    lastInputAt = Date.now();
    timer ??= setTimeout(check2);
  };
  const listening = new AbortController();
  INPUT_EVENTS.forEach((event) => addEventListener(event, onInput, { capture: true, passive: true, signal: listening.signal }));
  addEventListener("focus", onInput, { signal: listening.signal });
  if (hiddenMs !== void 0) {
    const onVisibilityChange = () => {
      const isHidden = document.visibilityState === "hidden";
      hiddenDeadline = isHidden ? Date.now() + hiddenMs : Infinity;
      lastInputAt = isHidden ? lastInputAt : Date.now();
      check2();
    };
    document.addEventListener("visibilitychange", onVisibilityChange, { signal: listening.signal });
    onVisibilityChange();
  } else {
    check2();
  }
  return () => {
    listening.abort();
    clearTimeout(timer);
  };
}

// src/elements/idle-watchers.ts
var HIDDEN_MS = 1e4;
var IdleWatchers = class {
  #changed;
  #stops = /* @__PURE__ */ new Map();
  #isIdle = /* @__PURE__ */ new Map();
  constructor(changed) {
    this.#changed = changed;
  }
  /** The first call for a time starts watching. */
  isIdleAfter(seconds) {
    const report = (isIdle) => {
      this.#isIdle.set(seconds, isIdle);
      this.#changed();
    };
    if (!this.#stops.has(seconds)) {
      this.#stops.set(seconds, watchIdle(seconds * 1e3, report, HIDDEN_MS));
    }
    return this.#isIdle.get(seconds);
  }
  keepOnly(used) {
    for (const [seconds, stop] of this.#stops) {
      if (!used.includes(seconds)) {
        stop();
        this.#stops.delete(seconds);
        this.#isIdle.delete(seconds);
      }
    }
  }
};

// src/elements/reader.ts
import { RefusedError } from "./index.js";
import { PREVIEW_MAX } from "./index.js";
import { policyOf as policyOf2 } from "./index.js";
var NEXT_USERS = 20;
var NEXT_PAGES_MAX = 10;
var NO_USER = 'Cannot join without a user. Sign in, or set the user attribute, as in user="ann". On <presence-status>, set viewer.';
var MISSING_KEY = /'key' is null/;
var explain = (error) => error && MISSING_KEY.test(error.message) ? new RefusedError(NO_USER, { code: error.code }) : error;
function deniedListing(topic) {
  const advice = "Check that the user is signed in, and that AllowTopics or the authorizer allows the topic.";
  return new RefusedError(`The server does not allow listing the topic ${JSON.stringify(topic)}. ${advice}`, { code: "Forbidden" });
}
var Reader = class Reader {
  requestIds;
  isLoading = false;
  error;
  #connection;
  #user;
  #isOptional = false;
  constructor(connection, user, requestIds = /* @__PURE__ */ new Set()) {
    this.requestIds = requestIds;
    this.#connection = connection;
    this.#user = user;
  }
  join(topic, meta) {
    this.#topic({ topic, mode: "track", key: this.#user, metaJson: JSON.stringify(meta), explain });
    this.error = explain(this.error);
  }
  listen(topic) {
    this.#topic({ topic, mode: "listen", onMessage: (message) => this.#connection.observer.received(topic, message) });
  }
  /** Returns an object that elements share, and that survives a swap as a subscription does. */
  keep(identity, create) {
    return this.#request(["kept", ...identity], () => () => {
    }).kept ??= create();
  }
  list(topic) {
    return this.#topic({ topic, mode: "watch" });
  }
  /** The key of the page's user in the topic. The application may have joined with one, if the client is its own. */
  ownKey(name, listed) {
    const key = this.#user ?? this.#lookUpOwnKey(name, listed);
    this.isLoading ||= key === void 0;
    return key ?? void 0;
  }
  /** Has a view of its own, which is updated immediately. */
  page(topic, limit) {
    const [request, view] = this.#view({ kind: "page", topic, range: { limit }, hookId: `${limit}` });
    this.#record(request, view?.status === "active", view?.error);
    const { users = [], total = 0 } = view ?? {};
    return { users, count: users.length < limit ? users.length : Math.max(total, limit) };
  }
  /** Shares one view with all other topics, which is updated once per second. */
  preview(topic, preview) {
    const [request, view] = this.#view({ kind: "counts", preview, names: [topic] });
    const [isLoaded, summary] = [view?.hasLoaded(topic), view?.select([topic]).get(topic)];
    const denial = isLoaded && !summary ? deniedListing(topic) : void 0;
    this.#connection.client.internalLog.failure(`Showing ${JSON.stringify(topic)}`, denial, { isObserved: this.#isOptional });
    this.#record(request, isLoaded && view?.status !== "pending", isLoaded ? denial : view?.error);
    return { users: summary?.users ?? [], count: summary?.keys ?? 0 };
  }
  /** Appends the users who follow, once they have arrived. Returns undefined if the server does not allow them. */
  withNextUsers(topic, first) {
    const { overflowing, hasReachedLimit } = this.#connection;
    const id = `${first.length} ${topic}`;
    this.#request(["overflowing", id], () => {
      overflowing.add(id);
      return () => {
        overflowing.delete(id);
        this.#connection.hasReachedLimit &&= overflowing.size > 0;
      };
    });
    const withOwnView = [...overflowing].slice(0, NEXT_PAGES_MAX);
    const hasOwnView = withOwnView.includes(id);
    if (!hasOwnView && withOwnView.every((other) => this.#isDenied(["next", other]))) {
      return void 0;
    }
    return this.ifAllowed(["next", id], (next) => {
      if (hasReachedLimit || !hasOwnView && first.length >= PREVIEW_MAX) {
        return first;
      }
      const users = hasOwnView ? next.#pageAfter(topic, first.length) : next.preview(topic, PREVIEW_MAX).users;
      return next.isLoading ? first : [...first, ...users.filter((user) => !first.some(({ key }) => key === user.key))];
    });
  }
  /** The rows of the open list. Neither their delay nor their error changes the element's state. */
  range(topic, range2, listId) {
    return this.#view({ kind: "page", topic, range: range2, hookId: `list ${listId}`, isOptional: true })[1];
  }
  /** Reads data that the element can do without. Once the server has denied it, returns undefined until the next connection. */
  ifAllowed(identity, read) {
    const { session } = this.#connection.client.reconciler;
    const reader = new Reader(this.#connection, this.#user, this.requestIds);
    reader.#isOptional = true;
    const result = this.#isDenied(identity) ? void 0 : read(reader);
    if (session && reader.error && reader.error.code !== "LimitExceeded" && policyOf2(reader.error) !== "temporary") {
      this.#accessTo(identity).deniedOn = session;
      this.#connection.observer.changed();
    }
    return result;
  }
  /** Returns null if the user is not listed, and undefined until that is known. The element does not wait for it. */
  find(topic, key) {
    const [, view] = this.#view({ kind: "keys", topic, names: [key] });
    this.error ??= view?.error;
    const allKeys = this.#request(["keys", topic], () => () => {
    });
    allKeys.isCurrent ||= view?.status === "active";
    return allKeys.isCurrent && view?.hasLoaded(key) ? view.select([key]).get(key) ?? null : void 0;
  }
  status(key) {
    const { store, client: { friends, reconciler } } = this.#connection;
    const isOptional = this.#isOptional;
    const request = this.#request(["status", key, isOptional], () => store.addKeys([key], { withLastSeen: true, isOptional }));
    const isServed = friends.subscription.serves(key);
    const isWaiting = !this.#isAnswered(key) || request.isCurrent && reconciler.isRestoring;
    this.#record(request, isServed && friends.subscription.hasState, isServed || isWaiting ? void 0 : friends.error);
    return { isOnline: store.isOnline(key), lastSeen: store.lastSeen?.get(key) };
  }
  #accessTo(identity) {
    return this.keep(identity, () => ({}));
  }
  #isDenied(identity) {
    const { deniedOn } = this.#accessTo(identity);
    return !!deniedOn && deniedOn === this.#connection.client.reconciler.session;
  }
  #pageAfter(topic, offset) {
    const [request, view] = this.#view({ kind: "page", topic, range: { offset, limit: NEXT_USERS }, hookId: `after ${offset}` });
    this.#record(request, view?.status === "active", view?.error);
    if (view) {
      request.kept ??= view.addListener("status", this.#connection.observer.changed);
    }
    return view?.users ?? [];
  }
  #lookUpOwnKey(name, listed) {
    const topic = this.#connection.client.topics.getOrAdd(name);
    const joinedAs = topic.requests.find((request) => request.key !== void 0)?.key;
    if (joinedAs === void 0) {
      this.#connection.ownUserId.recognize(topic, listed);
    }
    return joinedAs ?? this.#connection.ownUserId.value;
  }
  /** Whether the call that added this key to the friends list has completed. Until then, the list's error is about other keys. */
  #isAnswered(key) {
    const { client: { friends, reconciler }, observer } = this.#connection;
    return this.keep(["answer", key], () => {
      const answer = { hasArrived: false };
      queueMicrotask(async () => {
        await reconciler.until(() => !reconciler.isBusy(friends.subscription), Infinity);
        answer.hasArrived = true;
        observer.changed();
      });
      return answer;
    }).hasArrived;
  }
  #topic(wanted) {
    const { store } = this.#connection;
    const request = this.#request([wanted.mode, wanted.topic], () => store.addTopic(wanted), wanted.metaJson);
    const { status, error, users } = store.snapshotOf(wanted.topic, wanted.mode);
    this.#record(request, status === "active", error);
    return users;
  }
  #view(wanted) {
    const { store } = this.#connection;
    wanted.isOptional ??= this.#isOptional;
    const view = store.views.get(wanted);
    const request = this.#request(wanted, () => store.addView(wanted));
    request.givesWay = this.#isOptional;
    return [request, view];
  }
  #request(identity, add, version) {
    const id = JSON.stringify(identity);
    this.requestIds.add(id);
    return this.#connection.request(id, add, version);
  }
  /** A shared view is pending whenever another element is added to it, so a request stays current until an error or a disconnect. */
  #record(request, isActive, error) {
    request.isCurrent = this.#connection.isOpen && !error && (isActive || request.isCurrent);
    this.isLoading ||= !request.isCurrent;
    this.error ??= error;
  }
};

// src/elements/settings.ts
import { describeUnknown } from "./index.js";
import { requireArray } from "./index.js";
var ENGLISH = {
  avatars: "Users here",
  activity: (name, activities) => `${name} is ${activities}`,
  withStatus: (label, status) => `${label} (${status})`,
  more: (number) => `+${number}`,
  moreLabel: (number) => `${number} more`,
  moreActivity: (label, activities) => `${label}: ${activities}`,
  listFailed: "Could not load more users",
  online: "Online",
  away: "Away",
  busy: "Busy",
  offline: "Offline",
  lastSeen: (ago) => `Last seen ${ago}`,
  justSeen: "Last seen just now",
  typing: (names, count) => `${names} ${count === 1 ? "is" : "are"} typing`,
  manyTyping: "Several people are typing"
};
function toSettings({ url, getToken, negotiate, client, imageOrigins = [], strings = {}, ...others }) {
  const unknown = describeUnknown(others, "url, getToken, negotiate, client, imageOrigins or strings");
  check(!unknown, unknown);
  check(url === void 0 || url instanceof URL || typeof url === "string" && url, `Invalid url '${url}'. Expected the hub's URL.`);
  check(!getToken || typeof getToken === "function", `Invalid getToken (${typeof getToken}). Expected a function that returns the token.`);
  check(!client || client.reconciler, "Invalid client. Expected a PresenceClient.");
  check(!client || !(url || getToken), "The client option cannot be combined with url or getToken. Pass them to your PresenceClient.");
  check(typeof (negotiate ?? false) === "boolean", `Invalid negotiate (${typeof negotiate}). Expected true or false.`);
  check(!client || !negotiate, "The client option cannot be combined with negotiate. Pass a HubConnection to your PresenceClient.");
  requireArray("imageOrigins", imageOrigins);
  for (const [name, value] of Object.entries(strings)) {
    const expected = typeof ENGLISH[name];
    check(expected !== "undefined", `Unknown string "${name}". Expected one of: ${Object.keys(ENGLISH).join(", ")}.`);
    check(typeof value === expected, `Invalid strings.${name} (${typeof value}). Expected a ${expected}.`);
  }
  const connection = { url: url?.toString(), getToken, negotiate, client };
  return { ...connection, imageOrigins: imageOrigins.map(toOrigin), strings: { ...ENGLISH, ...strings } };
}
function toOrigin(text) {
  const expectation = 'Expected a scheme and a host, such as https://cdn.example.com, or "*".';
  check(/^(\*|\s*https?:\/\/[^/*?#]+\/?\s*)$/i.test(text), `Invalid image origin '${text}'. ${expectation}`);
  return text === "*" ? text : new URL(text).origin;
}
function check(condition, problem) {
  if (!condition) {
    throw new TypeError(problem);
  }
}

// src/elements/viewport.ts
var Viewport = class {
  #changed;
  #boxes = /* @__PURE__ */ new Map();
  #isNear = /* @__PURE__ */ new WeakMap();
  #observer;
  constructor(changed) {
    this.#changed = changed;
  }
  /** Starts observing the element. Returns undefined until the browser has laid it out. */
  isNear(element) {
    if (!this.#boxes.has(element)) {
      const box = element.closest(":not([hidden])") ?? element;
      this.#boxes.set(element, box);
      (this.#observer ??= new IntersectionObserver((entries) => this.#update(entries), { rootMargin: "100%" })).observe(box);
    }
    return this.#isNear.get(this.#boxes.get(element));
  }
  forget(element) {
    const box = this.#boxes.get(element);
    this.#boxes.delete(element);
    if (box && ![...this.#boxes.values()].includes(box)) {
      this.#observer?.unobserve(box);
    }
  }
  #update(entries) {
    entries.forEach(({ target, isIntersecting }) => this.#isNear.set(target, isIntersecting));
    this.#changed();
  }
};

// src/elements/page.ts
var SWAP_MS = 500;
var EAGER_ELEMENTS_MAX = 400;
var Page = class {
  defaultUrl = "/hubs/presence";
  settings = toSettings({});
  log = new Log2();
  scheduleUpdate = coalesce2(() => this.#update());
  #updateAfterTimers = coalesce2(this.scheduleUpdate, (run) => setTimeout(run));
  #viewport = new Viewport(this.scheduleUpdate);
  #idle = new IdleWatchers(this.scheduleUpdate);
  #connector = new Connector({
    changed: this.scheduleUpdate,
    received: (topic, message) => this.#participants.forEach((each) => each.membership?.topic === topic && each.receive(message))
  });
  // The most recently added or changed element is last.
  #participants = /* @__PURE__ */ new Map();
  // The latest reader of each element, and of those that were just removed.
  #readers = /* @__PURE__ */ new Map();
  #departed = /* @__PURE__ */ new Set();
  #user;
  // The elements that were added, or whose user has changed, since the last update.
  #arrivals = [];
  configure(options) {
    this.settings = toSettings({ ...this.settings, ...options });
    this.scheduleUpdate();
  }
  put(element, participant) {
    const previous = this.#participants.get(element);
    if (!previous || previous.user !== participant.user) {
      this.#arrivals.push(participant);
    }
    this.#participants.delete(element);
    this.#participants.set(element, participant);
    this.scheduleUpdate();
  }
  remove(element) {
    const reader = this.#readers.get(element);
    this.#participants.delete(element);
    this.#readers.delete(element);
    this.#viewport.forget(element);
    if (reader) {
      this.#departed.add(reader);
      setTimeout(() => this.#departed.delete(reader) && this.#updateAfterTimers(), SWAP_MS);
    }
    this.scheduleUpdate();
  }
  async send(topic, name, payload) {
    await this.#connector.current?.send(topic, name, payload);
  }
  #update() {
    if (this.#participants.size > 0) {
      this.#updateElements();
    } else if (this.#departed.size === 0) {
      this.#connector.release();
    }
    if (this.#departed.size === 0) {
      this.#idle.keepOnly(Array.from(this.#participants.values(), ({ membership }) => membership?.idleAfterSeconds));
    }
    const readers = [...this.#readers.values(), ...this.#departed];
    this.#connector.current?.keepOnly(new Set(readers.flatMap((reader) => [...reader.requestIds])));
  }
  #updateElements() {
    const memberships = [...this.#participants.values()].flatMap(({ membership }) => membership ?? []);
    const metas = mergeMetas(memberships, this.#idle);
    this.#chooseUser(this.#arrivals.splice(0));
    const connection = this.#connector.connect(this.settings, this.defaultUrl, this.#user);
    const error = connection?.error;
    for (const [element, participant] of this.#participants) {
      const { membership } = participant;
      const reader = connection && (membership?.join || this.#shouldLoad(element)) ? new Reader(connection, this.#user) : void 0;
      if (reader) {
        this.#readers.set(element, reader);
      } else {
        this.#readers.delete(element);
      }
      if (membership?.join) {
        reader?.join(membership.topic, metas.get(membership.topic));
      }
      this.log.guard(() => participant.update(reader, connection, error));
    }
  }
  #shouldLoad(element) {
    return this.#participants.size <= EAGER_ELEMENTS_MAX || (this.#viewport.isNear(element) ?? this.#readers.has(element));
  }
  /** After a sign-in, a part of the page that was not swapped can still name the previous user. So the newest element wins. */
  #chooseUser(arrivals) {
    const users = [...this.#participants.values()].flatMap(({ user }) => user ?? []);
    const newest = arrivals.flatMap(({ user }) => user ?? []).at(-1);
    if (newest !== void 0 || users.length === 0 && arrivals.some(({ membership }) => membership)) {
      this.#user = newest || void 0;
    }
    const other = users.find((user) => user !== newest);
    if (newest !== void 0 && other !== void 0) {
      this.log.errorOnce(new TypeError(`A page has one user, but its elements name "${other}" and "${newest}". Using the latter.`));
    }
  }
};
function mergeMetas(memberships, watchers) {
  const metas = /* @__PURE__ */ new Map();
  memberships.forEach(({ topic, join, meta }) => join && meta && metas.set(topic, { ...metas.get(topic), ...meta }));
  for (const { topic, join, idleAfterSeconds } of memberships) {
    if (join && idleAfterSeconds) {
      const meta = metas.get(topic);
      metas.set(topic, { ...meta, idle: watchers.isIdleAfter(idleAfterSeconds) || meta?.idle === true });
    }
  }
  return metas;
}
var page = globalThis[/* @__PURE__ */ Symbol.for("presence-tracker-client/elements")] ??= new Page();

// src/elements/avatar.ts
var STATUS_SHAPES = `
  .away { box-shadow: inset calc(var(--mark) * -.3) calc(var(--mark) * -.2) var(--presence-away-color, #b7791f) }
  .busy { background: linear-gradient(#fff 0 0) center / 64% 22% no-repeat var(--presence-busy-color, #dc2626) }`;
var AVATAR_STYLES = `
  .face {
    display: flex; align-items: center; justify-content: center; width: var(--size); height: var(--size); overflow: hidden;
    border-radius: inherit; background: var(--presence-user-color); color: #fff; forced-color-adjust: none;
    --seam: initial; --top: initial; --bottom: initial; mask: var(--seam);
    --gap: #0000 calc(var(--size) * .156 + 1.5px), #000 calc(var(--size) * .156 + 2.25px);
  }
  img { width: 100%; height: 100%; object-fit: cover }
  [part~=away] .face { background: color-mix(in srgb, var(--presence-user-color) 22%, #0000); color: inherit; forced-color-adjust: auto }
  [part~=away] img { opacity: .45 }
  .activity, .status {
    --mark: calc(var(--size) * .3125); position: absolute; left: calc(50% - var(--mark) / 2); width: var(--mark); height: var(--mark);
    border-radius: 50%; forced-color-adjust: none;
    transition: 1ms allow-discrete; transition-property: inset, margin, translate, transform, opacity, visibility;
  }
  .activity { bottom: -6%; background: var(--presence-activity-color, #f59e0b) }
  .status { top: -6% }
  .top-gap { --top: radial-gradient(circle at 50% 9.6%, var(--gap)) }
  .bottom-gap { --bottom: radial-gradient(circle at 50% 90.4%, var(--gap)) }
  .top-gap, .bottom-gap {
    --all: linear-gradient(#000 0 0); mask: var(--seam, var(--all)), var(--top, var(--all)), var(--bottom, var(--all));
    mask-composite: intersect;
  }
  ${STATUS_SHAPES}`;
function describeActivity({ name, activities }, locale) {
  const describe = ([shownName]) => page.settings.strings.activity(shownName, formatList(activities, locale));
  return activities.length > 0 ? withNames([name], describe) : name;
}
var Avatar = class {
  #initials = createPart("initials");
  #face = createPart("face", {}, this.#initials);
  #badge = createPart("activity");
  #status = createPart("status");
  element;
  #url;
  constructor(attributes) {
    this.element = createPart("avatar", attributes, this.#face, this.#badge, this.#status);
    this.element.addEventListener("transitionend", this.#cutGaps);
    const resizes2 = typeof ResizeObserver === "undefined" ? void 0 : new ResizeObserver(this.#cutGaps);
    [this.#badge, this.#status].forEach((badge) => resizes2?.observe(badge));
  }
  update(user, locale) {
    const { name, avatar, activities, color, status } = user;
    const [{ strings }, label] = [page.settings, describeActivity(user, locale)];
    setAttributes(this.element, {
      "aria-label": status ? strings.withStatus(label, strings[status]) : label,
      "part": status ? `avatar ${status}` : "avatar"
    });
    this.#status.className = `status ${status ?? ""}`;
    this.#status.hidden = !status;
    this.element.style.setProperty("--presence-user-color", color);
    this.#badge.hidden = activities.length === 0;
    setText(this.#initials, initialsOf(name, locale));
    if (avatar !== this.#url) {
      this.#load(this.#url = avatar);
    }
    return this;
  }
  /** A gap would be a hole, unless its badge has the default place and size. */
  #cutGaps = () => {
    const face = this.#face.getBoundingClientRect();
    const isAt = (badge, top) => {
      const [{ x, y, width }, { opacity, visibility }] = [badge.getBoundingClientRect(), getComputedStyle(badge)];
      const deviation = Math.hypot((x - face.x) / face.width - 0.344, (y - face.y) / face.height - top, width / face.width - 0.3125);
      return deviation < 0.04 && opacity !== "0" && visibility === "visible";
    };
    this.#face.classList.toggle("top-gap", isAt(this.#status, -0.06));
    this.#face.classList.toggle("bottom-gap", isAt(this.#badge, 0.7475));
  };
  #load(url) {
    this.#face.replaceChildren(this.#initials);
    if (url) {
      const picture = Object.assign(new Image(), { alt: "", part: "picture", referrerPolicy: "no-referrer", draggable: false, src: url });
      const show = () => url === this.#url && this.#face.replaceChildren(picture);
      picture.addEventListener("load", show);
      if (picture.complete && picture.naturalWidth > 0) {
        show();
      }
    }
  }
};

// src/elements/line-fit.ts
import { coalesce as coalesce3 } from "./index.js";
var lines = /* @__PURE__ */ new Set();
var resizes;
var fitLines = coalesce3(() => {
  const toggle = (some, isTight) => some.forEach((line) => line.classList.toggle("tight", isTight));
  toggle([...lines], false);
  const before = new Map([...lines].map((line) => [line, countOverflows(line)]));
  const overflowing = [...lines].filter((line) => before.get(line));
  toggle(overflowing, true);
  toggle(overflowing.filter((line) => countOverflows(line) >= before.get(line)), false);
}, (run) => requestAnimationFrame(run));
function fitLine(line, isShown2) {
  if (isShown2 && !lines.has(line) && typeof ResizeObserver !== "undefined") {
    lines.add(line);
    (resizes ??= new ResizeObserver(fitLines)).observe(line);
    addEventListener("resize", fitLines);
    fitLines();
  } else if (!isShown2 && lines.delete(line)) {
    resizes.unobserve(line);
  }
}
function countOverflows(line) {
  const boxes = [];
  for (let element = line.lastElementChild; element; element = element.parentElement ?? element.parentNode.host) {
    boxes.push(...Array.from(element.getClientRects()));
  }
  return boxes.slice(1).filter(({ left, right }, index) => boxes[index].left < left - 1 || boxes[index].right > right + 1).length;
}

// src/elements/more-button.ts
var MoreButton = class {
  #count = createPart("count");
  #badge = createPart("activity");
  element = createPart("more", {}, this.#count, this.#badge);
  constructor(pressed) {
    const press = (event) => {
      if (this.element.matches("[role=button]")) {
        consume(event);
        pressed();
      }
    };
    this.element.addEventListener("click", press);
    this.element.addEventListener("keydown", (event) => ["Enter", " "].includes(event.key) && press(event));
  }
  /** @param active The counted users whose activity is shown. */
  update(count, active, canOpen, locale) {
    const [{ strings }, number] = [page.settings, count.toLocaleString(locale)];
    const [label, activities] = [strings.moreLabel(number, count), active.map((user) => describeActivity(user, locale))];
    this.#badge.hidden = active.length === 0;
    setText(this.#count, strings.more(number, count));
    setAttributes(this.element, {
      "role": canOpen ? "button" : "img",
      "aria-label": active.length > 0 ? strings.moreActivity(label, formatList(activities, locale)) : label,
      "aria-haspopup": canOpen ? "dialog" : void 0,
      "aria-expanded": canOpen ? this.element.getAttribute("aria-expanded") ?? "false" : void 0
    });
    return this;
  }
};

// src/elements/overlay.ts
var MARGIN_PX = 6;
var OVERLAY_STYLES = `
  .overlay { position: fixed; inset: 0 auto auto 0; z-index: 10000; max-width: min(20rem, 100vw - 2rem); margin: 0; line-height: 1.35 }`;
var Overlay = class {
  #element;
  #side;
  #anchor;
  #whileShown;
  constructor(element, preferredSide) {
    this.#element = element;
    this.#side = preferredSide;
    element.classList.add("overlay");
    element.hidden = true;
    if (typeof element.togglePopover === "function") {
      element.setAttribute("popover", "manual");
    }
  }
  /** Returns the options for listeners on the window that `hide` should remove. */
  showAt(anchor) {
    this.#setAnchor(anchor);
    const options = { capture: true, signal: (this.#whileShown = new AbortController()).signal };
    addEventListener("scroll", this.place, options);
    addEventListener("resize", this.place, options);
    this.place();
    return options;
  }
  hide() {
    this.#setAnchor(void 0);
  }
  /** Measures its own origin too, because without popovers, a transformed ancestor moves that. */
  place = () => {
    if (!this.#anchor) {
      return;
    }
    this.#element.style.translate = "";
    const [own, anchor] = [this.#element.getBoundingClientRect(), this.#anchor.getBoundingClientRect()];
    const centered = anchor.left + (anchor.width - own.width) / 2;
    const x = Math.max(Math.min(centered, document.documentElement.clientWidth - own.width - MARGIN_PX), MARGIN_PX);
    const [above, below] = [anchor.top - own.height - MARGIN_PX, anchor.bottom + MARGIN_PX];
    const y = above >= 0 && (this.#side === "above" || below + own.height > innerHeight) ? above : below;
    this.#element.style.translate = `${Math.round(x - own.left)}px ${Math.round(y - own.top)}px`;
  };
  #setAnchor(anchor) {
    this.#anchor = anchor;
    this.#whileShown?.abort();
    this.#element.hidden = !anchor;
    if (this.#element.isConnected) {
      this.#element.togglePopover?.(anchor !== void 0);
    }
  }
};

// src/elements/profile.ts
var COLORS = [
  "#0b7ba5",
  "#2563eb",
  "#cc2b7a",
  "#15803d",
  "#8b45e0",
  "#c2500f",
  "#0d8073",
  "#d1344b",
  "#9a6a04",
  "#4d7c0f",
  "#b52fc4",
  "#5b57e6"
];
function toElementUser(user) {
  const { key, metas } = user;
  const status = statusOf(user);
  return {
    key,
    name: toLabel(valuesOf(user, "name")[0] ?? "") || toLabel(key) || "?",
    avatar: allowedUrlOf(valuesOf(user, "avatar")[0]),
    activities: activitiesOf(user),
    color: colorOf(key),
    metas,
    ...status && { status }
  };
}
var activitiesOf = (user) => [...new Set(valuesOf(user, "activity").map(toLabel))].filter(isText).sort();
var valuesOf = (user, field) => isText(user[field]) ? [user[field]] : user.metas.map((meta) => meta[field]).filter(isText);
function statusOf(user) {
  const flagsOf = (field) => (typeof user[field] === "boolean" ? [user] : user.metas).map((source) => source[field] === true);
  const idle = flagsOf("idle");
  return flagsOf("doNotDisturb").includes(true) ? "busy" : idle.length > 0 && idle.every(Boolean) ? "away" : void 0;
}
var isText = (value) => typeof value === "string" && value.trim() !== "";
var toLabel = (text) => /^.{0,100}/u.exec(text.replace(/\p{Bidi_Control}/gu, "").replace(/\s+/g, " ").trim())[0];
function colorOf(key) {
  const hash = Array.from(key).reduce((sum, character) => Math.imul(sum ^ character.codePointAt(0), 16777619), 2166136261);
  return COLORS[((hash ^ hash >>> 16) >>> 0) % COLORS.length];
}
function tryParseUrl(text) {
  try {
    return new URL(text, document.baseURI);
  } catch {
    return void 0;
  }
}
function allowedUrlOf(text) {
  const url = text && tryParseUrl(text);
  if (!url) {
    return void 0;
  }
  const { href, origin, protocol } = url;
  if (origin !== "null" && [location.origin, ...page.settings.imageOrigins].some((allowed) => allowed === origin || allowed === "*")) {
    return href;
  }
  const advice = origin === "null" ? `Expected an http or https URL, not ${protocol}` : `To allow ${origin}, add it to imageOrigins.`;
  page.log.failure("Loading an avatar", new Error(advice), { isObserved: false });
  return void 0;
}

// src/elements/roving-focus.ts
var RovingFocus = class {
  #group;
  constructor(group) {
    this.#group = group;
    group.addEventListener("focusin", () => this.#setTabStop());
    group.addEventListener("keydown", (event) => this.#move(event));
  }
  /** Runs a change of the children. The focus stays in the group if its child is moved or removed. */
  update(change) {
    const focused = this.#focused;
    change();
    const stop = this.#setTabStop();
    if (focused && !this.#focused) {
      (focused.isConnected ? focused : stop)?.focus({ preventScroll: true });
    }
  }
  get #items() {
    return Array.from(this.#group.children);
  }
  get #focused() {
    return this.#items.find((item) => item === this.#group.getRootNode().activeElement);
  }
  /** Prefers a button, which users must find without knowing about the arrow keys. */
  #setTabStop() {
    const stop = this.#focused ?? this.#items.find((item) => item.matches("[role=button]")) ?? this.#items[0];
    this.#items.forEach((item) => item.tabIndex = item === stop ? 0 : -1);
    return stop;
  }
  #move(event) {
    const items = this.#items;
    const [index, right] = [items.indexOf(event.target), getComputedStyle(this.#group).direction === "rtl" ? -1 : 1];
    const next = { ArrowLeft: index - right, ArrowRight: index + right, Home: 0, End: -1 }[event.key];
    if (next !== void 0 && !event.altKey && !event.ctrlKey && !event.metaKey) {
      event.preventDefault();
      items.at(next % items.length).focus();
    }
  }
};

// src/elements/tooltip.ts
var TOOLTIP_STYLES = `
  .tooltip {
    width: max-content; padding: 4px 8px; overflow: hidden;
    border: 1px solid #fff3; border-radius: 6px; background: #1f2430; color: #fff; box-shadow: 0 2px 8px #0004;
    font-size: 13px; font-weight: 500; white-space: normal; overflow-wrap: anywhere; unicode-bidi: plaintext;
  }`;
var Tooltip = class {
  element = createPart("tooltip", { "aria-hidden": "true" });
  #overlay = new Overlay(this.element, "above");
  #target;
  constructor(group) {
    const show = ({ target }) => this.#showFor(target.closest("[tabindex]") ?? void 0);
    group.addEventListener("pointerover", show);
    group.addEventListener("focusin", show);
    group.addEventListener("pointerleave", () => this.#showFor(group.querySelector(":focus-visible") ?? void 0));
    group.addEventListener("focusout", () => this.#showFor(void 0));
  }
  /** Follows a target that has moved, changed or gone. */
  refresh = () => this.#target && this.#showFor(this.#target.isConnected ? this.#target : void 0);
  #showFor(target) {
    this.#target = target?.matches("[aria-expanded=true]") ? void 0 : target;
    if (this.#target) {
      setText(this.element, this.#target.getAttribute("aria-label") ?? "");
      addEventListener("keydown", ({ key }) => key === "Escape" && this.#showFor(void 0), this.#overlay.showAt(this.#target));
    } else {
      this.#overlay.hide();
    }
  }
};

// src/elements/topic-element.ts
import { notAwaited } from "./index.js";

// src/elements/presence-element.ts
import { coalesce as coalesce4 } from "./index.js";

// src/elements/drawing-hold.ts
var HOLD_MS = 3e3;
var DrawingHold = class {
  #expired;
  #drawn;
  #timer;
  constructor(expired) {
    this.#expired = expired;
  }
  /**
   * Records the element's state, and returns whether the previous drawing stays.
   * @param connection Changes with the page's user.
   * @param subject Changes with the topic or the user that the element shows.
   */
  update(state, connection, subject) {
    const isReconnecting = state === "disconnected" || state === "loading" && this.#timer !== void 0;
    const isSame = subject === this.#drawn?.subject && connection === this.#drawn.connection;
    if (isReconnecting && isSame && connection?.client.status !== "stopped") {
      this.#timer ??= setTimeout(() => {
        this.#drawn = void 0;
        this.#expired();
      }, HOLD_MS);
      return true;
    }
    clearTimeout(this.#timer);
    this.#timer = void 0;
    this.#drawn = state === "active" && connection ? { connection, subject } : void 0;
    return false;
  }
};

// src/elements/presence-element.ts
var LOADING2 = { state: "loading", error: void 0, users: [], count: 0 };
var ALL_ATTRIBUTES = ["topic", "join", "user", "meta", "idle-after", "max", "exclude-self", "overflow", "for", "viewer", "anchored"];
var STYLES = ":host([hidden]) { display: none } * { box-sizing: border-box }";
var Base = globalThis.HTMLElement ?? Object;
var PresenceElement = class extends Base {
  static observedAttributes = [...ALL_ATTRIBUTES, "lang", "hidden"];
  /** @internal */
  root = this.attachShadow({ mode: "open" });
  #states = CSS.supports("selector(:state(active))") ? this.attachInternals().states : void 0;
  #attributes;
  #hold = new DrawingHold(page.scheduleUpdate);
  #shown = LOADING2;
  #shownJson = toJson(LOADING2);
  #renderedWith = {};
  /** @internal */
  constructor(styles, attributes) {
    super();
    this.#attributes = attributes;
    this.root.adoptedStyleSheets = [STYLES, styles].map(styleSheetOf);
    this.#states?.add(this.state);
  }
  /** Also available in CSS, as in `presence-avatars:state(disconnected)`. */
  get state() {
    return this.#shown.state;
  }
  /** Why the state is `disconnected`, `rejected` or `invalid`. */
  get error() {
    return this.#shown.error;
  }
  /** The users that the element shows. */
  get users() {
    return this.#shown.users;
  }
  /** The number of users, including those that `presence-avatars` only counts. */
  get count() {
    return this.#shown.count;
  }
  /** The key of the page's user or, for `presence-status`, of the user to show. */
  get user() {
    return this.getAttribute("user");
  }
  set user(value) {
    this.reflect("user", value);
  }
  /** @internal */
  connectedCallback() {
    for (const name of this.#attributes.map((attribute) => attribute.replace(/-(.)/, (_, letter) => letter.toUpperCase()))) {
      if (Object.hasOwn(this, name)) {
        const value = Reflect.get(this, name);
        Reflect.deleteProperty(this, name);
        Reflect.set(this, name, value);
      }
    }
    this.#register();
  }
  /** @internal */
  disconnectedCallback() {
    this.#register();
  }
  /** @internal */
  attributeChangedCallback(_name, previous, value) {
    if (value !== previous) {
      this.#register();
    }
  }
  /** @internal */
  receive(_message) {
  }
  /** @internal */
  reflect(attribute, value) {
    if (value === void 0 || value === null || value === false) {
      this.removeAttribute(attribute);
    } else {
      this.setAttribute(attribute, value === true ? "" : String(value));
    }
  }
  // In a microtask, because a framework sets attributes one by one, and a morph moves an element by removing it.
  #register = coalesce4(() => {
    if (!this.isConnected) {
      page.remove(this);
      this.#show(LOADING2);
      return;
    }
    try {
      this.#rejectUnsupportedAttributes();
      const declared = this.readAttributes();
      page.put(this, { ...declared, update: this.#update.bind(this), receive: (message) => this.receive(message) });
    } catch (error) {
      page.remove(this);
      page.log.errorOnce(error);
      this.#show({ ...LOADING2, state: "invalid", error });
    }
  });
  #rejectUnsupportedAttributes() {
    const name = ALL_ATTRIBUTES.find((each) => this.hasAttribute(each) && !this.#attributes.includes(each));
    if (name) {
      throw new TypeError(`<${this.localName}> does not support the attribute ${name}. Expected only: ${this.#attributes.join(", ")}.`);
    }
  }
  #update(reader, connection, connectionError) {
    const content = reader && this.read(reader);
    const error = connectionError ?? reader?.error;
    if (error) {
      const isDenied = !connectionError || ["Unauthenticated", "Forbidden", "Banned"].includes(connectionError.code ?? "");
      this.#show({ ...LOADING2, state: isDenied ? "rejected" : "disconnected", error }, connection);
    } else {
      this.#show(content && !reader.isLoading ? { ...content, state: "active", error } : LOADING2, connection);
    }
  }
  #show({ unreported, ...next }, connection) {
    const [json, locale] = [toJson(next), localeOf(this)];
    const hasChanged = json !== this.#shownJson;
    if (next.state !== this.state) {
      this.#states?.clear();
      this.#states?.add(next.state);
    }
    [this.#shown, this.#shownJson] = [next, json];
    const isHeld = this.#hold.update(next.state, connection, JSON.stringify([this.getAttribute("topic"), this.user]));
    const inputs = { json: json + JSON.stringify([locale, unreported]), settings: page.settings };
    if (!isHeld && (hasChanged || inputs.json !== this.#renderedWith.json || inputs.settings !== this.#renderedWith.settings)) {
      this.#renderedWith = inputs;
      page.log.guard(() => this.render(next, locale));
    }
    if (hasChanged && this.isConnected) {
      this.dispatchEvent(new CustomEvent("presence-change", { detail: next, bubbles: true, composed: true }));
    }
  }
};
var toJson = (change) => JSON.stringify({ ...change, error: change.error?.message });

// src/elements/topic-element.ts
var IDLE_SECONDS_MAX = 86400;
var TopicElement = class extends PresenceElement {
  /** @internal */
  constructor(styles, ...attributes) {
    super(styles, ["topic", "join", "user", "meta", "idle-after", ...attributes]);
  }
  /** The topic to show, such as `ticket:7`. Only `presence-status` works without one. */
  get topic() {
    return this.getAttribute("topic") ?? "";
  }
  set topic(value) {
    this.reflect("topic", value);
  }
  /** Whether the page's user is listed in the topic. Otherwise the element only watches. */
  get join() {
    return isSet(this, "join");
  }
  set join(value) {
    this.reflect("join", value);
  }
  /** The meta to join with, as JSON. You can also assign an object. */
  get meta() {
    return this.getAttribute("meta");
  }
  set meta(value) {
    const mistake = notAwaited(value, "meta");
    if (mistake) {
      page.log.errorOnce(mistake);
    }
    this.reflect("meta", value && (typeof value === "string" ? value : JSON.stringify(value)));
  }
  /** With `join`, the seconds without input after which the user is away, from 1 to 86,400. Default: never. */
  get idleAfter() {
    return Number(this.getAttribute("idle-after")) || void 0;
  }
  set idleAfter(value) {
    this.reflect("idle-after", value);
  }
  /** @internal */
  readAttributes() {
    const membership = {
      topic: readName(this, "topic", "topic"),
      join: readFlag(this, "join"),
      meta: readObject(this, "meta"),
      idleAfterSeconds: readInteger(this, "idle-after", IDLE_SECONDS_MAX, "whole seconds")
    };
    if (membership.idleAfterSeconds && !this.hasAttribute("join")) {
      page.log.errorOnce(new TypeError(`The attribute idle-after on <${this.localName}> has no effect without join.`));
    }
    return { membership, user: readUser(this, "user") };
  }
};

// src/elements/user-list.ts
import { layOut, ScrollFollower } from "./index.js";
var ROW_PX = 44;
var HEIGHT_PX = 330;
var ROWS_MIN = 3;
var listsOpened = 0;
var USER_LIST_STYLES = `
  .popup {
    --size: 32px; --rest: 100vh; width: 260px; max-height: min(${HEIGHT_PX}px, var(--rest), 50vh - 24px); padding: 0;
    overflow: hidden auto; overscroll-behavior: contain;
    border: 1px solid #8886; border-radius: 8px; background: Canvas; color: CanvasText; box-shadow: 0 4px 16px #0003;
    font-size: 14px; font-weight: 400; text-align: start; cursor: default; outline-offset: -1px;
  }
  .rows { display: block; position: relative }
  .row { position: absolute; display: grid; grid: auto auto / auto 1fr; gap: 0 10px; align-content: center; align-items: center;
    inset-inline: 0; height: ${ROW_PX}px; padding: 0 12px }
  .row .avatar { grid-row: span 2; font-weight: 600; line-height: 1 }
  .name, .details { justify-self: start; max-width: 100%; overflow: hidden; white-space: nowrap; text-overflow: ellipsis;
    unicode-bidi: plaintext }
  .name:last-child { grid-row: span 2 }
  .details { font-size: 12px; opacity: .75 }
  .notice:not(:empty) { display: block; position: sticky; bottom: 0; padding: 8px 12px; background: inherit; white-space: normal }`;
var UserList = class {
  #id = listsOpened++;
  #rows = createPart("rows", { role: "list" });
  #notice = createPart("notice", { role: "alert" });
  #popup = createPart("popup", { role: "dialog" }, this.#rows, this.#notice);
  #overlay = new Overlay(this.#popup, "below");
  #follower = new ScrollFollower(this.#popup, ROW_PX, (range2) => {
    this.#range = range2;
    page.scheduleUpdate();
  });
  #button;
  #closed;
  #rowsById = /* @__PURE__ */ new Map();
  #loaded = { users: [], offset: 0, total: 0, status: "pending" };
  #hasFailed = false;
  // Undefined until the list has been drawn and measured.
  #range;
  // A hub can allow offsets but not anchors. The list then scrolls without them.
  #anchorError;
  /**
   * @param first Shown until the server's rows arrive, and instead of them if it rejects the query.
   * @param firstRow The index at which a list opens if it is too long to show at once.
   */
  constructor(button, first, firstRow, locale, closed) {
    this.#button = button;
    this.#closed = closed;
    button.getRootNode().appendChild(this.#popup);
    button.setAttribute("aria-expanded", "true");
    const options = this.#overlay.showAt(button);
    addEventListener("pointerdown", this.#closeIfOutside, options);
    addEventListener("focusin", this.#closeIfOutside, options);
    addEventListener("keydown", this.#closeOnEscape, options);
    this.#popup.addEventListener("click", consume);
    this.#useFirst(first);
    if (first.count * ROW_PX > HEIGHT_PX) {
      this.#popup.style.setProperty("--rest", `${Math.max(first.count - firstRow, ROWS_MIN) * ROW_PX + 2}px`);
    }
    this.render(locale);
    this.#popup.scrollTop = firstRow * ROW_PX;
    this.render(locale);
    this.#follower.start();
    this.#popup.focus({ preventScroll: true });
  }
  /** Returns what `render` depends on. */
  read(reader, topic, first) {
    const view = this.#range && reader.range(topic, this.#range, this.#id);
    if (this.#range?.anchor !== void 0) {
      this.#anchorError ??= view?.error;
    }
    this.#hasFailed = view?.error !== void 0 && view.error !== this.#anchorError;
    if (view?.total) {
      this.#loaded = view;
    } else {
      this.#useFirst(first);
    }
    return [this.#content, this.#hasFailed, this.#anchorError];
  }
  render(locale) {
    const [{ rows, height }, { strings }] = [this.#content, page.settings];
    this.#rowsById = new Map(rows.map((row) => [row.id, (this.#rowsById.get(row.id) ?? new Row()).update(row, height / ROW_PX, locale)]));
    this.#rows.style.height = `${height}px`;
    this.#popup.setAttribute("aria-label", strings.avatars);
    setChildren(this.#rows, Array.from(this.#rowsById.values(), (row) => row.element));
    setText(this.#notice, this.#hasFailed ? strings.listFailed : "");
    this.#overlay.place();
    this.#follower.drawn(this.#anchorError ? { users: [], offset: 0 } : this.#loaded);
  }
  close() {
    if (this.#popup.matches(":focus")) {
      this.#button.focus({ preventScroll: true });
    }
    this.#button.setAttribute("aria-expanded", "false");
    this.#follower.stop();
    this.#overlay.hide();
    this.#popup.remove();
    this.#closed();
    page.scheduleUpdate();
  }
  get #content() {
    return layOut(this.#loaded, this.#range ?? { limit: 0 }, ROW_PX);
  }
  #useFirst({ users, count }) {
    this.#loaded = { users, offset: 0, total: count, status: "pending" };
  }
  #closeOnEscape = (event) => {
    if (event.key === "Escape") {
      consume(event);
      this.close();
    }
  };
  #closeIfOutside = (event) => {
    if (!event.composedPath().some((target) => target === this.#popup || target === this.#button)) {
      this.close();
    }
  };
};
var Row = class {
  element = createPart("row", { role: "listitem" });
  #avatar = new Avatar({ "aria-hidden": "true" });
  #name = createPart("name");
  #details = createPart("details");
  update({ user: listed, index, top }, total, locale) {
    const user = listed && toElementUser(listed);
    const details = user ? [formatList(user.activities, locale), user.status && page.settings.strings[user.status]].filter(Boolean) : [];
    this.element.style.top = `${top}px`;
    setAttributes(this.element, { "aria-posinset": `${index + 1}`, "aria-setsize": `${total}` });
    setText(this.#name, user?.name ?? "\u2026");
    setText(this.#details, details.join(" \xB7 "));
    const avatar = user ? [this.#avatar.update(user, locale).element] : [];
    setChildren(this.element, [...avatar, this.#name, ...details.length > 0 ? [this.#details] : []]);
    return this;
  }
};

// src/elements/avatars.ts
var DEFAULT_MAX = 5;
var AVATARS_MAX = 100;
var ACTIVITIES_MAX = 3;
var ONE_LINE_MAX = 10;
var STYLES2 = `
  :host { display: inline-flex; vertical-align: middle; max-width: 100% }
  [hidden] { display: none }
  .list {
    --size: var(--presence-size, 32px); --overlap: var(--presence-overlap, calc(var(--size) / 7)); --next: calc(150% - var(--overlap));
    display: flex; row-gap: 2px; min-width: 0; min-height: var(--size); padding-inline-end: var(--overlap);
    font-style: normal; font-weight: 600; line-height: 1; letter-spacing: 0;
    white-space: nowrap; cursor: default; -webkit-user-select: none; user-select: none;
  }
  .long, .tight { flex-wrap: wrap }
  .list:dir(rtl) { --next: calc(var(--overlap) - 50%) }
  .avatar, .more {
    position: relative; display: grid; place-items: center; min-width: var(--size); height: var(--size); border-radius: var(--size);
  }
  .list > * { flex: none; margin-inline-end: calc(-1 * var(--overlap)) }
  .list > :not(:last-child, .line-end, :focus-visible) .face {
    --seam: radial-gradient(circle at var(--next) 50%, #0000 calc(var(--size) / 2 + 1.5px), #000 calc(var(--size) / 2 + 2.25px));
  }
  .list > :not(:last-child, .line-end) .initials { margin-inline-end: calc(var(--overlap) * .8) }
  .initials, .count { font-size: calc(var(--size) * .375); unicode-bidi: plaintext }
  .more { padding-inline: calc(var(--size) / 7); background: color-mix(in srgb, currentColor 14%, transparent) }
  [role=button] { cursor: pointer }
  :focus-visible { z-index: 1; outline: 2px solid; outline-offset: 1px }
  ${AVATAR_STYLES}${OVERLAY_STYLES}${TOOLTIP_STYLES}${USER_LIST_STYLES}`;
var PresenceAvatarsElement = class extends TopicElement {
  #list = createPart("list", { role: "group" });
  #more = new MoreButton(() => this.#toggleUserList());
  #tooltip = new Tooltip(this.#list);
  #focus = new RovingFocus(this.#list);
  // Test environments such as jsdom have no ResizeObserver.
  #resizes = typeof ResizeObserver === "undefined" ? void 0 : new ResizeObserver(() => this.#markLineEnds());
  #avatars = /* @__PURE__ */ new Map();
  #userList;
  // The users with an avatar, and the next ones. Undefined if the page or the server allows only the former.
  #known;
  #activeInRest = [];
  constructor() {
    super(STYLES2, "max", "exclude-self", "overflow");
    this.root.append(this.#list, this.#tooltip.element);
  }
  /** The number of avatars to show, from 1 to 100. Default: 5. */
  get max() {
    return Number(this.getAttribute("max")) || DEFAULT_MAX;
  }
  set max(value) {
    this.reflect("max", value);
  }
  /** Whether to omit the page's own user. */
  get excludeSelf() {
    return isSet(this, "exclude-self");
  }
  set excludeSelf(value) {
    this.reflect("exclude-self", value);
  }
  /** `list` makes "+12" a button that opens the list of everyone. With `count`, it is plain text. Default: `list`. */
  get overflow() {
    return this.getAttribute("overflow") === "count" ? "count" : "list";
  }
  set overflow(value) {
    this.reflect("overflow", value);
  }
  /** The browser hides a popover whose element is moved. @internal */
  disconnectedCallback() {
    super.disconnectedCallback();
    this.#userList?.close();
  }
  /** @internal */
  readAttributes() {
    readInteger(this, "max", AVATARS_MAX);
    readFlag(this, "exclude-self");
    if ((this.getAttribute("overflow") || "list") !== this.overflow) {
      throw invalidAttribute(this, "overflow", '"list" or "count"');
    }
    return super.readAttributes();
  }
  /** @internal */
  read(reader) {
    const { topic, join, max, excludeSelf } = this;
    const limit = excludeSelf ? max + 1 : max;
    const { users, count } = join || max > PREVIEW_MAX2 ? reader.page(topic, limit) : reader.preview(topic, Math.min(limit, PREVIEW_MAX2));
    const self = excludeSelf ? reader.ownKey(topic, users) : void 0;
    const others = users.filter((user) => user.key !== self);
    const isSelfCounted = others.length < users.length || self && join && count > users.length && reader.find(topic, self) !== null;
    const hasNext = count > users.length && !this.hidden;
    const known = this.overflow === "count" ? void 0 : hasNext ? reader.withNextUsers(topic, users) : users;
    const rest = known?.filter((user) => user.key !== self).slice(max) ?? [];
    this.#known = known && { users: known, count };
    this.#activeInRest = rest.filter((user) => activitiesOf(user).length > 0).slice(0, ACTIVITIES_MAX).map(toElementUser);
    return {
      users: others.slice(0, max).map(toElementUser),
      count: isSelfCounted ? count - 1 : count,
      unreported: [this.#activeInRest, this.#known && [this.#userList?.read(reader, topic, this.#known)]]
    };
  }
  /** @internal */
  render({ users, count }, locale) {
    const rest = count - users.length;
    if (rest === 0 || !this.#known) {
      this.#userList?.close();
    }
    const avatarOf = (user) => (this.#avatars.get(user.key) ?? new Avatar({ role: "img" })).update(user, locale);
    this.#avatars = new Map(users.map((user) => [user.key, avatarOf(user)]));
    const more = rest > 0 ? [this.#more.update(rest, this.#activeInRest, this.#known !== void 0, locale)] : [];
    this.#focus.update(() => setChildren(this.#list, [...this.#avatars.values(), ...more].map((child) => child.element)));
    this.#list.classList.toggle("long", users.length > ONE_LINE_MAX);
    fitLine(this.#list, count > 1);
    setAttributes(this.#list, { "aria-label": count > 0 ? page.settings.strings.avatars : void 0 });
    this.#tooltip.refresh();
    this.#userList?.render(locale);
    this.#resizes?.disconnect();
    if (count > 1) {
      this.#resizes?.observe(this.#list);
    }
  }
  #toggleUserList() {
    if (this.#userList) {
      this.#userList.close();
    } else if (this.#known) {
      const firstRow = this.#known.users.findIndex(({ key }) => key === this.users.at(-1)?.key) + 1;
      this.#userList = new UserList(this.#more.element, this.#known, firstRow, localeOf(this), () => this.#userList = void 0);
      this.#tooltip.refresh();
    }
  }
  #markLineEnds() {
    const children = Array.from(this.#list.children);
    const tops = children.map((child) => child.offsetTop);
    children.forEach((child, index) => child.classList.toggle("line-end", (tops[index + 1] ?? -Infinity) > tops[index]));
  }
};

// src/elements/cursors.ts
import { coalesce as coalesce5 } from "./index.js";

// src/elements/characters.ts
var cache = /* @__PURE__ */ new WeakMap();
var range;
function boxesOf(text, first, last = first) {
  const { [first]: start, [last]: end } = charactersOf(text);
  if (!start || !end) {
    return [];
  }
  range ??= new Range();
  range.setStart(text, start.index);
  range.setEnd(text, end.index + end[0].length);
  return Array.from(range.getClientRects()).filter((box) => box.width > 0);
}
function distanceTo(text, x, y, first = 0, last = charactersOf(text).length - 1) {
  return boxesOf(text, first, last).map(({ left, right, top, bottom }) => Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom))).reduce((least, distance) => Math.min(least, distance), Infinity);
}
function nearestCharacter(text, x, y) {
  let [first, last] = [0, charactersOf(text).length - 1];
  while (first < last) {
    const middle = first + last >> 1;
    const isInFirstHalf = distanceTo(text, x, y, first, middle) <= distanceTo(text, x, y, middle + 1, last);
    [first, last] = isInFirstHalf ? [first, middle] : [middle + 1, last];
  }
  return first;
}
function charactersOf(text) {
  const { data } = text;
  if (cache.get(text)?.data !== data) {
    cache.set(text, { data, characters: [...data.matchAll(/\p{N}+|\S\p{M}*/gu)] });
  }
  return cache.get(text).characters;
}

// src/elements/time-budget.ts
var BURST_MS = 20;
var WAIT_MAX_MS = 1e3;
var TimeBudget = class {
  #share;
  #resumesAt = 0;
  constructor(share) {
    this.#share = share;
  }
  get isAvailable() {
    return performance.now() >= this.#resumesAt;
  }
  spend(work) {
    const start = performance.now();
    const result = work();
    const resumesAt = Math.max(this.#resumesAt, start - BURST_MS) + (performance.now() - start) / this.#share;
    this.#resumesAt = Math.min(resumesAt, start + WAIT_MAX_MS);
    return result;
  }
};

// src/elements/content-index.ts
var BUTTONS = "button, [role=button], input:is([type=button], [type=submit], [type=reset])";
var CONTROLS = `${BUTTONS}, input, select, textarea`;
var CONTROL_TAGS = /* @__PURE__ */ new Set(["button", "input", "select", "textarea"]);
var OPAQUE = /^(canvas|img|svg|video|script|style|noscript|presence-(avatars|status|typing))$/;
var LABELS = ["name", "aria-label", "alt", "placeholder", "title"];
var RECORD = "data-presence-anchor";
var [ELEMENT_NODE, TEXT_NODE] = [1, 3];
var AGE_MAX_MS = 5e3;
var contains = (outer, inner) => !!inner && outer.start <= inner.start && inner.start < outer.end;
var pathOf = (entry) => entry ? [entry, ...pathOf(entry.parent)] : [];
var closest = (entry, selector) => pathOf(entry).find(({ node }) => node instanceof Element && node.matches(selector));
var hasIdIn = (row, target) => contains(row, closest(target, `[${RECORD}]`));
var ContentIndex = class {
  /** In document order, starting with the root. */
  entries = [];
  /** For building the index, and what is derived from it. */
  budget = new TimeBudget(0.02);
  #root;
  #byChecksum = /* @__PURE__ */ new Map();
  #hasChanged = false;
  #builtAt = -Infinity;
  #observer = new MutationObserver(() => {
    this.#hasChanged = true;
    this.#observer.disconnect();
  });
  constructor(root) {
    this.#root = root;
  }
  /** @param isUrgent Whether the index must include the latest changes. */
  refresh(isUrgent = false) {
    if (this.#hasChanged && (isUrgent || this.budget.isAvailable) || performance.now() - this.#builtAt > AGE_MAX_MS) {
      [this.entries, this.#hasChanged, this.#builtAt] = [[], false, performance.now()];
      this.#byChecksum.clear();
      this.budget.spend(() => this.#add(this.#observe(this.#root), void 0, 0, ""));
    }
  }
  find(checksum) {
    return this.#byChecksum.get(checksum) ?? [];
  }
  /** Searches the shorter list, because a table can have thousands of equal buttons, and a row only a few entries. */
  findIn(scope, checksum) {
    const equals = this.find(checksum);
    const candidates = scope.end - scope.start < equals.length ? this.entries.slice(scope.start, scope.end) : equals;
    return candidates.filter((entry) => entry.checksum === checksum && contains(scope, entry));
  }
  /** The topmost element at a point of the viewport. Undefined if it is outside the root. */
  at(x, y) {
    let node = elementAt(this.#root.getRootNode(), x, y);
    let entry;
    while (node && !(entry = this.entries.find((each) => each.node === node))) {
      node = node.parentNode ?? node.host;
    }
    return entry;
  }
  #observe(node) {
    this.#observer.observe(node, { subtree: true, childList: true, characterData: true, attributeFilter: [...LABELS, RECORD] });
    return node;
  }
  /** Runs for every node after each change, so it reads as little from the DOM as it can. */
  #add(node, parent, depth, record) {
    const type = node.nodeType;
    if (type === TEXT_NODE) {
      const { data } = node;
      if (data.trim()) {
        this.#push(node, "", parent, "text", parent.node.nodeName + record, data);
      }
    } else if (type === ELEMENT_NODE) {
      const element = node;
      const [tag, hasAttributes] = [element.localName, element.hasAttributes()];
      const isControl = !!parent && (CONTROL_TAGS.has(tag) || hasAttributes && element.getAttribute("role") === "button");
      const label = parent && (hasAttributes || isControl) ? labelOf(element, isControl) : "";
      record += hasAttributes && element.getAttribute(RECORD) || "";
      if (isControl) {
        this.#push(element, tag, parent, "control", tag + record, parent.label + label);
      } else if (OPAQUE.test(tag)) {
        this.#push(element, tag, parent, "other", tag + record, label);
      } else {
        const entry = this.#push(element, tag, parent, "other", tag + depth + record, label);
        this.#addChildren(entry, depth + 1, record);
        entry.end = this.entries.length;
      }
    }
  }
  #addChildren(entry, depth, record) {
    const element = entry.node;
    if (entry.tag === "slot" && element instanceof HTMLSlotElement && this.#root.contains(element)) {
      element.assignedNodes().forEach((node) => this.#add(this.#observe(node), entry, depth, record));
    }
    if (element.shadowRoot && entry.tag !== this.#root.localName) {
      this.#observe(element.shadowRoot).childNodes.forEach((child) => this.#add(child, entry, depth, record));
    }
    for (let child = element.firstChild; child; child = child.nextSibling) {
      this.#add(child, entry, depth, record);
    }
  }
  #push(node, tag, parent, kind, type, label) {
    const checksum = checksumOf(kind, type, label);
    const entry = { node, parent, tag, checksum, label, start: this.entries.length, end: this.entries.length + 1 };
    this.entries.push(entry);
    (this.#byChecksum.get(checksum) ?? this.#byChecksum.set(checksum, []).get(checksum)).push(entry);
    return entry;
  }
};
function elementAt(root, x, y) {
  const element = root.elementFromPoint(x, y);
  return element?.shadowRoot && element.getRootNode() === root ? elementAt(element.shadowRoot, x, y) : element;
}
function labelOf(element, isControl) {
  const isButton = isControl && element.matches(BUTTONS);
  const caption = isButton && (element.textContent.trim() || element.getAttribute("value"));
  const icon = isButton ? element.firstElementChild : element.localName === "i" ? element : null;
  return caption || LABELS.map((name) => element.getAttribute(name)).find(Boolean) || element.getAttribute("id")?.match(/^[a-z]\D*$/i)?.[0] || icon?.getAttribute("class") || element.localName === "div" && element.classList[0] || "";
}
var KINDS = { text: 1, control: 2, other: 3 };
var isLeaf = ({ checksum }) => checksum >> 16 !== KINDS.other;
var checksumOf = (kind, type, text) => KINDS[kind] << 16 | hashOf(type + (text && text.replace(/\p{N}+/gu, "0").replace(/\s/g, "")));
function hashOf(input) {
  let hash = 2166136261;
  for (let index = 0; index < input.length; index++) {
    hash = Math.imul(hash ^ input.charCodeAt(index), 16777619);
  }
  return (hash ^ hash >>> 16) & 65535;
}

// src/elements/form-lines.ts
var FIELDS = "select, textarea, input:not([type=checkbox], [type=radio], [type=hidden], [type=button], [type=submit], [type=reset])";
function findNumberedLines(entries) {
  const leavesOf = ({ start, end }) => entries.slice(start, end).filter(isLeaf);
  const numbered = /* @__PURE__ */ new Set();
  for (const { list, lines: lines2 } of findLines(entries)) {
    if (closest(list, `[${RECORD}]`) && [...lines2].every((line) => leavesOf(line).length === 1)) {
      continue;
    }
    const [content, counts] = [entries.slice(list.start, list.end), /* @__PURE__ */ new Map()];
    content.forEach(({ checksum }) => counts.set(checksum, (counts.get(checksum) ?? 0) + 1));
    const isUnique = ({ checksum }) => counts.get(checksum) === 1;
    const hasName = (entry) => leavesOf(entry).some(isUnique);
    const areNamed = [...lines2].filter(hasName).length > lines2.size / 2;
    for (const child of content.filter(({ parent }) => parent === list)) {
      if (lines2.has(child) ? !areNamed || !hasName(child) : !areNamed && !hasName(child) && !isUnique(child)) {
        numbered.add(child);
      }
    }
  }
  return numbered;
}
function findLines(entries) {
  const [groups, lastFields] = [/* @__PURE__ */ new Map(), /* @__PURE__ */ new Map()];
  for (const field of entries.filter((entry) => entry.tag && isLeaf(entry) && entry.node.matches(FIELDS))) {
    const previous = lastFields.get(field.checksum);
    lastFields.set(field.checksum, field);
    if (previous) {
      const list = pathOf(field).find((entry) => contains(entry, previous));
      const lineOf = (entry) => pathOf(entry).find(({ parent }) => parent === list);
      const id = `${list.start} ${field.checksum}`;
      const group = groups.get(id) ?? groups.set(id, { list, lines: /* @__PURE__ */ new Set() }).get(id);
      group.lines.add(lineOf(previous)).add(lineOf(field));
    }
  }
  return groups.values();
}

// src/elements/marks.ts
var HAS_DIGITS = 4;
var DIGIT_CLASS = 3;
var MIX = 3432918353;
var RELATIVE_TIME = /(\d+|\ban?( few)?) ?([smhd]\b|se[ckg]|min|h(ou)?r|day|week|month|year)\p{L}*|just now|yesterday|\bago\b/giu;
function markOf({ label, checksum, parent }) {
  const { node, tag } = parent;
  const text = tag === "time" && node.getAttribute("datetime") || label.replace(RELATIVE_TIME, "");
  const digits = text.match(/\p{N}/gu)?.join("");
  const letters = (text === label ? checksum : checksumOf("text", tag, text)) << 3;
  return digits ? letters | HAS_DIGITS | Math.imul(hashOf(digits), MIX) >>> 30 : /\p{L}/u.test(text) ? letters : 0;
}
function areCompatible(one, other) {
  const [shorter, longer] = one.length < other.length ? [one, other] : [other, one];
  return longer.reduce((matched, mark) => matched + Number(mark === shorter[matched]), 0) === shorter.length;
}

// src/elements/rows.ts
var ROWS = `[role=row], [role=listitem], [${RECORD}]`;
var MARKS_MAX = 32;
var NEIGHBORS = [-8, -7, -6, -5, -4, -3, -2, -1, 1, 2, 3, 4, 5, 6, 7, 8];
var SHARED_NEIGHBORS_MIN = 7;
var DISTINCT_SHARE_MIN = 0.97;
var Rows = class {
  #entries;
  // For each entry, the mark of its text or the checksum of its element.
  #keys = [];
  #rows = [];
  #byEntry = /* @__PURE__ */ new Map();
  constructor(entries) {
    this.#entries = entries;
    const [marks, marksBefore, lists] = [[], [0], /* @__PURE__ */ new Map()];
    for (const entry of entries) {
      const key = entry.tag ? entry.checksum : markOf(entry);
      this.#keys.push(key);
      marksBefore.push(key && !entry.tag ? marks.push(key) : marks.length);
    }
    for (const entry of entries) {
      const { tag, parent, start, end } = entry;
      const [node, first, last] = [entry.node, marksBefore[start], marksBefore[end]];
      if (parent && tag && tag !== "td" && last > first) {
        const isExplicit = tag === "tr" || tag === "li" || node.matches(ROWS);
        if (isExplicit || last - first < MARKS_MAX && !node.matches("[role$=cell]")) {
          const id = parent.start + tag + (isExplicit || [node.classList[0]?.replace(/\d/g, ""), node.firstElementChild?.localName]);
          const [list, own] = [lists.get(id) ?? { rows: [], isExplicit }, marks.slice(first, Math.min(last, first + MARKS_MAX))];
          lists.set(id, list);
          list.rows.push({ entry, marks: own, bits: bitsOf(own), list, index: 0 });
        }
      }
    }
    for (const { rows, isExplicit } of lists.values()) {
      if (isExplicit || countDistinct(rows, ({ entry }) => entry.end - entry.start) < rows.length) {
        if (positionOf(rows[0])) {
          rows.sort((a, b) => positionOf(a) - positionOf(b));
        }
        rows.forEach((row, index) => {
          row.index = index;
          this.#rows.push(row);
          this.#byEntry.set(row.entry, row);
        });
      }
    }
  }
  /** Undefined outside of rows, and in a record that has an ID. */
  anchorOf(target) {
    const row = this.#rowOf(target);
    if (!row || hasIdIn(row.entry, target)) {
      return void 0;
    }
    if (!row.list.isExplicit && row.marks.length === 1 && !hasLookalikes(row)) {
      return void 0;
    }
    const key = this.#keys[target.start];
    const equals = this.#findIn(row, key);
    const isRepeated = this.#findCompatible(row.marks).some((other) => other !== row && this.#findIn(other, key).length > 0);
    const neighbors = NEIGHBORS.map((offset) => {
      const neighbor = row.list.rows[row.index + offset];
      const distinct = neighbor?.marks.filter((mark) => !row.marks.includes(mark));
      return distinct ? partOf(distinct.find((mark) => mark & HAS_DIGITS) ?? distinct[0] ?? neighbor.marks[0]) : 0;
    });
    return [[key, equals.indexOf(target), equals.length, Number(isRepeated || hasLookalikes(row))], neighbors, row.marks];
  }
  /** @param findLikely Finds the target by its landmark, which decides only between equal rows of different lists. */
  find([[key, ordinal, count, needsNeighbors], neighbors, marks], findLikely) {
    let rows = this.#findCompatible(marks).filter((row) => (!(needsNeighbors || hasLookalikes(row)) || hasNeighbors(row, neighbors)) && this.#findIn(row, key).length === count);
    if (rows.length > 1) {
      const list = this.#rowOf(findLikely())?.list;
      rows = rows.filter((row) => row.list === list && row.marks.length === marks.length);
    }
    return rows.length === 1 ? this.#findIn(rows[0], key)[ordinal] : void 0;
  }
  /** Prefers an outer row, because the lines and tags in a card repeat too. */
  #rowOf(target) {
    const rows = pathOf(target).flatMap((entry) => this.#byEntry.get(entry) ?? []);
    return rows.filter((row) => row.marks.length < MARKS_MAX).at(-1) ?? rows[0];
  }
  #findCompatible(marks) {
    const bits = bitsOf(marks);
    return this.#rows.filter((row) => ((bits & ~row.bits) === 0 || (row.bits & ~bits) === 0) && areCompatible(row.marks, marks));
  }
  #findIn(row, key) {
    const { start, end } = row.entry;
    return this.#entries.slice(start, end).filter((entry) => this.#keys[entry.start] === key && this.#rowOf(entry) === row);
  }
};
var bitsOf = (marks) => marks.reduce((bits, mark) => bits | 1 << mark % 31, 0);
var partOf = (mark) => (mark & 255) + 1;
var positionOf = ({ entry }) => Number(entry.node.getAttribute("aria-rowindex"));
var countDistinct = (rows, toValue) => new Set(rows.map(toValue)).size;
var hashWithoutNumbers = ({ marks }) => marks.reduce((hash, mark) => Math.imul(hash, 31) + (mark | DIGIT_CLASS), 0);
var hasLookalikes = ({ list }) => list.hasLookalikes ??= countDistinct(list.rows, hashWithoutNumbers) < DISTINCT_SHARE_MIN * list.rows.length;
function hasNeighbors({ list, index }, parts) {
  let [shared, hasSameEnds] = [0, true];
  return parts.every((part, slot) => {
    const neighbor = list.rows[index + NEIGHBORS[slot]];
    hasSameEnds &&= !neighbor === !part;
    shared += neighbor && part ? 1 : 0;
    return !neighbor || !part || neighbor.marks.some((mark) => partOf(mark) === part);
  }) && (shared >= SHARED_NEIGHBORS_MIN || hasSameEnds);
}

// src/elements/anchor.ts
var CLICKABLE = `${CONTROLS}, a`;
var ROWS2 = "tr, li, dialog, [role=row]";
var SCALE = 1e4;
var SNAP_PX = 8;
var PARAGRAPH_ENTRIES_MAX = 100;
var LANDMARKS_MAX = 4;
var NOWHERE = { anchor: [0, 0, 0, 0, 0, 0, 0, 0, 0] };
var areIntegers = (value, min, max = min) => Array.isArray(value) && value.length >= min && value.length <= max && value.every((item) => Number.isInteger(item) && item >= 0);
var areValid = ({ anchor, row }) => areIntegers(anchor, 9) && Math.max(anchor[7], anchor[8]) <= SCALE && (row === void 0 || Array.isArray(row) && row.length === 3 && areIntegers(row[0], 4) && areIntegers(row[1], NEIGHBORS.length) && areIntegers(row[2], 1, MARKS_MAX));
var caches = /* @__PURE__ */ new WeakMap();
var cacheOf = ({ entries }) => caches.get(entries) ?? caches.set(entries, { targets: /* @__PURE__ */ new Map() }).get(entries);
var rowsOf = (index) => cacheOf(index).rows ??= index.budget.spend(() => new Rows(index.entries));
function isInNumberedLine(index, target) {
  const lines2 = cacheOf(index).numberedLines ??= index.budget.spend(() => findNumberedLines(index.entries));
  return pathOf(target).some((entry) => lines2.has(entry));
}
function anchorAt(index, x, y) {
  index.refresh(true);
  const element = index.at(x, y) ?? index.entries[0];
  const target = textNear(index, element, x, y) ?? element;
  if (isInNumberedLine(index, target)) {
    return NOWHERE;
  }
  const character = target.node instanceof Text ? nearestCharacter(target.node, x, y) : 0;
  const { left, top, width, height } = boxOf(target, character) ?? new DOMRect();
  const row = closest(closest(target, CLICKABLE), ROWS2);
  const [landmark, scope] = findLandmark(index, row ?? target);
  const equals = index.find(target.checksum);
  const inScope = index.findIn(scope, target.checksum);
  const needsLandmark = scope === row && !hasIdIn(row, target) || inScope.length < equals.length;
  const anchor = [
    target.checksum,
    landmark.checksum,
    pathOf(landmark).indexOf(scope),
    Number(needsLandmark),
    inScope.indexOf(target),
    inScope.length,
    character,
    toScale((x - left) / width),
    toScale((y - top) / height)
  ];
  return { anchor, row: rowsOf(index).anchorOf(target) };
}
function locate(index, anchors, clips) {
  index.refresh();
  let target = findTarget(index, anchors);
  if (target && !target.node.isConnected) {
    index.refresh(true);
    target = findTarget(index, anchors);
  }
  const [, , , , , , character, x, y] = anchors.anchor;
  const box = target && boxOf(target, character);
  if (!target || !box) {
    return void 0;
  }
  const offset = (scaled, length) => Math.max(1, Math.min(scaled / SCALE * length, length - 1));
  const [clientX, clientY] = [box.left + offset(x, box.width), box.top + offset(y, box.height)];
  const element = target.node instanceof Text ? target.parent : target;
  return clipsOf(element, clips).every((clip) => isInside(clip, clientX, clientY)) ? { element, clientX, clientY } : void 0;
}
function isCovered(index, { element, clientX, clientY }) {
  if (!isInside(new DOMRect(0, 0, innerWidth, innerHeight), clientX, clientY)) {
    return element.node.checkVisibility?.() === false;
  }
  const topmost = index.at(clientX, clientY);
  return !topmost || !contains(element, topmost) || closest(topmost, CLICKABLE) !== closest(element, CLICKABLE);
}
function textNear(index, element, x, y) {
  const isParagraph = element.end - element.start < PARAGRAPH_ENTRIES_MAX;
  const isInline = ({ node }) => getComputedStyle(node).display === "inline";
  return index.entries.slice(element.start, element.end).filter(({ node, parent }) => node instanceof Text && (parent === element || isParagraph && isInline(parent))).map((entry) => ({ entry, distance: distanceTo(entry.node, x, y) })).filter(({ distance }) => distance <= SNAP_PX).sort((a, b) => a.distance - b.distance)[0]?.entry;
}
function findLandmark(index, from) {
  const isLandmark = (entry) => entry !== from && entry.node instanceof Text && index.find(entry.checksum).length === 1;
  for (const scope of pathOf(from).slice(0, -1)) {
    const landmark = index.entries.slice(scope.start, scope.end).find(isLandmark);
    if (landmark) {
      return [landmark, scope];
    }
  }
  return [index.entries[0], index.entries[0]];
}
function findTarget(index, { anchor, row }) {
  const [{ targets }, id] = [cacheOf(index), `${anchor.slice(0, 6)} ${row}`];
  if (!targets.has(id)) {
    const target = row ? rowsOf(index).find(row, () => findByLandmark(index, anchor)) : findByLandmark(index, anchor);
    targets.set(id, isInNumberedLine(index, target) ? void 0 : target);
    if ((row || anchor[0] === NOWHERE.anchor[0]) && !targets.get(id)) {
      const advice = "Its row is ambiguous, missing or has other texts on this page. Give each row an ID with data-presence-anchor.";
      page.log.failure("Showing a cursor", new Error(advice), { isObserved: false });
    }
  }
  return targets.get(id);
}
function findByLandmark(index, [target, landmark, levels, needsLandmark, ordinal, count]) {
  const [equals, landmarks] = [index.find(target), index.find(landmark).slice(0, LANDMARKS_MAX)];
  const scopes = [...new Set(landmarks.flatMap((entry) => pathOf(entry)[levels] ?? []))];
  const inScope = landmarks.length > 0 || needsLandmark ? scopes.flatMap((scope) => index.findIn(scope, target)) : equals;
  return inScope.length === count ? inScope[ordinal] : void 0;
}
function clipsOf(entry, clips) {
  if (!clips.has(entry)) {
    const element = entry.node;
    const { overflowY, position } = getComputedStyle(element);
    const outer = entry.parent && position !== "absolute" && position !== "fixed" ? clipsOf(entry.parent, clips) : [];
    clips.set(entry, overflowY === "visible" ? outer : [...outer, element.getBoundingClientRect()]);
  }
  return clips.get(entry);
}
var boxOf = ({ node }, character) => (node instanceof Text ? boxesOf(node, character) : node.getClientRects())[0];
var isInside = ({ left, right, top, bottom }, x, y) => x >= left && x < right && y >= top && y < bottom;
var toScale = (fraction) => Math.round(Math.min(Math.max(fraction || 0, 0), 1) * SCALE);

// src/elements/cursor-sender.ts
var INTERVAL_MS = 50;
var REPEAT_MS = 5e3;
var IDLE_MS = 6e4;
var CursorSender = class {
  #send;
  #position = null;
  #movedAt = 0;
  #isDue = false;
  #isSending = false;
  #repeatTimer;
  /** @param send Must not reject. */
  constructor(send) {
    this.#send = send;
  }
  moveTo(position) {
    if (position?.x !== this.#position?.x || position?.y !== this.#position?.y) {
      this.#position = position;
      this.#movedAt = performance.now();
      void this.#flush();
    }
  }
  /** Does not wait for the previous reply or the interval, because a page that is being left runs no further task. */
  hideNow() {
    this.#position = null;
    void this.#send(null);
  }
  repeat = () => {
    if (this.#position && performance.now() - this.#movedAt < IDLE_MS) {
      void this.#flush();
    }
  };
  async #flush() {
    this.#isDue = true;
    while (this.#isDue && !this.#isSending) {
      [this.#isDue, this.#isSending] = [false, true];
      clearTimeout(this.#repeatTimer);
      this.#repeatTimer = setTimeout(this.repeat, REPEAT_MS);
      await Promise.all([this.#send(this.#position), new Promise((resolve) => setTimeout(resolve, INTERVAL_MS))]);
      this.#isSending = false;
    }
  }
};

// src/elements/cursor.ts
var SVG = "http://www.w3.org/2000/svg";
var GLIDE_MS = { min: 80, max: 400 };
var EXPIRE_MS = 3 * REPEAT_MS;
var CURSOR_STYLES = `
  .cursor { position: absolute; left: 0; top: 0; translate: var(--x) var(--y); forced-color-adjust: none }
  svg {
    display: block; width: 20px; height: 20px; margin: -2px; filter: drop-shadow(0 1px 1px #0005);
    fill: var(--presence-user-color); stroke: #fff; stroke-width: 1.5; stroke-linejoin: round;
  }
  .name {
    position: absolute; left: 0; top: 0; max-width: min(12em, 100cqw); padding: 0 8px; overflow: hidden; border-radius: 10px;
    translate: clamp(0px - var(--x), 100cqw - var(--x) - 100%, 12px)
      clamp(max(-24px, 0px - var(--y)), (100cqh - var(--y) - 37px) * 100, 17px);
    background: var(--presence-user-color); color: #fff; box-shadow: 0 1px 3px #0004;
    font-size: 12px; font-weight: 600; line-height: clamp(12px, 100cqh, 20px); white-space: nowrap; text-overflow: ellipsis;
  }
  @media (prefers-reduced-motion: no-preference) { .cursor, .name { transition: translate var(--glide) linear } }`;
var Cursor = class {
  #name = createPart("name", { dir: "auto" });
  element = createPart("cursor", { role: "img" }, createArrow(), this.#name);
  /** Undefined once the pointer has left or expired. */
  pointer;
  /** The last check whether something covers the target of its anchor. */
  hitTest = { isCovered: false, at: 0 };
  #position;
  #glideMs = 0;
  #visibilityChanged;
  #expiryTimer;
  #movedAt = -Infinity;
  constructor(visibilityChanged) {
    this.#visibilityChanged = visibilityChanged;
  }
  get isVisible() {
    return this.#position !== void 0;
  }
  label({ name, color }) {
    this.element.setAttribute("aria-label", name);
    this.element.style.setProperty("--presence-user-color", color);
    setText(this.#name, name);
    return this;
  }
  /** The next move glides for as long as this pointer took to arrive, so that the movement is continuous on a slow link too. */
  receive(pointer) {
    this.pointer = pointer;
    this.#glideMs = Math.min(Math.max(performance.now() - this.#movedAt, GLIDE_MS.min), GLIDE_MS.max);
    this.#movedAt = performance.now();
    clearTimeout(this.#expiryTimer);
    this.#expiryTimer = setTimeout(this.end, EXPIRE_MS);
  }
  /** Without a new pointer, the cursor jumps, so that it keeps up with scrolling content. Undefined hides it. */
  moveTo(position) {
    const [{ style }, previous] = [this.element, this.#position];
    if (position && (position.x !== previous?.x || position.y !== previous.y)) {
      style.setProperty("--glide", `${this.#glideMs}ms`);
      style.setProperty("--x", `${position.x * 100}cqw`);
      style.setProperty("--y", `${position.y * 100}cqh`);
    }
    [this.#position, this.#glideMs] = [position, 0];
    if (!position !== !previous) {
      this.#visibilityChanged();
    }
  }
  end = () => {
    clearTimeout(this.#expiryTimer);
    this.pointer = void 0;
    this.moveTo(void 0);
  };
};
function createArrow() {
  const arrow = document.createElementNS(SVG, "svg");
  arrow.setAttribute("part", "arrow");
  arrow.setAttribute("viewBox", "0 0 20 20");
  arrow.appendChild(document.createElementNS(SVG, "path")).setAttribute("d", "M2 2 18 8.5 11 11 8.5 18Z");
  return arrow;
}

// src/elements/cursors.ts
var MESSAGE = "presence-cursor";
var FOLLOW_MS = 100;
var STYLES3 = `
  :host { display: block; position: relative }
  .layer { position: absolute; inset: 0; z-index: 10; overflow: clip; container-type: size; pointer-events: none; user-select: none }
  ${CURSOR_STYLES}`;
var PresenceCursorsElement = class PresenceCursorsElement extends TopicElement {
  static #connected = /* @__PURE__ */ new Set();
  static {
    globalThis.addEventListener?.("pagehide", () => this.#connected.forEach((element) => element.#room?.sender.hideNow()), { capture: true });
  }
  #layer = createPart("layer");
  #cursors = /* @__PURE__ */ new Map();
  #content = new ContentIndex(this);
  #hitTests = new TimeBudget(0.02);
  #followTimer;
  #room;
  #isListed = false;
  #pointer;
  #whileConnected;
  constructor() {
    super(STYLES3, "anchored");
    this.root.append(document.createElement("slot"), this.#layer);
  }
  /** Whether cursors point at the same character, field or element for every user, instead of at the same fraction of this element. */
  get anchored() {
    return isSet(this, "anchored");
  }
  set anchored(value) {
    this.reflect("anchored", value);
  }
  /** @internal */
  connectedCallback() {
    super.connectedCallback();
    PresenceCursorsElement.#connected.add(this);
    const { signal } = this.#whileConnected = new AbortController();
    this.addEventListener("pointermove", (event) => event.isPrimary && this.#share(event), { signal, capture: true });
    this.addEventListener("pointerleave", () => this.#share(void 0), { signal });
    document.addEventListener("visibilitychange", () => this.#share(void 0), { signal });
    [document, this.getRootNode()].forEach((root) => root.addEventListener("scroll", this.#handleScroll, { signal, capture: true }));
    addEventListener("resize", this.#followAnchors, { signal });
    this.#followAnchors();
  }
  /** @internal */
  disconnectedCallback() {
    super.disconnectedCallback();
    PresenceCursorsElement.#connected.delete(this);
    this.#whileConnected?.abort();
    this.#share(void 0);
  }
  /** @internal */
  readAttributes() {
    readFlag(this, "anchored");
    return super.readAttributes();
  }
  /** @internal */
  read(reader) {
    const { topic } = this;
    const positions = reader.keep([MESSAGE, topic], () => /* @__PURE__ */ new Map());
    positions.forEach(({ receivedAt }, key) => performance.now() - receivedAt < EXPIRE_MS || positions.delete(key));
    if (this.#room?.positions !== positions) {
      this.#share(void 0);
      this.#cursors.clear();
      this.#room = { positions, sender: this.#createSender(topic), presences: 0 };
      positions.forEach((position, key) => this.#move(key, position));
      this.#placeAnchoredCursors();
    } else if (!this.join) {
      this.#share(void 0);
    }
    reader.listen(topic);
    const listed = reader.list(topic);
    const self = reader.ownKey(topic, listed);
    this.#isListed = !reader.isLoading && listed.some((user) => user.key === self);
    const presences = this.#isListed ? listed.reduce((sum, user) => sum + user.metas.length, 0) : 0;
    if (presences > this.#room.presences) {
      this.#room.sender.repeat();
    }
    this.#room.presences = presences;
    this.#cursors.forEach((cursor, key) => cursor.pointer || this.#cursors.delete(key));
    const users = listed.filter(({ key }) => key !== self && this.#cursors.get(key)?.isVisible).map(toElementUser);
    return { users, count: users.length };
  }
  /** A movement changes only its own cursor. The page is updated when a cursor appears or disappears. @internal */
  receive({ name, payload, sender }) {
    if (name !== MESSAGE || !sender) {
      return;
    }
    const anchors = this.anchored && payload?.anchor !== void 0 ? payload : void 0;
    if (isPosition(payload) && (!anchors || areValid(anchors))) {
      const pointer = { x: payload.x, y: payload.y, anchors, receivedAt: performance.now() };
      this.#room?.positions.set(sender, pointer);
      this.#move(sender, pointer);
    } else {
      this.#room?.positions.delete(sender);
      this.#cursors.get(sender)?.end();
    }
  }
  /** @internal */
  render({ users }) {
    setChildren(this.#layer, users.flatMap((user) => this.#cursors.get(user.key)?.label(user).element ?? []));
  }
  #share(pointer) {
    this.#pointer = pointer;
    const position = pointer && rounded(positionIn(this.#layer.getBoundingClientRect(), pointer));
    this.#room?.sender.moveTo(isPosition(position) ? position : null);
  }
  // A child that scrolls under a resting pointer changes only the anchor.
  #handleScroll = () => {
    this.#share(this.#pointer);
    if (this.anchored) {
      this.#room?.sender.repeat();
      this.#followAnchors();
    }
  };
  #move(key, pointer) {
    const cursor = this.#cursors.get(key) ?? new Cursor(page.scheduleUpdate);
    this.#cursors.set(key, cursor);
    cursor.receive(pointer);
    if (pointer.anchors) {
      this.#followAnchors();
    } else {
      cursor.moveTo(pointer);
    }
  }
  #followAnchors = coalesce5(() => this.#placeAnchoredCursors(), (run) => requestAnimationFrame(run));
  /** Measures all before it moves any, so that the browser lays the page out only once. The cursors take turns at hit tests. */
  #placeAnchoredCursors() {
    const cursors = [...this.#cursors.values()].filter((cursor) => cursor.pointer?.anchors).sort((a, b) => a.hitTest.at - b.hitTest.at);
    clearTimeout(this.#followTimer);
    if (cursors.length > 0 && this.isConnected) {
      const box = this.#layer.getBoundingClientRect();
      const clips = /* @__PURE__ */ new Map();
      const positions = cursors.map((cursor) => {
        const point = locate(this.#content, cursor.pointer.anchors, clips);
        if (point && this.#hitTests.isAvailable) {
          this.#hitTests.spend(() => cursor.hitTest = { isCovered: isCovered(this.#content, point), at: performance.now() });
        }
        return point && !cursor.hitTest.isCovered && positionIn(box, point);
      });
      positions.forEach((position, index) => cursors[index].moveTo(isPosition(position) ? position : void 0));
      this.#followTimer = setTimeout(this.#followAnchors, FOLLOW_MS);
    }
  }
  #createSender(topic) {
    let isShown2 = false;
    return new CursorSender(async (position) => {
      if (position ? this.join && this.#isListed && this.state !== "invalid" : isShown2) {
        isShown2 = position !== null;
        const anchors = position && this.anchored && this.#pointer && anchorAt(this.#content, this.#pointer.clientX, this.#pointer.clientY);
        await page.send(topic, MESSAGE, anchors ? { ...position, ...anchors } : position);
      }
    });
  }
};
function positionIn({ left, top, width, height }, { clientX, clientY }) {
  return { x: (clientX - left) / width, y: (clientY - top) / height };
}
var rounded = ({ x, y }) => ({ x: Number(x.toFixed(4)), y: Number(y.toFixed(4)) });
function isPosition(value) {
  const { x, y } = value ?? {};
  return [x, y].every((fraction) => typeof fraction === "number" && fraction >= 0 && fraction <= 1);
}

// src/elements/status.ts
var REFRESH_MS = 2e4;
var STYLES4 = `
  :host { display: inline-flex; align-items: baseline; gap: .4em }
  .dot { --mark: .65em; flex: none; width: .65em; width: round(.65em, 1px); aspect-ratio: 1; border-radius: 50% }
  .dot:not(.offline) { forced-color-adjust: none }
  .offline { border: .125em solid; opacity: .55 }
  .online { background: var(--presence-online-color, #16a34a) }
  ${STATUS_SHAPES}
  .text { unicode-bidi: plaintext }`;
var PresenceStatusElement = class extends TopicElement {
  #dot = createPart("dot", { hidden: "" });
  #text = createPart("text");
  #key = "";
  #timer;
  constructor() {
    super(STYLES4, "viewer");
    this.root.append(this.#dot, this.#text);
  }
  /** The key of the page's own user, which the other elements call `user`. */
  get viewer() {
    return this.getAttribute("viewer");
  }
  set viewer(value) {
    this.reflect("viewer", value);
  }
  /** @internal */
  readAttributes() {
    this.#key = readName(this, "user", "key");
    const needsTopic = this.join || ["topic", "meta", "idle-after"].some((name) => this.hasAttribute(name));
    return { ...needsTopic && super.readAttributes(), user: readUser(this, "viewer") };
  }
  /** @internal */
  read(reader) {
    if (this.topic) {
      const lastSeen2 = reader.ifAllowed(["last seen", this.#key], (optional) => optional.status(this.#key).lastSeen);
      const user = reader.find(this.topic, this.#key);
      reader.isLoading ||= user === void 0;
      return user ? { users: [toElementUser(user)], count: 1 } : { users: [], count: 0, lastSeen: lastSeen2 };
    }
    const { isOnline, lastSeen } = reader.status(this.#key);
    return isOnline ? { users: [toElementUser({ key: this.#key, metas: [] })], count: 1 } : { users: [], count: 0, lastSeen };
  }
  /** @internal */
  render(shown, locale) {
    const { state, users: [user], lastSeen } = shown;
    const status = user ? user.status ?? "online" : "offline";
    clearTimeout(this.#timer);
    this.#timer = lastSeen && setTimeout(() => this.render(shown, locale), REFRESH_MS);
    this.#dot.hidden = state !== "active";
    this.#dot.part.value = this.#dot.className = `dot ${status}`;
    this.#text.title = lastSeen?.toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" }) ?? "";
    setText(this.#text, state !== "active" ? "" : lastSeen ? describeLastSeen(lastSeen, locale) : page.settings.strings[status]);
  }
};
function describeLastSeen(time, locale) {
  const ago = formatAgo(time, locale);
  return ago ? page.settings.strings.lastSeen(ago, time) : page.settings.strings.justSeen;
}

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

// src/elements/typing-input.ts
var EVENTS = ["beforeinput", "input", "submit", "reset"];
var EDITORS = "iframe, [contenteditable], :scope textarea";
var CHOICES = "select, [type=checkbox], [type=radio], [type=range], [type=file]";
var POLL_MS = 100;
var TypingInput = class {
  #owner;
  #report;
  #listening = new AbortController();
  #pollTimer;
  /** Listens at the root, so that the input can be added or replaced later. */
  constructor(owner, report) {
    this.#owner = owner;
    this.#report = report;
    this.#listen(owner.getRootNode(), EVENTS, this.#handle);
    this.#listen(owner.getRootNode(), ["load", "focusin"], this.findEditors);
    this.#listen(window, ["blur"], this.findEditors);
  }
  get element() {
    const id = this.#owner.getAttribute("for");
    return id && this.#owner.isConnected ? this.#owner.getRootNode().getElementById(id) : null;
  }
  close() {
    this.#listening.abort();
    clearTimeout(this.#pollTimer);
  }
  /** A rich-text editor can have a frame, whose events do not bubble, and can hide the text area that it replaces. */
  findEditors = () => {
    const input = this.element;
    const reject = (expected) => page.log.errorOnce(invalidAttribute(this.#owner, "for", expected));
    for (const frame of input instanceof HTMLIFrameElement ? [input] : Array.from(input?.querySelectorAll("iframe") ?? [])) {
      if (frame.contentDocument) {
        this.#listen(frame.contentDocument, EVENTS, this.#handle);
        this.#listen(frame.contentDocument, EVENTS, reportFrameInput);
      } else if (frame === document.activeElement) {
        reject("an editor that is not in a frame of another origin");
      }
    }
    if (input?.value !== void 0 && [input.previousElementSibling, input.nextElementSibling].some(isEditor) && !isShown(input)) {
      reject("a visible input. If an editor has replaced it, name an element around that editor");
    }
  };
  #listen(target, types, listener) {
    types.forEach((type) => target.addEventListener(type, listener, { capture: true, signal: this.#listening.signal }));
  }
  #handle = (event) => {
    const [input, path] = [this.element, event.composedPath()];
    const field = path[0];
    if (!input) {
      return;
    }
    const isInInput = path.includes(input) || input.contains(field.ownerDocument?.defaultView?.frameElement ?? null);
    if (field === (input.form ?? input.closest("form")) || isInInput && field.localName === "form") {
      this.#report(false);
    } else if (isInInput && event.type === "input" && (field === input || !field.matches(CHOICES))) {
      this.#report(!isEmpty(field));
      this.#poll(field);
    } else if (isInInput && field.isContentEditable && event.data?.trim()) {
      this.#report(true);
      this.#poll(field);
    }
  };
  #poll(field, remainingMs = EXPIRE_AFTER_MS) {
    clearTimeout(this.#pollTimer);
    if (remainingMs > 0) {
      this.#pollTimer = setTimeout(() => isEmpty(field) ? this.#report(false) : this.#poll(field, remainingMs - POLL_MS), POLL_MS);
    }
  }
};
var reportFrameInput = () => dispatchEvent(new Event(FRAME_INPUT));
var isShown = (element) => element.getClientRects().length > 0;
var isEditor = (element) => !!element && (element.matches(EDITORS) || !!element.querySelector(EDITORS)) && isShown(element);
function isEmpty(field) {
  const text = field.value ?? (field.isContentEditable ? field.textContent : void 0);
  return !field.isConnected || text?.toString().trim() === "";
}

// src/elements/typing.ts
var MESSAGE2 = "typing";
var NAMES_MAX = 3;
var LOOKUPS_MAX = 6;
var STYLES5 = `
  :host { display: inline-block; min-height: 1lh; font-size: .875em }
  :host::before { content: "\\200b" }
  .text { unicode-bidi: plaintext; overflow-wrap: anywhere }
  .dots { margin-inline-end: .25em; white-space: nowrap }
  .dot {
    display: inline-block; aspect-ratio: 1; vertical-align: middle; border-radius: 50%; background: currentColor; opacity: .4;
    width: .33em; width: round(.33em, 1px); margin-inline-end: .2em; margin-inline-end: round(.2em, 1px);
  }
  @media (prefers-reduced-motion: no-preference) {
    .dot { animation: pulse 1.2s infinite }
    .dot:nth-child(2) { animation-delay: .15s }
    .dot:nth-child(3) { animation-delay: .3s }
  }
  @keyframes pulse { 25% { opacity: 1; translate: 0 -.15em } 50% { opacity: .4; translate: 0 } }`;
var PresenceTypingElement = class extends TopicElement {
  #dots = createPart("dots", { hidden: "" }, createPart("dot"), createPart("dot"), createPart("dot"));
  #text = createPart("text", { role: "status" });
  #indicator;
  #input;
  constructor() {
    super(STYLES5, "for");
    this.root.append(this.#dots, this.#text);
  }
  /** The ID of the input, text area or editor in which the page's user types, or of an element around it. */
  get for() {
    return this.getAttribute("for");
  }
  set for(value) {
    this.reflect("for", value);
  }
  /** @internal */
  connectedCallback() {
    super.connectedCallback();
    this.#input?.close();
    this.#input = new TypingInput(this, (isTyping) => {
      if (this.state === "active") {
        this.#indicator?.[isTyping ? "notifyTyping" : "stopTyping"]();
      }
    });
  }
  /** @internal */
  disconnectedCallback() {
    super.disconnectedCallback();
    this.#input?.close();
  }
  /** Looks up only the users who are typing, so that a large room costs no more than a small one. @internal */
  read(reader) {
    const { topic } = this;
    this.#indicator = reader.keep([MESSAGE2, topic], () => {
      const indicator = new TypingIndicator((payload) => void page.send(topic, MESSAGE2, payload));
      indicator.subscribe(page.scheduleUpdate);
      return indicator;
    });
    reader.listen(topic);
    const listed = this.#indicator.getKeys().slice(0, LOOKUPS_MAX).flatMap((key) => reader.find(topic, key) ?? []);
    const self = reader.ownKey(topic, listed);
    const users = listed.filter(({ key }) => key !== self).map(toElementUser);
    return { users, count: users.length };
  }
  /** @internal */
  receive({ name, payload, sender }) {
    if (name === MESSAGE2) {
      this.#indicator?.receive(payload, sender);
    }
  }
  /** @internal */
  render({ state, users, count }, locale) {
    const { strings } = page.settings;
    const describe = () => withNames(users.map((user) => user.name), (names) => strings.typing(formatList(names, locale), count));
    this.#dots.hidden = count === 0;
    setText(this.#text, count === 0 ? "" : count > NAMES_MAX ? strings.manyTyping : describe());
    this.#input?.findEditors();
    if (state === "active" && this.for && !this.#input?.element) {
      page.log.errorOnce(invalidAttribute(this, "for", "the ID of an input in the same document or shadow root"));
    }
  }
};

// src/elements.ts
function configure(options) {
  page.configure(options);
}
var ELEMENTS = {
  "presence-avatars": PresenceAvatarsElement,
  "presence-cursors": PresenceCursorsElement,
  "presence-status": PresenceStatusElement,
  "presence-typing": PresenceTypingElement
};
for (const [name, element] of Object.entries(ELEMENTS)) {
  if (globalThis.customElements && !customElements.get(name)) {
    customElements.define(name, element);
  }
}
export {
  configure
};
