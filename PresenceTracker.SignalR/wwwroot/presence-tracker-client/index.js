// src/common/refused-error.ts
var HUB_EXCEPTION = /(\w*)HubException: (.*)$/s;
var RefusedError = class RefusedError extends Error {
  name = "RefusedError";
  /** The stable error code. It can be undefined if your own hub method or filter threw the error. */
  code;
  constructor(message, options) {
    super(message, options);
    this.code = options?.code;
  }
  /** Whether the error came from the server, which always names the method in quotes. @internal */
  static isAnswer(error, method) {
    return error instanceof Error && error.message.includes(`'${method}'`);
  }
  /** Whether the hub lacks the method that was called. SignalR sends no code for that. @internal */
  static isMissingMethod(error) {
    return error instanceof RefusedError && error.code === "InvalidRequest" && error.message.includes("Method does not exist");
  }
  /** For a `catch` block that handles only some of the server's rejections. @internal */
  static rethrowUnless(error, isExpected) {
    if (!(error instanceof RefusedError && isExpected(error))) {
      throw error;
    }
  }
  /** Finds which of the requested keys was rejected: the longest one in the message, as an ordinary word can be a key too. @internal */
  namedOf(keys) {
    const named = [...keys].filter((key) => this.message.includes(key) && asWord(key).test(this.message));
    return named.sort((one, other) => other.length - one.length)[0];
  }
  /** @internal */
  static fromNotice({ code, reason }) {
    return new RefusedError(reason, { code });
  }
  /** Converts SignalR's error. `sent` is the server's code: empty if its HubException has none, undefined for other errors. @internal */
  static from(error) {
    const text = error instanceof Error ? error.message : String(error);
    const [, sent, message = text] = HUB_EXCEPTION.exec(text) ?? [];
    const code = sent || (text.startsWith("Failed to invoke") ? "InvalidRequest" : sent === void 0 ? "InternalError" : void 0);
    return new RefusedError(message, { cause: error, code });
  }
};
var asWord = (text) => new RegExp(`(^|[^\\p{L}\\p{M}\\p{N}_])${text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")}(?![\\p{L}\\p{M}\\p{N}_])`, "u");

// src/common/awaited.ts
function notAwaited(value, kind) {
  const code = kind === "meta" ? "InvalidMeta" : "InvalidPayload";
  return value instanceof Promise ? new RefusedError(`The ${kind} is a promise. Add await, and pass its result.`, { code }) : void 0;
}

// src/common/coalesce.ts
function coalesce(action, schedule = (run) => queueMicrotask(run)) {
  let isScheduled = false;
  return () => {
    if (!isScheduled) {
      isScheduled = true;
      schedule(() => {
        isScheduled = false;
        action();
      });
    }
  };
}

// src/common/connection-lost-error.ts
var ConnectionLostError = class extends Error {
  name = "ConnectionLostError";
};

// src/common/deadline.ts
var TIMER_MAX_MS = 2 ** 31 - 1;
function onDeadline(milliseconds, signal, action) {
  const cancel = () => {
    clearTimeout(timer);
    signal?.removeEventListener("abort", expire);
  };
  const expire = () => {
    cancel();
    action();
  };
  const timer = milliseconds === Infinity ? void 0 : setTimeout(expire, milliseconds);
  signal?.addEventListener("abort", expire);
  return cancel;
}
function withDeadline(milliseconds, signal, work) {
  return new Promise((resolve, reject) => {
    const cancel = onDeadline(milliseconds, signal, () => resolve(void 0));
    void work.then(resolve, reject).then(cancel);
  });
}

// src/common/listeners.ts
var passiveCallbacks = /* @__PURE__ */ new WeakSet();
function passive(callback) {
  passiveCallbacks.add(callback);
  return callback;
}
var Listeners = class {
  #owner;
  #log;
  #names;
  #entries = /* @__PURE__ */ new Set();
  #unsetters = /* @__PURE__ */ new Map();
  /**
   * @param owner The `this` of the callbacks.
   * @param names The valid events. Omit it to allow any.
   */
  constructor(owner, log, names) {
    this.#owner = owner;
    this.#log = log;
    this.#names = names;
  }
  get isEmpty() {
    return this.#entries.size === 0;
  }
  /** Whether the application listens to any of these events. */
  observes(...events) {
    return [...this.#entries].some(({ event, callback }) => events.includes(event) && !passiveCallbacks.has(callback));
  }
  /** Returns a function that removes the callback. */
  add(event, callback) {
    if (this.#names && !this.#names.includes(event)) {
      throw new TypeError(`Unknown event '${String(event)}'. Expected one of: ${this.#names.join(", ")}.`);
    }
    const entry = { event, callback };
    this.#entries.add(entry);
    return () => void this.#entries.delete(entry);
  }
  /** Replaces the callback of the previous `set`, and keeps those of `add`. */
  set(event, callback) {
    this.#unsetters.get(event)?.();
    this.#unsetters.set(event, this.add(event, callback));
  }
  emit(event, ...args) {
    for (const entry of [...this.#entries].filter((candidate) => candidate.event === event)) {
      if (this.#entries.has(entry)) {
        this.#log.guard(() => entry.callback.apply(this.#owner, args));
      }
    }
  }
};

// src/common/log.ts
var REMEMBERED_MAX = 1e3;
var Log = class {
  #logger;
  #written = /* @__PURE__ */ new Set();
  constructor(logger) {
    const missing = logger && ["debug", "warn", "error"].find((level) => typeof logger[level] !== "function");
    if (missing) {
      throw new TypeError(`The logger has no ${missing} method. Expected an object with debug, warn and error, such as console.`);
    }
    this.#logger = logger;
  }
  debug(message) {
    this.#write(() => this.#logger?.debug(`PresenceTracker: ${message}`));
  }
  error = (error) => this.#write(() => (this.#logger ?? console).error(error));
  errorOnce(error) {
    if (this.#isNew(error.message)) {
      this.error(error);
    }
  }
  /** Logs an error, if there is one. The first of each subject and code is a warning, unless the application receives it too. */
  failure(subject, error, { isObserved }) {
    if (!error) {
      return;
    }
    const summary = `${subject} failed${error.code ? ` (${String(error.code)})` : ""}`;
    const message = `${summary}: ${error.message.replace(/(access_token=)[^&\s'"]+/g, "$1...")}`;
    if (!isObserved && this.#isNew(summary)) {
      this.#write(() => (this.#logger ?? console).warn(`PresenceTracker: ${message}`));
    } else {
      this.debug(message);
    }
  }
  /** Calls the application's code and logs its errors. SignalR would swallow them, and a rejected promise would end Node.js. */
  guard(callback) {
    try {
      Promise.resolve(callback()).catch(this.error);
    } catch (error) {
      this.error(error);
    }
  }
  #isNew(text) {
    if (this.#written.size === REMEMBERED_MAX) {
      this.#written.clear();
    }
    return this.#written.size < this.#written.add(text).size;
  }
  #write(write) {
    try {
      write();
    } catch (error) {
      console.error(error);
    }
  }
};

// src/common/names.ts
var NAME_BYTES_MAX = { key: 256, topic: 512 };
var PART_NAMES_MAX = 1e3;
var PART_BYTES_MAX = 15e3;
var RESERVED_KEY = "__proto__";
var byteLength = (text) => new TextEncoder().encode(text).length;
var isValidName = (kind, name) => typeof name === "string" && name !== "" && !/\p{Surrogate}/u.test(name) && byteLength(name) <= NAME_BYTES_MAX[kind];
function splitNames(names, previous = [[]]) {
  const unplaced = new Set(names);
  const parts = previous.map((part) => part.filter((name) => unplaced.delete(name)));
  const sizes = parts.map((part) => part.reduce((sum, name) => sum + sizeOf(name), 0));
  let index = 0;
  for (const name of unplaced) {
    const size = sizeOf(name);
    while (sizes[index] && (sizes[index] + size > PART_BYTES_MAX || parts[index].length === PART_NAMES_MAX)) {
      index++;
    }
    (parts[index] ??= []).push(name);
    sizes[index] = (sizes[index] ?? 0) + size;
  }
  return parts;
}
var sizeOf = (name) => byteLength(JSON.stringify([name]));

// src/common/options.ts
function describeUnknown(others, expected) {
  const [name] = Object.keys(others);
  return name === void 0 ? void 0 : `Unknown option ${JSON.stringify(name)}. Expected ${expected}.`;
}
function logUnknown(log, others, expected) {
  const problem = describeUnknown(others, expected);
  if (problem) {
    log.errorOnce(new RefusedError(problem, { code: "InvalidRequest" }));
  }
}

// src/common/view-limits.ts
var PAGE_LIMIT_MAX = 500;
var PREVIEW_MAX = 10;

