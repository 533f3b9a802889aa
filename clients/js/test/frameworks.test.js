import assert from "node:assert/strict";
import { test } from "node:test";
import { reactive, ref } from "@vue/reactivity";
import { watchIdle } from "../dist/store/idle.js";
import { Presence, ScrollingList } from "../dist/index.js";
import { setUp } from "./support/scenario.js";

test("every public object works inside Vue's ref and reactive", async t => {
  const { join, done } = setUp(t);
  const client = ref((await join("ann")).client).value;
  const element = Object.assign(new EventTarget(), {
    style: {}, scrollTop: 0, clientHeight: 100, ownerDocument: {}, hasAttribute: () => true, contains: () => false,
  });
  const state = reactive({
    room: new Presence(client, "vue"),
    page: client.watchPage("vue", reactive({ limit: 5 })),
    keys: client.watchKeys("vue", reactive(["ann"])),
    counts: client.watchCounts(["vue"]),
    friends: client.friends,
    list: new ScrollingList(client, "vue", { element, rowHeight: 10, render() {} }),
  });
  state.friends.add("ann");
  await done(state.room.join(null, reactive({ n: 1 })));
  const { room, page, keys, counts, friends, list } = state;
  assert.deepEqual([room.count, page.total, keys.users.size, counts.counts.size, friends.online.size, list.page.total], [1, 1, 1, 1, 1, 1]);
  list.close();
});

test("without a DOM, the user never counts as idle", async t => {
  const { wait } = setUp(t);
  const reports = [];
  const stop = watchIdle(1000, isIdle => reports.push(isIdle));
  await wait(5000);
  stop();
  assert.deepEqual(reports, []);
});
