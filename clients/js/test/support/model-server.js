import { install } from "@sinonjs/fake-timers";
import { ModelView } from "./model-view.js";
import { errorText } from "./network.js";

const fail = code => {
  throw Object.assign(new Error(code), { code });
};
const notice = code => ({ code, reason: "Rejected." });

const OPTIONAL_METHODS = ["WatchPresenceKeys", "RenewPresenceToken", "TrackPresence", "WatchPresenceView", "UnwatchPresenceView"];

export const useVirtualTime = () => install({ toFake: ["setTimeout", "clearTimeout", "Date", "performance"] });

/** A model of the presence hub, without a leave grace. real-server.js runs the same histories against a Host. */
export class ModelServer {
  connections = new Set();

  /** The topics and keys that the authorizer denies, by user. */
  denied = new Map();

  /** Whether view frames are held back, as for a slow reader. */
  holdsViewFrames = false;

  /** How long a published message takes to reach the node of the next connection, in milliseconds. */
  lag = 0;
  nextRef = 1000;
  #tokens = 0;

  /** @param isBasicHub Whether to behave like an application's hub that lacks the methods in OPTIONAL_METHODS. */
  constructor({ isBasicHub = false, topicsMax = Infinity, viewKeysMax = 1000 } = {}) {
    Object.assign(this, { isBasicHub, topicsMax, viewKeysMax });
  }