// src/connections/credentials-check.ts
var TIMEOUT_MS = 2e3;
var PAUSE_MS = 5e3;
var REJECTED = "The server rejected the connection with HTTP 401. Sign in, or send a valid token.";
var failedSockets = /* @__PURE__ */ new WeakMap();
var isUnauthorized = (error) => error.message.includes("Status code '401'");
var CredentialsCheck = class {
  #pausedUntil = -Infinity;
  /** A check delays the next attempt, so a client that can still return within the leave grace makes none without a reason. */
  connectionLost({ isForToken }) {
    this.#pausedUntil = isForToken ? -Infinity : performance.now() + PAUSE_MS;
  }
  /** Resolves with the error to report for a failed attempt. Returns undefined if no check is due. */
  start(hub, cause, phase) {
    const request = failedSockets.get(hub);
    failedSockets.delete(hub);
    const isDue = request && !/[?&]id=/.test(request.url) && !phase.aborted && performance.now() >= this.#pausedUntil;
    return isDue ? this.#check(request, cause, phase) : void 0;
  }
  async #check(request, cause, phase) {
    const call = new AbortController();
    const status = await withDeadline(TIMEOUT_MS, phase, statusOf(request, call.signal)).catch(() => void 0);
    call.abort();
    if (status === 401) {
      return new RefusedError(REJECTED, { cause, code: "Unauthenticated" });
    }
    this.#pausedUntil = performance.now() + PAUSE_MS;
    return cause;
  }
};
async function statusOf({ url, headers }, signal) {
  const target = url.replace(/^ws/, "http");
  const send = (added) => fetch(target, { method: "HEAD", headers: { ...added, ...headers }, credentials: "include", redirect: "manual", signal });
  const token = /[?&]access_token=([^&#]+)/.exec(url)?.[1];
  return (await (token ? send({ Authorization: `Bearer ${decodeURIComponent(token)}` }).catch(() => send()) : send())).status;
}

// src/common/well-formed.ts
var wellFormed = (text) => typeof text === "string" ? text.replace(/\p{Surrogate}/gu, "\uFFFD") : text;
var wellFormedJson = (json) => json.replace(/\\(?:(ud[89a-f]..)|.)/g, (escape, half) => half ? "\uFFFD" : escape);

// src/connections/session.ts
var CALL_BYTES_MAX = 32e3;
var REPLY_TIMEOUT_MS = 35e3;
var PROBE_METHOD = "presence.probe";
var probe = (hub) => hub.invoke(PROBE_METHOD).then(() => true, (error) => RefusedError.isAnswer(error, PROBE_METHOD));
var asError = (error) => error instanceof Error ? error : new Error(String(error));
var isOpen = (hub) => hub.state === "Connected";
var Session = class {
  startedAt = performance.now();
  /** Aborted when the connection ends. */
  ended;
  /** Whether the hub has accepted `EnablePresenceNotices`. Hubs that only offer some of our methods do not. */
  isStandardHub = false;
  /** Whether any call has succeeded. If none has, a connection that ends early may have been rejected by the server. */
  hasAcceptedCall = false;
  hub;
  /** Whether the application can use the connection for its own calls. */
  isShared;
  /** Called when the last pending call has its reply. */
  onIdle = () => {
  };
  /** Called when the server has accepted a join. */
  onJoined = () => {
  };
  #drop;
  // The reject functions of the calls that have no reply yet, oldest first.
  #pending = /* @__PURE__ */ new Set();
  #replyTimer;
  /** @param drop Ends the connection because it has failed, or a newer login has replaced it. */
  constructor(hub, isShared, ended, drop) {
    this.hub = hub;
    this.isShared = isShared;
    this.ended = ended;
    this.#drop = drop;
    ended.addEventListener("abort", () => {
      clearTimeout(this.#replyTimer);
      queueMicrotask(() => this.#pending.forEach((reject) => reject(new Error("The connection has ended."))));
    });
  }
  get pendingCalls() {
    return this.#pending.size;
  }
  get isIdle() {
    return this.#pending.size === 0;
  }
  /** Calls a hub method. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the session has ended. */
  async invoke(method, ...args) {
    const originalJson = JSON.stringify(args);
    const json = wellFormedJson(originalJson);
    const bytes = byteLength(json);
    if (bytes > CALL_BYTES_MAX) {
      throw new RefusedError(`The call has ${bytes} bytes. Allowed: at most ${CALL_BYTES_MAX}.`, { code: "TooLarge" });
    }
    if (this.ended.aborted) {
      throw new ConnectionLostError("The client is not connected.");
    }
    try {
      const result = await this.#send(method, json === originalJson ? args : JSON.parse(json));
      this.hasAcceptedCall = true;
      return result;
    } catch (error) {
      if (!this.ended.aborted) {
        const refusal = RefusedError.from(error);
        if (isOpen(this.hub) && RefusedError.isAnswer(error, method) && refusal.code !== "Superseded") {
          if (refusal.code === "Replaced") {
            this.#drop(refusal);
          }
          throw refusal;
        }
        this.#drop(asError(error));
      }
      throw new ConnectionLostError("The connection was lost before the server responded.", { cause: error });
    }
  }
  #send(method, args) {
    return new Promise((resolve, reject) => {
      if (this.#pending.add(reject).size === 1) {
        this.#restartReplyTimer();
      }
      void this.hub.invoke(method, ...args).then(resolve, reject).then(() => {
        const [oldest] = this.#pending;
        this.#pending.delete(reject);
        if (oldest === reject) {
          this.#restartReplyTimer();
        }
        if (this.isIdle) {
          this.onIdle();
        }
      });
    });
  }
  /** Times only the oldest call, because others may wait for it. Its outcome is unknown after a timeout, so the session ends. */
  #restartReplyTimer() {
    clearTimeout(this.#replyTimer);
    const [oldest] = this.#pending;
    const afterHalf = (action) => {
      if (oldest && this.#pending.has(oldest) && !this.ended.aborted) {
        this.#replyTimer = setTimeout(action, REPLY_TIMEOUT_MS / 2);
      }
    };
    const message = `The server did not respond to a call within ${REPLY_TIMEOUT_MS / 1e3} seconds.`;
    const resume = () => afterHalf(() => this.#drop(new Error(message)));
    afterHalf(this.isShared ? () => void probe(this.hub).then(resume) : resume);
  }
};

// src/connections/socket-guard.ts
var CONNECT_TIMEOUT_MS = 15e3;
var SOCKET_CONNECTING = 0;
var guardSocket = (Socket, { getSignal, isHandshakeNext, attempted, created }) => new Proxy(Socket, {
  construct(_, args) {
    const socket = new Socket(...args);
    const headers = { ...args[2]?.headers };
    let pending = { url: String(args[0]), headers };
    const cancel = onDeadline(CONNECT_TIMEOUT_MS, getSignal?.(), () => {
      pending = void 0;
      if (socket.readyState === SOCKET_CONNECTING) {
        socket.close();
        socket.onclose?.({ type: "close" });
      }
    });
    attempted?.(void 0);
    void Promise.resolve().then(() => {
      socket.addEventListener?.("error", () => attempted?.(pending));
      created?.(socket);
      afterAttempt(socket, () => {
        pending = void 0;
        cancel();
      });
      if (isHandshakeNext?.()) {
        ignoreMessagesBeforeHandshake(socket);
      }
    });
    return socket;
  }
});
function afterAttempt(socket, action) {
  for (const name of ["onopen", "onclose"]) {
    const handler = socket[name];
    socket[name] = (event) => {
      action();
      handler?.(event);
    };
  }
}
function ignoreMessagesBeforeHandshake(socket) {
  const { onmessage, send } = socket;
  socket.onmessage = () => {
  };
  socket.send = (data) => {
    Object.assign(socket, { onmessage, send }).send(data);
  };
}

// src/connections/socket-traffic.ts
var SOCKET_OPEN = 1;
var latestSockets = /* @__PURE__ */ new WeakMap();
function observeSocket(hub, socket) {
  const traffic = { socket, messages: 0 };
  latestSockets.set(hub, traffic);
  const { onmessage } = socket;
  socket.onmessage = (event) => {
    traffic.messages++;
    onmessage?.call(socket, event);
  };
}
function countReceived(hub) {
  const traffic = latestSockets.get(hub);
  return traffic?.socket.readyState === SOCKET_OPEN ? traffic.messages : void 0;
}

// src/connections/signalr-internals.ts
var originalOptions = /* @__PURE__ */ new WeakMap();
var innerConnectionOf = (hub) => hub.connection ?? {};
function findField(fields, matches) {
  const found = Object.entries(fields).filter(([, value]) => matches(value));
  return found.length === 1 ? found[0][0] : void 0;
}
function socketOption(guard) {
  const isNode = globalThis.process?.release?.name === "node";
  return isNode || !globalThis.WebSocket ? void 0 : { WebSocket: guardSocket(WebSocket, guard) };
}
function interceptWaits(hub, log, getSignal, wrapTokenCallback) {
  const connection = innerConnectionOf(hub);
  const field = findField(connection, (value) => typeof value?.withCredentials === "boolean" && "logMessageContent" in value);
  if (field === void 0) {
    const problem = "This version of SignalR is not supported, so tokens are not renewed and connection attempts have no timeout.";
    log.failure("Reading the connection's options", hub.baseUrl ? new Error(problem) : void 0, { isObserved: false });
    return;
  }
  const original = originalOptions.get(hub) ?? connection[field];
  const options = connection[field] = { ...original };
  originalOptions.set(hub, original);
  if (typeof options.accessTokenFactory === "function" && wrapTokenCallback) {
    options.accessTokenFactory = wrapTokenCallback(options.accessTokenFactory);
  }
  options.WebSocket &&= guardSocket(options.WebSocket, {
    getSignal,
    isHandshakeNext: () => !isOpen(hub),
    attempted: (failed) => void failedSockets.set(hub, failed),
    created: (socket) => observeSocket(hub, socket)
  });
}
function countPendingCalls(hub) {
  const plainObjects = Object.values(hub).filter((field) => field?.constructor === Object);
  return plainObjects.flatMap(Object.keys).filter((id) => /^\d+$/.test(id)).length;
}
var hasPendingCalls = (hub) => countPendingCalls(hub) > 0;

// src/connections/connect-timeout.ts
var withConnectTimeout = (options = {}) => {
  const socket = typeof document === "undefined" ? void 0 : socketOption({});
  return socket ? { ...socket, timeout: CONNECT_TIMEOUT_MS, ...options } : options;
};

// src/connections/error-policy.ts
var CODES = [
  ["temporary", ["RateLimited", "SlowConsumer", "Overloaded", "Unavailable", "Timeout", "InternalError"]],
  ["unauthorized", ["Forbidden", void 0]],
  ["unauthenticated", ["Unauthenticated", "TokenExpired"]],
  ["final", ["InvalidRequest", "InvalidMeta", "InvalidPayload", "TooLarge", "ReservedName", "AlreadyJoined"]]
];
var policyOf = (error) => CODES.find(([, codes]) => codes.includes(error.code))?.[0] ?? "denied";
var isAboutCredentials = (error) => ["unauthorized", "unauthenticated"].includes(policyOf(error));

// src/connections/load-signalr.ts
var loadSignalR = async () => globalThis.signalR ?? import("@microsoft/signalr").catch((cause) => {
  throw new Error("Failed to load SignalR. Install @microsoft/signalr, or add a script tag for signalr.min.js.", { cause });
});

// src/connections/retry-delay.ts
var FIRST_MAX_MS = 500;
var MAX_MS = 1e4;
var retryDelay = (attempt, random) => random * Math.min(MAX_MS, FIRST_MAX_MS * 2 ** attempt);

// src/connections/token-source.ts
var TIMEOUT_MS2 = 15e3;
var callTokenCallback = async (callback, signal) => String(await (callback && Reflect.apply(callback, void 0, signal ? [signal] : [])) || "");
var TokenSource = class {
  #callback;
  #waiting = /* @__PURE__ */ new Set();
  #late;
  // Incremented when the calls in progress become too old to serve other requests.
  #generation = 0;
  constructor(callback) {
    this.#callback = callback;
  }
  /** The user or their permissions may have changed. */
  discardLateTokens() {
    this.#generation++;
    this.#late = void 0;
  }
  /** @param ended Aborted when the token is no longer needed. */
  fetch(ended) {
    const late = this.#late;
    this.#late = void 0;
    if (late && Date.now() - late.arrivedAt < TIMEOUT_MS2) {
      return Promise.resolve(late.token);
    }
    return new Promise((resolve, reject) => {
      const [call, generation] = [new AbortController(), this.#generation];
      const finish = (settle) => {
        cancel();
        this.#waiting.delete(acceptLate);
        settle();
      };
      const acceptLate = (token) => {
        finish(() => resolve(token));
        call.abort();
      };
      const cancel = onDeadline(TIMEOUT_MS2, ended, () => {
        const limit = ended.aborted ? "before the connection was closed" : `within ${TIMEOUT_MS2 / 1e3} seconds`;
        finish(() => reject(new Error(`The token callback did not return ${limit}.`)));
        call.abort();
      });
      const returned = (token) => {
        if (!call.signal.aborted) {
          this.discardLateTokens();
          finish(() => resolve(token));
        } else if (token && generation === this.#generation && !ended.aborted) {
          this.#useLate(token);
        }
      };
      this.#waiting.add(acceptLate);
      callTokenCallback(this.#callback, call.signal).then(returned, (error) => finish(() => reject(error)));
    });
  }
  #useLate(token) {
    this.#generation++;
    this.#late = this.#waiting.size === 0 ? { token, arrivedAt: Date.now() } : void 0;
    this.#waiting.forEach((accept) => accept(token));
  }
};

// src/common/unproxied.ts
var Unproxied = class {
  /** @internal */
  get [Symbol.toStringTag]() {
    return this.constructor.name;
  }
};

// src/subscriptions/list-too-large-error.ts
var LOSSES_OF_FIRST_CALL_MAX = 6;
var ListTooLargeError = class extends RefusedError {
  retryAfterMs;
  /** Whether a first join or watch keeps waiting for the retry. Any other rejection ends it. */
  isTentative;
  constructor(topic, losses, retryAfterMs) {
    super(
      `The list of '${topic}' is too large for this connection, which was lost ${losses} times while loading it. Join without the list, and use a view such as watchPage.`,
      { code: "TooLarge" }
    );
    this.retryAfterMs = retryAfterMs;
    this.isTentative = losses < LOSSES_OF_FIRST_CALL_MAX;
  }
};

// src/subscriptions/topic-request.ts
var TopicRequest = class {
  /** Whether the client is to be listed in the topic. */
  isPresent;
  /** Undefined for a request that does not need the list. */
  feed;
  /** True for React hooks. They have no promise that could be rejected, so their request is retried, and never reverts its meta. */
  isDeclarative;
  observer;
  /** The key (user ID) and meta (user data) to be listed with. Undefined leaves the choice to other requests, and then to the server. */
  key;
  metaJson;
  wantsMessages = false;
  status = "pending";
  error;
  /** Whether the observer has received a list. */
  hasData = false;
  /** Whether the server has confirmed that it sends the topic's messages. */
  isSubscribed = false;
  /** Why the request was removed from its topic; undefined until then. */
  closedBy;
  /** Whether a hub call is in flight for this request. */
  isSending = false;
  #callers = [];
  #sentMetaJson;
  // What a rejected update reverts to. Undefined until the server first accepts the request.
  #lastAccepted;
  // The topic's messages. `interrupted` means that some may have been missed, and that the observer has not been notified yet.
  #delivery = "notStarted";
  constructor({ isPresent, feed, isDeclarative }, observer) {
    this.isPresent = isPresent;
    this.feed = feed;
    this.isDeclarative = isDeclarative;
    this.observer = observer;
  }
  get wasAccepted() {
    return this.#lastAccepted !== void 0;
  }
  get hasUnacceptedCallers() {
    return this.#callers.some((caller) => caller.stage !== "accepted");
  }
  get hasAcceptedCallers() {
    return this.#callers.some((caller) => caller.stage === "accepted");
  }
  /** Resolves with the ref of the presence, when the server has accepted the request as it is now. */
  whenAccepted() {
    return new Promise((resolve, reject) => this.#callers.push({ resolve, reject, stage: "unsent", ref: "" }));
  }
  /** Marks the current meta and callers as those that the next reply applies to. */
  beginCall() {
    this.isSending = true;
    this.#sentMetaJson = this.metaJson;
    this.#callers.filter((caller) => caller.stage === "unsent").forEach((caller) => caller.stage = "sent");
  }
  acceptCall(ref) {
    this.#lastAccepted = { metaJson: this.#sentMetaJson };
    this.#callers.filter((caller) => caller.stage === "sent").forEach((caller) => Object.assign(caller, { stage: "accepted", ref }));
  }
  /** For a watch whose data the server is already sending. */
  acceptWithoutCall() {
    this.#lastAccepted = { metaJson: this.metaJson };
    this.#callers.forEach((caller) => caller.stage = "accepted");
  }
  /** Settles the callers that `close` has left to this call. `error` is why the call failed, if it did. */
  endCall(error) {
    this.isSending = false;
    if (this.closedBy) {
      this.resolveAcceptedCallers();
      this.#callers.splice(0).forEach((caller) => caller.reject(error ?? this.closedBy));
    }
  }
  /** Returns true if the request is closed or a caller has received the error. Otherwise the topic must retry the call. */
  tryReject(error, { isUpdate }) {
    if (this.closedBy || this.isDeclarative || error instanceof ListTooLargeError && error.isTentative && !this.#lastAccepted) {
      return this.closedBy !== void 0;
    }
    if (!this.#lastAccepted) {
      this.fail(error);
      return true;
    }
    if (!isUpdate && policyOf(error) === "temporary") {
      return false;
    }
    const rejected = this.#removeCallers((caller) => caller.stage === "sent");
    rejected.forEach((caller) => caller.reject(error));
    if (!this.hasUnacceptedCallers) {
      this.metaJson = this.#lastAccepted.metaJson;
    }
    return rejected.length > 0;
  }
  resolveAcceptedCallers() {
    this.#removeCallers((caller) => caller.stage === "accepted").forEach((caller) => caller.resolve(caller.ref));
  }
  /** Ends the request for good. Settles the callers, except those of a call in flight, which get its result. */
  close(reason) {
    this.closedBy = reason;
    this.hasData = false;
    this.resolveAcceptedCallers();
    this.#removeCallers((caller) => !this.isSending || caller.stage === "unsent").forEach((caller) => caller.reject(reason));
  }
  fail(error) {
    this.close(error);
    this.setStatus("failed", error);
  }
  setStatus(status, error) {
    if (status !== this.status || error !== this.error) {
      this.status = status;
      this.error = error;
      this.observer.statusChanged();
    }
  }
  deliver(message) {
    this.#delivery = this.#delivery === "notStarted" ? "flowing" : this.#delivery;
    this.observer.message(message);
  }
  markGap() {
    this.#delivery = "interrupted";
  }
  /** Notifies the observer of a gap that has ended. */
  reportGap() {
    this.observer.messagesMissed();
    if (this.isSubscribed) {
      this.observer.subscribed?.();
    }
  }
  /**
   * Notes a gap if the server has stopped sending messages (`isListening`), or an error keeps it from starting. Reports the gap once they
   * flow again and the join or watch is in effect (`isServed`), so that the application can fetch all that it has missed.
   */
  trackDelivery({ isListening, isServed }) {
    const [before, wasSubscribed] = [this.#delivery, this.isSubscribed];
    this.isSubscribed = this.wantsMessages && !this.closedBy && isListening && isServed;
    if (!this.wantsMessages || this.closedBy) {
      this.#delivery = "notStarted";
    } else if (!isListening && (before === "flowing" || this.error)) {
      this.#delivery = "interrupted";
    } else if (this.isSubscribed) {
      this.#delivery = "flowing";
      if (before === "interrupted") {
        this.reportGap();
      } else if (!wasSubscribed) {
        this.observer.subscribed?.();
      }
    }
  }
  #removeCallers(matches) {
    const removed = this.#callers.filter(matches);
    this.#callers = this.#callers.filter((caller) => !matches(caller));
    return removed;
  }
};

// src/presence.ts
var EVENTS = ["join", "leave", "update", "sync", "error", "messagesMissed", "status"];
var Presence = class extends Unproxied {
  topic;
  #client;
  #listeners;
  #messageListeners;
  #noEntries = /* @__PURE__ */ Object.create(null);
  // The latest join or watch. `request` holds what this object wants, and `topic` merges the client's requests for it into hub calls.
  // It stays after it has ended, for its status.
  #latest;
  #left = Promise.resolve();
  // Calls the callbacks for the first list, if that has been deferred.
  #deferredReport;
  constructor(client, topic) {
    super();
    this.#client = client;
    this.#listeners = new Listeners(this, client.internalLog, EVENTS);
    this.#messageListeners = new Listeners(this, client.internalLog);
    this.topic = topic;
  }
  /** The presences in the topic, by key. Do not modify it. It is empty until the first state arrives, and after `leave`. */
  get state() {
    const open = this.#open;
    return open?.request.hasData ? open.topic.data.entries : this.#noEntries;
  }
  /** The number of keys in the topic. */
  get count() {
    return this.#open?.request.hasData ? this.#open.topic.data.count : 0;
  }
  /** Whether the list and the messages are up to date. It is `ended` after `leave`, and after the client's `stop`. */
  get status() {
    return this.#latest?.request.status ?? "idle";
  }
  /** Why the status is `retrying` or `failed`. */
  get error() {
    return this.#latest?.request.error;
  }
  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener(event, listener) {
    return this.#listeners.add(event, listener);
  }
  /** Like `on`, but keeps the other listeners for this name. Returns a function that removes the listener. */
  addMessageListener(name, listener) {
    const remove = this.#messageListeners.add(name, listener);
    this.#messageListenersChanged();
    return () => {
      remove();
      this.#messageListenersChanged();
    };
  }
  /** Sets the callback for a meta that joins. `current` is undefined if it is the first meta of its key. */
  onJoin(callback) {
    this.#listeners.set("join", callback);
  }
  /** Sets the callback for a meta that leaves. `current.metas` is empty if it was the last meta of its key. */
  onLeave(callback) {
    this.#listeners.set("leave", callback);
  }
  /** Sets the callback for a changed meta. An update calls neither `onJoin` nor `onLeave`. */
  onUpdate(callback) {
    this.#listeners.set("update", callback);
  }
  /** Sets the callback that runs after each state or diff from the server, even if nothing changed. */
  onSync(callback) {
    this.#listeners.set("sync", callback);
  }
  /**
   * Sets the callback for when the server ends this subscription, or rejects the rejoin after a reconnect. The error has a `code`, such as
   * `Banned`. `state` is not updated meanwhile. While `status` is `retrying`, the client keeps trying to rejoin, with backoff.
   */
  onError(callback) {
    this.#listeners.set("error", callback);
  }
  /**
   * Sets the callback for a gap in the topic's messages: the client read too slowly, or has just rejoined after a reconnect. Messages
   * are arriving again when it is called, so you can fetch the missing ones from your own backend. Requires a callback set with `on`.
   */
  onMessagesMissed(callback) {
    this.#listeners.set("messagesMissed", callback);
  }
  /**
   * Sends a message to all subscribers of the topic, on every server. It is not queued while the client is disconnected; during a rejoin,
   * it waits for the rejoin. Rejects with a `RefusedError` if the server rejects it. By default, you must join before you send.
   * @param name The kind of message, such as `typing`.
   */
  send(name, payload) {
    return this.#client.topics.send(this.topic, name, payload ?? null);
  }
  /**
   * Sets the callback for messages with this name, including your own. Set the first one before `join`: the topic is then subscribed when
   * `join` resolves, so a history that you load after that has no gap.
   */
  on(name, callback) {
    this.#messageListeners.set(name, callback);
    this.#messageListenersChanged();
  }
  list(by) {
    return Object.entries(this.state).map(([key, entry]) => by ? by(key, entry) : entry);
  }
  /**
   * Joins the topic. Waits for a connection if there is none, and then for the first list.
   * @param key Omit it to use the id of the authenticated user.
   * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the join.
   */
  async join(key, meta) {
    return this.#enter("list", { key: key ?? void 0, metaJson: toMetaJson(meta) });
  }
  /** Like `join`, but does not receive the list, so `state` stays empty. Use a view to show some of the users. */
  async track(key, meta) {
    return this.#enter(void 0, { key: key ?? void 0, metaJson: toMetaJson(meta) });
  }
  /** Receives the topic's list without being listed, until you call `leave`. Otherwise the same as `join`. */
  async watch() {
    await this.#enter("list");
  }
  /**
   * Replaces this client's meta with a value, or with the result of a function that receives the latest meta. If the client is
   * disconnected, it rejoins with the new meta.
   * @returns The ref of the presence. Rejects with a `RefusedError` if the server rejects the meta, and keeps the previous one.
   */
  async update(meta) {
    const open = this.#open;
    if (!open?.request.isPresent) {
      const message = `The topic ${this.topic} was not joined. Call join() first.`;
      throw this.error?.code === "Disconnected" ? new RefusedError(message, { code: "NotJoined", cause: this.error }) : new Error(message);
    }
    const { topic, request } = open;
    request.metaJson = toMetaJson(meta instanceof Function ? meta(JSON.parse(request.metaJson)) : meta);
    const accepted = request.whenAccepted();
    topic.put(request);
    return accepted;
  }
  /** Leaves immediately, and calls no more callbacks. If the client is disconnected, the presence ends after the leave grace. */
  leave() {
    if (this.#open) {
      this.#left = this.#open.topic.remove(this.#open.request, new Error(`The topic ${this.topic} was left.`));
    }
    return this.#left;
  }
  get #open() {
    return this.#latest?.request.closedBy ? void 0 : this.#latest;
  }
  /** Starts a join, or a watch if `member` is omitted. Only React hooks (`isDeclarative`) may share the topic's presence with a join. */
  #enter(feed, member) {
    if (this.#open) {
      throw new Error(`The topic ${this.topic} was joined before. Call update() or leave().`);
    }
    const topic = this.#client.topics.getOrAdd(this.topic);
    if (member && topic.requests.some((other) => other.isPresent && !other.isDeclarative)) {
      throw new Error(`This client has another Presence that has joined ${this.topic}. Leave it first.`);
    }
    const request = new TopicRequest(
      { isPresent: member !== void 0, feed, isDeclarative: false },
      {
        synced: (changes) => this.#synced(request, changes),
        statusChanged: () => this.#statusChanged(request),
        message: ({ name, payload, sender }) => this.#inOrder(request, () => this.#messageListeners.emit(name, payload, sender)),
        messagesMissed: () => this.#inOrder(request, () => this.#listeners.emit("messagesMissed", this.topic)),
        interrupted: (error) => this.#inOrder(request, () => this.#listeners.emit("error", error)),
        removed: (error) => this.#listeners.emit("error", error)
      }
    );
    Object.assign(request, member, { wantsMessages: !this.#messageListeners.isEmpty });
    this.#latest = { topic, request };
    const accepted = request.whenAccepted();
    this.#client.reconciler.run(() => {
      topic.put(request);
      request.observer.statusChanged();
    });
    return accepted;
  }
  #statusChanged({ status, error, wasAccepted, closedBy }) {
    const isInterrupted = closedBy !== void 0 || !this.#latest?.topic.serves(this.#latest.request);
    const isObserved = !wasAccepted || this.#listeners.observes("status") || isInterrupted && this.#listeners.observes("error");
    this.#client.internalLog.failure(`The subscription to ${JSON.stringify(this.topic)}`, error, { isObserved });
    this.#listeners.emit("status", status, error);
  }
  #messageListenersChanged() {
    if (this.#open) {
      this.#open.request.wantsMessages = !this.#messageListeners.isEmpty;
      this.#client.reconciler.run();
    }
  }
  #synced(request, changes) {
    const report = () => {
      changes.forEach(([event, ...args]) => this.#inOrder(request, () => this.#listeners.emit(event, ...args)));
      this.#inOrder(request, () => this.#listeners.emit("sync"));
    };
    this.#flush();
    if (request.hasAcceptedCallers) {
      this.#deferredReport = report;
      setTimeout(() => this.#flush());
    } else {
      report();
    }
  }
  /** Emits an event after the deferred ones, unless a callback has left the topic by then. */
  #inOrder(request, emit) {
    this.#flush();
    if (!request.closedBy) {
      emit();
    }
  }
  #flush() {
    const report = this.#deferredReport;
    this.#deferredReport = void 0;
    report?.();
  }
};
function toMetaJson(meta) {
  const mistake = notAwaited(meta, "meta");
  if (mistake) {
    throw mistake;
  }
  const isListed = meta instanceof Object && "phx_ref" in meta;
  const withoutServerFields = { phx_ref: void 0, phx_ref_prev: void 0, phx_since: void 0, phx_node: void 0 };
  return JSON.stringify(isListed ? { ...meta, ...withoutServerFields } : meta ?? {});
}

// src/connections/client-identity.ts
var PARAMETER = "presence_client=";
var lastAttempt = 0;
var addedQueries = /* @__PURE__ */ new WeakMap();
var ClientIdentity = class {
  /** This login's position among the user's logins, from a server that closes the oldest. Sent back so that a reconnect keeps it. */
  place;
  #chosenId;
  #id = "";
  // Whether the next attempt is the first after `start()`. Unlike a retry or reconnect, it may renew a cookie.
  #isStart = false;
  constructor(chosenId) {
    if (chosenId !== void 0 && !(typeof chosenId === "string" && /^[\w-]{16,64}$/.test(chosenId))) {
      throw new TypeError(`Invalid clientId '${chosenId}'. Expected 16 to 64 letters, digits, hyphens or underscores, such as a UUID.`);
    }
    this.#chosenId = chosenId;
  }
  beginLogin() {
    this.#id = this.#chosenId ?? randomId();
    this.place = void 0;
    this.#isStart = true;
  }
  nextAttempt() {
    this.#isStart = false;
    return [this.#id, ++lastAttempt, this.place].filter(Boolean).join(".");
  }
  /** Adds the value to a closed connection's URL, unless that is signed or has an ID. `canMove`: a stopping node may ask it to move. */
  addTo(hub, { canMove }) {
    this.removeFrom(hub);
    if (canChangeUrl(hub) && !hasSignedUrl(hub) && !hub.baseUrl.includes(PARAMETER)) {
      const flags = `${canMove ? "&presence_move=true" : ""}${this.#isStart ? "&presence_start=true" : ""}`;
      const query = `${hub.baseUrl.includes("?") ? "&" : "?"}${PARAMETER}${this.nextAttempt()}${flags}`;
      addedQueries.set(hub, query);
      hub.baseUrl += query;
    }
  }
  /** Restores the URL, so that the application cannot connect with an outdated attempt. */
  removeFrom(hub) {
    if (canChangeUrl(hub)) {
      hub.baseUrl = hub.baseUrl.replace(addedQueries.get(hub) ?? "", "");
    }
  }
};
var hasSignedUrl = (hub) => /[?&][\w-]*(sig|signature|hmac)=/i.test(hub.baseUrl);
var canChangeUrl = (hub) => Boolean(hub.baseUrl) && ["Disconnected", "Reconnecting"].includes(hub.state);
function randomId() {
  const bytes = globalThis.crypto?.getRandomValues(new Uint8Array(16)) ?? new Uint8Array(16).map(() => Math.random() * 256);
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

// src/connections/silence-watch.ts
var TICK_MS = 1e3;
var PROBE_AFTER_SECONDS = 7;
var REPLY_SECONDS = 7;
var BUSY_REPLY_SECONDS = 10;
var DEFAULT_PING_SECONDS = 15;
var SilenceWatch = class {
  #session;
  #observer;
  #timer;
  #received;
  #silentSeconds = 0;
  // The value of #silentSeconds that ends the session. Undefined until the probe is sent.
  #limit;
  constructor(session, observer) {
    this.#session = session;
    this.#observer = observer;
  }
  /** Does nothing unless the client sees the connection's WebSocket. Without the server's pings, a busy hub would look silent. */
  start() {
    const { hub, ended } = this.#session;
    if (countReceived(hub) !== void 0) {
      ended.addEventListener("abort", () => clearTimeout(this.#timer));
      this.#timer = setTimeout(() => this.#tick(), TICK_MS);
    }
  }
  #tick() {
    this.#timer = setTimeout(() => this.#tick(), TICK_MS);
    const received = countReceived(this.#session.hub);
    if (received === void 0 || received !== this.#received) {
      this.#received = received;
      this.#silentSeconds = 0;
      this.#limit = void 0;
      return;
    }
    this.#silentSeconds++;
    if (this.#limit === void 0) {
      this.#probeIfDue();
    } else if (this.#silentSeconds >= this.#limit) {
      this.#observer.drop(new Error(`The server did not respond for ${this.#silentSeconds} seconds.`));
    }
  }
  #probeIfDue() {
    if (this.#silentSeconds < this.#probeAfterSeconds) {
      return;
    }
    if (this.#observer.isDownloading() || this.#hasApplicationCall) {
      return;
    }
    const { hub, isShared, isIdle } = this.#session;
    const mayBeBusy = isShared || !isIdle;
    this.#limit = this.#silentSeconds + (mayBeBusy ? BUSY_REPLY_SECONDS : REPLY_SECONDS);
    void probe(hub);
  }
  /** SignalR requires a timeout of twice the server's ping interval, so a longer timeout means that the pings may be further apart. */
  get #probeAfterSeconds() {
    const pingSeconds = this.#session.hub.serverTimeoutInMilliseconds / 1e3 / 2;
    return PROBE_AFTER_SECONDS + Math.max(0, pingSeconds - DEFAULT_PING_SECONDS);
  }
  get #hasApplicationCall() {
    const { hub, isShared, pendingCalls } = this.#session;
    return isShared && countPendingCalls(hub) > pendingCalls;
  }
};

// src/connections/connection.ts
var STABLE_AFTER_MS = 1e3;
var REJECTION_MS_MAX = 15e3;
var CHECK_TIMEOUT_MS = 4e3;
var BUSY_CHECK_TIMEOUT_MS = 1e4;
var STOP_TIMEOUT_MS = 2e3;
var SLEEP_MIN_MS = 3e4;
var PAGE_EVENTS = ["pagehide", "pageshow", "visibilitychange", "online"];
var Connection = class {
  /** Undefined while disconnected. */
  session;
  isStarted = false;
  #observer;
  #identity;
  #log;
  #askedToMove = /* @__PURE__ */ new WeakSet();
  #credentialsCheck = new CredentialsCheck();
  #hub;
  // The open connection that reported our "place": this login's position among the user's logins, of which a server may close the oldest.
  #loginHub;
  // The second connection of a move: first the next one, and then the previous one.
  #otherHub;
  #buildHub;
  #phase = new AbortController();
  #stopping;
  // Why the current connection is closing: the server's notice, a failure that this client detected, or a new token.
  #closing = {};
  // Explains failures after a sign-out until a connection lasts, because an application's hub accepts the request and then closes.
  #signedOut;
  // Skips the delay before the next connection attempt, if there is one.
  #endWait = () => {
  };
  #attempt = 0;
  // A page in the back/forward cache must not reconnect, or a user who has left would be listed.
  #isPageLeft = false;
  // Uses Date.now(), because performance.now() pauses while most devices sleep.
  #hiddenAt = Infinity;
  constructor(identity, log, observer) {
    this.#identity = identity;
    this.#log = log;
    this.#observer = observer;
  }
  /** Whether the current node is stopping and has asked the client to move, and the client can open a second connection. */
  get isAskedToMove() {
    return this.session !== void 0 && this.#buildHub !== void 0 && this.#askedToMove.has(this.session.hub);
  }
  /** Aborted when the current session, or the current series of connection attempts, ends. */
  get phase() {
    return this.#phase.signal;
  }
  /** Sets the SignalR connection, or a function that builds it at the first attempt. */
  use(hub) {
    if (typeof hub === "function") {
      this.#buildHub = hub;
      return;
    }
    this.#hub = hub;
    this.#handleEventsOf(hub);
  }
  /** Opens a second connection, and waits until its hub responds to calls. The current session is not affected. */
  async openNext() {
    const { phase } = this;
    const hub = await this.#buildHub();
    try {
      if (!phase.aborted) {
        this.#handleEventsOf(this.#otherHub = hub);
        await this.#open(hub);
      }
      if (phase.aborted || !await this.#responds(hub, BUSY_CHECK_TIMEOUT_MS)) {
        throw new Error("The new connection was closed, or did not respond.");
      }
      return hub;
    } catch (error) {
      this.closeOther();
      throw error;
    }
  }
  /** Starts a session on the result of `openNext`. The previous connection stays open until `closeOther` is called. */
  switchTo(next) {
    const previous = this.#hub;
    [this.#hub, this.#otherHub] = [next, void 0];
    const session = this.#beginSession(next);
    this.#otherHub = previous;
    return session;
  }
  /** Closes the connection of a move that is not the current one. */
  closeOther() {
    this.#otherHub?.stop().catch(() => {
    });
    this.#otherHub = void 0;
  }
  start() {
    this.#identity.beginLogin();
    this.isStarted = true;
    this.#signedOut = void 0;
    this.#isPageLeft = false;
    PAGE_EVENTS.forEach((event) => globalThis.addEventListener?.(event, this.#pageChanged));
    void this.#connect(this.phase);
  }
  stop() {
    this.isStarted = false;
    PAGE_EVENTS.forEach((event) => globalThis.removeEventListener?.(event, this.#pageChanged));
    this.#stopping ??= withDeadline(STOP_TIMEOUT_MS, void 0, Promise.resolve(this.#hub?.stop())).finally(() => this.#stopping = void 0);
    this.#endPhase();
    return this.#stopping;
  }
  /** Skips the backoff or, if connected, checks that the server still responds. */
  connectNow() {
    this.#skipBackoff();
    const { session } = this;
    if (session) {
      const timeout = !session.isIdle || this.#mayRunApplicationCall ? BUSY_CHECK_TIMEOUT_MS : CHECK_TIMEOUT_MS;
      void this.#responds(session.hub, timeout).then((isAlive) => isAlive || session.ended.aborted || this.drop());
    }
  }
  /** Replaces the connection, so that the server authenticates the client again. */
  reconnectForToken() {
    this.#closing.isForToken = true;
    this.drop();
  }
  /** Calls a hub method once. Rejects with a `ConnectionLostError` or a `RefusedError`. */
  invoke(method, ...args) {
    return this.session?.invoke(method, ...args) ?? Promise.reject(new ConnectionLostError("The client is not connected."));
  }
  /** Ends the session now. Unless it was replaced, the client reconnects when SignalR reports that the connection has closed. */
  drop(cause) {
    if (cause instanceof RefusedError && cause.code === "Replaced") {
      this.#observer.replaced(cause);
      return;
    }
    this.#endPhase();
    if (this.#hub && isOpen(this.#hub)) {
      Object.assign(this.#closing, { cause });
      void this.#hub.stop();
    }
  }
  #handleEventsOf(hub) {
    const ifCurrent = (handler) => (...args) => void (hub === this.#hub && handler(...args));
    const events = {
      on: (name, handler) => hub.on(name, ifCurrent(handler)),
      onPrevious: (name, handler) => hub.on(name, (...args) => void (hub === this.#otherHub && handler(...args)))
    };
    events.on("presence_closing", (notice) => {
      this.#closing = { notice, isForToken: notice.code === "TokenExpired" };
      if (notice.code === "Replaced" && this.isStarted && !this.#stopping) {
        this.drop(RefusedError.fromNotice(notice));
      }
    });
    hub.on("presence_login", (place) => {
      if (!this.#stopping) {
        [this.#identity.place, this.#loginHub] = [place, hub];
      }
    });
    hub.on("presence_move", () => {
      this.#askedToMove.add(hub);
      this.#observer.askedToMove();
    });
    hub.onreconnecting((error) => {
      if (this.isStarted) {
        this.#identity.addTo(hub, { canMove: false });
      }
      this.#lost(error, { isClosed: false });
    });
    hub.onreconnected(() => this.#connected(hub));
    hub.onclose(ifCurrent((error) => {
      this.#identity.removeFrom(hub);
      this.#lost(error, { isClosed: true });
    }));
    this.#observer.hubCreated(events);
  }
  #open(hub) {
    this.#askedToMove.delete(hub);
    this.#identity.addTo(hub, { canMove: this.#buildHub !== void 0 });
    return hub.start();
  }
  #responds(hub, timeoutMs) {
    return withDeadline(timeoutMs, this.phase, probe(hub));
  }
  /** Disconnects on leaving the page. Reconnects or checks when it or the network is back. An arrow function, so it can be removed. */
  #pageChanged = ({ type }) => {
    if (type === "pagehide") {
      this.#isPageLeft = true;
      void this.#hub?.stop();
    } else if (type === "pageshow") {
      this.#isPageLeft = false;
      this.#skipBackoff();
    } else if (type === "visibilitychange" && document.visibilityState !== "visible") {
      this.#hiddenAt = Date.now();
    } else if (type === "online" || Date.now() - this.#hiddenAt > SLEEP_MIN_MS || !this.#mayRunApplicationCall) {
      this.connectNow();
    } else {
      this.#skipBackoff();
    }
  };
  #skipBackoff() {
    this.#attempt = 0;
    this.#endWait();
  }
  /** Whether a call of the application may be running on a hub that it shares with us. Our check would wait behind that call. */
  get #mayRunApplicationCall() {
    return this.session?.isShared === true && hasPendingCalls(this.session.hub);
  }
  #connected(hub, { wasOpen = false } = {}) {
    if (isOpen(hub)) {
      if (wasOpen || hasSignedUrl(hub)) {
        hub.invoke("IdentifyPresenceClient", this.#identity.nextAttempt()).catch(() => {
        });
      }
      this.#beginSession(hub);
    }
  }
  #beginSession(hub) {
    this.#endPhase();
    this.#closing = {};
    const session = this.session = new Session(hub, this.#buildHub === void 0, this.phase, (cause) => this.drop(cause));
    new SilenceWatch(session, { isDownloading: () => this.#observer.isDownloading(), drop: (cause) => this.drop(cause) }).start();
    session.onJoined = () => this.#identity.place = hub === this.#loginHub ? this.#identity.place : void 0;
    session.invoke("EnablePresenceNotices").then(() => session.isStandardHub = true, () => {
    });
    session.invoke("EnableConcurrentPresenceCalls").catch(() => {
    });
    this.#observer.sessionStarted(session);
    return session;
  }
  /** @param isClosed Whether SignalR has stopped reconnecting by itself. */
  #lost(reported, { isClosed }) {
    const { notice, isForToken = false } = this.#closing;
    const cause = reported ?? this.#closing.cause;
    this.#closing = {};
    this.#loginHub = void 0;
    if (this.#stopping) {
      return;
    }
    const phase = this.#endPhase();
    if (!this.isStarted || phase.aborted) {
      return;
    }
    if (notice) {
      this.#signedOut = notice.code === "Unauthenticated" ? notice : void 0;
    }
    this.#credentialsCheck.connectionLost({ isForToken });
    if (isClosed) {
      void this.#connectLater(phase, isForToken && this.#attempt === 0 ? 0 : Math.random());
    }
    if (!this.#isPageLeft) {
      const error = notice ? new RefusedError(cause?.message ?? notice.reason, { cause, code: notice.code }) : this.#explain(cause);
      this.#observer.failed(error, isForToken);
    }
  }
  #explain(cause) {
    const reason = this.#signedOut?.reason ?? (cause && isUnauthorized(cause) ? cause.message : void 0);
    return reason === void 0 ? cause : new RefusedError(reason, { cause, code: "Unauthenticated" });
  }
  /** Returns the signal of the next phase, which is already aborted if a listener has stopped the client. */
  #endPhase() {
    const { session } = this;
    this.session = void 0;
    this.#phase.abort();
    this.closeOther();
    const { signal } = this.#phase = new AbortController();
    if (session) {
      const lasted = performance.now() - session.startedAt;
      if (lasted > (session.hasAcceptedCall ? STABLE_AFTER_MS : REJECTION_MS_MAX)) {
        this.#signedOut = void 0;
      }
      if (lasted > STABLE_AFTER_MS) {
        this.#attempt = 0;
      }
      this.#observer.sessionEnded();
    }
    return signal;
  }
  /** @param jitter The fraction of the backoff to wait for. */
  async #connectLater(phase, jitter) {
    do {
      const delay = this.#isPageLeft ? Infinity : retryDelay(this.#attempt++, jitter);
      await withDeadline(delay, phase, new Promise((resolve) => this.#endWait = resolve));
    } while (this.#isPageLeft && !phase.aborted);
    await void 0;
    await this.#connect(phase);
  }
  async #connect(phase) {
    try {
      if (this.#stopping) {
        await this.#stopping;
      }
      const hub = this.#hub ?? await this.#buildHub();
      if (phase.aborted) {
        return;
      }
      if (!this.#hub) {
        this.use(hub);
      }
      const wasOpen = isOpen(hub);
      await (wasOpen ? void 0 : this.#open(hub));
      if (!phase.aborted) {
        this.#connected(hub, { wasOpen });
      }
    } catch (error) {
      if (!this.#hub) {
        this.#log.errorOnce(asError(error));
      }
      const check = this.#hub && !this.#isPageLeft && this.#credentialsCheck.start(this.#hub, asError(error), phase);
      const cause = check ? await check : asError(error);
      if (!phase.aborted && !this.#isPageLeft) {
        this.#observer.failed(this.#explain(cause), false);
      }
      if (!phase.aborted) {
        void this.#connectLater(phase, Math.random());
      }
    }
  }
};

// src/connections/signalr.ts
async function buildHub(url, log, getSignal, accessTokenFactory) {
  const { HubConnectionBuilder, HttpTransportType, LogLevel } = await loadSignalR();
  const socket = socketOption({
    getSignal,
    isHandshakeNext: () => true,
    attempted: (failed) => void failedSockets.set(hub, failed),
    created: (each) => observeSocket(hub, each)
  });
  const options = { skipNegotiation: true, transport: HttpTransportType.WebSockets, ...accessTokenFactory && { accessTokenFactory } };
  const hub = new HubConnectionBuilder().withUrl(url, { ...options, ...socket }).configureLogging(LogLevel.None).build();
  if (!socket) {
    interceptWaits(hub, log, getSignal);
  }
  return hub;
}

// src/connections/token-renewal.ts
var RENEW_AHEAD_MAX_MS = 6e4;
var RENEW_INTERVAL_MIN_MS = 1e3;
var REQUEST_PAUSE_MIN_MS = 2e3;
var REQUEST_PAUSE_MAX_MS = 6e4;
var REQUEST_PAUSE_GROWTH = 8;
var TokenRenewal = class {
  #connection;
  #observer;
  #passesSignal;
  // Whether the callback receives an AbortSignal.
  #source;
  // Undefined if the application has no token callback.
  // `#current` is the token that the server has; empty if there is none, and undefined if the application started the connection.
  #current;
  #attempted;
  // The token of the latest connection attempt.
  #isOutdated = false;
  #prefetched;
  // One that the open session could not accept, kept for the next. Timed renewals stop meanwhile.
  // By performance.now(). Infinity if the token does not expire or the server cannot say; undefined until the server has responded.
  #expiresAt;
  #canRenew = true;
  #failures = 0;
  #timer;
  // Renewals run one at a time, so that an older token cannot replace a newer one. Callers share the one that has not started yet.
  #last = Promise.resolve();
  #queued;
  #renewingSession;
  #requestedAt = -Infinity;
  #requestPause = REQUEST_PAUSE_MIN_MS;
  constructor(connection, passesSignal, observer) {
    this.#passesSignal = passesSignal;
    this.#connection = connection;
    this.#observer = observer;
  }
  /** Whether a newer token than `#attempted` was requested or accepted. A session that starts with the older one renews it at once. */
  get isAttemptOutdated() {
    return this.#isOutdated && this.#source !== void 0;
  }
  /** Whether the token of the open connection is being replaced, which may end that connection. */
  get isRenewing() {
    return this.#queued !== void 0 || this.#renewingSession?.ended.aborted === false;
  }
  /** Adopts the application's callback, and returns the one that SignalR calls to connect. */
  wrap(callback) {
    const source = this.#source ??= new TokenSource((signal) => callTokenCallback(callback, this.#passesSignal ? signal : void 0));
    return async () => {
      const { session, phase } = this.#connection;
      if (session?.isShared) {
        return source.fetch(phase);
      }
      this.#isOutdated = false;
      return this.#attempted = (session ? void 0 : this.#prefetched) ?? await source.fetch(phase);
    };
  }
  sessionStarted(session) {
    this.#current = this.#attempted;
    this.discardPrefetched();
    this.#canRenew = true;
    this.#failures = 0;
    this.#expiresAt = this.#source && this.#current !== "" ? void 0 : Infinity;
    if (this.isAttemptOutdated) {
      void this.#enqueue(session, "ifTokenChanged");
    } else if (this.#expiresAt === void 0) {
      void this.#attempt(session, () => this.#send(session, null)).catch(() => {
      });
    }
  }
  sessionEnded() {
    clearTimeout(this.#timer);
    if (this.#queued) {
      this.discardPrefetched();
    }
    this.#queued = void 0;
  }
  discardPrefetched() {
    this.#prefetched = void 0;
  }
  /** The user or their permissions may have changed, so tokens that were requested earlier must not be used. */
  discardUnused() {
    this.discardPrefetched();
    this.#source?.discardLateTokens();
  }
  /** Renews now. With `includingCookie`, a client without a token reconnects, because only a new connection can send a new cookie. */
  async renew({ includingCookie }) {
    const { session } = this.#connection;
    this.discardUnused();
    this.#isOutdated = true;
    if (!session) {
      this.#connection.connectNow();
    } else if (this.#source) {
      await this.#enqueue(session, includingCookie && this.#current === "" ? "always" : "ifTokenChanged");
    } else if (includingCookie) {
      this.#connection.reconnectForToken();
    }
  }
  /**
   * Gets new credentials for a rejected subscription. Returns false if that cannot help, or was tried too recently.
   * @param wasAllowed Whether an earlier connection had access, which suggests that this one was opened with expired credentials.
   */
  request(session, wasAllowed) {
    const elapsed = performance.now() - this.#requestedAt;
    if (elapsed < this.#requestPause || !(this.#source || wasAllowed)) {
      return false;
    }
    this.#requestedAt = performance.now();
    this.#requestPause = elapsed > 2 * REQUEST_PAUSE_MAX_MS ? REQUEST_PAUSE_MIN_MS : Math.min(REQUEST_PAUSE_GROWTH * this.#requestPause, REQUEST_PAUSE_MAX_MS);
    if (this.#source) {
      void this.#enqueue(session, wasAllowed ? "always" : "ifTokenChanged");
    } else {
      this.#connection.reconnectForToken();
    }
    return true;
  }
  #enqueue(session, reconnect) {
    if (!this.#queued) {
      const done = this.#last.then(async () => {
        if (this.#queued === queued) {
          this.#queued = void 0;
          this.#renewingSession = session;
          const replace = () => this.#replaceToken(session, queued.reconnect).finally(() => this.#renewingSession = void 0);
          await this.#attempt(session, replace);
        }
      });
      const queued = { reconnect, done };
      this.#queued = queued;
      this.#last = done.catch(() => {
      });
    } else if (this.#queued.reconnect === "never") {
      this.#queued.reconnect = reconnect;
    }
    return this.#queued.done;
  }
  /** Runs the action, reports its outcome and schedules the next renewal. An ended session needs neither: the next one gets a token. */
  async #attempt(session, action) {
    clearTimeout(this.#timer);
    const error = await action().then(() => void 0, asError);
    if (!session.ended.aborted) {
      this.#failures = error ? this.#failures + 1 : 0;
      this.#schedule(session);
      this.#observer.attempted(error);
      if (error) {
        throw error;
      }
    }
  }
  #schedule(session) {
    clearTimeout(this.#timer);
    const remaining = (this.#expiresAt ?? Infinity) - performance.now();
    const untilRenewal = remaining < 0 ? RENEW_AHEAD_MAX_MS : remaining - Math.min(RENEW_AHEAD_MAX_MS, remaining * 2 / 3);
    const delay = Math.min(untilRenewal, this.#failures > 0 ? retryDelay(this.#failures, Math.random()) : Infinity);
    if (delay < Infinity && this.#prefetched === void 0) {
      this.#timer = setTimeout(() => void this.#enqueue(session, "never"), Math.min(Math.max(delay, RENEW_INTERVAL_MIN_MS), TIMER_MAX_MS));
    }
  }
  async #replaceToken(session, reconnect) {
    const token = await this.#source.fetch(session.ended);
    const isChanged = token !== this.#current;
    const isAccepted = isChanged && token !== "" && this.#canRenew && await this.#send(session, token);
    if (session.ended.aborted) {
      return;
    }
    if (isAccepted) {
      this.#current = token;
      this.#isOutdated = true;
      this.discardPrefetched();
      this.#observer.renewed();
      return;
    }
    this.#prefetched = isChanged && token !== "" ? token : void 0;
    if (reconnect === "always" || reconnect === "ifTokenChanged" && isChanged) {
      this.#connection.reconnectForToken();
    } else if (this.#expiresAt === void 0) {
      await this.#send(session, null);
    }
  }
  /**
   * Returns false if this connection cannot renew its token.
   * @param token Null only asks when the current token expires.
   */
  async #send(session, token) {
    try {
      const seconds = await session.invoke("RenewPresenceToken", token);
      this.#expiresAt = performance.now() + (seconds ?? Infinity) * 1e3;
      return true;
    } catch (error) {
      RefusedError.rethrowUnless(error, (refusal) => policyOf(refusal) === "final");
      this.#canRenew = false;
      this.#expiresAt ??= Infinity;
      return false;
    }
  }
};

