import assert from "node:assert/strict";
import { test } from "node:test";
import { Presence, PresenceClient } from "../dist/index.js";
import { Network } from "./support/network.js";
import { record, setUp } from "./support/scenario.js";

const NUMBERS = Array.from({ length: 100 }, (_, index) => index);
const openSockets = network => network.sockets.filter(socket => socket.readyState === 1);

/** Asks Ann to move while numbers are published. They reach her old and her new node after the two lags. */
async function move(t, { lags = [300, 0], rejectedSockets = 0, each = () => {} }) {
  const { server, join, wait } = setUp(t);
  server.lag = lags[0];
  const ann = await join("ann", undefined, { isOwned: true });
  const { client, room, network } = ann;
  const page = client.watchPage("room", { limit: 5 });
  client.friends.add("ann");
  await wait(2000);
  const recorded = [record(client, "connected"), ...[client, room, page, client.friends].map(source => record(source, "status"))];
  const missed = record(room, "messagesMissed");
  server.lag = lags[1];
  Object.assign(network, { rejectedSockets, latency: 20 }).askToMove();
  for (const payload of NUMBERS) {
    server.publish("room", { name: "chat", payload, id: `${payload}` });
    each(ann, payload);
    await wait(15);
  }

  await wait(60_000);
  assert.deepEqual(openSockets(network), network.sockets.slice(1).slice(-1));
  return { ...ann, server, missed, events: recorded.flat() };
}

for (const options of [{ lags: [300, 0] }, { lags: [0, 300] }, { rejectedSockets: 2 }]) {
  test(`a move changes no status, and delivers every message once and in order: ${JSON.stringify(options)}`, async t => {
    const echoes = [];
    const each = ({ room }, n) => {
      room.on("own", payload => echoes.push(payload));
      assert.deepEqual(Object.keys(room.state), ["ann"]);
      void Promise.all([room.send("own", n), room.update({ n })]);
    };
    const { events, missed, messages, server } = await move(t, { ...options, each });
    assert.deepEqual([events, missed, messages, echoes], [[], [], NUMBERS, NUMBERS]);
    assert.deepEqual(server.presences("room").map(({ meta }) => meta.n), [99]);
  });
}

const FAULTS = {
  "the old connection is lost": network => openSockets(network)[0].close(),
  "the new connection is lost": network => openSockets(network).at(-1).close(),
  "calls are rejected": network => network.faults.push(...Array.from({ length: 6 }, () => ({ code: "Unavailable" }))),
  "a call is lost": network => network.faults.push({}),
};

for (const [name, fault] of Object.entries(FAULTS)) {
  testAtEachMoment(
    `no message is repeated, and every gap is reported, if ${name} during a move`,
    ({ network }) => fault(network),
    ({ messages, missed }) => {
      assert.deepEqual(messages, NUMBERS.filter(n => messages.includes(n)));
      assert.ok(messages.length === NUMBERS.length || missed.length > 0);
    },
  );
}

/** Runs the test for each moment of a move. */
function testAtEachMoment(name, act, check) {
  test(name, async t => {
    for (let at = 0; at < 14; at++) {
      await t.test(`at message ${at}`, async inner => {
        let result;
        const ann = await move(inner, { each: (user, n) => n === at && (result = act(user)) });
        check(ann, await result);
      });
    }
  });
}

testAtEachMoment(
  "a message and a leave during a move both take effect before they resolve",
  ({ room, network }) => Promise.all([room.send("bye"), room.leave()]).then(() => network.server.presences("room")),
  (_, presences) => assert.deepEqual(presences, []),
);

testAtEachMoment(
  "a move does not undo an operator's removal",
  ({ network }) => openSockets(network)[0].emit("presence_removed", "room", { code: "Disconnected", reason: "Spam." }),
  ({ room, server }) => assert.deepEqual([room.error?.code, server.presences("room")], ["Disconnected", []]),
);

testAtEachMoment(
  "a move does not return to a token from before a renewal",
  user => {
    user.getToken = () => user.network.server.issueToken("ann", 3600, ["denied"]);
    return user.client.renewToken().then(() => new Presence(user.client, "denied").join()).catch(error => error.code);
  },
  (_, code) => assert.equal(code, "Forbidden"),
);

