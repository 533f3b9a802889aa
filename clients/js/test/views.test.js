// Views over a real SignalR connection to the model server, on virtual time.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { record, setUp } from "./support/scenario.js";

const keysOf = view => [...view.users.values()].map(user => user.key);
const queriesOf = network => network.calls.filter(([method]) => method === "WatchPresenceView").map(call => call[2]);

/** Joins the users to "room", and returns the first one's client and network with the scenario. */
async function roomOf(t, names, options) {
  const scenario = setUp(t, options);
  const users = [];
  for (const name of names) {
    users.push(await scenario.join(name));
  }

  return { ...scenario, ...users[0] };
}

test("a page keeps its rows and offset until the new ones arrive, and sends only the latest range", async t => {
  const { server, client, network, wait, done } = await roomOf(t, ["a", "b", "c", "d"]);
  const page = await done(client.watchPage("room", { limit: 1 }));
  const shown = [];
  page.onChange(() => shown.push([page.offset, ...keysOf(page)]));
  server.holdsViewFrames = true;
  for (const offset of [1, 2, 3]) {
    page.setRange({ offset, limit: 1 });
    await wait(1000);
  }

  assert.deepEqual([page.offset, keysOf(page), page.total, page.status, page.isLoading], [0, ["a"], 4, "pending", false]);
  server.holdsViewFrames = false;
  await done(server.broadcast());
  assert.deepEqual([shown, page.status], [[[1, "b"], [3, "d"]], "active"]);
  assert.deepEqual(queriesOf(network).map(query => query.offset), [0, 1, 3]);
});

test("a page that moves 100 times in a second sends one query every 100 ms", async t => {
  const { client, network, wait } = await roomOf(t, ["a"]);
  const page = client.watchPage("room", { limit: 1 });
  for (let offset = 1; offset <= 100; offset++) {
    page.setRange({ offset, limit: 1 });
    await wait(10);
  }

  await wait(1000);
  assert.deepEqual([page.offset, queriesOf(network).length], [100, 11]);
});

for (const [range, code] of [[{ limit: 501 }, "LimitExceeded"], [{ offset: NaN, limit: 5 }, "InvalidRequest"]]) {
  test(`a range that fails with ${code} leaves the previous page up to date`, async t => {
    const { client, done, join } = await roomOf(t, ["a"]);
    const page = await done(client.watchPage("room", { limit: 5 }));
    await done(page.setRange(range));
    await join("b");
    assert.deepEqual([page.error.code, keysOf(page)], [code, ["a", "b"]]);
    await done(page.setRange({ limit: 5 }));
    assert.equal(page.status, "active");
  });
}

test("a view whose first frame never arrives reports a timeout and is opened again", async t => {
  const { server, client, network, wait } = await roomOf(t, ["a"]);
  server.holdsViewFrames = true;
  const page = client.watchPage("room", { limit: 5 });
  await wait(30_100);
  assert.equal(page.error.code, "Timeout");
  server.holdsViewFrames = false;
  await wait(1000);
  assert.deepEqual([page.status, keysOf(page), network.openViewIds.size], ["active", ["a"], 1]);
});

test("a view keeps its users during a reconnect, and is empty after close", async t => {
  const { client, network, wait, done } = await roomOf(t, ["a", "b"]);
  const view = client.watchKeys("room", ["b"]);
  const statuses = record(view, "status");
  await wait(100);
  await done(network.drop());
  assert.deepEqual([view.status, keysOf(view)], ["pending", ["b"]]);
  await wait(1000);

  const changes = record(view, "change");
  await done(view.close());
  assert.deepEqual([statuses, changes, keysOf(view)], [["pending", "active", "pending", "active", "ended"], [], []]);
  assert.throws(() => view.setKeys(["a"]), /closed/);
});