// src/subscriptions/mover.ts
var STAGE_TIMEOUT_MS = { pausing: 2e3, restoring: 6e3, flushing: 5e3 };
var BACKOFF_STEPS_MAX = 2;
var Mover = class {
  #connection;
  #reconciler;
  #topics;
  #tokens;
  #log;
  #isRunning = false;
  constructor(connection, reconciler, topics, tokens, log) {
    this.#connection = connection;
    this.#reconciler = reconciler;
    this.#topics = topics;
    this.#tokens = tokens;
    this.#log = log;
  }
  async moveIfAsked() {
    if (this.#isRunning) {
      return;
    }
    this.#isRunning = true;
    const connection = this.#connection;
    for (let failures = 0; connection.isAskedToMove; failures = Math.min(failures + 1, BACKOFF_STEPS_MAX)) {
      await this.#move(connection.session).catch((error) => this.#log.failure("The move", asError(error), { isObserved: true }));
      if (connection.isAskedToMove) {
        await new Promise((resolve) => onDeadline(retryDelay(failures, Math.random()), connection.phase, resolve));
      }
    }
    this.#isRunning = false;
  }
  async #move(old) {
    const next = await this.#connection.openNext();
    const [reconciler, over] = [this.#reconciler, new AbortController()];
    const previous = new Session(old.hub, false, over.signal, () => {
    });
    old.onIdle = previous.onIdle = reconciler.checkWaiters;
    let isFlushed = false;
    try {
      reconciler.moveStage = "pausing";
      const session = await this.#when(old, () => old.isIdle && reconciler.isIdle, (isIdle) => this.#switchTo(next, previous, isIdle));
      await this.#when(session, () => reconciler.isRestored, () => reconciler.run(() => reconciler.moveStage = "flushing"));
      const flush = previous.invoke("FlushPresenceMessages").then(() => true, () => false);
      isFlushed = await this.#when(session, () => previous.isIdle, (isIdle) => isIdle && flush);
      this.#log.debug("Moved to another node.");
    } finally {
      over.abort();
      this.#connection.closeOther();
      reconciler.run(() => {
        reconciler.moveStage = reconciler.previousSession = void 0;
        this.#topics.inbox.endOverlap({ isFlushed });
      });
    }
  }
  #switchTo(next, previous, isIdle) {
    const obstacle = !isOpen(next) ? "The server closed the new connection." : !isIdle ? "A call on the old connection is still pending." : this.#tokens.isAttemptOutdated && "The token was renewed after the new connection had opened.";
    if (obstacle) {
      throw new Error(obstacle);
    }
    let session;
    this.#reconciler.run(() => {
      Object.assign(this.#reconciler, { moveStage: "restoring", previousSession: previous });
      this.#topics.inbox.beginOverlap();
      session = this.#connection.switchTo(next);
    });
    return session;
  }
  /** Waits until the condition holds or the stage times out, then calls `proceed` with whether it holds. Rejects if the session ends. */
  async #when(session, condition, proceed) {
    const deadline = performance.now() + STAGE_TIMEOUT_MS[this.#reconciler.moveStage];
    const isOver = () => session.ended.aborted || condition();
    let isInTime = true;
    while (isInTime && !isOver()) {
      isInTime = await this.#reconciler.until(isOver, Math.max(0, deadline - performance.now()));
    }
    if (session.ended.aborted) {
      throw new Error("The connection was lost.");
    }
    return proceed(condition());
  }
};

