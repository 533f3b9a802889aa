import assert from "node:assert/strict";
import { test } from "node:test";
import { HttpTransportType, HubConnectionBuilder, LogLevel } from "@microsoft/signalr";
import { Presence, PresenceClient, RefusedError } from "../dist/index.js";
import { ClosingSocket } from "./support/closing-socket.js";
import { FakeHub } from "./support/fake-hub.js";
import { settled } from "./support/settled.js";

const entry = (...refs) => ({ metas: refs.map(ref => ({ phx_ref: ref })) });

async function started() {
  const hub = new FakeHub();
  const client = new PresenceClient(hub);
  const connected = new Promise(resolve => client.onConnected(resolve));
  client.start();
  await connected;
  return { hub, client };
}

function watched(client, topic) {
  const presence = new Presence(client, topic);
  const events = [];
  presence.onJoin((key, current, joined) => events.push(`join ${key} ${joined.metas.map(meta => meta.phx_ref)}`));
  presence.onLeave((key, current, left) => events.push(`leave ${key} ${left.metas.map(meta => meta.phx_ref)}`));
  presence.onUpdate((key, previous, meta) => events.push(`update ${key} ${previous.phx_ref} ${meta.phx_ref}`));
  presence.onSync(() => events.push("sync"));
  return { presence, events, taken: () => events.splice(0) };
}

async function joined(hub, client, topic = "room", meta = { n: 1 }) {
  const watcher = watched(client, topic);
  const join = watcher.presence.join("ann", meta);
  await hub.answer("1");
  hub.send("presence_state", topic, { ann: entry("1") });
  assert.equal(await join, "1");
  watcher.taken();
  return watcher;
}

/** A client of SignalR itself, whose sockets the test ends. */
const clientOfSockets = t => {
  ClosingSocket.sockets = [];
  const hub = new HubConnectionBuilder()
    .withUrl("http://hub", { skipNegotiation: true, transport: HttpTransportType.WebSockets, WebSocket: ClosingSocket })
    .configureLogging(LogLevel.None)
    .build();
  const client = new PresenceClient(hub);
  t.after(() => client.stop());
  return client;
};

test("a meta that was read from the list is sent without the server's fields", async () => {
  const { hub, client } = await started();
  const presence = new Presence(client, "room");
  const join = presence.join("ann", { level: 1 });
  await hub.answer("1");
  hub.send("presence_state", "room", { ann: { metas: [{ level: 1, phx_ref: "1", phx_ref_prev: "0", phx_since: 5 }] } });
  await join;

  void presence.update({ ...presence.state.ann.metas[0], level: 2 });

  assert.deepEqual(await hub.answer("2"), ["Update", "room", { level: 2 }]);
  await client.stop();
});

test("half of an emoji is sent as U+FFFD, and other text is unchanged", async () => {
  const { hub, client } = await started();
  const [cut, replaced, whole] = ["Ann 😀".slice(0, 5), "Ann \ufffd", "😀 \\ud83d \\\\"];
  const presence = new Presence(client, cut);

  const join = presence.join(cut, { [cut]: [cut], whole });
  assert.deepEqual(await hub.answer("1"), ["Join", replaced, replaced, { [replaced]: [replaced], whole }]);
  hub.send("presence_state", replaced, { [replaced]: entry("1") });
  await join;
  assert.deepEqual(Object.keys(presence.state), [replaced]);

  void presence.update({ name: "\\" + "😀".slice(1) });
  assert.deepEqual(await hub.answer("2"), ["Update", replaced, { name: "\\\ufffd" }]);
  void presence.send(cut, cut);
  assert.deepEqual(await hub.answer(), ["SendToTopic", replaced, replaced, replaced]);
  client.watchPage("room", { offset: 0, limit: 5, prefix: cut });
  assert.equal((await hub.answer())[2].prefix, replaced);
  await client.stop();
});

