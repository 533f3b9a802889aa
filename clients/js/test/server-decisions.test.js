// How the client follows a server that is busy, removes a presence, or rejects an update late.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SharedTopic } from "../dist/store/shared-topic.js";
import { record, setUp } from "./support/scenario.js";

test("a slow call of the application completes while an update waits behind it", async t => {
  const { server, wait, done, join } = setUp(t);
  const { hub, room, client, network } = await join("ann");
  const [connection] = server.connections;
  connection.Export = () => "done";

  // SignalR reads no further calls while one is waiting for its turn.
  const unread = [];
  const busy = t.mock.method(connection, "send", message => unread.push(message));
  const results = Promise.all([hub.invoke("Export"), room.update({ n: 2 })]);
  await wait(120_000);
  busy.mock.restore();
  unread.forEach(message => connection.send(message));

  assert.equal((await done(results))[0], "done");
  await wait(120_000);
  assert.deepEqual([client.status, network.sockets.length], ["connected", 1]);
});

test("a removed presence shows the reason, and returns only when the application joins again", async t => {
  const { server, wait, done, join } = setUp(t);
  const { room, client, network } = await join("ann");
  const errors = record(room, "error");
  const hook = new SharedTopic(client, { topic: "game", mode: "join" }, () => {});
  hook.apply([{ metaJson: "{}" }]);
  await wait(100);

  const [connection] = server.connections;
  for (const topic of ["room", "game"]) {
    connection.Leave(topic);
    connection.emit("presence_removed", topic, { code: "Disconnected", reason: "Spam." });
  }

  await wait(60_000);
  hook.apply([{ metaJson: `{"n":2}` }]);
  network.drop();
  await wait(60_000);

  assert.equal(server.isOnline("ann"), false);
  assert.deepEqual([client.status, room.status, room.error.code], ["connected", "failed", "Disconnected"]);
  assert.deepEqual([hook.snapshot.status, hook.snapshot.error.message, hook.snapshot.users], ["failed", "Spam.", []]);
  assert.deepEqual(errors.map(error => error.message), ["Spam."]);
  await assert.rejects(room.update({}), { code: "NotJoined" });
  await done(room.join());
  assert.equal(server.isOnline("ann"), true);
});

test("an update that is rejected after its reply is reported until a meta is accepted", async t => {
  const { server, wait, done, join } = setUp(t);
  const { room, network } = await join("ann");
  const errors = record(room, "error");

  network.faults.push({ method: "Update", code: "InvalidMeta" });
  [...server.connections][0].emit("presence_update_rejected", "room", { code: "InvalidMeta", reason: "Rejected." });
  await wait(60_000);

  assert.deepEqual([errors.map(error => error.code), room.error?.code], [["InvalidMeta"], "InvalidMeta"]);
  await done(room.update({ n: 2 }));
  assert.equal(room.status, "active");
});
