// Scenarios with a real SignalR connection to the model server, on virtual time.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { Presence, PresenceClient } from "../dist/index.js";
import { PresenceStore } from "../dist/store/presence-store.js";
import { sleep } from "./support/network.js";
import { record, setUp } from "./support/scenario.js";

const never = () => new Promise(() => {});

test("a token callback that never returns is abandoned after 15 s, and does not delay stop", async t => {
  const { server, wait, done, join } = setUp(t);
  const ann = await join("ann");
  const errors = record(ann.client, "disconnected");
  ann.getToken = never;
  ann.network.drop();
  await wait(14_000);
  ann.getToken = () => server.issueToken("ann");
  assert.deepEqual([ann.client.status, ann.room.status], ["reconnecting", "pending"]);
  await wait(2000);
  assert.deepEqual([ann.client.status, ann.room.status], ["connected", "active"]);
  assert.match(errors[1].message, /token callback did not return within 15 seconds/);

  ann.getToken = never;
  ann.network.drop();
  await wait(2000);
  await done(ann.client.stop());
  assert.equal(ann.client.status, "stopped");
});

test("a call without a reply is repeated on a new connection after 35 s", async t => {
  const { wait, join } = setUp(t);
  const ann = await join("ann");
  ann.network.faults.push({});
  await Promise.all([ann.room.update({ n: 2 }), wait(36_000)]);
  assert.deepEqual([ann.network.sockets.length, ann.room.state.ann.metas[0].n], [2, 2]);
});

test("a meta set while disconnected survives a server error at the rejoin", async t => {
  const { wait, join } = setUp(t);
  const ann = await join("ann");
  const statuses = record(ann.room, "status");
  ann.network.faults.push({ method: "Join", code: "InternalError" });
  ann.network.drop();
  await Promise.all([ann.room.update({ n: 2 }), wait(2000)]);
  assert.deepEqual([statuses, ann.room.state.ann.metas[0].n], [["pending", "retrying", "pending", "active"], 2]);
});

for (const [topicsMax, changes] of [[2, []], [1, ["ann", "ann"]]]) {
  test(`a room switch with a limit of ${topicsMax} topics succeeds, and a friend sees ${changes.length} changes`, async t => {
    const { done, join } = setUp(t, { topicsMax });
    const [ann, bob] = [await join("ann"), await join("bob")];
    await done(bob.client.friends.add("ann"));
    const seen = record(bob.client.friends, "change");
    await done(Promise.all([ann.room.leave(), new Presence(ann.client, "hall").join()]));
    assert.deepEqual(seen, changes);
  });
}

for (const isBasicHub of [false, true]) {
  test(`a forbidden room is joined when the next token allows it, ${isBasicHub ? "with" : "without"} a reconnect`, async t => {
    const { server, done, join } = setUp(t, { isBasicHub });
    const ann = await join("ann", () => server.issueToken("ann", 3600, ["vip"]));
    await done(assert.rejects(new Presence(ann.client, "vip").join(), { code: "Forbidden" }));
    ann.getToken = () => server.issueToken("ann");
    const store = new PresenceStore(() => ann.client);
    store.open();
    await done(store.addTopic({ topic: "vip", mode: "join" }));
    assert.deepEqual([store.snapshotOf("vip", "join").status, ann.network.sockets.length], ["active", isBasicHub ? 2 : 1]);
  });
}

test("10 s tokens from an endpoint that takes 4 s are renewed without a lost message or a leave", async t => {
  const { server, done, join } = setUp(t);
  const [ann, bob] = [await join("ann", () => server.issueToken("ann", 10)), await join("bob")];
  const leaves = record(bob.room, "leave");
  ann.getToken = () => sleep(4000).then(() => server.issueToken("ann", 10));
  for (let n = 0; n < 600; n++) {
    await done(bob.room.send("chat", n));
  }

  assert.deepEqual([ann.messages.length, leaves, ann.network.sockets.length], [600, [], 1]);
});

test("a failed renewal is reported and retried, and a cached token is not sent again", async t => {
  const { server, wait, join } = setUp(t);
  const cached = server.issueToken("ann", 300);
  const ann = await join("ann", () => cached);
  await wait(245_000);
  assert.deepEqual(ann.network.calls.filter(([method]) => method === "RenewPresenceToken"), [["RenewPresenceToken", null]]);
  ann.getToken = () => Promise.reject(new Error("The endpoint is down."));
  await wait(30_000);
  assert.deepEqual([ann.client.status, ann.client.error.message], ["connected", "The endpoint is down."]);
  ann.getToken = () => server.issueToken("ann");
  await wait(60_000);
  assert.deepEqual([ann.client.error, ann.network.sockets.length], [undefined, 1]);
});