test("joins, is told the state and then diffs, updates and leaves", async () => {
  const { hub, client } = await started();
  const { presence, taken } = watched(client, "room");
  const join = presence.join("ann", { status: "online" });
  assert.deepEqual(await hub.answer("1"), ["Join", "room", "ann", { status: "online" }]);
  assert.equal(await join, "1");
  hub.send("presence_state", "room", { ann: entry("1"), bob: entry("2") });
  assert.deepEqual(taken(), ["join ann 1", "join bob 2", "sync"]);
  assert.deepEqual(presence.list(), [entry("1"), entry("2")]);
  assert.deepEqual(presence.list((key, { metas }) => `${key} ${metas.length}`), ["ann 1", "bob 1"]);

  const update = presence.update({ status: "away" });
  assert.deepEqual(await hub.answer("3"), ["Update", "room", { status: "away" }]);
  assert.equal(await update, "3");
  hub.send("presence_diff", "room", { joins: { ann: { metas: [{ phx_ref: "3", phx_ref_prev: "1" }] } }, leaves: { ann: entry("1"), bob: entry("2") } });
  assert.deepEqual(taken(), ["update ann 1 3", "leave bob 2", "sync"]);

  const leave = presence.leave();
  assert.deepEqual(presence.list(), []);
  hub.send("presence_diff", "room", { joins: { cem: entry("4") }, leaves: {} });
  assert.deepEqual(await hub.answer(), ["Leave", "room"]);
  await leave;
  assert.deepEqual(taken(), []);
  await client.stop();
});

test("a refused join rejects with the server's reason, and can be made again", async () => {
  const { hub, client } = await started();
  const presence = new Presence(client, "room");
  const join = presence.join("ann");
  (await hub.call()).refuse("the key is too long");
  await assert.rejects(join, error => error instanceof RefusedError && error.message === "the key is too long");

  const other = new Presence(client, "room").join("bob");
  assert.deepEqual(await hub.answer("1"), ["Join", "room", "bob", {}]);
  assert.equal(await other, "1");
  await client.stop();
});

test("a refused update keeps the meta before, also for the next connection", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  const update = presence.update({ n: 2 });
  (await hub.call()).refuse("the meta is too large");
  await assert.rejects(update, RefusedError);
  hub.break();
  assert.deepEqual(await hub.answer("2"), ["Join", "room", "ann", { n: 1 }]);
  await client.stop();
});

test("after a reconnect every topic is joined with its latest meta, and only what differs is told", async () => {
  const { hub, client } = await started();
  const room = await joined(hub, client, "room");
  const hall = await joined(hub, client, "hall");
  hub.send("presence_diff", "room", { joins: { bob: entry("2"), cem: entry("3") }, leaves: {} });
  room.taken();

  hub.break();
  const update = room.presence.update({ n: 7 });
  const joins = [await hub.answer("11"), await hub.answer("12")];
  assert.deepEqual(joins, [["Join", "room", "ann", { n: 7 }], ["Join", "hall", "ann", { n: 1 }]]);
  assert.equal(await update, "11");
  assert.deepEqual([...room.taken(), ...hall.taken()], []);
  hub.send("presence_state", "room", { ann: entry("11"), bob: entry("2"), dee: entry("4") });
  assert.deepEqual(room.taken(), ["join ann 11", "join dee 4", "leave cem 3", "leave ann 1", "sync"]);
  hub.send("presence_state", "hall", { ann: entry("12") });
  assert.deepEqual(hall.taken(), ["join ann 12", "leave ann 1", "sync"]);
  await client.stop();
});

test("a join whose connection breaks is made on the next one", async () => {
  const { hub, client } = await started();
  const { presence } = watched(client, "room");
  const join = presence.join("ann", { n: 1 });
  hub.break();
  assert.deepEqual(await hub.answer("1"), ["Join", "room", "ann", { n: 1 }]);
  assert.equal(await join, "1");
  await client.stop();
});

test("an update on a socket that has begun to close is made on the next connection", async t => {
  const client = clientOfSockets(t);
  client.start();
  const presence = new Presence(client, "room");
  await presence.join("ann", { n: 1 });

  ClosingSocket.sockets[0].beginToClose();
  assert.equal(await presence.update({ n: 2 }), "1");
  assert.deepEqual(ClosingSocket.sockets.map(socket => socket.calls), [[["Join", "room", "ann", { n: 1 }]], [["Join", "room", "ann", { n: 2 }]]]);
});