  issueToken(user, seconds = 3600, denied = []) {
    return JSON.stringify({ user, expiresAt: Date.now() + seconds * 1000, denied, id: this.#tokens++ });
  }

  connect(token, client) {
    return new ModelConnection(this, JSON.parse(token), client);
  }

  deny(user, names) {
    this.denied.set(user, names);
    this.connections.forEach(connection => connection.reauthorize());
  }

  presences(topic) {
    return [...this.connections].flatMap(connection => connection.topics.get(topic)?.presence ?? []);
  }

  isOnline(key) {
    return [...this.connections].some(({ topics }) => [...topics.values()].some(({ presence }) => presence?.key === key));
  }

  publish(topic, message) {
    for (const each of this.connections) {
      setTimeout(() => each.listening.has(topic) && each.emit("presence_message", topic, message), each.lag);
    }
  }

  broadcast() {
    this.connections.forEach(connection => connection.sendChanges());
  }
}

function entriesOf(presences) {
  const entries = Object.create(null);
  presences.forEach(({ key, meta }) => (entries[key] ??= { metas: [] }).metas.push(meta));
  return entries;
}

const except = (items, others) => items.filter(item => !others.includes(item));

class ModelConnection {
  topics = new Map();
  listening = new Set();
  views = new Map();
  #viewCalls = 0;
  #keys = [];
  #keyParts = [];
  #rejectedKeys = [];
  #sentOnline;
  #server;
  #client;
  #token;
  #expiryTimer;

  constructor(server, token, client) {
    this.#server = server;
    this.#client = client;
    this.lag = server.lag;
    server.connections.add(this);
    this.#setToken(token);
  }

  send({ protocol, target, invocationId, arguments: args }) {
    if (protocol) {
      this.#client.receive({});
    } else if (target === "FlushPresenceMessages") {
      setTimeout(() => this.#client.receive({ type: 3, invocationId }), this.lag);
    } else if (target && this.#server.connections.has(this)) {
      this.#client.receive({ type: 3, invocationId, ...this.#call(target, args) });
      this.#server.broadcast();
    }
  }

  close(code) {
    clearTimeout(this.#expiryTimer);
    if (code) {
      this.emit("presence_closing", notice(code));
      this.#client.closed();
    }

    this.#server.connections.delete(this);
    this.#server.broadcast();
  }

  emit(target, ...args) {
    this.#client.receive({ type: 1, target, arguments: args });
  }

  sendChanges() {
    for (const [topic, feed] of this.topics) {
      const now = this.#server.presences(topic);
      const [joins, leaves] = [except(now, feed.sent ?? []), except(feed.sent ?? [], now)];
      if (feed.isTrackOnly || (feed.sent && joins.length + leaves.length === 0)) {
        continue;
      }

      if (feed.sent) {
        this.emit("presence_diff", topic, { joins: entriesOf(joins), leaves: entriesOf(leaves) });
      } else {
        this.emit("presence_state", topic, entriesOf(now));
      }

      feed.sent = now;
    }

    const online = except(this.#keys, this.#rejectedKeys).filter(key => this.#server.isOnline(key));
    if (this.#keys.length > 0 && !this.#sentOnline) {
      this.emit("keys_state", online);
    } else if (this.#keys.length > 0 && online.join() !== this.#sentOnline.join()) {
      this.emit("keys_diff", { online: except(online, this.#sentOnline), offline: except(this.#sentOnline, online) });
    }

    this.#sentOnline = online;
    this.#sendViewFrames();
  }

  reauthorize() {
    for (const [id, { query }] of this.views) {
      if (this.#denied([query.topic]).length > 0) {
        this.views.delete(id);
        this.emit("presence_view_closed", id, notice("Forbidden"));
      }
    }

    for (const topic of this.#denied([...new Set([...this.topics.keys(), ...this.listening])])) {
      this.listening.delete(topic);
      this.emit("presence_ended", topic, { subscription: this.topics.delete(topic) ? "presence" : "messages", ...notice("Forbidden") });
    }

    if (this.#server.isBasicHub && this.#denied(this.#keys).length > 0) {
      this.#keys = [];
      this.emit("presence_ended", null, { subscription: "keys", ...notice("Forbidden") });
    } else if (this.#denied(this.#keys).join() !== this.#rejectedKeys.join()) {
      this.#watchKeys(this.#keys, { isRecheck: true });
    }

    this.#server.broadcast();
  }

  EnablePresenceNotices() {}

  EnableConcurrentPresenceCalls() {}

  Join(topic, key, meta) {
    const before = this.topics.get(topic);
    key ??= this.#token.user;
    if (before?.presence && before.presence.key !== key) {
      fail("AlreadyJoined");
    }

    this.#enter(topic, { presence: { key } });
    return this.Update(topic, meta);
  }

  TrackPresence(topic, key, meta) {
    const ref = this.Join(topic, key, meta);
    this.topics.get(topic).isTrackOnly = true;
    return ref;
  }

  WatchPresenceView(id, query) {
    this.#authorize([query.topic]);
    if (query.keys?.includes("__proto__")) {
      fail("InvalidRequest");
    }

    const views = new Map(this.views).set(id, new ModelView(query));
    if (query.limit > 500 || [...views.values()].flatMap(view => view.query.keys ?? []).length > this.#server.viewKeysMax) {
      fail("LimitExceeded");
    }

    // The first frame can arrive before or after the result of the call.
    this.views = views;
    if (this.#viewCalls++ % 2 === 0) {
      this.#sendViewFrames();
    }
  }

  UnwatchPresenceView(id) {
    this.views.delete(id);
  }

  Update(topic, meta) {
    const { key } = this.topics.get(topic)?.presence ?? fail("NotJoined");
    const ref = String(this.#server.nextRef++);
    this.topics.get(topic).presence = { key, meta: { ...meta, phx_ref: ref } };
    return ref;
  }

  Watch(topic) {
    this.#enter(topic, {});
  }

  Leave(topic) {
    if (!this.topics.delete(topic)) {
      fail("NotJoined");
    }

    this.listening.delete(topic);
  }

  ListenToTopic(topic) {
    this.#authorize([topic]);
    this.listening.add(topic);
  }

  UnlistenToTopic(topic) {
    this.listening.delete(topic);
  }

  SendToTopic(topic, name, payload) {
    const { key: sender } = this.topics.get(topic)?.presence ?? fail("Forbidden");
    this.#server.connections.forEach(each => each.listening.has(topic) && each.emit("presence_message", topic, { name, payload, sender }));
  }

  SecondsSinceSeen(keys) {
    this.#authorize(keys);
    return Object.fromEntries(keys.map(key => [key, this.#server.isOnline(key) ? 0 : 60]));
  }

  SubscribeKeys(keys) {
    this.#authorize(keys);
    this.#watchKeys(keys);
  }

  WatchPresenceKeys(keys, offset, total) {
    this.#keyParts = [...this.#keyParts.slice(0, offset), ...keys];
    if (this.#keyParts.length === total) {
      this.#watchKeys(this.#keyParts);
    }
  }

  RenewPresenceToken(text) {
    const token = JSON.parse(text) ?? this.#token;
    if (token.user !== this.#token.user) {
      this.close("Unauthenticated");
      fail("Unauthenticated");
    }

    this.#setToken(token);
    this.reauthorize();
    return (token.expiresAt - Date.now()) / 1000;
  }

  #call(method, args) {
    if (this.#server.isBasicHub && OPTIONAL_METHODS.includes(method)) {
      return { error: `Failed to invoke '${method}' due to an error on the server. HubException: Method does not exist.` };
    }

    try {
      return { result: this[method](...args) };
    } catch (error) {
      return { error: errorText(method, error.code ?? "InternalError") };
    }
  }

  #sendViewFrames() {
    for (const [id, view] of this.#server.holdsViewFrames ? [] : this.views) {
      const frame = view.nextFrame(topic => (this.#denied([topic]).length > 0 ? undefined : entriesOf(this.#server.presences(topic))));
      if (frame) {
        this.emit("presence_view", id, frame);
      }
    }
  }

  #setToken(token) {
    this.#token = token;
    clearTimeout(this.#expiryTimer);
    this.#expiryTimer = setTimeout(() => this.close("TokenExpired"), token.expiresAt - Date.now());
  }

  #denied(names) {
    return names.filter(name => this.#token.denied.includes(name) || this.#server.denied.get(this.#token.user)?.includes(name));
  }

  #authorize(names) {
    if (this.#denied(names).length > 0) {
      fail("Forbidden");
    }
  }

  #enter(topic, feed) {
    this.#authorize([topic]);
    if (!this.topics.has(topic) && this.topics.size >= this.#server.topicsMax) {
      fail("LimitExceeded");
    }

    this.topics.set(topic, feed);
  }

  #watchKeys(keys, { isRecheck = false } = {}) {
    this.#keys = keys;
    this.#rejectedKeys = this.#denied(keys);
    this.#sentOnline = undefined;
    if (isRecheck || this.#rejectedKeys.length > 0) {
      this.emit("presence_keys_rejected", Object.fromEntries(this.#rejectedKeys.map(key => [key, notice("Forbidden")])));
    }
  }
}
