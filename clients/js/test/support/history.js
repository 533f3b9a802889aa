// Random histories of public calls and faults, and what must hold once the faults stop.

import assert from "node:assert/strict";
import * as fc from "fast-check";
import { HistoryViews } from "./history-views.js";
import { Network, sleep } from "./network.js";

const FINAL_CODES = ["InvalidRequest", "InvalidMeta", "InvalidPayload", "TooLarge", "ReservedName", "AlreadyJoined"];
const RETRIED_CODES = [
  "LimitExceeded", "Unauthenticated", "TokenExpired", "Forbidden", "Banned", "Disconnected", "NotFound", "NotJoined", "RateLimited",
  "SlowConsumer", "Overloaded", "Unavailable", "Timeout", "InternalError", "CodeOfALaterRelease", "",
];

/** Arrays of [command, ...arguments]. In real time, there are no faults that take a long timeout to detect. */
export function histories({ isRealTime }) {
  const [index, flag, oneOf] = [fc.nat(1), fc.boolean(), fc.constantFrom];
  const command = (weight, name, ...args) => ({ weight, arbitrary: fc.tuple(fc.constant(name), ...args) });
  const any = fc.oneof(
    command(14, "wait", isRealTime ? oneOf(0, 2, 20, 100) : oneOf(0, 1, 5, 50, 600, 5000, 20_000)),
    command(5, "enter", index, flag, oneOf("list", "list", "none")),
    command(3, "update", index),
    command(3, "leave", index, flag),
    command(2, "toggleListener", index, flag),
    command(1, "send", index),
    command(5, "render", fc.nat(2), index, oneOf("join", "join", "join", "track", "watch", "watch", "listen")),
    command(2, "unmount", fc.nat(2)),
    command(8, "showView", fc.nat(3), oneOf("page", "page", "keys", "counts"), oneOf(0, 0, 1), fc.nat(7)),
    command(1, "closeView", fc.nat(3)),
    command(3, "toggleFriend", index),
    command(3, "movePeer", index, fc.nat(2)),
    command(1, "restart"),
    command(1, "renewToken"),
    command(2, "drop"),
    command(4, "move", fc.nat(2)),
    command(2, "setLatency", isRealTime ? oneOf(0, 20) : oneOf(0, 20, 3000)),
    command(4, "rejectCall", oneOf(...RETRIED_CODES)),
    command(2, "rejectCall", oneOf("InternalError")),
    command(1, "rejectFinally", oneOf(...FINAL_CODES)),
    command(4, "toggleAccess", fc.nat(3)),
    command(2, "breakToken", isRealTime ? oneOf("throw") : oneOf("throw", "hang", "slow")),
    command(isRealTime ? 0 : 1, "loseCall"),
    command(isRealTime ? 0 : 1, "setUnreachable", flag),
  );

  // Each history omits some kinds of fault, because one that causes a reconnect hides what the others have broken.
  const faults = [
    "restart", "renewToken", "drop", "move", "rejectCall", "rejectFinally", "toggleAccess", "breakToken", "loseCall", "setUnreachable",
  ];
  return fc
    .tuple(fc.array(any, { minLength: isRealTime ? 30 : 0, maxLength: 60, size: "max" }), fc.subarray(faults))
    .map(([commands, enabled]) => commands.filter(([name]) => enabled.includes(name) || !faults.includes(name)));
}

const listOf = users => users.map(({ key, metas }) => `${key}: ${metas.map(meta => `${meta.phx_ref} ${meta.n}`)}`).sort();
const usersOf = room => room.list((key, entry) => ({ key, ...entry }));

/** One client under test, two other users, and an independent record of what the application has asked for. */
export class History {
  #library;
  #world;
  #network;
  #client;
  #store;
  #closeStore;
  #otherClients = [];
  #rooms;
  #peers;
  #views;
  #hooks = new Map();
  #friends = new Set();
  #denied = new Set();
  #tokenFaults = [];
  #unsettled = new Set();
  #nextMeta = 0;
  #hasFinalError = false;