// SignalR ended the connection, and the client joined with the same meta again, without end.
test("a meta that is too long for the connection is refused without being sent", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  await assert.rejects(presence.update({ picture: "x".repeat(40_000) }), error => error.code === "TooLarge" && /40023 bytes.* 32000/.test(error.message));
  hub.break();
  assert.deepEqual(await hub.answer("2"), ["Join", "room", "ann", { n: 1 }]);
  await client.stop();
});

test("a join before the start is made at the start", async () => {
  const hub = new FakeHub();
  const client = new PresenceClient(hub);
  const join = new Presence(client, "room").join("ann");
  client.start();
  await hub.answer("1");
  assert.equal(await join, "1");
  await client.stop();
});

test("a client that is not taken back says so and asks again", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  const told = new Promise(resolve => presence.onError(resolve));
  hub.break();
  (await hub.call()).refuse("the node stops");
  assert.equal((await told).message, "the node stops");
  assert.deepEqual(await hub.answer("2"), ["Join", "room", "ann", { n: 1 }]);
  await client.stop();
});

test("a meta that was given while there was no connection and is refused gives way to the one before", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  hub.break();
  const update = presence.update({ n: "too large" });
  (await hub.call()).refuse("the meta is too large");
  await assert.rejects(update, /too large/);
  assert.deepEqual(await hub.answer("2"), ["Join", "room", "ann", { n: 1 }]);
  await client.stop();
});

test("updates that come while one is under way are sent as one", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  const updates = [1, 2, 3].map(n => presence.update({ n }));
  assert.deepEqual(await hub.answer("2"), ["Update", "room", { n: 1 }]);
  assert.deepEqual(await hub.answer("3"), ["Update", "room", { n: 3 }]);
  assert.deepEqual(await Promise.all(updates), ["2", "3", "3"]);
  await client.stop();
});

test("who leaves and joins anew is told nothing of the stay before", async () => {
  const { hub, client } = await started();
  const { presence, taken } = await joined(hub, client);
  const leave = presence.leave();
  const join = presence.join("bob");
  hub.send("presence_diff", "room", { joins: { cem: entry("3") }, leaves: {} });
  assert.deepEqual(await hub.answer(), ["Leave", "room"]);
  await leave;
  assert.deepEqual(await hub.answer("5"), ["Join", "room", "bob", {}]);
  await join;
  hub.send("presence_state", "room", { bob: entry("5") });
  assert.deepEqual(taken(), ["join bob 5", "sync"]);
  await client.stop();
});

test("who names no key joins as the user whom the server knows", async () => {
  const { hub, client } = await started();
  for (const [topic, key] of [["room", undefined], ["hall", null]]) {
    const join = new Presence(client, topic).join(key, { n: 1 });
    assert.deepEqual(await hub.answer("1"), ["Join", topic, null, { n: 1 }]);
    await join;
  }

  await client.stop();
});

test("a topic that was left is free for another Presence at once", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  const next = presence.leave().then(() => new Presence(client, "room").join("bob"));
  assert.deepEqual(await hub.answer(), ["Leave", "room"]);
  assert.deepEqual(await hub.answer("2"), ["Join", "room", "bob", {}]);
  assert.equal(await next, "2");
  await client.stop();
});

/** As React does it with each component in development: the first is gone before the server has answered, and so is the second. */
test("a Presence that joins while another one is leaving is let in after it", async () => {
  const { hub, client } = await started();
  const { presence: third, taken } = watched(client, "room");
  const [first, second] = [1, 2].map(() => {
    const presence = new Presence(client, "room");
    const join = presence.join("ann");
    void presence.leave();
    return join;
  });
  const join = third.join("ann");
  await assert.rejects(second, /room was left/);

  assert.deepEqual(await hub.answer("1"), ["Join", "room", "ann", {}]);
  hub.send("presence_state", "room", { ann: entry("1") });
  assert.deepEqual(await hub.answer(), ["Leave", "room"]);
  assert.deepEqual(await hub.answer("2"), ["Join", "room", "ann", {}]);
  assert.equal(await join, "2");
  hub.send("presence_state", "room", { ann: entry("2") });
  assert.deepEqual(taken(), ["join ann 2", "sync"]);
  assert.equal(await first, "1");

  void third.leave();
  const last = new Presence(client, "room");
  const stopped = assert.rejects(last.join("ann"), /The client was stopped/);
  await client.stop();
  await stopped;
});