// src/subscriptions/list-downloads.ts
var OVERDUE_AFTER_MS = 3e3;
var PROBED_MS_MAX = 12e4;
var LOSSES_BEFORE_PAUSE = 3;
var FIRST_PAUSE_MS = 3e4;
var PAUSE_MS_MAX = 6e5;
var TIMER_MARGIN_MS = 100;
var UNANSWERED_MS_MAX = 33e3;
var ListDownloads = class {
  // By topic, in the order of the calls.
  #pending = /* @__PURE__ */ new Map();
  #losses = /* @__PURE__ */ new Map();
  get isAnyPending() {
    return this.#pending.size > 0;
  }
  /** Makes a call after which the server sends the topic's list, unless that list is paused after lost connections. */
  async request(topic, session, call) {
    const { count = 0, retryAt = 0 } = this.#losses.get(topic) ?? {};
    const pause = retryAt - performance.now();
    if (pause > TIMER_MARGIN_MS) {
      throw new ListTooLargeError(topic, count, pause);
    }
    if ([...this.#pending.keys()].some((other) => this.#lossesOf(other) >= LOSSES_BEFORE_PAUSE - 1)) {
      await new Promise((resolve) => setTimeout(resolve, OVERDUE_AFTER_MS));
    }
    if (session.ended.aborted) {
      return call();
    }
    const startedAt = performance.now();
    const download = { startedAt, overdueAt: startedAt + OVERDUE_AFTER_MS, isAccepted: false };
    const isPending = () => this.#pending.get(topic) === download;
    this.#stopWaiting(topic);
    this.#pending.set(topic, download);
    this.#probeLater(topic, download, session);
    try {
      const result = await call();
      download.isAccepted = true;
      return result;
    } catch (error) {
      if (isPending() && error instanceof RefusedError) {
        this.#stopWaiting(topic);
      }
      throw error;
    }
  }
  /** The list has arrived, or is no longer needed. */
  forget(topic) {
    this.#stopWaiting(topic);
    this.#losses.delete(topic);
  }
  sessionEnded() {
    const now = performance.now();
    const overdue = [...this.#pending].filter(
      ([, { startedAt, overdueAt, isAccepted }]) => now >= overdueAt && (isAccepted || now - startedAt < UNANSWERED_MS_MAX)
    );
    const [suspect] = overdue.find(([, download]) => download.isAccepted) ?? overdue[0] ?? [];
    if (suspect !== void 0) {
      const count = this.#lossesOf(suspect) + 1;
      const pause = count < LOSSES_BEFORE_PAUSE ? 0 : Math.min(FIRST_PAUSE_MS * 2 ** (count - LOSSES_BEFORE_PAUSE), PAUSE_MS_MAX);
      this.#losses.set(suspect, { count, retryAt: now + pause });
    }
    this.#pending.forEach((_, topic) => this.#stopWaiting(topic));
  }
  #lossesOf(topic) {
    return this.#losses.get(topic)?.count ?? 0;
  }
  /** A slow authorizer or a busy node holds the list back, and a derived hub may send none. A reply shows that no list is blocking yet. */
  #probeLater(topic, download, session) {
    const onReply = (hasResponded) => {
      if (this.#pending.get(topic) !== download || !hasResponded) {
        return;
      }
      download.overdueAt = performance.now() + 2 * OVERDUE_AFTER_MS;
      if (performance.now() - download.startedAt < PROBED_MS_MAX) {
        this.#probeLater(topic, download, session);
      } else {
        this.forget(topic);
      }
    };
    download.probeTimer = setTimeout(() => void probe(session.hub).then(onReply), OVERDUE_AFTER_MS);
  }
  #stopWaiting(topic) {
    clearTimeout(this.#pending.get(topic)?.probeTimer);
    this.#pending.delete(topic);
  }
};