test("a connection that cannot renew reconnects at expiry without a backoff, with a token that it fetched ahead", async t => {
  const { server, wait, join } = setUp(t);
  const ann = await join("ann", () => server.issueToken("ann", 10));
  ann.network.faults.push({ code: "InvalidRequest" });
  ann.getToken = () => sleep(4000).then(() => server.issueToken("ann", 10));
  await wait(10_000);
  assert.deepEqual([ann.room.status, ann.network.sockets.length], ["active", 2]);
});

test("a token of another user leads to a new connection as that user", async t => {
  const { server, wait, join } = setUp(t);
  const user = await join("ann");
  user.getToken = () => server.issueToken("bob");
  await Promise.all([user.client.renewToken(), wait(1000)]);
  assert.deepEqual(Object.keys(user.room.state), ["bob"]);
});

for (const [moment, prepare] of Object.entries({
  "on a connection that cannot renew": () => {},
  "during another renewal": ({ client }) => void client.renewToken(),
  "during a connection attempt": ({ network }) => network.drop(),
})) {
  test(`renewToken ${moment} resolves when a message can be sent`, async t => {
    const { server, wait, join } = setUp(t, { isBasicHub: true });
    const [ann, bob] = [await join("ann"), await join("bob")];
    ann.network.latency = 200;
    ann.getToken = () => server.issueToken("ann");
    prepare(ann);
    await wait(500);
    await Promise.all([ann.client.renewToken().then(() => ann.room.send("chat", 1)), wait(10_000)]);
    assert.deepEqual(bob.messages, [1]);
  });
}

test("renewToken resolves if the new connection fails or the client stops, and the status has the cause", async t => {
  const { wait, done, join } = setUp(t, { isBasicHub: true });
  const ann = await join("ann");
  ann.network.rejectedSockets = Infinity;
  await Promise.all([ann.client.renewToken(), wait(2000)]);
  assert.deepEqual([ann.client.status, ann.client.error instanceof Error], ["reconnecting", true]);
  ann.getToken = never;
  await wait(10_000);
  await done(Promise.all([ann.client.renewToken(), ann.client.stop()]));
});

test("renewToken during a connection attempt replaces the token that the attempt has fetched", async t => {
  const { server, wait, join } = setUp(t);
  const ann = await join("ann");
  ann.network.latency = 1000;
  ann.network.drop();
  await wait(500);
  ann.getToken = () => server.issueToken("ann", 3600, ["room"]);
  await Promise.all([ann.client.renewToken(), wait(10_000)]);
  assert.equal(ann.room.error?.code, "Forbidden");
});

test("a token that SignalR fetches for a request of the open connection is still sent in the next renewal", async t => {
  const { server, wait, join } = setUp(t);
  let cached = server.issueToken("ann", 10);
  const ann = await join("ann", () => cached);
  cached = server.issueToken("ann");
  assert.equal(await ann.hub.connection._options.accessTokenFactory(), cached);
  await wait(15_000);
  assert.deepEqual([ann.room.status, ann.network.sockets.length], ["active", 1]);
});

test("renewToken retries a forbidden room even if the token is unchanged", async t => {
  const { server, wait, done, join } = setUp(t);
  const cached = server.issueToken("ann");
  const ann = await join("ann", () => cached);
  server.deny("ann", ["room"]);
  await wait(10_000);
  assert.equal(ann.room.status, "retrying");
  server.deny("ann", []);
  await done(ann.client.renewToken());
  assert.equal(ann.room.status, "active");
});

test("1,000 GUID keys can be watched and queried", async t => {
  const { done, join } = setUp(t);
  const keys = Array.from({ length: 1000 }, () => randomUUID());
  const { friends } = (await join(keys[999])).client;
  await done(friends.add(...keys));
  assert.deepEqual([[...friends.online], (await done(friends.lastSeen(...keys))).size], [[keys[999]], 1000]);
});

test("a friend who may no longer be watched goes offline, and the others stay correct", async t => {
  const { server, wait, done, join } = setUp(t);
  const [bob, cat] = [await join("bob"), await join("cat"), await join("ann")];
  const { friends } = bob.client;
  await done(friends.add("ann", "cat"));
  await done(server.deny("bob", ["ann"]));
  assert.deepEqual([[...friends.online], friends.status, friends.error.code], [["cat"], "retrying", "Forbidden"]);
  await done(cat.room.leave());
  server.deny("bob", []);
  await wait(1000);
  assert.deepEqual([[...friends.online], friends.status], [["ann"], "active"]);
});

test("a second Presence shares a joined topic without a call, and leaves it without ending the first", async t => {
  const { done, join } = setUp(t);
  const ann = await join("ann");
  ann.network.calls = [];
  const counter = new Presence(ann.client, "room");
  await done(counter.watch());
  await join("bob");
  assert.deepEqual([counter.count, ann.room.count], [2, 2]);
  await done(counter.leave());
  assert.deepEqual([ann.room.status, ann.network.calls], ["active", []]);
});

