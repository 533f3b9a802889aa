import assert from "node:assert/strict";
import { test } from "node:test";
import { PresenceClient } from "../dist/index.js";
import { PresenceStore } from "../dist/store/presence-store.js";
import { FakeHub } from "./support/fake-hub.js";
import { settled } from "./support/settled.js";

test("the stores of the hooks and the elements keep each other's keys on a shared client", async t => {
  const hub = new FakeHub();
  const client = new PresenceClient(hub);
  const [hooks, elements] = [new PresenceStore(() => client), new PresenceStore(() => client)];
  [hooks, elements].forEach(store => t.after(store.open()));
  hooks.addKeys(["ann"]);
  const removeBob = elements.addKeys(["bob"]);
  await hub.answer();
  hub.send("keys_state", ["ann", "bob"]);
  assert.deepEqual([...client.friends.online], ["ann", "bob"]);

  removeBob();
  await settled();
  assert.deepEqual([...client.friends.online], ["ann"]);
});