test("numeric keys and names of Object's members keep their order, and __proto__ is offline", async t => {
  const keys = ["constructor", "9", "10"];
  const { client, done } = await roomOf(t, keys);
  const views = await done([client.watchKeys("room", [...keys, "__proto__"]), client.watchPage("room", { limit: 5 })]);
  assert.deepEqual(views.map(keysOf), [keys, ["10", "9", "constructor"]]);
});

test("the metas of a user are sorted by ref, and unchanged users keep their identity", async t => {
  const { client, room, done } = await roomOf(t, ["a", "a", "b"]);
  const page = await done(client.watchPage("room", { limit: 5 }));
  const before = page.users;
  await done(room.update({ n: 1 }));
  assert.deepEqual(page.users[0].metas.map(meta => meta.n), [undefined, 1]);
  assert.equal(page.users[1], before[1]);
});

test("a list of 1,000 GUIDs is split, and can be changed at the connection's limit", async t => {
  const keys = Array.from({ length: 1000 }, () => randomUUID());
  const { client, network, wait } = await roomOf(t, ["a", keys[0], keys[999]], { viewKeysMax: 1000 });
  const view = client.watchKeys("room", keys);
  const statuses = record(view, "status");
  await wait(1000);
  assert.deepEqual([keysOf(view), queriesOf(network).length], [[keys[0], keys[999]], 3]);

  view.setKeys(["a", ...keys.slice(1)]);
  assert.deepEqual(keysOf(view), [keys[999]]);
  await wait(1000);
  assert.deepEqual([keysOf(view), queriesOf(network).length], [["a", keys[999]], 4]);

  view.setKeys(keys.map((_, index) => String(index)));
  await wait(1000);
  assert.deepEqual([view.status, statuses.includes("retrying"), network.openViewIds.size], ["active", false, 1]);
});

test("an invalid key is reported and does not affect the other keys", async t => {
  const { client, done } = await roomOf(t, ["a"]);
  const view = await done(client.watchKeys("room", [42, "a", "\ud800"]));
  assert.deepEqual([view.status, keysOf(view)], ["failed", ["a"]]);
  assert.match(view.error.message, /Invalid key 42/);
  assert.throws(() => client.watchKeys("room", "a"), /Expected an array/);
});

test("a view on a basic hub names the missing method, and works after a reconnect to a hub with views", async t => {
  const { server, client, network, wait } = await roomOf(t, ["a"], { isBasicHub: true });
  const view = client.watchCounts(["room"]);
  await wait(60_000);
  assert.deepEqual([view.status, queriesOf(network).length], ["failed", 1]);
  assert.match(view.error.message, /no WatchPresenceView method/);

  server.isBasicHub = false;
  network.drop();
  await wait(1000);
  assert.deepEqual([view.status, view.counts.get("room")], ["active", { keys: 1, metas: 1 }]);
});

test("an unknown option of a page is reported, and the rest of the query works", async t => {
  const { client, done } = await roomOf(t, ["a"]);
  const logged = t.mock.method(console, "error", () => {});
  const page = await done(client.watchPage("room", { limit: 5, query: "a" }));
  assert.match(logged.mock.calls.at(-1).arguments[0].message, /Unknown option "query"/);
  assert.equal(page.status, "active");
  assert.deepEqual(keysOf(page), ["a"]);
  assert.throws(() => client.watchCounts(["room"], { previews: 3 }), /Unknown option "previews"/);
});

test("a page sends neither empty filters nor an oversized prefix or search", async t => {
  const { client, network, done } = await roomOf(t, ["a"]);
  const page = await done(client.watchPage("room", { limit: 5, search: "", prefix: "", group: null }));
  await done(page.setRange({ limit: 5, prefix: "x".repeat(40_000) }));
  await done(page.setRange({ limit: 5, search: "x".repeat(40_000) }));
  assert.deepEqual([page.error.code, queriesOf(network)], ["LimitExceeded", [{ topic: "room", offset: 0, limit: 5 }]]);
});