test("after stop and start, a room has the status ended and the friends list resumes", async t => {
  const { done, join } = setUp(t);
  const [ann] = [await join("ann"), await join("bob")];
  const statuses = record(ann.room, "status");
  ann.client.friends.add("bob");
  await done(ann.client.stop());
  await done(ann.client.start());
  assert.deepEqual([statuses, ann.room.count, [...ann.client.friends.online]], [["ended"], 0, ["bob"]]);
});

test("watch resolves with the first list applied, and a callback set then still receives it", async t => {
  const { done, join } = setUp(t);
  const [ann] = [await join("ann"), await join("bob")];
  await done(ann.room.leave());
  const [count, syncs] = await done(ann.room.watch().then(() => [ann.room.count, record(ann.room, "sync")]));
  assert.deepEqual([count, syncs.length], [1, 1]);
});

test("listeners are independent of each other and of the setter, even if they throw or hang", async t => {
  const { join } = setUp(t);
  const logged = t.mock.method(console, "error", () => {});
  const { room } = await join("ann");
  const calls = [];
  room.addListener("join", never);
  room.addListener("join", () => assert.fail("A listener failed."));
  room.addListener("join", () => calls.push("removed"))();
  room.addListener("join", () => calls.push("added"));
  room.onJoin(() => calls.push("replaced"));
  room.onJoin(() => calls.push("set"));
  await join("bob");
  assert.deepEqual([calls, logged.mock.callCount()], [["added", "set"], 1]);
  assert.throws(() => room.addListener("joined", never), /Unknown event 'joined'. Expected one of: join,/);
});

test("a missing URL and a token that is not a function are rejected with the cause", () => {
  assert.throws(() => PresenceClient.connect(undefined), /Invalid hub 'undefined'/);
  assert.throws(() => PresenceClient.connect("/hubs/presence", "token"), /Expected a function/);
});

test("a client that a newer login replaces stays stopped until it is started again", async t => {
  const { server, wait, done, join } = setUp(t);
  const ann = await join("ann");
  const page = ann.client.watchPage("room", { limit: 5 });
  const errors = record(ann.client, "disconnected");
  await done(server.connections.forEach(connection => connection.close("Replaced")));
  ann.client.connectNow();
  await done(ann.client.renewToken());
  await wait(3_600_000);
  assert.deepEqual([ann.client.status, ann.client.error.code, ann.room.status], ["stopped", "Replaced", "ended"]);
  assert.deepEqual([ann.network.sockets.length, errors], [1, [ann.client.error]]);

  ann.client.start();
  await done(ann.room.join());
  assert.deepEqual([ann.client.status, ann.client.error, page.total], ["connected", undefined, 1]);
});

test("a call that fails with Replaced stops the client even if the closing notice is lost", async t => {
  const { wait, done, join } = setUp(t);
  const ann = await join("ann");
  ann.network.faults.push({ code: "Replaced" });
  await done(assert.rejects(ann.room.update({ n: 1 }), { code: "Replaced" }));
  ann.network.drop();
  await wait(60_000);
  assert.deepEqual([ann.client.status, ann.client.error?.code, ann.network.sockets.length], ["stopped", "Replaced", 1]);
});

test("adding and removing a list next to a track shows other users no leave", async t => {
  const { done, join } = setUp(t);
  const [ann, bob] = [await join("ann"), await join("bob")];
  const [member, list, observer] = [ann, ann, bob].map(({ client }) => new Presence(client, "large"));
  await done(Promise.all([member.track(), observer.watch()]));
  const counts = new Set([observer.count]);
  observer.onSync(() => counts.add(observer.count));

  await done(list.watch());
  assert.deepEqual([Object.keys(list.state), Object.keys(member.state)], [["ann"], []]);
  await done(list.leave());

  assert.deepEqual([[...counts], member.status], [[1], "active"]);
});

test("track succeeds while the list that another room wants is rejected", async t => {
  const { done, join } = setUp(t);
  const { client, network } = await join("ann");
  const [member, list] = [new Presence(client, "large"), new Presence(client, "large")];

  // A member gets the list with Join, because Watch would end its presence.
  network.faults.push({ method: "Join", code: "Forbidden" });
  await done(Promise.all([member.track(), assert.rejects(list.watch(), { code: "Forbidden" })]));
  assert.equal(member.status, "active");
});

test("the last-seen time of an offline friend is removed as soon as the server hides them", async t => {
  const { server, wait, done, join } = setUp(t);
  const { client } = await join("ann");
  const store = new PresenceStore(() => client);
  store.open();
  await done(store.addKeys(["bob"], { withLastSeen: true }));
  assert.ok(store.lastSeen.get("bob"));

  const [connection] = server.connections;
  connection.SecondsSinceSeen = () => ({ bob: null });
  connection.emit("keys_state", []);
  await wait(100);
  assert.equal(store.lastSeen.get("bob"), undefined);
});