// src/subscriptions/reconciler.ts
var Reconciler = class {
  subscriptions = /* @__PURE__ */ new Set();
  lists = new ListDownloads();
  moveStage;
  /** The old connection of a move, while restoring and flushing. */
  previousSession;
  #waiters = /* @__PURE__ */ new Set();
  #connection;
  #tokens;
  #inFlight = /* @__PURE__ */ new Map();
  #isRunning = false;
  #mustRunAgain = false;
  #isAnyKeptActive = false;
  #removalsAccepted = 0;
  // An addition was rejected while a removal was waiting. The server may allow only so many topics, so the order is reversed for now.
  #removesFirst = false;
  constructor(connection, tokens) {
    this.#connection = connection;
    this.#tokens = tokens;
  }
  get session() {
    return this.#connection.session;
  }
  /** Whether a subscription has an error that another token could resolve. */
  get needsCredentials() {
    return this.#retries.some(({ error }) => error && isAboutCredentials(error));
  }
  get isIdle() {
    return this.#inFlight.size === 0;
  }
  /** Whether a list or the first frame of a view may be on its way. Either can arrive before the reply to its call. */
  get isDownloading() {
    return this.lists.isAnyPending || [...this.#inFlight.values()].some((step) => step.kind === "add");
  }
  get isRestoring() {
    return this.moveStage === "restoring" && this.session !== void 0;
  }
  /** Whether no addition is due or in flight, and no subscription that `keepActive` covers is still waiting for the server. */
  get isRestored() {
    return !this.#isAnyKeptActive && !this.#has("add");
  }
  /** Called from `publish` while a formerly active subscription waits. If true, it keeps reporting "active", and the move waits for it. */
  keepActive() {
    this.#isAnyKeptActive ||= this.isRestoring;
    return this.isRestoring;
  }
  isBusy(subscription) {
    return this.#inFlight.has(subscription);
  }
  requestToken(wasAllowed) {
    return this.session !== void 0 && this.#tokens.request(this.session, wasAllowed);
  }
  /** Applies a change, if any, and then starts the steps that are due. The application's callbacks may call this recursively. */
  run(change) {
    this.#mustRunAgain = true;
    if (this.#isRunning) {
      change?.();
      return;
    }
    this.#isRunning = true;
    try {
      change?.();
      while (this.#mustRunAgain) {
        this.#mustRunAgain = this.#isAnyKeptActive = false;
        this.subscriptions.forEach((subscription) => subscription.publish());
        if (this.moveStage !== "pausing") {
          this.#startDueSteps();
        }
      }
    } finally {
      this.#isRunning = false;
      this.checkWaiters();
    }
  }
  /** Checks the conditions of `until`. Each run does that, so only a change outside of a run needs this call. */
  checkWaiters = () => this.#waiters.forEach((check) => check());
  /** Resolves with true as soon as the condition holds, or with false when the time is up. */
  async until(condition, timeoutMs) {
    let check;
    const holds = new Promise((resolve) => check = () => condition() && resolve(true));
    this.#waiters.add(check);
    check();
    return await withDeadline(timeoutMs, void 0, holds).finally(() => this.#waiters.delete(check)) ?? false;
  }
  sessionEnded() {
    this.#inFlight.clear();
    this.lists.sessionEnded();
    this.subscriptions.forEach((subscription) => subscription.reset());
    this.retryAll();
  }
  retryAll() {
    this.run(() => this.#retries.forEach((retry) => retry.restart()));
  }
  /** Starts the due steps of one kind, whatever else is pending. */
  start(kind, mayStart = () => true) {
    for (const subscription of this.subscriptions) {
      const step = this.isBusy(subscription) ? void 0 : subscription.nextStep();
      if (this.session && step?.kind === kind && mayStart(subscription)) {
        void this.#execute(subscription, step, this.session);
      }
    }
  }
  get #retries() {
    return [...this.subscriptions].flatMap((subscription) => subscription.retries);
  }
  /** Whether a step of this kind is in flight or due. */
  #has(kind) {
    return [...this.subscriptions].some((subscription) => (this.#inFlight.get(subscription) ?? subscription.nextStep())?.kind === kind);
  }
  #startDueSteps() {
    const hasRemovals = this.#has("remove");
    this.#removesFirst &&= hasRemovals;
    this.start(this.#removesFirst ? "remove" : "add");
    this.start("change");
    if (hasRemovals) {
      this.#startRemovalsSoon();
    }
  }
  /** Deferred, because the caller of `leave` may be about to join another topic. */
  #startRemovalsSoon = coalesce(() => {
    const isAdding = this.#has("add");
    this.start("remove", (subscription) => !isAdding || subscription.mustOutlastAdditions?.() === false);
  });
  async #execute(subscription, step, session) {
    this.#inFlight.set(subscription, step);
    const removalsBefore = this.#removalsAccepted;
    let refusal;
    try {
      await step.run(session);
    } catch (error) {
      refusal = error instanceof RefusedError ? error : new RefusedError(String(error), { cause: error, code: "InvalidRequest" });
    }
    if (session.ended.aborted) {
      return;
    }
    this.run(() => {
      const mayLackRoom = refusal && step.kind === "add" && (this.#removalsAccepted !== removalsBefore || this.#has("remove"));
      this.#removalsAccepted += Number(step.kind === "remove" && !refusal);
      this.#inFlight.delete(subscription);
      if (mayLackRoom) {
        this.#removesFirst = true;
      } else if (refusal) {
        step.rejected(refusal);
      }
    });
  }
};

// src/subscriptions/message-inbox.ts
var HELD_MAX = 2e3;
var RECENT_IDS_MAX = 2 * HELD_MAX;
var MessageInbox = class {
  #observer;
  #recentIds = /* @__PURE__ */ new Set();
  #olderIds = /* @__PURE__ */ new Set();
  #overlap;
  constructor(observer) {
    this.#observer = observer;
  }
  beginOverlap() {
    this.#overlap = { held: [], gaps: /* @__PURE__ */ new Set() };
  }
  receive(topic, message) {
    if (!this.#overlap) {
      this.#deliverOnce(topic, message);
    } else if (this.#overlap.held.push([topic, message]) === HELD_MAX) {
      this.endOverlap({ isFlushed: false });
    }
  }
  receiveFromPrevious(topic, message) {
    if (this.#overlap) {
      this.#deliverOnce(topic, message);
    }
  }
  previousHasGap(topic) {
    this.#overlap?.gaps.add(topic);
  }
  /** @param isFlushed Whether the previous connection has delivered everything that was sent before the new one listened. */
  endOverlap({ isFlushed }) {
    if (this.#overlap) {
      const { held, gaps } = this.#overlap;
      this.#overlap = void 0;
      held.forEach(([topic, message]) => this.#deliverOnce(topic, message));
      (isFlushed ? [...gaps] : [void 0]).forEach((topic) => this.#observer.missed(topic));
    }
  }
  /** Drops duplicates, which also occur after an ordinary reconnect. */
  #deliverOnce(topic, message) {
    const { id } = message;
    if (id !== void 0) {
      if (this.#recentIds.has(id) || this.#olderIds.has(id)) {
        return;
      }
      if (this.#recentIds.add(id).size === RECENT_IDS_MAX) {
        [this.#olderIds, this.#recentIds] = [this.#recentIds, /* @__PURE__ */ new Set()];
      }
    }
    this.#observer.deliver(topic, message);
  }
};

// src/subscriptions/confirmed-topic.ts
var ConfirmedTopic = class {
  feed;
  membership;
  isListening = false;
  // Whether the server also sends the topic's messages.
  /** False once the hub has turned out not to offer `TrackPresence`. */
  canTrack = true;
  /** The server may have dropped some of this state, so the caller must leave the topic and set everything up again. */
  isUncertain = false;
  /** Set by the caller when the server rejects an update that it had already acknowledged. Its meta may differ from `membership`. */
  isMetaUncertain = false;
  #name;
  #lists;
  constructor(name, lists) {
    this.#name = name;
    this.#lists = lists;
  }
  /** Lists this client in the topic, and returns the ref (version id) of its presence. */
  async join(session, membership, feed) {
    const enter = () => this.#enter(session, membership, "list");
    return feed === "none" ? this.#track(session, membership, enter) : enter();
  }
  /** Changes what the server sends. A member stays listed. */
  async setFeed(session, feed) {
    if (feed === "list") {
      await (this.membership ? this.#enter(session, this.membership, feed) : this.watch(session));
    } else if (this.membership) {
      await this.#track(session, this.membership, async () => {
      });
    }
  }
  async update(session, metaJson) {
    const wasUncertain = this.isMetaUncertain;
    this.isMetaUncertain = false;
    try {
      const ref = await session.invoke("Update", this.#name, JSON.parse(metaJson));
      this.membership &&= { ...this.membership, metaJson };
      return ref;
    } catch (error) {
      this.isMetaUncertain ||= wasUncertain;
      throw error;
    }
  }
  async watch(session) {
    await this.#select(session, "list", "Watch");
    this.feed = "list";
    this.membership = void 0;
  }
  async setListening(session, isListening) {
    await session.invoke(isListening ? "ListenToTopic" : "UnlistenToTopic", this.#name);
    this.isListening = isListening;
  }
  async leave(session) {
    try {
      await session.invoke("Leave", this.#name);
      this.isListening = false;
    } catch (error) {
      RefusedError.rethrowUnless(error, ({ code }) => code === "NotJoined");
      this.isUncertain = true;
    }
    this.feed = this.membership = void 0;
  }
  /** Calls a hub method that selects the feed. */
  #select(session, feed, method, ...args) {
    const call = () => session.invoke(method, this.#name, ...args);
    return feed === "list" ? this.#lists.request(this.#name, session, call) : call();
  }
  async #enter(session, membership, feed) {
    const method = feed === "none" ? "TrackPresence" : "Join";
    const ref = await this.#select(session, feed, method, membership.key, JSON.parse(membership.metaJson));
    session.onJoined();
    this.feed = feed;
    this.membership = membership;
    return ref;
  }
  /** @param fallback Runs if the hub does not offer `TrackPresence`. If it fails too, the request itself was invalid. */
  async #track(session, membership, fallback) {
    try {
      return await this.#enter(session, membership, "none");
    } catch (error) {
      RefusedError.rethrowUnless(error, ({ code }) => code === "InvalidRequest");
    }
    const result = await fallback();
    this.canTrack = false;
    return result;
  }
};

// src/subscriptions/desired-topic.ts
var DesiredTopic = class {
  // Least recently changed first.
  #requests = [];
  // Raising it ends the current presence, even if a new join follows at once.
  #generation = 0;
  get requests() {
    return this.#requests.filter((request) => !request.closedBy);
  }
  get joiners() {
    return this.requests.filter((request) => request.isPresent);
  }
  get watchers() {
    return this.requests.filter((request) => !request.isPresent && request.feed);
  }
  get membership() {
    const joiners = this.joiners.reverse();
    return {
      generation: this.#generation,
      key: joiners.find((request) => request.key !== void 0)?.key ?? null,
      metaJson: joiners.find((request) => request.metaJson !== void 0)?.metaJson ?? "{}"
    };
  }
  isObsolete(membership) {
    return membership !== void 0 && (this.joiners.length === 0 || membership.generation !== this.#generation || !Object.is(membership.key, this.membership.key));
  }
  put(request) {
    this.#requests = [...this.requests.filter((other) => other !== request), request];
  }
  remove(request, reason) {
    request.close(reason);
    if (request.isPresent && this.joiners.length === 0) {
      this.#generation++;
    }
  }
  /** A moderator has removed the presence, and a rejoin would undo that. */
  endByRemoval(error) {
    this.#generation++;
    for (const request of this.joiners) {
      request.fail(error);
      request.observer.removed?.(error);
    }
  }
};

// src/subscriptions/held-sends.ts
var HeldSends = class {
  #reconciler;
  #sends = [];
  constructor(reconciler) {
    this.#reconciler = reconciler;
  }
  get isEmpty() {
    return this.#sends.length === 0;
  }
  add(send) {
    this.#sends.push(send);
  }
  /** Sends the messages unless they must still wait. Without a connection, they fail. */
  release(isEntering) {
    const { session, moveStage } = this.#reconciler;
    if (!session || !moveStage && !isEntering) {
      this.sendThrough(void 0);
    }
  }
  sendThrough(session) {
    this.#sends.splice(0).forEach((send) => send(session));
  }
};

// src/subscriptions/previous-presence.ts
var PreviousPresence = class {
  membership;
  isLeaving = false;
  #name;
  #reconciler;
  constructor(name, reconciler) {
    this.#name = name;
    this.#reconciler = reconciler;
  }
  /** A presence that ends during a move may never reach the new connection, so the old one sends its last messages and leaves. */
  leaveIfUnwanted(desired, sends) {
    const previous = this.#reconciler.previousSession;
    if (previous && desired.isObsolete(this.membership)) {
      this.membership = void 0;
      this.isLeaving = true;
      sends.sendThrough(previous);
      desired.requests.forEach((request) => request.markGap());
      void previous.invoke("Leave", this.#name).catch(() => {
      }).then(() => this.#reconciler.run(() => this.isLeaving = false));
    }
  }
};

// src/subscriptions/topic-state.ts
var TopicState = class {
  /** Has no prototype, so that `__proto__` and `constructor` are ordinary keys. */
  entries = withoutPrototype();
  /** Replaces the entries with the state. Returns only the differences, as if they had arrived in a diff. */
  replace(state) {
    const joins = withoutPrototype();
    const leaves = withoutPrototype();
    for (const [key, current] of Object.entries(this.entries)) {
      if (!Object.hasOwn(state, key)) {
        leaves[key] = current;
      }
    }
    for (const [key, entry] of Object.entries(state)) {
      const current = this.entries[key];
      if (current === void 0) {
        joins[key] = entry;
        continue;
      }
      const joined = except(entry.metas, refsOf(current));
      if (joined.length > 0) {
        joins[key] = { ...entry, metas: joined };
      }
      const left = except(current.metas, refsOf(entry));
      if (left.length > 0) {
        leaves[key] = { ...current, metas: left };
      }
    }
    const changes = this.apply({ joins, leaves });
    for (const [key, entry] of Object.entries(state)) {
      this.entries[key] = { ...entry, metas: this.entries[key].metas };
    }
    return changes;
  }
  /** Missing `joins` or `leaves` count as empty. A join of known metas only refreshes the enriched fields, and is not a change. */
  apply(diff) {
    const joins = withoutPrototype(diff.joins);
    const leaves = withoutPrototype(diff.leaves);
    const changes = [];
    for (const [key, joined] of Object.entries(joins)) {
      const leaving = leaves[key];
      const current = this.entries[key];
      const updates = current && leaving ? updatesIn(current, joined, refsOf(leaving)) : [];
      const before = except(current?.metas ?? [], refsOf(joined));
      this.entries[key] = { ...joined, metas: [...before, ...joined.metas].sort(byRef) };
      for (const { previous, meta } of updates) {
        changes.push(["update", key, previous, meta]);
      }
      const updated = new Map(updates.map(({ previous, meta }) => [previous.phx_ref, meta]));
      const known = new Set([...current?.metas ?? [], ...updates.map(({ meta }) => meta)].map((meta) => meta.phx_ref));
      const added = except(joined.metas, known);
      if (added.length > 0) {
        const afterUpdates = current && { ...current, metas: current.metas.map((meta) => updated.get(meta.phx_ref) ?? meta) };
        changes.push(["join", key, afterUpdates, { ...joined, metas: added }]);
      }
      if (leaving) {
        const replaced = new Set(updated.keys());
        leaves[key] = withoutRefs(leaving, replaced);
        this.entries[key] = withoutRefs(this.entries[key], replaced);
      }
    }
    for (const [key, left] of Object.entries(leaves)) {
      const before = this.entries[key];
      if (before && left.metas.length > 0) {
        const current = this.entries[key] = withoutRefs(before, refsOf(left));
        changes.push(["leave", key, current, left]);
        if (current.metas.length === 0) {
          delete this.entries[key];
        }
      }
    }
    return changes;
  }
};
function updatesIn(current, joined, leaving) {
  const here = new Map(current.metas.map((meta) => [meta.phx_ref, meta]));
  return joined.metas.flatMap((meta) => {
    const previous = meta.phx_ref_prev !== void 0 && leaving.has(meta.phx_ref_prev) ? here.get(meta.phx_ref_prev) : void 0;
    return previous ? [{ previous, meta }] : [];
  });
}
var byRef = (one, other) => one.phx_ref < other.phx_ref ? -1 : 1;
var refsOf = (entry) => new Set(entry.metas.map((meta) => meta.phx_ref));
var except = (metas, refs) => metas.filter((meta) => !refs.has(meta.phx_ref));
var withoutRefs = (entry, refs) => ({ ...entry, metas: except(entry.metas, refs) });
var withoutPrototype = (entries) => Object.assign(/* @__PURE__ */ Object.create(null), entries);

// src/subscriptions/topic-data.ts
var PENDING_DIFFS_MAX = 1e3;
var TopicData = class {
  #getRequests;
  #state = new TopicState();
  // Whether the server is sending the list. If not, the last one stays readable.
  #isLive = false;
  #pendingDiffs = [];
  constructor(getRequests) {
    this.#getRequests = getRequests;
  }
  get entries() {
    return this.#state.entries;
  }
  get count() {
    return Object.keys(this.entries).length;
  }
  isLiveFor({ feed }) {
    return feed === void 0 || this.#isLive;
  }
  /** The server has stopped sending changes. */
  suspend() {
    this.#isLive = false;
    this.#pendingDiffs = [];
  }
  /** Frees the list, unless a request is showing it. */
  discardUnusedList() {
    if (!this.#getRequests().some((request) => request.feed === "list")) {
      this.#state = new TopicState();
    }
  }
  /** Gives a request its first data, if there is any. To the request, every user has just joined. */
  attach(request) {
    if (request.feed && !request.hasData && !request.closedBy && this.isLiveFor(request)) {
      request.hasData = true;
      request.observer.synced(new TopicState().replace(this.entries));
    }
  }
  takeState(state) {
    this.#isLive = true;
    this.#report([...this.#state.replace(state), ...this.#pendingDiffs.splice(0).flatMap((diff) => this.#state.apply(diff))]);
  }
  takeDiff(diff) {
    if (this.#isLive) {
      this.#report(this.#state.apply(diff));
    } else if (this.#pendingDiffs.push(diff) > PENDING_DIFFS_MAX) {
      this.#pendingDiffs.shift();
    }
  }
  #report(changes) {
    for (const request of this.#getRequests().filter((candidate) => candidate.hasData && this.isLiveFor(candidate))) {
      request.observer.synced(changes);
    }
  }
};

// src/subscriptions/retry.ts
var TOKEN_REQUESTS_MAX = 4;
var Retry = class {
  /** Stays set during later attempts, until one succeeds. */
  error;
  isDue = true;
  /** Whether the page can do without the call. A denial then asks for no new token, which could reconnect the client. */
  isOptional = false;
  #context;
  #failures = 0;
  #tokenRequests = 0;
  #acceptedOn;
  #timer;
  constructor(context) {
    this.#context = context;
  }
  /** The server accepted the call. */
  accepted() {
    this.clear();
    this.#acceptedOn = this.#context.session;
  }
  /** The call is no longer needed. */
  clear() {
    this.restart();
    this.error = void 0;
    this.#tokenRequests = 0;
  }
  /** Allows the call now, because the request, the token or the connection has changed. */
  restart() {
    clearTimeout(this.#timer);
    this.isDue = true;
    this.#failures = 0;
  }
  /** The server rejected the call. */
  rejected(error) {
    const policy = policyOf(error);
    clearTimeout(this.#timer);
    this.error = error;
    this.isDue = false;
    if (policy !== "final" || error instanceof ListTooLargeError) {
      const delay = error instanceof ListTooLargeError ? error.retryAfterMs : retryDelay(this.#failures++, Math.random());
      this.#timer = setTimeout(() => {
        this.isDue = true;
        this.#context.run();
      }, delay);
    }
    const mayGainAccess = !this.isOptional && this.#tokenRequests < TOKEN_REQUESTS_MAX;
    const needsToken = policy === "unauthenticated" || policy === "unauthorized" && mayGainAccess;
    if (needsToken && this.#context.requestToken(this.#acceptedOn !== void 0 && this.#acceptedOn !== this.#context.session)) {
      this.#tokenRequests++;
    }
  }
  /** The server withdrew access while the token was valid, so only a missing or expired token is a reason to get another. */
  revoked(error) {
    this.#tokenRequests = Infinity;
    this.rejected(error);
  }
};
var statusAfter = (error) => policyOf(error) === "final" ? "failed" : "retrying";

// src/subscriptions/topic-planner.ts
var TopicPlanner = class {
  /** Replaced for each connection, so that a late reply changes only the state of its own. */
  confirmed;
  /** The last error and backoff of each kind of call. Separate, so that a rejected join blocks no watch. */
  retry;
  #desired;
  #observer;
  constructor(context, desired, confirmed, observer) {
    const create = () => new Retry(context);
    this.retry = { join: create(), watch: create(), listen: create(), leave: create() };
    this.confirmed = confirmed;
    this.#desired = desired;
    this.#observer = observer;
  }
  nextStep() {
    const { feed, membership, isListening, isUncertain } = this.confirmed;
    const { join, watch, listen } = this.retry;
    if (isUncertain || this.hasObsoleteMembership) {
      return this.#removalStep();
    }
    if (this.#desired.joiners.length > 0 && !membership && join.isDue) {
      return this.#stepFor(this.#desired.joiners, join, "add", (session) => this.#enter(session, this.#desired.membership));
    }
    if ((membership || this.#desired.watchers.length > 0) && feed !== this.#desiredFeed && watch.isDue) {
      const unserved = this.#desired.requests.filter((request) => !this.serves(request) && this.retryOf(request) === watch);
      return this.#stepFor(unserved, watch, "add", (session) => this.#enter(session));
    }
    if (this.#wantsMessages && !isListening && listen.isDue) {
      return { kind: "change", run: (session) => this.confirmed.setListening(session, true), rejected: (error) => listen.rejected(error) };
    }
    if (membership && this.#needsUpdate && join.isDue) {
      const update = (session) => this.confirmed.update(session, this.#desired.membership.metaJson);
      return this.#stepFor(this.#desired.joiners, join, "change", update);
    }
    return this.hasSurplus ? this.#removalStep() : void 0;
  }
  /** Whether the server has accepted the request's join or watch on the current connection. */
  serves(request) {
    const { membership, isUncertain } = this.confirmed;
    return !isUncertain && this.#hasFeedFor(request) && (!request.isPresent || membership !== void 0 && !this.hasObsoleteMembership);
  }
  /** The retry state of the call that the request depends on. A member that only lacks its feed is treated like a watcher. */
  retryOf(request) {
    const { membership } = this.confirmed;
    const lacksFeed = membership && !this.hasObsoleteMembership && !this.#hasFeedFor(request);
    return this.retry[request.isPresent && !lacksFeed ? "join" : request.feed ? "watch" : "listen"];
  }
  /** Whether a join, watch or listen is still to come, and not waiting for a retry. */
  get isEntering() {
    const willListen = !this.confirmed.isListening && this.retry.listen.isDue;
    const isEntering = (request) => this.serves(request) ? request.wantsMessages && willListen : this.retryOf(request).isDue;
    return this.retry.leave.isDue && this.#desired.requests.some(isEntering);
  }
  get hasObsoleteMembership() {
    return this.#desired.isObsolete(this.confirmed.membership);
  }
  get mustLeave() {
    const { feed, membership, isUncertain } = this.confirmed;
    return feed !== void 0 && (isUncertain || this.hasObsoleteMembership || !membership && this.#desired.watchers.length === 0);
  }
  /** Whether the server has something that no request needs, or its state is uncertain and must be rebuilt after a leave. */
  get hasSurplus() {
    return this.mustLeave || this.confirmed.isListening && !this.#wantsMessages;
  }
  clearObsoleteErrors() {
    const { feed, membership, isListening, isUncertain } = this.confirmed;
    const isNeeded = {
      join: this.#needsUpdate,
      watch: (membership || this.#desired.watchers.length > 0) && feed !== this.#desiredFeed,
      listen: !isListening && this.#desired.requests.some((request) => request.wantsMessages),
      leave: this.hasSurplus
    };
    for (const call of ["join", "watch", "listen", "leave"]) {
      if (!isNeeded[call] && !isUncertain) {
        this.retry[call].clear();
      }
    }
  }
  /** A hub that cannot join without the list (`canTrack` is false) always sends it. */
  get #desiredFeed() {
    return this.confirmed.canTrack && this.#desired.requests.every((request) => !request.feed) ? "none" : "list";
  }
  /** A request whose join was rejected must not listen either. */
  get #wantsMessages() {
    return this.#desired.requests.some((request) => request.wantsMessages && this.serves(request));
  }
  get #needsUpdate() {
    const isCurrent = !this.confirmed.isMetaUncertain && this.confirmed.membership?.metaJson === this.#desired.membership.metaJson;
    return this.#desired.joiners.some((request) => !isCurrent || request.hasUnacceptedCallers);
  }
  #hasFeedFor({ feed }) {
    return feed === void 0 || this.confirmed.feed === feed;
  }
  /** A step whose outcome goes to the callers of the requests. */
  #stepFor(requests, retry, kind, call) {
    const confirmed = this.confirmed;
    const describeDesired = () => JSON.stringify([this.#desired.membership, this.#desiredFeed]);
    let sent;
    return {
      kind,
      run: async (session) => {
        let failure;
        requests.forEach((request) => request.beginCall());
        try {
          sent = describeDesired();
          const ref = await call(session);
          requests.filter((request) => !request.isPresent || retry === this.retry.join).forEach((request) => request.acceptCall(ref ?? ""));
          if (!confirmed.isUncertain) {
            retry.accepted();
          }
        } catch (error) {
          throw failure = asError(error);
        } finally {
          requests.forEach((request) => request.endCall(failure));
        }
      },
      rejected: (error) => {
        const isOutdated = sent !== describeDesired();
        const unhandled = requests.filter((request) => !request.tryReject(error, { isUpdate: kind === "change" }));
        if (isOutdated || unhandled.length < requests.length || confirmed !== this.confirmed) {
          return;
        }
        confirmed.isUncertain ||= kind === "change" && error.code === "NotJoined";
        retry.rejected(error);
        this.#observer.interrupted(unhandled, error);
      }
    };
  }
  #removalStep() {
    const step = {
      kind: "remove",
      run: (session) => this.mustLeave ? this.#leave(session) : this.confirmed.setListening(session, false),
      rejected: (error) => {
        this.#observer.leaveRejected(error);
        this.retry.leave.revoked(error);
      }
    };
    return this.retry.leave.isDue ? step : void 0;
  }
  /** Joins the topic or, without a membership, starts or changes its feed. */
  async #enter(session, membership) {
    const confirmed = this.confirmed;
    const feed = membership && !confirmed.feed && this.#desired.joiners.every((request) => !request.feed) ? "none" : this.#desiredFeed;
    if (!confirmed.feed && !confirmed.isListening && this.#desired.requests.some((request) => request.wantsMessages)) {
      await confirmed.setListening(session, true).catch(() => {
      });
    }
    const ref = await (membership ? confirmed.join(session, membership, feed) : confirmed.setFeed(session, feed));
    this.retry.listen.restart();
    return ref;
  }
  async #leave(session) {
    const confirmed = this.confirmed;
    const keepsList = !confirmed.isUncertain && this.#desired.watchers.some((request) => request.feed === "list");
    if (!(keepsList && await confirmed.watch(session).then(() => true, () => false))) {
      await confirmed.leave(session);
      this.#observer.left();
    }
  }
};

// src/subscriptions/topic-publisher.ts
var FIRST_DATA_TIMEOUT_MS = 5e3;
var TopicPublisher = class {
  #reconciler;
  #desired;
  #planner;
  #data;
  #firstDataTimer;
  constructor(reconciler, desired, planner, data) {
    this.#reconciler = reconciler;
    this.#desired = desired;
    this.#planner = planner;
    this.#data = data;
  }
  publish() {
    this.#desired.requests.forEach((request) => this.#publishTo(request));
    this.#limitWaitForData();
  }
  // Updates the request's data, callers and status. Callers stop waiting for the first list on an error, or if the hub is custom
  // (not `isStandardHub`) and may send none. While a move restores subscriptions, `keepActive` hides the interruption from the status.
  #publishTo(request) {
    if (this.#planner.serves(request) && !request.isPresent) {
      request.acceptWithoutCall();
    }
    if (this.#planner.serves(request) || request.isSending || request.isDeclarative) {
      this.#data.attach(request);
    }
    if (request.closedBy) {
      return;
    }
    const [isServed, isListening] = [this.#planner.serves(request), this.#planner.confirmed.isListening];
    const lacksMessages = request.wantsMessages && !isListening;
    const hasData = this.#data.isLiveFor(request);
    const error = (request.isPresent || !isServed ? this.#planner.retryOf(request).error : void 0) ?? (!isServed ? this.#planner.retry.leave.error : lacksMessages ? this.#planner.retry.listen.error : void 0);
    if (error || isServed && !lacksMessages && (hasData || !this.#reconciler.session?.isStandardHub)) {
      request.resolveAcceptedCallers();
    }
    const isActive = isServed && hasData && !lacksMessages || request.status === "active" && this.#reconciler.keepActive();
    request.setStatus(error ? statusAfter(error) : isActive ? "active" : "pending", error);
    if (!this.#reconciler.isRestoring) {
      request.trackDelivery({ isListening, isServed });
    }
  }
  #limitWaitForData() {
    if (this.#desired.requests.some((request) => request.hasAcceptedCallers)) {
      this.#firstDataTimer ??= setTimeout(() => {
        this.#firstDataTimer = void 0;
        this.#desired.requests.filter((request) => request.hasAcceptedCallers && request.wantsMessages && !request.isSubscribed).forEach((request) => request.markGap());
        this.#desired.requests.forEach((request) => request.resolveAcceptedCallers());
      }, FIRST_DATA_TIMEOUT_MS);
    } else {
      clearTimeout(this.#firstDataTimer);
      this.#firstDataTimer = void 0;
    }
  }
};

// src/subscriptions/topic.ts
var Topic = class Topic {
  data = new TopicData(() => this.requests);
  retries;
  #name;
  #reconciler;
  #onUnused;
  #desired = new DesiredTopic();
  #planner;
  #publisher;
  #sends;
  #previous;
  #leaveCallers = [];
  /** @param onUnused Called when neither the client nor the server has any state for the topic. */
  constructor(name, reconciler, onUnused) {
    this.#name = name;
    this.#reconciler = reconciler;
    this.#onUnused = onUnused;
    this.#planner = new TopicPlanner(reconciler, this.#desired, new ConfirmedTopic(name, reconciler.lists), {
      interrupted: (requests, error) => this.#reportInterruption(requests, error),
      left: () => this.data.suspend(),
      leaveRejected: (error) => this.#leaveCallers.splice(0).forEach((caller) => caller.reject(error))
    });
    this.#publisher = new TopicPublisher(reconciler, this.#desired, this.#planner, this.data);
    this.#sends = new HeldSends(reconciler);
    this.#previous = new PreviousPresence(name, reconciler);
    this.retries = Object.values(this.#planner.retry);
  }
  get requests() {
    return this.#desired.requests;
  }
  /** Adds a request, or applies its new key or meta, which then take precedence over those of other requests. */
  put(request) {
    this.#reconciler.run(() => {
      this.#desired.put(request);
      this.#planner.retryOf(request).restart();
      this.#planner.retry.leave.restart();
    });
  }
  /** Resolves when the server no longer has anything that only this request needed. */
  remove(request, reason) {
    return new Promise(
      (resolve, reject) => this.#reconciler.run(() => {
        this.#desired.remove(request, reason);
        this.#leaveCallers.push({ resolve, reject });
        this.retries.forEach((retry) => retry.restart());
        request.setStatus("ended", void 0);
      })
    );
  }
  /** Calls `send` once no join or move is pending. */
  afterJoin(send) {
    this.#sends.add(send);
    this.#sends.release(this.#planner.isEntering);
  }
  /** Whether the server has accepted the request's join or watch on the current connection. */
  serves(request) {
    return this.#planner.serves(request);
  }
  takeState(state) {
    this.#reconciler.lists.forget(this.#name);
    this.#reconciler.run(() => this.data.takeState(state));
  }
  /** Handles the notice that the server has ended the subscription, or only its messages. "Disconnected" means by a moderator. */
  takeEnded(error, { onlyMessages }) {
    const confirmed = this.#planner.confirmed;
    const affected = this.requests.filter((request) => onlyMessages ? !request.feed && !request.isPresent : this.serves(request));
    confirmed.isUncertain ||= this.#reconciler.isBusy(this);
    confirmed.isListening = false;
    if (!onlyMessages) {
      confirmed.feed = confirmed.membership = void 0;
      this.data.suspend();
    }
    this.#reconciler.run(() => {
      if (error.code === "Disconnected" && !onlyMessages) {
        this.#desired.endByRemoval(error);
      }
      for (const retry of new Set(affected.filter((request) => !request.closedBy).map((request) => this.#planner.retryOf(request)))) {
        if (confirmed === this.#planner.confirmed) {
          retry.revoked(error);
        }
      }
      this.#reportInterruption(affected, error);
    });
  }
  /** The old connection of a move has lost its presence to a moderator. */
  takeRemovedOfPrevious(error) {
    if (this.#previous.membership) {
      this.#reconciler.run(() => this.#desired.endByRemoval(error));
    }
  }
  /** The server acknowledged a meta update, but rejected it later. Sends the meta again, so that the new call returns the error. */
  resendMeta() {
    this.#reconciler.run(() => this.#planner.confirmed.isMetaUncertain = true);
  }
  /** Whether the leave waits for pending joins. A user who switches rooms must never be in none, or friends would see them go offline. */
  mustOutlastAdditions() {
    const key = this.#planner.confirmed.membership?.key;
    const keepsUserOnline = (other) => other instanceof Topic && other.#planner.confirmed.membership?.key === key && !other.#planner.mustLeave;
    return this.#planner.hasObsoleteMembership && ![...this.#reconciler.subscriptions].some(keepsUserOnline);
  }
  /** The connection has ended or is being replaced, so everything must be set up again on the next one. */
  reset() {
    this.#previous.membership = this.#planner.confirmed.membership;
    this.#planner.confirmed = new ConfirmedTopic(this.#name, this.#reconciler.lists);
    this.data.suspend();
  }
  nextStep() {
    return this.#planner.nextStep();
  }
  publish() {
    const confirmed = this.#planner.confirmed;
    const isIdle = !this.#reconciler.isBusy(this);
    if (isIdle) {
      confirmed.isUncertain &&= Boolean(confirmed.feed || confirmed.isListening);
      this.#planner.clearObsoleteErrors();
      if (confirmed.feed === "none") {
        this.data.suspend();
        this.data.discardUnusedList();
      }
    }
    this.#previous.leaveIfUnwanted(this.#desired, this.#sends);
    this.#publisher.publish();
    this.#sends.release(this.#planner.isEntering);
    if (!this.#reconciler.isBusy(this) && !this.#planner.hasSurplus && !this.#previous.isLeaving) {
      this.#leaveCallers.splice(0).forEach((caller) => caller.resolve());
      if (this.requests.length === 0 && this.#sends.isEmpty) {
        this.retries.forEach((retry) => retry.clear());
        this.#reconciler.lists.forget(this.#name);
        this.#onUnused();
      }
    }
  }
  /** Publishes first, so that the status is up to date in the error callback. */
  #reportInterruption(requests, error) {
    this.publish();
    requests.forEach((request) => request.closedBy ?? request.observer.interrupted?.(error));
  }
};

