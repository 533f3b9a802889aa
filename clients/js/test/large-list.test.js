// A list that does not arrive within SignalR's send timeout, on virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Presence, PresenceClient } from "../dist/index.js";
import { FakeHub } from "./support/fake-hub.js";
import { setUp } from "./support/scenario.js";

/** Delivers nothing after the start of a large list, and closes 11 s later. */
class SlowLink extends FakeHub {
  repliesFirst = true;
  slowConnections = Infinity;

  invoke(method, topic) {
    const delay = topic === "slow join" ? 500 : 100;
    return method === "Join" ? new Promise(reply => setTimeout(() => this.#respond(topic, reply), delay)) : super.invoke(method);
  }

  #respond(topic, reply) {
    if (this.isDead || topic === "no reply") return;
    if (topic === "held back") {
      reply("ref");
      setTimeout(() => this.#respond("large", reply), 5000);
      return;
    }

    this.isDead = topic.startsWith("large") && this.starts <= this.slowConnections;
    if (this.repliesFirst || !this.isDead) reply("ref");
    if (this.isDead) setTimeout(() => this.break(), 11_000);
    else if (topic !== "no list") this.send("presence_state", topic, {});
  }
}

function join(t, topics, options) {
  const { wait } = setUp(t);
  const link = Object.assign(new SlowLink(), options);
  const client = new PresenceClient(link);
  const rooms = topics.map(topic => new Presence(client, topic));
  client.start();
  void Promise.allSettled(rooms.map(room => room.join("ann")));
  return { wait, link, rooms };
}

for (const repliesFirst of [true, false]) {
  test(`a list ${repliesFirst ? "after" : "before"} its reply fails after three connections, and the rooms behind it recover`, async t => {
    const { wait, link, rooms } = join(t, ["large:1", "large:2", "chat"], { repliesFirst });
    await wait(600_000);
    assert.deepEqual(rooms.map(room => room.status), ["failed", "failed", "active"]);
    assert.deepEqual([rooms[0].error.code, link.starts], ["TooLarge", 7]);
    assert.match(rooms[0].error.message, /large:1.*watchPage/);
  });
}

test("a large list that the server first holds back fails after three connections", async t => {
  const { wait, link, rooms: [room] } = join(t, ["held back"]);
  await wait(600_000);
  assert.deepEqual([room.status, link.starts], ["failed", 4]);
});

test("a small room does not fail because a large list overtakes it", async t => {
  const { wait, rooms } = join(t, ["slow join", "large:1"], { repliesFirst: false });
  await wait(600_000);
  assert.deepEqual(rooms.map(room => room.status), ["active", "failed"]);
});

for (const [slowConnections, status] of [[2, "active"], [3, "failed"]]) {
  test(`a room is ${status} after ${slowConnections} lost connections, and gets its list on a later one`, async t => {
    const { wait, link, rooms: [room] } = join(t, ["large:1"], { slowConnections });
    await wait(600_000);
    assert.equal(room.status, status);
    link.break();
    await wait(10_000);
    assert.equal(room.status, "active");
  });
}

for (const [topic, drops, interval] of [["no list", 5, 15_000], ["no reply", 1, 200_000]]) {
  test(`a hub that sends ${topic} causes no error`, async t => {
    const { wait, link, rooms: [room] } = join(t, [topic]);
    for (let drop = 0; drop < drops; drop++) {
      await wait(interval);
      assert.equal(room.status, "pending");
      link.break();
    }
  });
}