test("a Presence that is let in after one that was refused hears messages", async () => {
  const { hub, client } = await started();
  const [refused, next] = [new Presence(client, "room"), new Presence(client, "room")];
  [refused, next].forEach(presence => presence.on("typing", () => {}));
  const join = assert.rejects(refused.join("ann"), RefusedError);
  void refused.leave();
  const nextJoin = next.join("bob");
  await hub.answer();
  (await hub.call()).refuse("not ann");
  await join;

  assert.deepEqual(await hub.answer("1"), ["Join", "room", "bob", {}]);
  await nextJoin;
  assert.deepEqual(hub.calls, [], "the first ListenToTopic stays in effect");
  await client.stop();
});

test("a room that another one is leaving is joined on the next connection, if this one breaks", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  const leave = presence.leave();
  const join = new Presence(client, "room").join("bob");

  hub.break();
  await leave;

  assert.deepEqual(await hub.answer("2"), ["Join", "room", "bob", {}]);
  assert.equal(await join, "2");
  await client.stop();
});

test("who watches is told who is there, on the next connection too, and has no meta to update", async () => {
  const { hub, client } = await started();
  const { presence, taken } = watched(client, "room");
  const watch = presence.watch();
  assert.deepEqual(await hub.answer(), ["Watch", "room"]);
  await watch;
  hub.send("presence_state", "room", { bob: entry("2") });
  assert.deepEqual(taken(), ["join bob 2", "sync"]);
  await assert.rejects(presence.update({ n: 1 }), /room was not joined/);
  await assert.rejects(presence.join("ann"), /room was joined before/);

  hub.break();
  assert.deepEqual(await hub.answer(), ["Watch", "room"]);
  hub.send("presence_state", "room", { bob: entry("2"), cem: entry("3") });
  assert.deepEqual(taken(), ["join cem 3", "sync"]);
  const leave = presence.leave();
  assert.deepEqual(await hub.answer(), ["Leave", "room"]);
  await leave;
  await client.stop();
});

test("an update can be made of the meta there is, also while another is under way", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  const updates = [presence.update(meta => ({ ...meta, away: true })), presence.update(meta => ({ ...meta, n: meta.n + 1 }))];
  assert.deepEqual(await hub.answer("2"), ["Update", "room", { n: 1, away: true }]);
  assert.deepEqual(await hub.answer("3"), ["Update", "room", { n: 2, away: true }]);
  assert.deepEqual(await Promise.all(updates), ["2", "3"]);
  await client.stop();
});

test("a leave while the join is under way follows it", async () => {
  const { hub, client } = await started();
  const { presence } = watched(client, "room");
  const join = presence.join("ann");
  const leave = presence.leave();
  await hub.answer("1");
  assert.deepEqual(await hub.answer(), ["Leave", "room"]);
  assert.equal(await join, "1");
  await leave;
  await client.stop();
});

test("a leave whose request fails is over, however late the end of the connection is told", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  hub.stop = async () => {
    hub.state = "Disconnecting";
  };
  const leave = presence.leave();
  (await hub.call()).lose();

  await leave;

  hub.break();
  await client.stop();
});

test("a leave without a connection is final", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  hub.break();
  await presence.leave();
  const other = new Presence(client, "room").join("bob");
  assert.deepEqual(await hub.answer("1"), ["Join", "room", "bob", {}]);
  await other;
  await client.stop();
});

test("diffs that overtake the state wait for it, the latest thousand of them", async () => {
  const { hub, client } = await started();
  const { presence, taken } = watched(client, "room");
  const join = presence.join("ann");
  await hub.answer("1");
  await join;
  for (let n = 0; n <= 1000; n++) {
    hub.send("presence_diff", "room", { joins: { [`key ${n}`]: entry(`${n}`) }, leaves: {} });
  }

  assert.deepEqual(taken(), []);
  hub.send("presence_state", "room", {});
  assert.equal(presence.list().length, 1000);
  assert.equal(presence.state["key 0"], undefined);
  assert.equal(taken().length, 1001);
  await client.stop();
});