// src/subscriptions/topics.ts
var Topics = class {
  inbox = new MessageInbox({
    deliver: (name, message) => this.#forListeners(name, (request) => request.deliver(message)),
    missed: (name) => {
      const names = name ? [name] : [...this.#byName.keys()];
      this.#reconciler.run(() => names.forEach((each) => this.#forListeners(each, (request) => request.markGap())));
    }
  });
  #connection;
  #reconciler;
  #byName = /* @__PURE__ */ new Map();
  constructor(connection, reconciler) {
    this.#connection = connection;
    this.#reconciler = reconciler;
  }
  /** The topic is discarded again unless the caller adds a request to it. */
  getOrAdd(requested) {
    const name = wellFormed(requested);
    const topic = this.#byName.get(name) ?? new Topic(name, this.#reconciler, () => this.#reconciler.subscriptions.delete(topic) && this.#byName.delete(name));
    this.#byName.set(name, topic);
    this.#reconciler.subscriptions.add(topic);
    return topic;
  }
  send(topicName, name, payload) {
    const mistake = notAwaited(payload, "payload");
    if (mistake) {
      return Promise.reject(mistake);
    }
    const send = (session) => (session ?? this.#connection).invoke("SendToTopic", topicName, name, payload);
    const topic = this.#reconciler.moveStage ? this.getOrAdd(topicName) : this.#byName.get(wellFormed(topicName));
    return topic ? new Promise((resolve) => topic.afterJoin((session) => resolve(send(session)))) : send();
  }
  /** Ends all requests but the declarative ones (of React hooks), which resume if the client is started again. */
  stop(reason) {
    const all = [...this.#byName.values()].flatMap((topic) => topic.requests.map((request) => ({ topic, request })));
    for (const { topic, request } of all) {
      if (!request.isDeclarative && !request.closedBy) {
        void topic.remove(request, reason);
      }
    }
  }
  handleEventsOf(hub) {
    const on = (event, handle) => hub.on(event, (name, payload) => {
      const topic = this.#byName.get(name);
      if (topic && this.#connection.session) {
        handle(topic, payload);
      }
    });
    on("presence_state", (topic, state) => topic.takeState(state));
    on("presence_diff", (topic, diff) => topic.data.takeDiff(diff));
    on("presence_update_rejected", (topic) => topic.resendMeta());
    on(
      "presence_ended",
      (topic, notice) => topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: notice.subscription === "messages" })
    );
    on("presence_removed", (topic, notice) => topic.takeEnded(RefusedError.fromNotice(notice), { onlyMessages: false }));
    hub.on("presence_message", (name, message) => this.#connection.session && this.inbox.receive(name, message));
    hub.on("presence_missed", (name) => this.#forListeners(name, (request) => request.reportGap()));
    hub.onPrevious("presence_message", (name, message) => this.inbox.receiveFromPrevious(name, message));
    hub.onPrevious("presence_missed", (name) => this.inbox.previousHasGap(name));
    hub.onPrevious("presence_ended", (name) => name !== null && this.inbox.previousHasGap(name));
    hub.onPrevious("presence_removed", (name, notice) => {
      this.inbox.previousHasGap(name);
      this.#byName.get(name)?.takeRemovedOfPrevious(RefusedError.fromNotice(notice));
    });
  }
  #forListeners(name, action) {
    this.#byName.get(name)?.requests.forEach((request) => request.wantsMessages && !request.closedBy && action(request));
  }
};

// src/subscriptions/view-router.ts
var ViewRouter = class {
  /** Closes the views that the elements can do without, and resolves when the server has. Returns undefined if there are none. */
  makeRoom;
  #handlers = /* @__PURE__ */ new Map();
  #nextId = 0;
  /** Returns the id. Its prefix sets it apart from the ids of views that the application opens on the same connection. */
  add(handler) {
    const id = `~${this.#nextId++}`;
    this.#handlers.set(id, handler);
    return id;
  }
  remove(id) {
    this.#handlers.delete(id);
  }
  handleEventsOf(hub) {
    hub.on("presence_view", (id, frame) => this.#handlers.get(id)?.received(frame));
    hub.on("presence_view_closed", (id, notice) => this.#handlers.get(id)?.closed(RefusedError.fromNotice(notice)));
  }
};

// src/subscriptions/key-subscription.ts
var Confirmed = class {
  keys = /* @__PURE__ */ new Set();
  /** The version of the desired keys that the server has accepted; undefined if no list was sent. */
  version;
  hasState = false;
  /** The keys that the server does not let this client watch, least recently tried first. */
  rejected = /* @__PURE__ */ new Map();
  /** Whether the hub lacks `WatchPresenceKeys`, or rejects it because the application overrides `SubscribeKeys`. */
  usesSubscribeKeys = false;
};
var KeySubscription = class {
  online = /* @__PURE__ */ new Set();
  retries;
  status = "idle";
  error;
  /** Called when the server has sent the state of all keys. The hooks and elements of other releases set it too. */
  onState = () => {
  };
  #reconciler;
  #observer;
  #retry;
  #keys = /* @__PURE__ */ new Set();
  // Versions are compared instead of keys, because a key that was removed and added again needs a new state.
  #version = 0;
  #activeVersion;
  #confirmed = new Confirmed();
  constructor(reconciler, observer) {
    this.#reconciler = reconciler;
    this.#observer = observer;
    this.#retry = new Retry(reconciler);
    this.retries = [this.#retry];
    reconciler.subscriptions.add(this);
  }
  get hasState() {
    return this.#confirmed.hasState;
  }
  /** Whether the server is reporting this key's changes. */
  serves(key) {
    return this.#confirmed.keys.has(key) && !this.#confirmed.rejected.has(key);
  }
  setKeys(keys) {
    if (keys.size !== this.#keys.size || [...keys].some((key) => !this.#keys.has(key))) {
      this.#keys = keys;
      this.#version++;
      this.online.forEach((key) => keys.has(key) || this.online.delete(key));
      this.#reconciler.run(() => keys.size > 0 ? this.#retry.restart() : this.#retry.clear());
    }
  }
  handleEventsOf(hub) {
    const on = (event, handle) => hub.on(event, (payload) => this.#reconciler.session && this.#reconciler.run(() => handle(payload)));
    on("keys_state", (online) => {
      const state = new Set(online);
      this.#confirmed.hasState = true;
      this.onState();
      this.#apply(online, [...this.online].filter((key) => !state.has(key)));
    });
    on("keys_diff", ({ online, offline }) => this.#apply(online, offline));
    on("presence_keys_rejected", (notices) => {
      this.#confirmed.rejected = new Map(Object.entries(notices).map(([key, notice]) => [key, RefusedError.fromNotice(notice)]));
      if (!this.#reconciler.isBusy(this)) {
        this.#handleRejectedKeys();
      }
    });
    hub.on("presence_ended", (topic, notice) => {
      if (topic === null && this.#reconciler.session) {
        this.#reconciler.run(() => this.#ended(RefusedError.fromNotice(notice)));
      }
    });
  }
  reset() {
    this.#confirmed = new Confirmed();
  }
  nextStep() {
    if (!this.#retry.isDue || this.#isCurrent && !this.#retry.error) {
      return void 0;
    }
    const version = this.#version;
    return {
      kind: "change",
      run: (session) => this.#send(session),
      rejected: (error) => {
        if (version === this.#version) {
          this.#retry.rejected(error);
        }
        this.#clearUnserved();
        this.#report(error);
      }
    };
  }
  publish() {
    const { error } = this.#retry;
    const isActive = this.#isCurrent && this.#confirmed.hasState || this.#activeVersion === this.#version && this.#reconciler.keepActive();
    this.#activeVersion = isActive && !error ? this.#version : void 0;
    const status = error ? statusAfter(error) : this.#keys.size === 0 ? "idle" : isActive ? "active" : "pending";
    if (status !== this.status || error !== this.error) {
      this.status = status;
      this.error = error;
      this.#observer.statusChanged();
    }
  }
  get #isCurrent() {
    const { version } = this.#confirmed;
    return version === void 0 ? this.#keys.size === 0 : version === this.#version;
  }
  async #send(session) {
    const [confirmed, keys, version] = [this.#confirmed, this.#keys, this.#version];
    if (!confirmed.usesSubscribeKeys) {
      await this.#sendInParts(session, confirmed, keys);
    }
    if (confirmed.usesSubscribeKeys) {
      await this.#sendWhole(session, confirmed, keys);
    }
    Object.assign(confirmed, { keys, version });
    if (!session.ended.aborted) {
      this.#handleRejectedKeys();
    }
  }
  async #sendInParts(session, confirmed, keys) {
    const rejectedBefore = confirmed.rejected;
    let offset = 0;
    try {
      for (const part of splitNames(keys)) {
        await session.invoke("WatchPresenceKeys", part, offset, keys.size);
        offset += part.length;
      }
    } catch (error) {
      RefusedError.rethrowUnless(error, ({ code }) => code === "InvalidRequest");
      confirmed.usesSubscribeKeys = true;
    }
    if (confirmed.rejected === rejectedBefore) {
      confirmed.rejected = /* @__PURE__ */ new Map();
    }
  }
  /** `SubscribeKeys` rejects the whole list for one key, and only its message can say which. This omits such keys one by one. */
  async #sendWhole(session, { rejected }, desired) {
    rejected.forEach((_, key) => desired.has(key) || rejected.delete(key));
    const [retried] = rejected.keys();
    const keys = new Set([...desired].filter((key) => key === retried || !rejected.has(key)));
    for (; ; ) {
      try {
        await session.invoke("SubscribeKeys", [...keys]);
        keys.forEach((key) => rejected.delete(key));
        return;
      } catch (error) {
        const canName = error instanceof RefusedError && (isAboutCredentials(error) || error.code === "ReservedName");
        const named = canName ? error.namedOf(keys) : void 0;
        if (!canName || named === void 0) {
          throw error;
        }
        keys.delete(named);
        rejected.delete(named);
        rejected.set(named, error);
        if (keys.size === 0) {
          throw error;
        }
        this.#observer.failed(error);
      }
    }
  }
  /** Sends the list again after a backoff while any key is rejected, because the authorizer may allow it later. */
  #handleRejectedKeys() {
    const { keys, rejected, usesSubscribeKeys } = this.#confirmed;
    const errors = [...rejected.values()];
    const error = errors.find((candidate) => policyOf(candidate) !== "final") ?? errors[0];
    if (!error) {
      this.#retry.accepted();
      return;
    }
    if (!this.#isCurrent) {
      return;
    }
    if (rejected.size < keys.size) {
      this.#retry.revoked(error);
    } else {
      this.#retry.rejected(error);
    }
    if (!usesSubscribeKeys) {
      this.publish();
      new Map(errors.map((each) => [each.message, each])).forEach((distinct) => this.#observer.failed(distinct));
    }
  }
  #ended(error) {
    this.#version++;
    this.#confirmed.keys = /* @__PURE__ */ new Set();
    this.#retry.revoked(error);
    if (policyOf(error) === "final") {
      this.#clearUnserved();
    }
    this.#report(error);
  }
  /** Keys that the server is not watching go offline, or they would appear online for ever. */
  #clearUnserved() {
    this.#apply([], [...this.online].filter((key) => !this.serves(key)));
  }
  #report(error) {
    this.publish();
    this.#observer.failed(error);
  }
  #apply(online, offline) {
    const cameOnline = online.filter((key) => this.#keys.has(key) && !this.online.has(key));
    const wentOffline = offline.filter((key) => this.online.delete(key));
    cameOnline.forEach((key) => this.online.add(key));
    cameOnline.forEach((key) => this.#observer.changed(key, true));
    wentOffline.forEach((key) => this.#observer.changed(key, false));
  }
};

// src/friends-list.ts
var FriendsList = class extends Unproxied {
  /** @internal */
  subscription;
  #connection;
  #log;
  #listeners;
  #addedKeys = /* @__PURE__ */ new Set();
  // Kept apart, so that the application, its React hooks and its elements cannot remove each other's keys.
  #keysByStore = /* @__PURE__ */ new Map();
  /** @internal */
  constructor(connection, reconciler, log) {
    super();
    this.#log = log;
    this.#listeners = new Listeners(this, log, ["change", "error", "status"]);
    this.#connection = connection;
    this.subscription = new KeySubscription(reconciler, {
      changed: (key, isOnline) => this.#listeners.emit("change", key, isOnline),
      failed: (error) => this.#report(error, "status"),
      statusChanged: () => this.#listeners.emit("status", this.status, this.error)
    });
  }
  /** The keys that are online. It keeps its last value while the client is disconnected. */
  get online() {
    return this.subscription.online;
  }
  /** Whether the server is reporting on every key. It is `idle` while the list is empty. */
  get status() {
    return this.subscription.status;
  }
  /** Why the status is `retrying` or `failed`. */
  get error() {
    return this.subscription.error;
  }
  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener(event, listener) {
    return this.#listeners.add(event, listener);
  }
  /** Sets the callback for a key that comes online or goes offline. `online` is already up to date when it runs. */
  onChange(callback) {
    this.#listeners.set("change", callback);
  }
  /**
   * Sets the callback for when the server rejects keys or the whole list, or ends its subscription. The affected keys appear offline, and
   * the client retries with backoff.
   */
  onError(callback) {
    this.#listeners.set("error", callback);
  }
  /** Adds keys and returns immediately; `onChange` reports those that are online. An invalid key is skipped and reported to `onError`. */
  add(...keys) {
    this.#validKeys(keys).forEach((key) => this.#addedKeys.add(key));
    this.#keysChanged();
  }
  /** Removes keys from the list and from `online`, without calling `onChange`. */
  remove(...keys) {
    keys.forEach((key) => this.#addedKeys.delete(key));
    this.#keysChanged();
  }
  /**
   * Returns when each key was last in any topic, by this computer's clock: now if it is online, undefined if the server does not know. The
   * keys do not have to be on the list. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the client is disconnected.
   */
  async lastSeen(...keys) {
    const times = /* @__PURE__ */ new Map();
    for (const part of splitNames(keys)) {
      const seconds = await this.#connection.invoke("SecondsSinceSeen", part);
      const now = Date.now();
      Object.entries(seconds).forEach(([key, ago]) => times.set(key, ago === null ? void 0 : new Date(now - ago * 1e3)));
    }
    return times;
  }
  /** @internal */
  setHookKeys(keys, store = this, isOptional = false) {
    if (keys.length > 0) {
      this.#keysByStore.set(store, { keys: this.#validKeys(keys), isOptional });
    } else {
      this.#keysByStore.delete(store);
    }
    this.#keysChanged();
  }
  /** @param others The other events that report this error. */
  #report(error, ...others) {
    this.#log.failure("The friends list", error, { isObserved: this.#listeners.observes("error", ...others) });
    this.#listeners.emit("error", error);
  }
  #keysChanged() {
    const stores = [...this.#keysByStore.values()];
    this.subscription.retries.forEach((retry) => retry.isOptional = this.#addedKeys.size === 0 && stores.every((store) => store.isOptional));
    this.subscription.setKeys(/* @__PURE__ */ new Set([...this.#addedKeys, ...stores.flatMap((store) => store.keys)]));
  }
  /** The server would reject the whole list for one invalid key, without naming it. */
  #validKeys(keys) {
    return keys.filter((key) => {
      if (isValidName("key", key) && key !== RESERVED_KEY) {
        return true;
      }
      const expectation = `Expected a well-formed string of 1 to ${NAME_BYTES_MAX.key} bytes other than ${RESERVED_KEY}.`;
      const reason = `Invalid key "${String(key)}" (${typeof key}). ${expectation}`;
      queueMicrotask(() => this.#report(new RefusedError(reason, { code: "InvalidRequest" })));
      return false;
    });
  }
};

// src/subscriptions/view-content.ts
var NO_GROUPS = /* @__PURE__ */ new Map();
var namesIn = (query) => query?.keys ?? query?.topics ?? [];
var ViewContent = class {
  query;
  names;
  /** Users by key, or counts by topic. */
  items = /* @__PURE__ */ new Map();
  order = [];
  total = 0;
  hasMore = false;
  offset;
  groups = NO_GROUPS;
  constructor(query) {
    this.query = query;
    this.offset = query.offset ?? 0;
    this.names = new Set(namesIn(query));
  }
  apply({ set, remove, order, total, hasMore, offset, groups }) {
    remove?.forEach((name) => this.items.delete(name));
    for (const [name, item] of Object.entries(set ?? {})) {
      this.items.set(name, this.query.topics ? toSummary(item) : toUser(name, item));
    }
    this.order = order ?? this.order;
    this.total = total ?? this.total;
    this.hasMore = hasMore ?? this.hasMore;
    this.offset = offset ?? this.offset;
    this.groups = groups ? new Map(Object.entries(groups)) : this.groups;
  }
};
var toUser = (key, entry) => ({ ...entry, key, metas: [...entry.metas].sort(byRef) });
function toSummary({ users, ...count }) {
  const ordered = [];
  for (const [key, { phx_index: index, ...entry }] of Object.entries(users ?? {})) {
    ordered[index] = toUser(key, entry);
  }
  return users ? { ...count, users: ordered } : count;
}

// src/subscriptions/view-subscription.ts
var QUERY_INTERVAL_MS = 100;
var FIRST_FRAME_TIMEOUT_MS = 3e4;
var ViewSubscription = class {
  retries;
  /** Whether the content matches the desired queries and is live. It stays true while the client moves to another node. */
  isActive = false;
  #reconciler;
  #router;
  // Assigns view ids, and delivers the server's frames by id.
  #observer;
  #watchRetry;
  #unwatchRetry;
  #parts = [];
  #idsToUnwatch = /* @__PURE__ */ new Set();
  #intervalTimer;
  #awaitsRoom = false;
  constructor(reconciler, router, observer) {
    this.#reconciler = reconciler;
    this.#router = router;
    this.#observer = observer;
    this.#watchRetry = new Retry(reconciler);
    this.#unwatchRetry = new Retry(reconciler);
    this.retries = [this.#watchRetry, this.#unwatchRetry];
  }
  get error() {
    return this.#watchRetry.error;
  }
  get hasQuery() {
    return this.#parts.some((part) => part.desired);
  }
  get hasContent() {
    return this.#parts.some((part) => part.content);
  }
  get #isCurrent() {
    return this.#parts.every(({ desired, server, content }) => isSame(desired, server?.accepted) && !server?.awaited && isSame(desired, content?.query));
  }
  contentOf(partIndex) {
    return this.#parts[partIndex]?.content;
  }
  /** @param queries The query of each part. A part without one is closed. */
  setQueries(queries) {
    this.#reconciler.run(() => {
      this.#reconciler.subscriptions.add(this);
      this.isActive = false;
      this.#watchRetry.restart();
      for (let index = 0; index < Math.max(queries.length, this.#parts.length); index++) {
        const part = this.#parts[index] ??= { desired: void 0 };
        part.desired = queries[index];
        if (!part.desired) {
          this.#abandonServerView(part);
          this.#clearContent(part);
        }
      }
    });
  }
  reset() {
    this.#parts.forEach((part) => this.#abandonServerView(part));
    this.#idsToUnwatch.clear();
    this.#unwatchRetry.clear();
    clearTimeout(this.#intervalTimer);
    this.#intervalTimer = void 0;
  }
  nextStep() {
    const [id] = this.#idsToUnwatch;
    if (id !== void 0 && this.#unwatchRetry.isDue) {
      return { kind: "remove", run: (session) => this.#unwatch(session, id), rejected: (error) => this.#unwatchRetry.revoked(error) };
    }
    const [part] = this.#outdatedParts.sort((one, other) => growthOf(one) - growthOf(other));
    if (!part?.desired || part.server?.awaited || !this.#watchRetry.isDue || this.#intervalTimer !== void 0 || this.#awaitsRoom) {
      return void 0;
    }
    const query = part.desired;
    return {
      kind: part.server?.accepted ? "change" : "add",
      run: (session) => this.#watch(session, part, query),
      rejected: (error) => isSame(query, part.desired) && this.#rejected(query, error)
    };
  }
  /** Another view may be waiting for the room that an optional one takes. */
  mustOutlastAdditions() {
    return !this.#unwatchRetry.isOptional;
  }
  publish() {
    if (this.#outdatedParts.length === 0) {
      this.#watchRetry.clear();
    }
    if (!this.hasQuery && this.#idsToUnwatch.size === 0 && !this.#reconciler.isBusy(this)) {
      this.reset();
      this.#reconciler.subscriptions.delete(this);
    }
    this.isActive = this.#isCurrent || this.isActive && !this.error && this.#reconciler.keepActive();
    this.#observer.statusMayHaveChanged();
  }
  get #outdatedParts() {
    return this.#parts.filter((part) => !isSame(part.desired, part.server?.accepted));
  }
  async #watch(session, part, query) {
    const server = part.server ??= {
      id: this.#router.add({ received: (frame) => this.#receive(part, server, frame), closed: (error) => this.#fail(part, error) })
    };
    server.awaited = query;
    this.#intervalTimer = setTimeout(() => this.#reconciler.run(() => this.#intervalTimer = void 0), QUERY_INTERVAL_MS);
    try {
      await session.invoke("WatchPresenceView", server.id, query);
    } catch (error) {
      server.awaited = void 0;
      throw RefusedError.isMissingMethod(error) ? viewsUnsupported(error) : error;
    }
    if (server === part.server) {
      server.accepted = query;
      this.#watchRetry.accepted();
      if (server.awaited) {
        server.firstFrameTimer = setTimeout(() => this.#fail(part, firstFrameTimeout()), FIRST_FRAME_TIMEOUT_MS);
      }
    }
  }
  /** A query that exceeds a limit of the connection is repeated without an error if optional views can give way. */
  #rejected(query, error) {
    const room = error.code === "LimitExceeded" && isWithinFixedLimits(query) && this.#router.makeRoom?.();
    if (room) {
      this.#awaitsRoom = true;
      void room.then(() => this.#reconciler.run(() => this.#awaitsRoom = false));
      return;
    }
    this.#parts.filter((each) => !each.server?.accepted).forEach((each) => this.#clearContent(each));
    this.#watchRetry.rejected(error);
  }
  async #unwatch(session, id) {
    await session.invoke("UnwatchPresenceView", id).catch((error) => RefusedError.rethrowUnless(error, RefusedError.isMissingMethod));
    this.#idsToUnwatch.delete(id);
    this.#unwatchRetry.clear();
  }
  #receive(part, server, frame) {
    const query = server.awaited ?? part.content?.query;
    if (frame.reset && query) {
      part.content = new ViewContent(query);
      server.awaited = void 0;
      clearTimeout(server.firstFrameTimer);
    }
    part.content?.apply(frame);
    this.#observer.contentChanged();
    if (frame.reset) {
      this.#reconciler.run();
    }
  }
  /** Starts over with a new id after a backoff. The old id is unwatched, because a call in flight may have reopened it. */
  #fail(part, error) {
    this.#reconciler.run(() => {
      this.#abandonServerView(part);
      this.#clearContent(part);
      this.#watchRetry.revoked(error);
    });
  }
  #abandonServerView(part) {
    if (part.server) {
      clearTimeout(part.server.firstFrameTimer);
      this.#router.remove(part.server.id);
      this.#idsToUnwatch.add(part.server.id);
      part.server = void 0;
    }
  }
  #clearContent(part) {
    if (part.content) {
      part.content = void 0;
      this.#observer.contentChanged();
    }
  }
};
var jsonCache = /* @__PURE__ */ new WeakMap();
var jsonOf = (query) => jsonCache.get(query) ?? jsonCache.set(query, JSON.stringify(query)).get(query);
var isSame = (one, other) => (one && jsonOf(one)) === (other && jsonOf(other));
var isWithinFixedLimits = ({ limit = 0, preview = 0 }) => limit <= PAGE_LIMIT_MAX && preview <= PREVIEW_MAX;
var growthOf = (part) => namesIn(part.desired).length - namesIn(part.server?.accepted).length;
var viewsUnsupported = (cause) => new RefusedError("The hub has no WatchPresenceView method. Views need the methods of PresenceHub.", { cause, code: "InvalidRequest" });
var firstFrameTimeout = () => new RefusedError(`The server did not send the view within ${FIRST_FRAME_TIMEOUT_MS / 1e3} seconds.`, { code: "Timeout" });

