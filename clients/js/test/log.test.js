import assert from "node:assert/strict";
import { test } from "node:test";
import { Presence, PresenceClient } from "../dist/index.js";
import { setUp } from "./support/scenario.js";

async function joinWithLogger(t) {
  const world = setUp(t);
  const lines = { debug: [], warn: [], error: [] };
  const logger = Object.fromEntries(Object.keys(lines).map(level => [level, line => lines[level].push(String(line))]));
  return { ...world, ...(await world.join("ann", undefined, { logger })), lines };
}

test("an error that nothing observes is written to the console once", async t => {
  const { join, wait, server } = setUp(t);
  const { client } = await join("ann");
  client.watchPage("room", { limit: 5 });
  client.friends.add("bob");
  server.deny("ann", ["room", "bob"]);
  await wait(60_000);
  assert.deepEqual(
    console.warn.mock.calls.map(call => call.arguments[0]).sort(),
    ["friends list", 'page view of "room"', 'subscription to "room"']
      .map(name => `PresenceTracker: The ${name} failed (Forbidden): Rejected.`),
  );
});

test("an error that a listener or a caller receives is logged only at the debug level", async t => {
  const { client, room, server, wait, done, lines } = await joinWithLogger(t);
  room.onError(() => {});
  client.watchPage("room", { limit: 5 }).addListener("status", () => {});
  server.deny("ann", ["room", "other"]);
  await assert.rejects(done(new Presence(client, "other").join()));
  await wait(5000);
  assert.deepEqual(lines.warn, []);
  assert.match(lines.debug.join(), /"other" failed \(Forbidden\)/);
});

test("exceptions from callbacks and unknown options go to the logger", async t => {
  const { client, room, done, lines } = await joinWithLogger(t);
  room.on("chat", () => Promise.reject(new Error("Broken.")));
  await done(room.send("chat"));
  await done(["a", "b"].forEach(topic => client.watchPage(topic, { limit: 5, count: true })));
  assert.deepEqual(lines.error, [
    "Error: Broken.", 'RefusedError: Unknown option "count". Expected offset, limit, search, prefix, group, anchor or anchorRow.',
  ]);
});

test("invalid client options are rejected with their cause", () => {
  assert.throws(() => new PresenceClient("/hub", undefined, { log: console }), /Unknown option "log"/);
  assert.throws(() => new PresenceClient("/hub", undefined, { logger: console.log }), /no debug method/);
  assert.throws(() => new PresenceClient("/hub", undefined, { clientId: "a.b" }), /Invalid clientId 'a.b'/);
});