test("a topic has one Presence at a time", async () => {
  const { hub, client } = await started();
  const { presence } = await joined(hub, client);
  await assert.rejects(presence.join("ann"), /was joined before/);
  await assert.rejects(new Presence(client, "room").join("bob"), /another Presence/);
  await assert.rejects(new Presence(client, "hall").update({}), /was not joined/);
  await client.stop();
});

test("a meta is sent as it was when it was given", async () => {
  const { hub, client } = await started();
  const meta = { n: 1 };
  await joined(hub, client, "room", meta);
  meta.n = 2;
  hub.break();
  assert.deepEqual(await hub.answer("2"), ["Join", "room", "ann", { n: 1 }]);
  await client.stop();
});

test("a first connection that fails says why and is tried again", async () => {
  const hub = new FakeHub();
  hub.startError = new Error("nobody listens yet");
  const client = new PresenceClient(hub);
  const failed = new Promise(resolve => client.onDisconnected(resolve));
  const join = new Presence(client, "room").join("ann");
  client.start();
  assert.throws(() => client.start(), /started before/);
  assert.equal((await failed).message, "nobody listens yet");

  hub.startError = null;
  assert.deepEqual(await hub.answer("1"), ["Join", "room", "ann", {}]);
  assert.equal(await join, "1");
  await client.stop();
});

test("a stop before there was a connection ends the attempts", async t => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const hub = new FakeHub();
  hub.startError = new Error("nobody listens");
  const client = new PresenceClient(hub);
  const failed = new Promise(resolve => client.onDisconnected(resolve));
  client.start();
  await failed;
  await client.stop();
  t.mock.timers.tick(60_000);
  await settled();
  assert.equal(hub.starts, 1);
});

test("the end of a connection and every attempt that fails are told with their reason", async () => {
  const { hub, client } = await started();
  const reasons = [];
  const twice = new Promise(resolve => client.onDisconnected(error => reasons.push(error.message) === 2 && resolve()));
  hub.startError = new Error("nobody listens");
  hub.break();
  await twice;
  assert.deepEqual(reasons, ["the socket closed", "nobody listens"]);
  client.onDisconnected(() => {});
  await client.stop();
});

test("who knows that the server is there waits for no attempt", async t => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { hub, client } = await started();
  hub.startError = new Error("nobody listens");
  hub.break();
  for (let attempt = 0; attempt < 3; attempt++) {
    const failed = new Promise(resolve => client.onDisconnected(resolve));
    client.connectNow();
    assert.equal((await failed).message, "nobody listens");
  }

  hub.startError = null;
  const connected = new Promise(resolve => client.onConnected(resolve));
  client.connectNow();
  await connected;
  client.connectNow();
  assert.equal(hub.starts, 5);
  await client.stop();
});

test("a connection that carries nothing any more is made anew when the machine is online again", async t => {
  const page = new EventTarget();
  for (const name of ["addEventListener", "removeEventListener"]) {
    globalThis[name] = page[name].bind(page);
  }

  globalThis.document = { visibilityState: "visible" };
  t.after(() => ["addEventListener", "removeEventListener", "document"].forEach(name => delete globalThis[name]));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { hub, client } = await started();

  page.dispatchEvent(new Event("online"));
  await settled();
  t.mock.timers.tick(10_000);
  assert.equal(hub.state, "Connected");

  hub.isDead = true;
  page.dispatchEvent(new Event("online"));
  t.mock.timers.tick(10_000);
  await settled();
  assert.equal(hub.state, "Disconnected");
  client.connectNow();
  await settled();
  assert.deepEqual([hub.state, hub.starts], ["Connected", 2]);

  // A page that stops the client when it is left, and starts it when it is back.
  page.dispatchEvent(new Event("pagehide"));
  await client.stop();
  client.start();
  await settled();
  hub.break();
  t.mock.timers.tick(500);
  await settled();
  assert.deepEqual([hub.state, hub.starts], ["Connected", 4]);
  await client.stop();
});

