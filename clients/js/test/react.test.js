import assert from "node:assert/strict";
import { test } from "node:test";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { PresenceClient } from "../dist/index.js";
import { PresenceStore } from "../dist/store/presence-store.js";
import { RetriedCallback } from "../dist/react/retried-callback.js";
import { PresenceProvider, useIdle, usePresence, usePresenceCounts, usePresenceKeys, usePresencePage, useTyping } from "../dist/react.js";
import { FakeHub } from "./support/fake-hub.js";
import { App } from "./support/react-app.js";
import { settled } from "./support/settled.js";

const entry = ref => ({ metas: [{ phx_ref: ref }] });
const request = (fields = {}) => ({ topic: "room", mode: "join", ...fields });

function open(t) {
  const hub = new FakeHub();
  const store = new PresenceStore(() => new PresenceClient(hub));
  const close = store.open();
  t.after(close);
  return { hub, store, close };
}

test("server rendering creates no client and shows the loading state", () => {
  assert.match(renderToString(createElement(App)), /loading.*bob is offline/);
});

test("on the server, views are loading unless they have nothing to watch, and no user is idle or typing", () => {
  function Sidebar() {
    const views = [usePresencePage("room", { limit: 5 }), usePresenceKeys("room", ["bob"]), usePresenceCounts([])];
    return `${views.map(view => view.isLoading)} ${useIdle()} ${useTyping("room").typingKeys.length}`;
  }

  assert.equal(renderToString(createElement(PresenceProvider, { url: "/hub" }, createElement(Sidebar))), "true,true,false false 0");
});

test("a hook outside a provider throws an error that names the provider", () => {
  assert.throws(() => renderToString(createElement(() => usePresence("room").users.length)), /inside a PresenceProvider/);
});

test("components share a topic, and the last one to join leaves it to the watchers", async t => {
  const { hub, store } = open(t);
  const removeWatcher = store.addTopic(request({ mode: "watch" }));
  const removeAnn = store.addTopic(request({ key: "ann", metaJson: '{"n":1}' }));
  const removeHeader = store.addTopic(request());
  assert.deepEqual(await hub.answer("1"), ["Join", "room", "ann", { n: 1 }]);
  hub.send("presence_state", "room", { ann: entry("1") });
  await settled();
  const expected = { users: [{ key: "ann", ...entry("1") }], count: 1, isLoading: false, error: undefined, status: "active" };
  assert.deepEqual([store.snapshotOf("room", "join"), store.snapshotOf("room", "watch")], [expected, expected]);

  removeHeader();
  await settled();
  removeAnn();
  assert.deepEqual(await hub.answer(), ["Watch", "room"]);
  removeWatcher();
  assert.deepEqual(await hub.answer(), ["Leave", "room"]);
  assert.equal(store.snapshotOf("room", "join").isLoading, true);
});

test("a rejected join is reported, and repeated when the meta changes", async t => {
  const { hub, store } = open(t);
  const remove = store.addTopic(request({ metaJson: '{"role":"admin"}' }));
  (await hub.call()).refuse("No roles.", "Forbidden");
  await settled();
  assert.deepEqual([store.snapshotOf("room", "join").error.code, store.snapshotOf("room", "join").isLoading], ["Forbidden", false]);

  remove();
  store.addTopic(request());
  assert.deepEqual(await hub.answer("1"), ["Join", "room", null, {}]);
  await settled();
  assert.equal(store.snapshotOf("room", "join").error, undefined);
});

test("a join that fails temporarily is retried", async t => {
  const { hub, store } = open(t);
  store.addTopic(request());
  (await hub.call()).refuse("The shard is restarting.", "Unavailable");
  assert.deepEqual(await hub.answer("1"), ["Join", "room", null, {}]);
  await settled();
  assert.equal(store.snapshotOf("room", "join").error, undefined);
});

test("an ended subscription is reported until the client has rejoined", async t => {
  const { hub, store } = open(t);
  store.addTopic(request());
  await hub.answer("1");
  hub.send("presence_state", "room", { ann: entry("1") });
  await settled();
  hub.send("presence_ended", "room", { code: "Banned", reason: "spam" });
  assert.deepEqual([store.snapshotOf("room", "join").error.code, store.snapshotOf("room", "join").users], ["Banned", []]);

  await hub.answer("2");
  hub.send("presence_state", "room", { ann: entry("2") });
  await settled();
  assert.equal(store.snapshotOf("room", "join").error, undefined);
});

test("a key is followed until the last component that needs it unmounts, and the provider stops the client", async t => {
  const { hub, store, close } = open(t);
  store.addKeys(["bob"]);
  const remove = store.addKeys(["bob", "carl"]);
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["bob", "carl"]]);
  hub.send("keys_state", ["bob", "carl"]);

  remove();
  assert.deepEqual(await hub.answer(), ["SubscribeKeys", ["bob"]]);
  assert.deepEqual([store.isOnline("bob"), store.isOnline("carl")], [true, false]);
  close();
  await settled();
  assert.equal(hub.state, "Disconnected");
});

test("a listener is notified when its subscription is live: at first, when it shares a live one, and after a gap", async t => {
  const { hub, store } = open(t);
  const calls = [];
  const listen = name => store.addTopic(request({ mode: "listen", onSubscribed: () => calls.push(name) }));
  listen("first");
  const listening = await hub.call();
  hub.send("presence_message", "room", { name: "chat", payload: 1 });
  listen("second");
  await settled();
  assert.deepEqual(calls, []);

  listening.answer();
  await settled();
  assert.deepEqual(calls.splice(0).sort(), ["first", "second"]);
  listen("third");
  await settled();
  assert.deepEqual(calls.splice(0), ["third"]);

  hub.send("presence_missed", "room");
  await settled();
  assert.deepEqual(calls.splice(0).sort(), ["first", "second", "third"]);
  hub.break();
  const again = await hub.call();
  assert.deepEqual(calls, []);
  again.answer();
  await settled();
  assert.deepEqual(calls.sort(), ["first", "second", "third"]);
});

test("a callback that fails is called again until it succeeds or is canceled", async t => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const errors = [];
  let calls = 0;
  const callback = new RetriedCallback(async () => assert.equal(++calls, 3), error => errors.push(error));
  async function wait() {
    for (let round = 0; round < 5; round++) {
      await new Promise(setImmediate);
      t.mock.timers.tick(10_000);
    }
  }

  callback.call();
  await wait();
  assert.deepEqual([calls, errors.length], [3, 2]);
  callback.call();
  callback.cancel();
  await wait();
  assert.deepEqual([calls, errors.length], [4, 3]);
});
