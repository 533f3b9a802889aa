// Runs a scenario against a Host, and exits with an error if it fails.
// node real-server.js HUB_URL JWT_SECRET SCENARIO [ARGUMENTS]

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { HttpTransportType, HubConnectionBuilder, LogLevel } from "@microsoft/signalr";
import * as fc from "fast-check";
import { snapshotOfView } from "../../dist/store/hook-views.js";
import { Presence, PresenceClient } from "../../dist/index.js";
import { PresenceStore } from "../../dist/store/presence-store.js";
import { histories, History } from "./history.js";
import { decode, encode, signToken, sleep } from "./network.js";

const WebSocket = createRequire(createRequire(import.meta.url).resolve("@microsoft/signalr"))("ws");
const [url, secret, scenario, ...args] = process.argv.slice(2);

const tokenOf = (sub, seconds = 3600, allowed = ["*"], claims = {}) => signToken(secret, {
  sub, jti: randomUUID(), exp: Math.ceil(Date.now() / 1000 + seconds), presence: { join: allowed, friends: allowed, ...claims },
});

const connectAs = (user, claims) => PresenceClient.connect(url, () => tokenOf(user, 3600, ["*"], claims));
const keysOf = view => [...view.users.values()].map(user => user.key);

async function eventually(assertions) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(50)) {
    try {
      return assertions();
    } catch {
      // The last attempt reports the failure.
    }
  }

  return assertions();
}

/** The Host, with the interface of ModelServer. */
function hostFor(prefix) {
  const names = ["red", "blue", "bob", "cat"].map(name => prefix + name);
  const denied = new Map();
  return {
    hasAccessInTokens: true,
    deny: (user, list) => denied.set(user, list),
    issueToken: user => tokenOf(user, 3600, names.filter(name => !denied.get(user)?.includes(name))),
    connect(token, { receive, closed, query }) {
      const socket = new WebSocket(`${url.replace("http", "ws")}?${query}`, { headers: { Authorization: `Bearer ${token}` } });
      const opened = new Promise(resolve => socket.on("open", resolve));
      socket.on("message", data => decode(data).forEach(receive)).on("close", closed).on("error", closed);

      // The server starts its client timeout at the first ping, and these clients send no second one.
      return { send: message => message.type !== 6 && opened.then(() => socket.send(encode(message))), close: () => socket.terminate() };
    },
  };
}