test("who connects anew as soon as the server says goodbye is connected", async t => {
  const client = clientOfSockets(t);
  client.onDisconnected(() => client.connectNow());
  const connected = () => new Promise(resolve => client.onConnected(resolve));
  const first = connected();
  client.start();
  await first;

  const second = connected();
  ClosingSocket.sockets[0].sayGoodbye();
  await second;
  assert.equal(ClosingSocket.sockets.length, 2);
});

test("who is a stranger after a reconnect signs in anew on the next connection", async () => {
  const { hub, client } = await started();
  const presence = new Presence(client, "room");
  const join = presence.join();
  await hub.answer("1");
  await join;
  const told = new Promise(resolve => presence.onError(resolve));
  hub.break();
  client.connectNow();
  (await hub.call()).refuse("'key' is null: give one, or sign in", "Unauthenticated");
  assert.match((await told).message, /sign in/);
  client.connectNow();

  assert.deepEqual(await hub.answer("2"), ["Join", "room", null, {}]);
  assert.equal(hub.starts, 3);
  await client.stop();
});

test("who is let in and thrown out at once waits longer each time, and who could stay does not", async t => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  t.mock.method(Math, "random", () => 0.5);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { hub, client } = await started();
  const waits = [];
  for (const stayed of [0, 0, 0, 0, 0, 2000, 0]) {
    now += stayed;
    const connected = new Promise(resolve => client.onConnected(resolve));
    hub.break();
    const starts = hub.starts;
    let waited = 0;
    for (; hub.starts === starts; waited += 250) {
      t.mock.timers.tick(250);
      await settled();
    }

    waits.push(waited);
    await connected;
  }

  assert.deepEqual(waits, [250, 500, 1000, 2000, 4000, 250, 500]);
  await client.stop();
});

test("a stop ends what is joined and what is asked, and no attempt follows", async t => {
  const { hub, client } = await started();
  const { presence, taken } = await joined(hub, client);
  t.mock.timers.enable({ apis: ["setTimeout"] });
  hub.break();
  const update = presence.update({ n: 2 });
  await client.stop();
  await assert.rejects(update, /stopped/);
  assert.deepEqual([presence.list(), taken()], [[], []]);
  t.mock.timers.tick(60_000);
  await settled();
  assert.equal(hub.starts, 1);

  t.mock.timers.reset();
  client.start();
  const join = presence.join("ann");
  await hub.answer("9");
  assert.equal(await join, "9");
  await client.stop();
});

test("a rejected join stops listening to the topic", async () => {
  const { hub, client } = await started();
  const { presence } = watched(client, "room");
  presence.on("typing", () => {});
  const join = presence.join("ann");
  const listen = await hub.call();
  assert.deepEqual(listen.text, ["ListenToTopic", "room"]);
  listen.answer();
  const entry = await hub.call();
  assert.deepEqual(entry.text, ["Join", "room", "ann", {}]);
  entry.refuse("the room is private");
  await assert.rejects(join, RefusedError);
  assert.deepEqual(await hub.answer(), ["UnlistenToTopic", "room"]);
  client.stop();
});

test("a room that only its members hear is asked for messages again after the join", async () => {
  const { hub, client } = await started();
  const { presence, events } = watched(client, "room");
  presence.on("typing", (payload, sender) => events.push(`${sender} types`));
  const join = presence.join("ann");
  (await hub.call()).refuse("members only");
  assert.deepEqual(await hub.answer("1"), ["Join", "room", "ann", {}]);
  assert.deepEqual(await hub.answer(), ["ListenToTopic", "room"]);
  assert.equal(await join, "1");

  hub.send("presence_message", "room", { name: "typing", payload: null, sender: "bob" });
  assert.deepEqual(events, ["bob types"]);
  await client.stop();
});

test("what is said without a connection is not sent, and the error says why", async () => {
  const room = new Presence(new PresenceClient(new HubConnectionBuilder().withUrl("http://127.0.0.1/").build()), "room");

  await assert.rejects(room.send("typing"), { name: "ConnectionLostError", message: "The client is not connected." });
});