  /**
   * @param library The exports of the client's build.
   * @param world Has a `server`, a `prefix` for all names, `tokenSeconds`, `isBorrowed`, `wait(ms)`, `idleMs`,
   * and `eventually(assertions)`.
   */
  constructor(library, world) {
    this.#library = library;
    this.#world = world;
    this.user = `${world.prefix}ann`;
    this.topics = ["red", "blue"].map(name => world.prefix + name);
    this.peerKeys = ["bob", "cat"].map(name => world.prefix + name);
    this.#network = new Network(world.server);
    const getToken = () => this.#getToken();
    const target = world.isBorrowed ? [this.#network.buildHub(getToken)] : [this.#network.serveUrl(), getToken];
    this.#client = new library.PresenceClient(...target, { logger: { debug() {}, warn() {}, error: error => console.error(error) } });
    this.#client.start();
    this.#store = new library.PresenceStore(() => this.#client);
    this.#closeStore = this.#store.open();
    this.#views = new HistoryViews({ library, client: this.#client, store: this.#store });
    this.#rooms = this.topics.flatMap(topic =>
      [false, true].map(isPresent => ({ topic, isPresent, presence: new library.Presence(this.#client, topic), received: 0 })));
    this.#peers = this.peerKeys.map(key => ({ key, client: this.#connect(key) }));
  }

  async run(commands) {
    try {
      this.movePeer(0, 0);
      this.movePeer(1, 1);
      this.toggleFriend(0);
      for (const [name, ...args] of commands) {
        if (name === "wait") {
          await this.#world.wait(...args);
        } else {
          this[name](...args);
        }
      }

      await this.#checkConvergence();
    } finally {
      this.#closeStore();
      this.#otherClients.forEach(client => void client.stop());
      await this.#world.wait(10);
    }
  }

  /** A watch always has a feed, so "none" gives it the list. */
  enter(topic, isPresent, feed) {
    const room = this.#room(topic, isPresent);
    if (!room.desired) {
      const n = this.#nextMeta++;
      const isTrackOnly = isPresent && feed === "none";
      const desired = (room.desired = { feed: isTrackOnly ? undefined : "list", metas: [n] });
      const call =
        isTrackOnly ? room.presence.track(null, { n })
        : isPresent ? room.presence.join(null, { n })
        : room.presence.watch();
      this.#track("enter", call, () => room.desired === desired && delete room.desired);
    }
  }

  update(topic) {
    const { desired, presence } = this.#room(topic, true);
    if (desired) {
      const n = this.#nextMeta++;
      desired.metas.push(n);
      this.#track("update", presence.update({ n }), () => desired.metas.splice(desired.metas.indexOf(n), 1));
    }
  }

  leave(topic, isPresent) {
    const room = this.#room(topic, isPresent);
    delete room.desired;
    this.#track("leave", room.presence.leave());
  }

  toggleListener(topic, isPresent) {
    const room = this.#room(topic, isPresent);
    room.removeListener = room.removeListener ? room.removeListener() : room.presence.addMessageListener("probe", () => room.received++);
  }

  send(topic) {
    this.#track("send", this.#room(topic, true).presence.send("chat"));
  }

  render(component, topic, mode) {
    this.unmount(component);
    const hook = { topic: this.topics[topic], mode, n: this.#nextMeta++, received: 0 };
    const onMessage = ({ name }) => name === "probe" && hook.received++;
    hook.remove = this.#store.addTopic({ topic: hook.topic, mode, metaJson: JSON.stringify({ n: hook.n }), onMessage });
    this.#hooks.set(component, hook);
  }

  unmount(component) {
    this.#hooks.get(component)?.remove();
    this.#hooks.delete(component);
  }

  /** @param bits Chooses the range, or the subset of the keys or topics. */
  showView(slot, kind, topicIndex, bits) {
    const topic = this.topics[topicIndex];
    const subsetOf = names => names.filter((_, index) => bits & (1 << index));
    const queries = {
      page: { topic, offset: bits % 3, limit: 1 + (bits % 2) },
      keys: { topic, keys: subsetOf([...this.peerKeys, this.user]) },
      counts: { topics: subsetOf(this.topics) },
    };
    this.#views.show(slot, kind, queries[kind]);
  }

  closeView(slot) {
    this.#views.close(slot);
  }

  toggleFriend(index) {
    const key = this.peerKeys[index];
    if (this.#friends.delete(key)) {
      this.#client.friends.remove(key);
    } else {
      this.#friends.add(key);
      this.#client.friends.add(key);
    }
  }

  /** An index past the last topic takes the peer offline. */
  movePeer(index, topic) {
    const peer = this.#peers[index];
    this.#track("peer leave", peer.room?.leave());
    peer.room = this.topics[topic] && new this.#library.Presence(peer.client, this.topics[topic]);
    this.#track("peer join", peer.room?.join(null, { n: this.#nextMeta++ }));
  }

  restart() {
    this.#rooms.forEach(room => delete room.desired);
    this.#track("stop", this.#client.stop());
    this.#client.start();
  }

  renewToken() {
    this.#track("renewToken", this.#client.renewToken());
  }

  drop() {
    this.#network.drop();
  }

  move(rejectedSockets) {
    this.#network.rejectedSockets = rejectedSockets;
    this.#network.askToMove();
  }

  setLatency(milliseconds) {
    this.#network.latency = milliseconds;
  }

  setUnreachable(isUnreachable) {
    this.#network.isUnreachable = isUnreachable;
  }

  rejectFinally(code) {
    this.#hasFinalError = true;
    this.rejectCall(code);
  }

  rejectCall(code) {
    this.#network.faults.push({ code });
  }

  loseCall() {
    this.#network.faults.push({});
  }

  breakToken(fault) {
    this.#tokenFaults.push(fault);
  }

  toggleAccess(index) {
    const name = [...this.topics, ...this.peerKeys][index];
    if (!this.#denied.delete(name)) {
      this.#denied.add(name);
    }

    this.#applyAccess();
  }

  #applyAccess() {
    this.#world.server.deny(this.user, [...this.#denied]);
    if (this.#world.server.hasAccessInTokens) {
      this.renewToken();
    }
  }

  async #getToken() {
    const fault = this.#tokenFaults.shift();
    if (fault === "throw") {
      throw new Error("The token endpoint failed.");
    }

    await (fault === "hang" ? new Promise(() => {}) : fault && sleep(4000));
    return this.#world.server.issueToken(this.user, this.#world.tokenSeconds);
  }

  #room(topic, isPresent) {
    return this.#rooms[2 * topic + Number(isPresent)];
  }

  #connect(user) {
    const { server } = this.#world;
    const client = new this.#library.PresenceClient(new Network(server).buildHub(() => server.issueToken(user)));
    this.#otherClients.push(client);
    client.start();
    return client;
  }

  #track(name, promise, onRejected = () => {}) {
    const call = { name };
    this.#unsettled.add(call);
    void Promise.resolve(promise).catch(onRejected).then(() => this.#unsettled.delete(call));
  }

  /** The rooms and hooks that use the topic: what each asked for, and what it shows. */
  #consumersOf(topic) {
    const rooms = this.#rooms.filter(room => room.topic === topic && room.desired).map(room => ({
      feed: room.desired.feed,
      n: room.isPresent ? room.desired.metas.at(-1) : undefined,
      listens: Boolean(room.removeListener),
      received: room.received,
      shown: { status: room.presence.status, error: room.presence.error, count: room.presence.count, users: usersOf(room.presence) },
    }));
    const hooks = [...this.#hooks.values()].filter(hook => hook.topic === topic).map(({ mode, n, received }, at, all) => ({
      feed: mode === "listen" || mode === "track" ? undefined : "list",
      n: /^(join|track)/.test(mode) && at === all.findLastIndex(other => other.mode === mode) ? n : undefined,
      listens: mode === "listen",
      received,
      shown: this.#store.snapshotOf(topic, mode),
    }));
    return [...rooms, ...hooks];
  }

  async #checkConvergence() {
    const { eventually, wait, idleMs } = this.#world;
    Object.assign(this.#network, { faults: [], latency: 0, isUnreachable: false, rejectedSockets: 0 });
    this.#tokenFaults = [];

    // By design, a call that failed with a final error is not repeated on the same connection.
    if (this.#hasFinalError) {
      this.drop();
    }

    const newcomer = this.#connect(`${this.#world.prefix}dan`);
    const roomsOfNewcomer = () => this.topics.map(topic => new this.#library.Presence(newcomer, topic));
    const references = roomsOfNewcomer();
    references.forEach(room => this.#track("reference", room.watch()));
    this.#applyAccess();
    await eventually(() => this.#assertState(references));

    this.#denied.clear();
    this.#applyAccess();
    await eventually(() => this.#assertState(references));

    // The events that a join and a message cause show which subscriptions the server has.
    await wait(idleMs);
    Object.assign(this.#network, { calls: [], events: [] });
    roomsOfNewcomer().forEach(room => this.#track("probe", room.join(null, { n: -1 }).then(() => room.send("probe"))));
    await eventually(() => {
      this.#assertState(references);
      this.topics.forEach(topic => this.#assertSubscriptions(topic));
    });
    await wait(idleMs);
    assert.deepEqual(this.#network.calls.filter(([method]) => method !== "RenewPresenceToken"), [], "an idle client makes no calls");

    this.#views.closeAll();
    await eventually(() => assert.deepEqual(this.#network.openViewIds, new Set(), "closed views are unwatched"));
  }

  #assertState(references) {
    assert.equal(this.#client.status, "connected", "the client is connected");
    const sockets = this.#network.sockets.filter(socket => socket.readyState !== 3);
    assert.equal(sockets.length, 1, "the client has one socket");

    // A client cannot replace a connection that it has borrowed.
    assert.ok(this.#world.isBorrowed || !sockets[0].isAskedToMove, "the client has moved");
    assert.deepEqual([...this.#unsettled], [], "every call has settled");
    references.forEach(reference => this.#assertTopic(reference));
    const entriesOf = topic => (this.#denied.has(topic) ? undefined : references.find(room => room.topic === topic).state);
    this.#views.assertEqualTo(entriesOf, this.#world.server);

    const { online, status } = this.#client.friends;
    const isAnyDenied = [...this.#friends].some(key => this.#denied.has(key));
    const expected = this.#peers.filter(({ key, room }) => room && this.#friends.has(key) && !this.#denied.has(key)).map(({ key }) => key);
    assert.equal(status, isAnyDenied ? "retrying" : this.#friends.size > 0 ? "active" : "idle", `the friends list is ${status}`);
    assert.ok([...online].every(key => expected.includes(key)), "no friend is wrongly online");

    // A basic hub rejects the whole list for one key.
    if (!(isAnyDenied && this.#world.server.isBasicHub)) {
      assert.deepEqual([...online].sort(), expected, "every allowed friend is shown");
    }
  }

  #assertTopic(reference) {
    const consumers = this.#consumersOf(reference.topic);
    const isDenied = this.#denied.has(reference.topic);
    for (const { feed, shown } of consumers) {
      const expected = isDenied ? ["retrying", "Forbidden"] : ["active", undefined];
      assert.deepEqual([shown.status, shown.error?.code], expected, `the subscription is ${shown.status} (${shown.error?.code})`);
      if (feed && !isDenied) {
        assert.deepEqual([shown.count, listOf(shown.users)], [reference.count, listOf(usersOf(reference))]);
      }
    }

    const desired = isDenied ? [] : consumers.flatMap(({ n }) => n ?? []);
    const listed = reference.state[this.user]?.metas.map(meta => meta.n) ?? [];
    const isEqual = listed.length === Math.min(1, desired.length) && listed.every(n => desired.includes(n));
    assert.ok(isEqual, `the server has the metas [${listed}], and the application wants one of [${desired}]`);
  }

  #assertSubscriptions(topic) {
    const consumers = this.#consumersOf(topic);
    const feeds = consumers.map(({ feed }) => feed);
    const expected = [
      feeds.includes("list") && "presence_diff",
      consumers.some(({ listens }) => listens) && "presence_message",
    ];
    const received = this.#network.events.filter(event => event[1] === topic).map(([name]) => name);

    // A basic hub sends every member the list, even if it does not need it.
    const hasUnwantedFeed = this.#world.server.isBasicHub && !feeds.some(Boolean) && consumers.some(({ n }) => n !== undefined);
    assert.deepEqual(new Set(received.filter(name => !hasUnwantedFeed || name === "presence_message")), new Set(expected.filter(Boolean)));
    assert.deepEqual(consumers.map(consumer => consumer.received), consumers.map(({ listens }) => Number(listens)));
  }
}