const scenarios = {
  /** The server answers for "slow" only after "release" has been joined. */
  async slowRoom() {
    const client = PresenceClient.connect(url);
    const [kept, left, slow, release] = ["kept", "left", "slow", "release"].map(topic => new Presence(client, topic));
    await Promise.all([kept.join("ann"), left.join("ann")]);
    const joined = slow.join("ann");
    await kept.update({ n: 2 });
    await kept.send("said");
    await left.leave();
    assert.equal(slow.status, "pending");
    await Promise.all([release.join("ann"), joined]);
    await client.stop();
  },

  /** The server answers only once it has been asked about 16 rooms. */
  async manyRooms() {
    const client = PresenceClient.connect(url);
    const rooms = Array.from({ length: 50 }, (_, index) => new Presence(client, `many:${index}`));
    await Promise.all(rooms.map(room => room.join("ann")));
    await eventually(() => assert.ok(rooms.every(room => room.state.ann)));
    await client.stop();
  },

  async trackedFriend() {
    const client = PresenceClient.connect(url);
    client.friends.add("ann");
    await new Presence(client, "room").track("ann");
    await eventually(() => assert.ok(client.friends.online.has("ann")));
    await client.stop();
  },

  /** The short form of model.test.js. */
  async model() {
    const seed = Number(process.env.PRESENCE_SEED ?? 1);
    console.log(`Replay: PRESENCE_SEED=${seed} dotnet test --filter JavaScriptRecoveryTests.The_client_converges`);
    const samples = await fc.sample(histories({ isRealTime: true }), { seed, numRuns: 12, plugins: [fc.unbiased()] });
    await Promise.all(samples.map(async (commands, index) => {
      const prefix = `run${index}-`;
      const world = { server: hostFor(prefix), prefix, wait: sleep, idleMs: 1000, eventually };
      await new History({ Presence, PresenceClient, PresenceStore, snapshotOfView }, world).run(commands).catch(cause => {
        throw new Error(`This history failed: ${JSON.stringify(commands)}`, { cause });
      });
    }));
  },

  renew(...numbers) {
    const transports = ["WebSockets", "LongPolling", "ServerSentEvents"];
    return Promise.all(transports.map(transport => scenarios.renewOver(transport, ...numbers.map(Number))));
  },

  /** Bob sends ten messages per second while Ann's tokens are renewed, until `renewals` of them have expired. */
  async renewOver(transport, renewals, tokenSeconds, endpointSeconds) {
    const expiries = [];
    const accessTokenFactory = async () => {
      await sleep(endpointSeconds * 1000);
      expiries.push(Date.now() + (tokenSeconds + 1) * 1000);
      return tokenOf("ann", tokenSeconds);
    };
    const builder = new HubConnectionBuilder().withUrl(url, { transport: HttpTransportType[transport], accessTokenFactory });
    const ann = new PresenceClient(builder.configureLogging(LogLevel.None).build());
    ann.start();
    const [annRoom, bobRoom] = [ann, connectAs(`bob-${transport}`)].map(client => new Presence(client, transport));
    const [sent, received, problems] = [[], [], []];
    annRoom.on("chat", n => received.push(n));
    bobRoom.onLeave(key => problems.push(`${key} left`));
    await Promise.all([annRoom.join(), bobRoom.join()]);
    ann.addListener("status", (status, error) => problems.push(`${status}: ${error}`));
    while (Date.now() < (expiries[renewals - 1] ?? Infinity)) {
      await Promise.all([bobRoom.send("chat", sent.length), sleep(100)]);
      sent.push(sent.length);
      assert.deepEqual(problems, []);
    }

    await annRoom.send("last");
    await eventually(() => assert.deepEqual(received, sent));
    console.log(`${expiries.length - 1} renewals, ${received.length} of ${sent.length} messages, ${problems.length} leaves or reconnects`);
  },

  /** The server asks the client to move when it sends "move", and publishes numbers all the time. */
  async move() {
    let moves = 0;
    const logger = { ...console, debug: message => (moves += Number(message.includes("Moved"))) };
    const client = PresenceClient.connect(url, undefined, { logger });
    const [room, received, problems] = [new Presence(client, "room:1"), [], []];
    room.on("tick", number => received.push(number));
    await room.join("ann");
    [client, room].forEach(source => source.addListener("status", status => problems.push(status)));
    room.onMessagesMissed(() => problems.push("missed"));
    for (let round = 1; round <= 3; round++) {
      await room.send("move");
      await eventually(() => assert.equal(moves, round));
    }

    const before = received.length;
    await eventually(() => assert.ok(received.length > before + 10));
    assert.deepEqual([problems, received], [[], received.map((_, index) => received[0] + index)]);
  },

  async longLists() {
    const guids = Array.from({ length: 1000 }, () => randomUUID());
    const online = ["constructor", "9", "10", guids[999]];
    await Promise.all(online.map(user => new Presence(connectAs(user), guids[0]).track()));
    const client = connectAs("ann");
    const friends = client.watchKeys(guids[0], ["__proto__", "toString", ...online.slice(0, 3), ...guids]);
    const page = client.watchPage(guids[0], { limit: 10 });
    const channels = client.watchCounts([...guids, "__proto__"]);
    await eventually(() => {
      assert.deepEqual([friends, page, channels].map(view => view.error ?? view.status), ["active", "active", "active"]);
      assert.deepEqual([keysOf(friends), keysOf(page)], [online, [...online].sort()]);
      assert.deepEqual([channels.counts.size, channels.counts.get(guids[0])], [1001, { keys: 4, metas: 4 }]);
    });
  },

  /** Ann joins without the list, and then adds and removes a list ten times. */
  async addList() {
    const ann = connectAs("ann");
    const [member, list, observer] = [ann, ann, connectAs("bob")].map(client => new Presence(client, "room"));
    const leaves = [];
    observer.onLeave(key => leaves.push(key));
    await Promise.all([member.track(null, {}), observer.watch()]);
    for (let round = 0; round < 10; round++) {
      await list.watch();
      await eventually(() => assert.deepEqual(Object.keys(list.state), ["ann"]));
      await list.leave();
    }

    await member.update({ isLast: true });
    await eventually(() => assert.ok(observer.state.ann.metas[0].isLast));
    assert.deepEqual(leaves, []);
  },

  async invisible() {
    const client = connectAs("ann", { invisible: true });
    const [room, page] = [new Presence(client, "room"), client.watchPage("room", { limit: 10 })];
    const senders = [];
    room.on("chat", (_, sender) => senders.push(sender));
    await room.join();
    await room.update({ n: 1 });
    await room.send("chat");
    await new Presence(connectAs("bob"), "room").track();
    await eventually(() => {
      assert.deepEqual([room.status, senders], ["active", ["ann"]]);
      assert.deepEqual([Object.keys(room.state), keysOf(page), page.total], [["bob"], ["bob"], 1]);
    });
  },

  /** For a server that allows one session per account. */
  async replaced() {
    const [first, second] = [connectAs("ann"), connectAs("ann")];
    const outcomes = () => [first, second].map(client => [client.status, client.error?.code]);
    await new Presence(first, "room").track();
    await new Presence(second, "room").track();
    await eventually(() => assert.deepEqual(outcomes(), [["stopped", "Replaced"], ["connected", undefined]]));

    first.start();
    await new Presence(first, "room").track();
    await eventually(() => assert.deepEqual(outcomes(), [["connected", undefined], ["stopped", "Replaced"]]));
  },

  /** For a server that cannot renew tokens. */
  async expire() {
    let seconds = 2;
    const client = PresenceClient.connect(url, () => tokenOf("eve", seconds));
    const room = new Presence(client, "expiring");
    const expired = new Promise(resolve => client.onDisconnected(error => error?.code === "TokenExpired" && resolve()));
    await Promise.all([room.join(), expired]);
    seconds = 3600;
    await room.update({ n: 2 });
    await eventually(() => assert.deepEqual(room.state.eve.metas.map(meta => meta.n), [2]));
  },
};

await scenarios[scenario](...args);
process.exit(0);