test("what is said at once after a reconnect waits until the server has taken the client back", async () => {
  const { hub, client } = await started();
  const { presence } = watched(client, "room");
  presence.on("typing", () => {});
  const join = presence.join("ann");
  await hub.answer();
  await hub.answer("1");
  await join;

  const said = new Promise(resolve => client.onConnected(() => resolve(presence.send("typing"))));
  hub.break();
  const calls = [await hub.answer(), await hub.answer("2"), await hub.answer()];

  assert.deepEqual(calls.map(([method]) => method), ["ListenToTopic", "Join", "SendToTopic"]);
  await said;
  await client.stop();
});

test("what is said while a join is under way follows it, and is no longer held back when the join is refused", async () => {
  const { hub, client } = await started();
  const { presence } = watched(client, "room");
  const join = presence.join("ann");
  const said = presence.send("typing");
  assert.deepEqual([(await hub.answer("1"))[0], (await hub.answer())[0]], ["Join", "SendToTopic"]);
  await Promise.all([join, said]);
  const leave = presence.leave();
  const again = presence.join("ann");
  const late = presence.send("typing");
  await hub.answer();
  await leave;

  (await hub.call()).refuse("full");
  await assert.rejects(again, { message: "full" });
  (await hub.call()).refuse("only who is present may speak");
  await assert.rejects(late, { name: "RefusedError" });
  await client.stop();
});

test("whoever sets the first callback for messages after the join hears what follows", async () => {
  const { hub, client } = await started();
  const room = await joined(hub, client);

  room.presence.on("text", text => room.events.push(text));

  assert.deepEqual(await hub.answer(), ["ListenToTopic", "room"]);
  await client.stop();
});

test("a callback that throws is told on the console, and the next message comes all the same", async t => {
  const { hub, client } = await started();
  const room = await joined(hub, client);
  const errors = t.mock.method(console, "error", () => {});
  room.presence.on("text", ({ text }) => room.events.push(text.trim()));

  hub.send("presence_message", "room", { name: "text", payload: 1, sender: "bob" });
  hub.send("presence_message", "room", { name: "text", payload: { text: "hello" }, sender: "bob" });

  assert.deepEqual(room.taken(), ["hello"]);
  assert.equal(errors.mock.callCount(), 1);
  assert.ok(errors.mock.calls[0].arguments[0] instanceof TypeError);
  await client.stop();
});

test("a connection that the application has started is used as it is", async t => {
  ClosingSocket.sockets = [];
  const hub = new HubConnectionBuilder()
    .withUrl("http://hub", { skipNegotiation: true, transport: HttpTransportType.WebSockets, WebSocket: ClosingSocket })
    .configureLogging(LogLevel.None)
    .build();
  await hub.start();
  const client = new PresenceClient(hub);
  t.after(() => client.stop());
  client.start();
  await new Promise((resolve, reject) => {
    client.onConnected(resolve);
    client.onDisconnected(reject);
  });
  await new Presence(client, "room").join("ann");
  assert.deepEqual(ClosingSocket.sockets.map(socket => socket.calls), [[["Join", "room", "ann", {}]]]);
});

test("a client that ends its connection for a call that failed says why", async t => {
  const client = clientOfSockets(t);
  client.start();
  const presence = new Presence(client, "room");
  await presence.join("ann");
  const reasons = [];
  client.onDisconnected(error => reasons.push(error?.message));
  ClosingSocket.sockets[0].beginToClose();
  await presence.update({ n: 2 });
  await new Promise(resolve => {
    client.onConnected(resolve);
    ClosingSocket.sockets[1].sayGoodbye();
  });
  assert.deepEqual(reasons, ["WebSocket is not in the OPEN state", undefined]);
});

test("a promise is rejected as a meta and as a payload, instead of being sent as an empty object", async () => {
  const { hub, client } = await started();
  const [promise, message] = [Promise.resolve({ n: 2 }), /is a promise\. Add await/];
  const { presence } = await joined(hub, client);

  await assert.rejects(presence.update(promise), { code: "InvalidMeta", message });
  await assert.rejects(presence.update(async meta => meta), { code: "InvalidMeta", message });
  await assert.rejects(presence.send("said", promise), { code: "InvalidPayload", message });
  await assert.rejects(new Presence(client, "other").join("ann", promise), { code: "InvalidMeta", message });
  await assert.rejects(new Presence(client, "other").track("ann", promise), { code: "InvalidMeta", message });
  await client.stop();
});