// src/views.ts
var TEXT_LENGTH_MAX = { search: 256, prefix: 256, group: 128, anchor: NAME_BYTES_MAX.key };
var View = class extends Unproxied {
  /** @internal */
  log;
  /** @internal */
  subscription;
  /** Why the application's last query was not sent, in whole or in part. @internal */
  inputError;
  #listeners;
  #subject;
  #reported = {};
  #inputJson;
  #result;
  #hasUnreportedChange = false;
  #isClosed = false;
  /** @internal */
  constructor(client, subject) {
    super();
    this.log = client.internalLog;
    this.#subject = subject;
    this.#listeners = new Listeners(this, client.internalLog, ["change", "status"]);
    this.subscription = new ViewSubscription(client.reconciler, client.viewRouter, {
      contentChanged: () => this.contentChanged(),
      statusMayHaveChanged: () => this.#scheduleReport()
    });
  }
  /** It is `pending` until the result of the latest query has arrived, and `idle` while the view has no keys or topics. */
  get status() {
    const { error, subscription } = this;
    if (error) {
      return statusAfter(error);
    }
    return this.#isClosed ? "ended" : !subscription.hasQuery ? "idle" : subscription.isActive ? "active" : "pending";
  }
  /** Why the status is `retrying` or `failed`. After a rejected query, the previous one stays in effect. */
  get error() {
    return this.#isClosed ? void 0 : this.inputError ?? this.subscription.error;
  }
  /** See `Retry.isOptional`. @internal */
  setOptional(isOptional) {
    this.subscription.retries.forEach((retry) => retry.isOptional = isOptional);
  }
  /** True until the first result or error arrives. */
  get isLoading() {
    return this.status === "pending" && !this.subscription.hasContent;
  }
  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener(event, listener) {
    return this.#listeners.add(event, listener);
  }
  /** Sets the callback for the first result and for each change. Changes that arrive together cause one call. */
  onChange(callback) {
    this.#listeners.set("change", callback);
  }
  /** Ends the subscription and empties the view, without calling `onChange`. A closed view cannot be reused. */
  close() {
    this.#isClosed = true;
    this.subscription.setQueries([]);
  }
  /** Records the argument of a setter, and returns whether it differs from the previous one. @internal */
  recordInput(input) {
    if (this.#isClosed) {
      throw new Error("The view is closed. Open a new one.");
    }
    const previous = this.#inputJson;
    this.#inputJson = JSON.stringify(input);
    this.#scheduleReport();
    return this.#inputJson !== previous;
  }
  /** Returns the same object until the content changes. @internal */
  cachedResult(build) {
    return this.#result ??= build();
  }
  /** @internal */
  contentChanged() {
    this.#result = void 0;
    this.#hasUnreportedChange = true;
    this.#scheduleReport();
  }
  /** Uses a microtask, so that listeners that are added right after the view is opened miss nothing. */
  #scheduleReport = coalesce(() => this.#report());
  #report() {
    const hasChanged = this.#hasUnreportedChange;
    this.#hasUnreportedChange = false;
    if (hasChanged && !this.#isClosed) {
      this.#listeners.emit("change");
    }
    const { status, error } = this;
    if (status !== this.#reported.status || error !== this.#reported.error) {
      this.#reported = { status, error };
      this.log.failure(this.#subject, error, { isObserved: this.#listeners.observes("status") });
      this.#listeners.emit("status", status, error);
    }
  }
};
var PageView = class extends View {
  topic;
  /** @internal */
  constructor(client, topic, range) {
    super(client, `The page view of ${describe(topic)}`);
    this.topic = topic;
    this.setRange(range);
  }
  /** The users from `offset` on. Immutable: a change creates a new array. */
  get users() {
    const content = this.subscription.contentOf(0);
    return this.cachedResult(() => content?.order.flatMap((key) => content.items.get(key) ?? []) ?? []);
  }
  /** The position of `users[0]` among the matches. After `setRange`, it changes when the new users arrive. */
  get offset() {
    return this.subscription.contentOf(0)?.offset ?? 0;
  }
  /** The number of users who match; at most 100 for a `search`. By default, it is updated at most once per second. */
  get total() {
    return this.subscription.contentOf(0)?.total ?? 0;
  }
  /** Whether a `search` has reached a limit, so that further users can match. */
  get hasMore() {
    return this.subscription.contentOf(0)?.hasMore ?? false;
  }
  /** The number of matches in each group. Empty unless the server has the `GroupBy` option. Immutable. */
  get groups() {
    return this.subscription.contentOf(0)?.groups ?? NO_GROUPS;
  }
  /**
   * Replaces the whole query, including its search and group. You can call it for every scroll event or keystroke: only the latest query is
   * sent, at most ten times per second. An unknown option is skipped, and logged as an error.
   */
  setRange({ offset = 0, limit, search, prefix, group, anchor, anchorRow, ...others }) {
    const used = Object.entries({ search, prefix, group, anchor, anchorRow }).filter(([, value]) => (value ?? "") !== "");
    const query = { topic: this.topic, offset, limit, ...Object.fromEntries(used) };
    logUnknown(this.log, others, "offset, limit, search, prefix, group, anchor or anchorRow");
    if (!this.recordInput(query)) {
      return;
    }
    this.inputError = checkPage(query);
    if (!this.inputError) {
      this.subscription.setQueries([query]);
    }
  }
};
var LookupView = class extends View {
  #names = [];
  #parts;
  #partIndexByName = /* @__PURE__ */ new Map();
  /** Whether the server has sent a result that covers the name. @internal */
  hasLoaded(name) {
    return this.#contentFor(name)?.names.has(name) ?? false;
  }
  /** Returns the items of these names, in their order. @internal */
  select(names = this.#names) {
    const pairs = names.map((name) => [name, this.#contentFor(name)?.items.get(name)]);
    return new Map(pairs.filter(([, item]) => item !== void 0));
  }
  /** Skips invalid names, because the server would reject the whole query for one. @internal */
  setNames(kind, names, toQuery) {
    requireArray(`${kind}s`, names);
    if (!this.recordInput(names)) {
      return;
    }
    const invalidAt = names.findIndex((name) => !isValidName(kind, name));
    const expectation = `Expected a well-formed string of 1 to ${NAME_BYTES_MAX[kind]} bytes.`;
    this.inputError = invalidAt < 0 ? void 0 : invalidInput(`Invalid ${kind} ${describe(names[invalidAt])}. ${expectation}`);
    this.#names = names.filter((name) => isValidName(kind, name));
    this.#parts = splitNames(this.#names, this.#parts);
    this.#partIndexByName = new Map(this.#parts.flatMap((part, index) => part.map((name) => [name, index])));
    if (this.subscription.hasContent) {
      this.contentChanged();
    }
    this.subscription.setQueries(this.#parts.map((part) => part.length > 0 ? toQuery(part) : void 0));
  }
  #contentFor(name) {
    return this.subscription.contentOf(this.#partIndexByName.get(name) ?? -1);
  }
};
var KeysView = class extends LookupView {
  topic;
  /** @internal */
  constructor(client, topic, keys) {
    super(client, `The keys view of ${describe(topic)}`);
    this.topic = topic;
    this.setKeys(keys);
  }
  /** The users who are in the topic, in the order of your keys. Immutable: a change creates a new map. */
  get users() {
    return this.cachedResult(() => this.select());
  }
  /** Replaces the keys. An invalid key is skipped, and reported in `error`. */
  setKeys(keys) {
    this.setNames("key", keys, (part) => ({ topic: this.topic, keys: part.filter((key) => key !== RESERVED_KEY) }));
  }
  /** The reserved key is never sent, and is always offline. @internal */
  hasLoaded(key) {
    return key === RESERVED_KEY ? this.subscription.hasContent : super.hasLoaded(key);
  }
};
var CountsView = class extends LookupView {
  #options;
  /** @internal */
  constructor(client, topics, options) {
    const preview = previewOf(options);
    super(client, "The counts view");
    this.#options = preview > 0 ? { preview } : {};
    this.setTopics(topics);
  }
  /** The counts, in the order of your topics. Topics that the user may not list are absent. Immutable: a change creates a new map. */
  get counts() {
    return this.cachedResult(() => this.select());
  }
  /** Replaces the topics. An invalid topic is skipped, and reported in `error`. */
  setTopics(topics) {
    this.setNames("topic", topics, (part) => ({ topics: part, ...this.#options }));
  }
};
function requireArray(parameter, value) {
  if (!Array.isArray(value)) {
    throw new TypeError(`Invalid ${parameter} ${describe(value)}. Expected an array of strings.`);
  }
}
function previewOf(options) {
  if (typeof options !== "object") {
    throw new TypeError(`Invalid options ${describe(options)}. Expected an object, such as { preview: 3 }.`);
  }
  const { preview = 0, ...others } = options;
  const problem = describeUnknown(others, "preview") ?? (Number.isInteger(preview) && preview >= 0 ? void 0 : `Invalid preview ${describe(preview)}. Expected an integer from 1 to 10.`);
  if (problem) {
    throw new TypeError(problem);
  }
  return preview;
}
function checkPage(query) {
  const { offset, limit, anchorRow } = query;
  if (!Number.isInteger(offset) || !Number.isInteger(limit)) {
    return invalidInput(`Invalid range (offset ${describe(offset)}, limit ${describe(limit)}). Expected integers.`);
  }
  if (!Number.isInteger(anchorRow ?? 0)) {
    return invalidInput(`Invalid anchorRow ${describe(anchorRow)}. Expected an integer.`);
  }
  const tooLong = ["search", "prefix", "group", "anchor"].find((name) => (query[name]?.length ?? 0) > TEXT_LENGTH_MAX[name]);
  return tooLong && new RefusedError(`The ${tooLong} is longer than ${TEXT_LENGTH_MAX[tooLong]} characters.`, { code: "LimitExceeded" });
}
var describe = (value) => typeof value === "string" ? JSON.stringify(value) : String(value);
var invalidInput = (message) => new RefusedError(message, { code: "InvalidRequest" });

// src/presence-client.ts
var RENEWAL_WAIT_MAX_MS = 3e4;
var PresenceClient = class PresenceClient extends Unproxied {
  #listeners;
  #connection;
  // Connects and reconnects. Its `session` is the open connection, if there is one.
  #tokens;
  #log;
  #mover;
  // Moves the client to a second connection when its server node is shutting down and asks for that.
  #hasConnected = false;
  #failuresSinceRenewal = 0;
  #status = "stopped";
  #error;
  /** Not named `log`, which a subclass may use. @internal */
  internalLog;
  /** Makes the hub calls that bring the server in line with what the application has joined and watched. @internal */
  reconciler;
  /** Routes the server's events to the topics that the application uses. @internal */
  topics;
  /** Routes the server's events to the live queries (views) of the `watch` methods. @internal */
  viewRouter = new ViewRouter();
  /** Tracks which of a list of keys are online, in any topic. */
  friends;
  constructor(target, second, third) {
    super();
    if (!target) {
      throw new TypeError(`Invalid hub '${target}'. Expected a URL such as /hubs/presence, or a SignalR HubConnection.`);
    }
    const isUrl = typeof target === "string" || target instanceof URL;
    const [getToken, options] = !isUrl && typeof second === "object" ? [void 0, second] : [second, third];
    if (getToken !== void 0 && (!isUrl || typeof getToken !== "function")) {
      throw new TypeError(
        isUrl ? `Invalid getToken (${typeof getToken}). Expected a function that returns the token.` : "getToken cannot be combined with a HubConnection. Set the connection's accessTokenFactory instead."
      );
    }
    const { logger, clientId, passTokenSignal = false, ...others } = options ?? {};
    const unknown = describeUnknown(others, "logger, clientId or passTokenSignal");
    if (unknown) {
      throw new TypeError(unknown);
    }
    this.#log = this.internalLog = new Log(logger);
    this.#listeners = new Listeners(this, this.#log, ["connected", "disconnected", "status"]);
    this.#connection = new Connection(new ClientIdentity(clientId), this.#log, {
      hubCreated: (events) => [this.topics, this.viewRouter, this.friends.subscription].forEach((each) => each.handleEventsOf(events)),
      askedToMove: () => void this.#mover.moveIfAsked(),
      sessionStarted: (session) => this.#sessionStarted(session),
      sessionEnded: () => this.#sessionEnded(),
      isDownloading: () => this.reconciler.isDownloading,
      replaced: (error) => this.#replaced(error),
      failed: (error, isForToken) => this.#failed(error, isForToken)
    });
    this.#tokens = new TokenRenewal(this.#connection, passTokenSignal, {
      renewed: () => this.reconciler.retryAll(),
      attempted: (error) => {
        this.#log.failure("The token renewal", error, { isObserved: this.#listeners.observes("status") });
        this.#publish(error);
        this.reconciler.checkWaiters();
      }
    });
    this.reconciler = new Reconciler(this.#connection, this.#tokens);
    this.topics = new Topics(this.#connection, this.reconciler);
    this.friends = new FriendsList(this.#connection, this.reconciler, this.#log);
    this.#mover = new Mover(this.#connection, this.reconciler, this.topics, this.#tokens, this.#log);
    const getPhase = () => this.#connection.phase;
    if (isUrl) {
      this.#connection.use(() => buildHub(String(target), this.#log, getPhase, getToken && this.#tokens.wrap(getToken)));
    } else {
      this.#connection.use(target);
      interceptWaits(target, this.#log, getPhase, (callback) => this.#tokens.wrap(callback));
    }
  }
  /**
   * Creates a client and starts it. You can join topics immediately. It uses WebSockets, and needs no sticky sessions.
   * @param url The URL of the hub, such as `https://example.com/hubs/presence`. In a browser, it can be relative.
   * @param getToken Returns a user token or API key. It is called for each connection, and before the token expires.
   */
  static connect(url, getToken, options) {
    const client = new PresenceClient(url, getToken, options);
    client.start();
    return client;
  }
  get status() {
    return this.#status;
  }
  /** Why the client is not connected or, while it is, why the last token renewal failed. */
  get error() {
    return this.#error;
  }
  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener(event, listener) {
    return this.#listeners.add(event, listener);
  }
  /** Sets the callback for each successful connection. Topics are still being rejoined when it is called. */
  onConnected(callback) {
    this.#listeners.set("connected", callback);
  }
  /**
   * Sets the callback for a lost connection and for each failed connection attempt. It is not called for `stop`. If the server closed the
   * connection for a reason such as an expired token or a ban, the error is a `RefusedError` with a `code`. HTTP 401 has the code
   * `Unauthenticated`.
   */
  onDisconnected(callback) {
    this.#listeners.set("disconnected", callback);
  }
  /** Watches chosen users of a topic, such as friends, with their metas. Returns immediately; the view's status reports errors. */
  watchKeys(topic, keys) {
    return new KeysView(this, topic, keys);
  }
  /** Watches a range of a topic's users, in the server's order. Returns immediately; the view's status reports errors. */
  watchPage(topic, range) {
    return new PageView(this, topic, range);
  }
  /** Watches the sizes of several topics. Returns immediately; the view's status reports errors. */
  watchCounts(topics, options = {}) {
    return new CountsView(this, topics, options);
  }
  /** Starts connecting, and retries with backoff until it succeeds or you call `stop`. Failures are reported to `onDisconnected`. */
  start() {
    if (this.#connection.isStarted) {
      throw new Error("The client was started before. Call stop() first.");
    }
    this.#hasConnected = false;
    this.#connection.start();
    this.#publish(void 0);
  }
  /**
   * Closes the connection and ends every `Presence`; `start` does not rejoin them. Presences stay listed until the leave grace ends; call
   * `leave` first to remove one immediately.
   */
  stop() {
    return this.#stop(void 0);
  }
  /**
   * Reconnects immediately and resets the backoff. If the client is connected, checks that the server still responds. The client calls this
   * itself when the browser comes back online, or the page becomes visible.
   */
  connectNow() {
    this.#connection.connectNow();
  }
  /**
   * Gets a new token now, for example because the user's permissions have changed, and retries rejected subscriptions. Rejects if the
   * token callback fails, or the server rejects the token on the open connection.
   *
   * If that connection cannot accept a token, the client reconnects, and the promise resolves when the topics have been rejoined. It also
   * resolves if the client stops, or if reconnecting fails or takes more than 30 seconds. `status` and `error` report that.
   */
  async renewToken() {
    const { session } = this.#connection;
    this.#failuresSinceRenewal = 0;
    await this.#tokens.renew({ includingCookie: true });
    this.reconciler.retryAll();
    if (!session || session.ended.aborted) {
      await this.reconciler.until(() => this.#isRenewalOver, RENEWAL_WAIT_MAX_MS);
    }
  }
  /** Calls the token callback, and uses its token if that is a new one. The status reports a failure. @internal */
  checkForNewToken() {
    this.#tokens.renew({ includingCookie: false }).catch(() => {
    });
  }
  /** Waits for a second failure, because the first can be the end of the connection, or of the attempt, with the previous token. */
  get #isRenewalOver() {
    const { isStarted, session } = this.#connection;
    return !isStarted || (session ? !this.#tokens.isRenewing && this.reconciler.isRestored : this.#failuresSinceRenewal > 1);
  }
  #stop(error) {
    return new Promise(
      (resolve) => this.reconciler.run(() => {
        this.reconciler.start("remove");
        this.#tokens.discardUnused();
        resolve(this.#connection.stop());
        this.topics.stop(error ?? new Error("The client was stopped."));
        this.#publish(error);
      })
    );
  }
  #replaced(error) {
    this.#stop(error).catch(this.#log.error);
    this.#log.failure("The connection", error, { isObserved: this.#listeners.observes("status", "disconnected") });
    this.#listeners.emit("disconnected", error);
  }
  /** Emits no "connected" if a listener has just ended the session, or if the client is only moving to another node. */
  #sessionStarted(session) {
    this.#hasConnected = true;
    this.#tokens.sessionStarted(session);
    this.reconciler.run();
    this.#publish(void 0);
    if (!session.ended.aborted && !this.reconciler.isRestoring) {
      this.#log.debug("Connected.");
      void this.#mover.moveIfAsked();
      this.#listeners.emit("connected");
    }
  }
  #sessionEnded() {
    this.#tokens.sessionEnded();
    this.reconciler.sessionEnded();
  }
  #failed(error, isForToken) {
    if (!isForToken) {
      this.#tokens.discardPrefetched();
    }
    this.#log.failure("The connection", error, { isObserved: isForToken || this.#listeners.observes("status", "disconnected") });
    this.#publish(error);
    this.#failuresSinceRenewal++;
    this.reconciler.checkWaiters();
    this.#listeners.emit("disconnected", error);
  }
  #publish(error) {
    const { isStarted, session } = this.#connection;
    const status = session ? "connected" : !isStarted ? "stopped" : this.#hasConnected ? "reconnecting" : "connecting";
    if (status !== this.#status || error !== this.#error) {
      this.#status = status;
      this.#error = error;
      this.#listeners.emit("status", status, error);
    }
  }
};

