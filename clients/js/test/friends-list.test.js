import assert from "node:assert/strict";
import { test } from "node:test";
import { PresenceClient } from "../dist/index.js";
import { FakeHub } from "./support/fake-hub.js";

function started() {
  const hub = new FakeHub();
  const client = new PresenceClient(hub);
  const events = [];
  client.friends.onChange((key, isOnline) => events.push(`${key} ${isOnline ? "on" : "off"}`));
  client.start();
  return { hub, client, friends: client.friends, taken: () => events.splice(0) };
}

test("tells who of the list is online, and after a reconnect what differs", async () => {
  const { hub, client, friends, taken } = started();
  friends.add("ann", "bob");
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["ann", "bob"]]);
  hub.send("keys_state", ["ann"]);
  hub.send("keys_diff", { online: ["bob"], offline: ["ann"] });
  assert.deepEqual(taken(), ["ann on", "bob on", "ann off"]);

  hub.break();
  assert.deepEqual([...friends.online], ["bob"]);
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["ann", "bob"]]);
  hub.send("keys_state", ["ann", "bob"]);
  assert.deepEqual([taken(), [...friends.online]], [["ann on"], ["bob", "ann"]]);
  await client.stop();
});

test("who is taken off the list is not online, whatever the server still says", async () => {
  const { hub, client, friends, taken } = started();
  friends.add("ann", "bob");
  await hub.answer();
  hub.send("keys_state", ["ann", "bob"]);
  taken();
  friends.remove("ann");
  hub.send("keys_diff", { online: ["ann"], offline: ["bob"] });
  assert.deepEqual([taken(), friends.online.size], [["bob off"], 0]);
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["bob"]]);
  friends.remove("bob");
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", []]);

  // A hub of one's own need not know of friends.
  hub.break();
  await new Promise(resolve => client.onConnected(resolve));
  assert.deepEqual(hub.calls, []);
  await client.stop();
});

test("a list that is refused is asked for again, and another one at once", async t => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { hub, client, friends } = started();
  const refused = () => new Promise(resolve => friends.onError(resolve));
  friends.add("ann");
  let error = refused();
  (await hub.call()).refuse("too fast");
  assert.equal((await error).message, "too fast");
  error = refused();
  t.mock.timers.tick(500);
  const second = await hub.call();
  second.refuse("still too fast");
  await error;

  friends.add("bob");
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["ann", "bob"]]);
  await client.stop();
});

test("tells when somebody was last seen, by this computer's clock", async () => {
  const { hub, client, friends } = started();
  await new Promise(resolve => client.onConnected(resolve));
  const seen = friends.lastSeen("ann", "bob", "carol");
  assert.deepEqual(await hub.answer({ ann: 0, bob: 300, carol: null }), ["SecondsSinceSeen", ["ann", "bob", "carol"]]);
  const [ann, bob, carol] = (await seen).values();
  assert.deepEqual([ann - bob, carol], [300_000, undefined]);
  assert.ok(Math.abs(Date.now() - ann) < 10_000);
  await client.stop();
});

/** Refuses the next call, and says which keys it had. */
async function refuse(hub, reason, code) {
  const call = await hub.call();
  call.refuse(reason, code);
  return call.text[1];
}

test("one whom the server refuses by name does not keep the others waiting", async () => {
  const { hub, client, friends } = started();
  const errors = [];
  friends.onError(error => errors.push(error.message));
  friends.add("a", "ad", "jü", "jürgen (admin)", "ann");
  await refuse(hub, "jürgen (admin) is a friend of nobody");
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["a", "ad", "jü", "ann"]]);
  assert.deepEqual(errors, ["jürgen (admin) is a friend of nobody"]);

  // A part of a word names nobody.
  await refuse(hub, "jürgen is the admin");
  assert.equal((await hub.answer())[1].length, 5);
  await client.stop();
});

test("those whom the server refuses by name are asked for again one at a time, and all at once on the next connection", async t => {
  t.mock.method(Math, "random", () => 0);
  const { hub, client, friends } = started();
  friends.add("admin", "root", "ann");
  assert.deepEqual(await refuse(hub, "not admin"), ["admin", "root", "ann"]);
  assert.deepEqual(await refuse(hub, "not root"), ["root", "ann"]);
  assert.deepEqual((await hub.answer())[1], ["ann"]);
  assert.deepEqual(await refuse(hub, "not admin"), ["admin", "ann"]);
  assert.deepEqual((await hub.answer())[1], ["ann"]);
  const last = await hub.call();
  assert.deepEqual(last.text[1], ["root", "ann"]);

  hub.break();
  last.lose();
  assert.deepEqual((await hub.answer())[1], ["admin", "root", "ann"]);
  await client.stop();
});

test("each key has its turn, also where the server has refused all by name", async t => {
  t.mock.method(Math, "random", () => 0);
  const { hub, client, friends } = started();
  friends.add("ann", "bob");
  await refuse(hub, "not ann");
  assert.deepEqual(await refuse(hub, "not bob"), ["bob"]);
  assert.deepEqual(await refuse(hub, "not ann"), ["ann"]);
  assert.deepEqual((await hub.answer())[1], ["bob"]);
  assert.deepEqual((await hub.answer())[1], ["ann", "bob"]);
  await client.stop();
});

test("the number in a limit names no key", async () => {
  const { hub, client, friends } = started();
  friends.add("1", "2", "3");
  await refuse(hub, "keys: 3 is not allowed, at most 2 is (option: KeysMax)", "LimitExceeded");
  assert.deepEqual((await hub.answer())[1], ["1", "2", "3"]);
  await client.stop();
});

test("what can be nobody's key is told as an error, and the others are added", async () => {
  const { hub, client, friends } = started();
  const wrong = ["", null, undefined, 7, "__proto__", "ü".repeat(129), "\ud800"];
  const errors = [];
  friends.add(...wrong, "ü".repeat(128), "😀");
  friends.onError(error => errors.push(error.name));
  assert.deepEqual((await hub.answer())[1], ["ü".repeat(128), "😀"]);
  assert.deepEqual(errors, wrong.map(() => "RefusedError"));
  await client.stop();
});
