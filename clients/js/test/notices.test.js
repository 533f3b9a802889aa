import assert from "node:assert/strict";
import { test } from "node:test";
import { Presence, PresenceClient } from "../dist/index.js";
import { FakeHub } from "./support/fake-hub.js";
import { settled } from "./support/settled.js";

/** A client that has joined "room" and listens to its messages. */
async function joined(t) {
  t.mock.method(Math, "random", () => 0);
  const hub = new FakeHub();
  const client = new PresenceClient(hub);
  t.after(() => client.stop());
  client.start();
  const room = new Presence(client, "room");
  const missed = [];
  room.on("chat", () => {});
  room.onMessagesMissed(topic => missed.push(topic));
  await Promise.all([room.join("ann"), hub.answer().then(() => hub.answer("1"))]);
  return { hub, client, room, missed };
}

const next = (target, event) => new Promise(resolve => target[event](resolve));

for (const [reason, sent, code] of [
  ["no", "Banned", "Banned"],
  ["a reason that quotes BannedHubException: x", "Forbidden", "Forbidden"],
  ["the presence tracker has stopped", "Forbidden", "Forbidden"],
  ["banned until noon", "", undefined],
  ["members only", "", undefined],
]) {
  test(`"${sent}HubException: ${reason}" has the code ${code}`, async t => {
    const { hub, room } = await joined(t);
    const rejected = assert.rejects(room.update({}), { name: "RefusedError", message: reason, code });
    (await hub.call()).refuse(reason, sent);
    await rejected;
  });
}

test("an exception that the server hides is an InternalError", async t => {
  const { hub, room } = await joined(t);
  const rejected = assert.rejects(room.update({}), { code: "InternalError" });
  (await hub.call()).refuse();
  await rejected;
});

test("an ended subscription is reported once with its code, and rejoined on the same connection", async t => {
  const { hub, room, missed } = await joined(t);
  const errors = [];
  room.onError(({ code, message }) => errors.push([code, message]));

  hub.send("presence_ended", "room", { subscription: "presence", code: "Forbidden", reason: "removed from the team" });
  hub.send("presence_ended", "room", { subscription: "messages", code: "Forbidden", reason: "removed from the team" });
  assert.deepEqual(errors, [["Forbidden", "removed from the team"]]);

  await hub.answer();
  (await hub.call()).refuse("members only", "Forbidden");
  assert.deepEqual(await hub.answer(), ["UnlistenToTopic", "room"]);
  const rejoined = next(room, "onMessagesMissed");
  assert.deepEqual([await hub.answer(), await hub.answer("2")], [["ListenToTopic", "room"], ["Join", "room", "ann", {}]]);
  assert.deepEqual([await rejoined, missed, errors.length, hub.starts], ["room", [], 2, 1]);
});

test("a rate-limited request for messages is retried, and the gap is reported", { timeout: 120_000 }, async t => {
  const { hub, client } = await joined(t);
  const room = new Presence(client, "other");
  await Promise.all([room.watch(), hub.answer()]);
  const resumed = next(room, "onMessagesMissed");

  room.on("chat", () => {});
  (await hub.call()).refuse("too many calls", "RateLimited");

  assert.deepEqual([await hub.answer(), await resumed], [["ListenToTopic", "other"], "other"]);
});

test("leaving a topic whose subscription has ended succeeds", async t => {
  const { hub, room } = await joined(t);
  hub.send("presence_ended", "room", { subscription: "presence", code: "Banned", reason: "spam" });

  await room.leave();
  assert.deepEqual([room.status, hub.calls], ["ended", []]);
});

test("an ended friends list is reported with its code, and subscribed again", async t => {
  const { hub, client } = await joined(t);
  client.friends.add("bob");
  await hub.answer();
  hub.send("keys_state", ["bob"]);
  const error = next(client.friends, "onError");

  hub.send("presence_ended", null, { subscription: "keys", code: "Forbidden", reason: "no" });

  assert.equal((await error).code, "Forbidden");
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["bob"]]);
  assert.deepEqual([...client.friends.online], ["bob"]);
});

test("missed messages are reported when the server says so, and after a rejoin", async t => {
  const { hub, room, missed } = await joined(t);
  assert.deepEqual(missed, []);
  hub.send("presence_missed", "room");
  assert.deepEqual(missed, ["room"]);

  hub.break();
  await hub.answer();
  const join = await hub.call();
  assert.deepEqual([missed, hub.noticesEnabled], [["room"], 2]);
  const again = next(room, "onMessagesMissed");
  join.answer("2");
  assert.equal(await again, "room");
});

test("after a sign-out, rejected connection attempts still report Unauthenticated", async t => {
  const { hub, client } = await joined(t);
  hub.startError = new Error("WebSocket failed to connect. Check that sticky sessions are enabled.");

  hub.send("presence_closing", { code: "Unauthenticated", reason: "The user has signed out." });
  hub.break();
  const error = await next(client, "onDisconnected");

  assert.deepEqual([error.code, error.message, error.cause], ["Unauthenticated", "The user has signed out.", hub.startError]);
  hub.startError = null;
  await next(client, "onConnected");
  assert.equal(client.error, undefined);
});

for (const [isAccepted, code] of [[false, "Unauthenticated"], [true, undefined]]) {
  test(`a sign-out is ${isAccepted ? "forgotten after an accepted" : "remembered after a slowly rejected"} reconnect`, async t => {
    const { hub, client } = await joined(t);
    hub.send("presence_closing", { code: "Unauthenticated", reason: "The user has signed out." });
    hub.break();
    const rejoin = await hub.call();
    if (isAccepted) {
      rejoin.answer("ref");
      await settled();
    }

    const later = performance.now() + 5000;
    t.mock.method(performance, "now", () => later);
    const disconnected = next(client, "onDisconnected");
    hub.break();

    assert.equal((await disconnected).code, code);
  });
}

test("the code with which the server closes reaches onDisconnected, for that connection only", async t => {
  const { hub, client } = await joined(t);
  const codes = [];
  client.onDisconnected(error => codes.push(error.code));

  hub.send("presence_closing", { code: "TokenExpired", reason: "expired" });
  hub.break();
  await hub.call();
  hub.break();

  assert.deepEqual(codes, ["TokenExpired", undefined]);
});

test("a join that resolves before its messages arrive is followed by a notice of the gap", async t => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const hub = new FakeHub();
  const client = new PresenceClient(hub);
  t.after(() => client.stop());
  client.start();
  const room = new Presence(client, "room");
  room.on("chat", () => {});
  const joining = room.join("ann");
  (await hub.call()).refuse("members only", "Forbidden");
  await hub.answer("1");
  const listening = await hub.call();

  t.mock.timers.tick(5000);
  await joining;
  const missed = next(room, "onMessagesMissed");
  listening.answer();
  assert.deepEqual([listening.text, await missed], [["ListenToTopic", "room"], "room"]);
});