// src/scroll-follower.ts
var OVERSCAN_ROWS = 15;
var FIRST_RANGE = { offset: 0, limit: 2 * OVERSCAN_ROWS };
function layOut({ users, offset, total, status }, requested, rowHeight) {
  const loaded = users.map((_, row) => offset + row);
  const awaited = Array.from({ length: status === "active" ? 0 : requested.limit }, (_, row) => (requested.offset ?? 0) + row);
  const rows = [.../* @__PURE__ */ new Set([...loaded, ...awaited.filter((index) => index < total)])].sort((one, other) => one - other).map((index) => {
    const user = users[index - offset];
    return { id: user ? `user ${user.key}` : `row ${index}`, index, top: index * rowHeight, user };
  });
  return { rows, height: Math.max(total, users.length && offset + users.length) * rowHeight };
}
function checkRowHeight(rowHeight) {
  if (!Number.isFinite(rowHeight) || rowHeight <= 0) {
    throw new RangeError(`Invalid rowHeight '${rowHeight}' (${typeof rowHeight}). Expected a positive number of pixels.`);
  }
}
var ScrollFollower = class {
  #element;
  #rowHeight;
  #onRange;
  #listening;
  #resizeObserver;
  #drawn = { users: [], offset: 0 };
  // A hidden element measures zero and cannot scroll, so these keep its place until it is shown again.
  #scrollTop = 0;
  #height = 0;
  #wasHidden = false;
  #isReloading = false;
  #requestId;
  // Identifies the last requested range, so that it is not requested again.
  #focused = null;
  constructor(element, rowHeight, onRange) {
    this.#element = element;
    this.#rowHeight = rowHeight;
    this.#onRange = onRange;
    element.style.overflowAnchor = "none";
    if (!element.hasAttribute("tabindex")) {
      element.tabIndex = 0;
    }
  }
  isFor(element, rowHeight) {
    return element === this.#element && rowHeight === this.#rowHeight;
  }
  /** Follows the element until `stop`. After that, it can be started again, and returns to the same rows. */
  start() {
    const element = this.#element;
    this.#listening = new AbortController();
    const options = { signal: this.#listening.signal };
    element.addEventListener("scroll", () => this.#requestRange(), options);
    element.addEventListener("focusin", (event) => this.#focused = event.target, options);
    element.addEventListener("focusout", () => queueMicrotask(() => this.#keepFocus()), options);
    this.#resizeObserver = typeof ResizeObserver === "undefined" ? void 0 : new ResizeObserver(() => this.#requestRange());
    this.#resizeObserver?.observe(element);
  }
  /** Call it when a page is in the DOM, before the browser paints. */
  drawn({ users, offset }, isLoading = false) {
    this.#isReloading = isLoading && this.#scrollTop > 0;
    if (this.#isReloading) {
      this.#wasHidden = true;
      return;
    }
    const { scrollTop, scrollHeight, clientHeight } = this.#element;
    const before = this.#wasHidden || this.#scrollTop > scrollHeight - clientHeight ? this.#scrollTop : scrollTop;
    const shift = before > 0 ? this.#shiftOfVisibleRows(Math.floor(before / this.#rowHeight), { users, offset }) : 0;
    if (shift !== 0) {
      this.#scrollTo(before + shift * this.#rowHeight);
    }
    this.#drawn = { users, offset };
    this.#keepFocus();
    this.#requestRange();
  }
  /** Returns to the top, for another topic or filter. */
  restart() {
    this.#isReloading = false;
    this.#scrollTo(0);
    this.#requestId = void 0;
    this.#requestRange();
  }
  stop() {
    this.#wasHidden = true;
    this.#listening?.abort();
    this.#resizeObserver?.disconnect();
  }
  get #visibleRows() {
    return Math.ceil(this.#height / this.#rowHeight) + 1;
  }
  #scrollTo(top) {
    this.#scrollTop = Math.max(0, top);
    if (this.#element.scrollTop !== top) {
      this.#element.scrollTo({ top, behavior: "instant" });
    }
  }
  #measure() {
    const height = this.#element.clientHeight;
    const isHidden = this.#isReloading || height === 0 && this.#height > 0;
    if (!isHidden) {
      if (this.#wasHidden) {
        this.#scrollTo(this.#scrollTop);
      }
      this.#scrollTop = Math.max(0, this.#element.scrollTop);
      this.#height = height;
    }
    this.#wasHidden = isHidden;
  }
  /** By how many rows the visible users have moved. It is the median, so that the list does not follow one user who was renamed. */
  #shiftOfVisibleRows(topRow, next) {
    const positions = new Map(next.users.map(({ key }, row) => [key, next.offset + row]));
    const shifts = this.#drawn.users.flatMap(({ key }, row) => {
      const [before, after] = [this.#drawn.offset + row, positions.get(key)];
      return after !== void 0 && before >= topRow && before < topRow + this.#visibleRows ? after - before : [];
    });
    return shifts.sort((one, other) => one - other)[Math.floor(shifts.length / 2)] ?? 0;
  }
  #requestRange() {
    this.#measure();
    const topRow = Math.floor(this.#scrollTop / this.#rowHeight);
    const anchorRow = Math.min(topRow, OVERSCAN_ROWS);
    const anchor = this.#scrollTop > 0 ? this.#drawn.users[topRow - this.#drawn.offset]?.key : void 0;
    const limit = Math.min(this.#visibleRows + 2 * OVERSCAN_ROWS, PAGE_LIMIT_MAX);
    const requestId = JSON.stringify([anchor ?? topRow, anchorRow, limit]);
    if (requestId !== this.#requestId) {
      this.#requestId = requestId;
      this.#onRange({ offset: topRow - anchorRow, limit, ...anchor !== void 0 && { anchor, anchorRow } });
    }
  }
  /** Moves the focus from a removed row to the list, so that the keyboard keeps scrolling it. */
  #keepFocus() {
    const page = this.#element.ownerDocument;
    if (this.#focused?.isConnected === false && page.activeElement === page.body) {
      this.#element.focus({ preventScroll: true });
    }
    this.#focused = this.#element.contains(page.activeElement) ? page.activeElement : null;
  }
};

// src/scrolling-list.ts
var ScrollingList = class extends Unproxied {
  /** The underlying view, for its `total`, `groups`, `status` and `error`. The list sets its range. */
  page;
  #follower;
  #filter;
  constructor(client, topic, { element, rowHeight, render, ...filter }) {
    super();
    checkRowHeight(rowHeight);
    let range = FIRST_RANGE;
    const draw = () => {
      if (this.page.status !== "ended") {
        render(layOut(this.page, range, rowHeight));
        this.#follower.drawn(this.page);
      }
    };
    this.#filter = filter;
    this.#follower = new ScrollFollower(element, rowHeight, (next) => {
      range = next;
      this.page.setRange({ ...this.#filter, ...range });
      queueMicrotask(draw);
    });
    this.#follower.start();
    this.page = client.watchPage(topic, { ...filter, ...range });
    this.page.addListener("change", draw);
    this.page.addListener("status", passive(draw));
  }
  /** Replaces the search, the prefix and the group, and scrolls to the top. */
  setFilter(filter) {
    this.#filter = filter;
    this.#follower.restart();
  }
  /** Closes the view, and stops rendering. */
  close() {
    this.#follower.stop();
    this.page.close();
  }
};

// <stdin>
var VERSION = "0.15.0";
export {
  ConnectionLostError,
  CountsView,
  FIRST_RANGE,
  KeysView,
  Listeners,
  Log,
  LookupView,
  NAME_BYTES_MAX,
  NO_GROUPS,
  PAGE_LIMIT_MAX,
  PREVIEW_MAX,
  PageView,
  Presence,
  PresenceClient,
  RESERVED_KEY,
  RefusedError,
  Retry,
  ScrollFollower,
  ScrollingList,
  TIMER_MAX_MS,
  TokenSource,
  TopicRequest,
  VERSION,
  View,
  ViewContent,
  byteLength,
  callTokenCallback,
  checkRowHeight,
  coalesce,
  describeUnknown,
  isAboutCredentials,
  isValidName,
  layOut,
  loadSignalR,
  logUnknown,
  namesIn,
  notAwaited,
  onDeadline,
  passive,
  policyOf,
  previewOf,
  requireArray,
  retryDelay,
  splitNames,
  statusAfter,
  withConnectTimeout,
  withDeadline
};
