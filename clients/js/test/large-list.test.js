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
  largeLists = 0;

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
    this.largeLists += Number(this.isDead);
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
  const joins = Promise.allSettled(rooms.map(room => room.join("ann")));
  return { wait, link, rooms, joins };
}

for (const repliesFirst of [true, false]) {
  test(`a list ${repliesFirst ? "after" : "before"} its reply fails after three connections, and the rooms behind it recover`, async t => {
    const { wait, link, rooms } = join(t, ["large:1", "large:2", "chat"], { repliesFirst });
    await wait(900_000);
    assert.deepEqual(rooms.map(room => room.status), ["failed", "failed", "active"]);
    assert.deepEqual([rooms[0].error.code, link.starts], ["TooLarge", repliesFirst ? 15 : 13]);
    assert.match(rooms[0].error.message, /large:1.*watchPage/);
  });
}

test("a large list that the server first holds back fails after three connections", async t => {
  const { wait, link, rooms: [room] } = join(t, ["held back"]);
  await wait(60_000);
  assert.deepEqual([room.status, link.starts], ["failed", 4]);
});

test("a small room does not fail because a large list overtakes it", async t => {
  const { wait, rooms } = join(t, ["slow join", "large:1"], { repliesFirst: false });
  await wait(600_000);
  assert.deepEqual(rooms.map(room => room.status), ["active", "failed"]);
});

for (const [slowConnections, repliesFirst] of [[2, true], [3, true], [3, false], [5, false], [9, true]]) {
  test(`a room recovers after ${slowConnections} connections that went silent ${repliesFirst ? "after" : "before"} the reply`, async t => {
    const { wait, joins, rooms: [room] } = join(t, ["large:1"], { slowConnections, repliesFirst });
    await wait(50_000);
    assert.equal(room.status, slowConnections < 3 ? "active" : "failed");
    await wait(3_000_000);
    assert.deepEqual([room.status, room.error], ["active", undefined]);
    assert.equal((await joins)[0].status, "fulfilled");
  });
}

test("a large list is retried ever less often, whatever else reconnects, and not after a leave", async t => {
  const { wait, link, rooms: [large, chat] } = join(t, ["large:1", "chat"]);
  await wait(600_000);
  assert.equal(link.largeLists, 7);
  link.break();
  await wait(5000);
  assert.deepEqual([large.status, chat.status, link.largeLists], ["failed", "active", 7]);
  await wait(3_000_000);
  assert.deepEqual([large.status, chat.status, link.largeLists], ["failed", "active", 12]);
  await Promise.all([large.leave(), wait(3_000_000)]);
  assert.equal(link.largeLists, 12);
});

test("a first join that never gets its reply rejects after six connections", async t => {
  const { wait, link, joins } = join(t, ["large:1"], { repliesFirst: false });
  await wait(3_000_000);
  assert.deepEqual([(await joins)[0].reason.code, link.largeLists], ["TooLarge", 6]);
});

for (const [topic, drops, interval] of [["no list", 5, 15_000], ["no reply", 8, 15_000], ["no reply", 1, 200_000]]) {
  test(`a hub that sends ${topic} causes no error if it restarts every ${interval} ms`, async t => {
    const { wait, link, rooms: [room] } = join(t, [topic]);
    for (let drop = 0; drop < drops; drop++) {
      await wait(interval);
      assert.equal(room.status, "pending");
      link.break();
    }
  });
}