test("a new message with equal content just after a reconnect is delivered", async t => {
  const { join, wait, server } = setUp(t);
  const { network, messages, room } = await join("ann");
  server.publish("room", { name: "chat", payload: 1, id: "a" });
  await wait(100);
  network.drop();
  await wait(2000);
  const missed = record(room, "messagesMissed");
  server.publish("room", { name: "chat", payload: 1, id: "b" });
  await wait(100);
  assert.deepEqual([messages, missed], [[1, 1], []]);
});

test("equal messages without an ID are all delivered on one connection", async t => {
  const { join, wait, server } = setUp(t);
  const { messages } = await join("ann");
  [1, 1, 1].forEach(payload => server.publish("room", { name: "chat", payload }));
  await wait(100);
  assert.deepEqual(messages, [1, 1, 1]);
});

test("a message that reaches the next node late is not repeated after a reconnect", async t => {
  const { join, wait, server } = setUp(t);
  const { network, messages } = await join("ann");
  for (let node = 0; node < 2; node++) {
    server.publish("room", { name: "chat", payload: 1, id: "a" });
    await wait(100);
    network.drop();
    await wait(2000);
  }

  assert.deepEqual(messages, [1]);
});

test("attempts share an ID and the place of the login, until the client is started again", async t => {
  const { join, wait, done } = setUp(t);
  const { client, network, room, hub } = await join("ann");
  network.sockets[0].emit("presence_login", "place");
  network.faults.push({ code: "Superseded" });
  await Promise.all([room.update({ n: 2 }), wait(2000)]);
  await done(client.stop());
  assert.equal(hub.baseUrl, "http://hub");
  await done(client.start());

  const [first, second, third] = network.sockets.map(({ query }) => query.get("presence_client").split("."));
  assert.deepEqual(second, [first[0], `${Number(first[1]) + 1}`, "place"]);
  assert.deepEqual([third[0] === first[0], third.length, network.sockets[0].query.has("presence_move")], [false, 2, false]);
});

test("only the first attempt after a start is marked as the user's activity", async t => {
  const { join, wait, done } = setUp(t);
  const { client, network } = await join("ann", undefined, { isOwned: true });
  network.drop();
  await wait(2000);
  network.askToMove();
  await wait(5000);
  await done(client.stop());
  client.start();
  await wait(2000);

  assert.deepEqual(network.sockets.map(({ query }) => query.get("presence_start")), ["true", null, null, "true"]);
});

test("the place is forgotten after a join on a server that reports none", async t => {
  const { join, wait } = setUp(t);
  const { network } = await join("ann");
  network.sockets[0].emit("presence_login", "place");
  for (let reconnects = 0; reconnects < 2; reconnects++) {
    await wait(100);
    network.drop();
    await wait(2000);
  }

  assert.deepEqual(network.sockets.map(({ query }) => query.get("presence_client").split(".")[2]), [undefined, "place", undefined]);
});

test("a connection that is already open is identified by its first call", async t => {
  const { server, done } = setUp(t);
  const network = new Network(server);
  const hub = network.buildHub(() => server.issueToken("ann"));
  await done(hub.start());
  const client = new PresenceClient(hub, { clientId: "0123456789abcdef" });
  client.start();
  await done(new Presence(client, "room").join());
  assert.match(network.calls[0].join(), /^IdentifyPresenceClient,0123456789abcdef\.\d+$/);
});

test("a signed URL stays unchanged, and each connection sends the client ID in a call", async t => {
  const { server, wait } = setUp(t);
  const network = new Network(server);
  const hub = network.buildHub(() => server.issueToken("ann"));
  hub.baseUrl += "?sig=abc";
  new PresenceClient(hub).start();
  await wait(2000);
  network.drop();
  await wait(2000);

  assert.deepEqual(network.sockets.map(({ query }) => [query.get("sig"), query.has("presence_client")]), [["abc", false], ["abc", false]]);
  assert.equal(network.calls.filter(([method]) => method === "IdentifyPresenceClient").length, 2);
});
