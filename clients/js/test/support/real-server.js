// Runs a scenario against a Host, and exits with an error if it fails.
// node real-server.js HUB_URL JWT_SECRET SCENARIO [ARGUMENTS]

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import fc from "fast-check";
import { Presence, PresenceClient } from "../../dist/index.js";
import { PresenceStore } from "../../dist/presence-store.js";
import { histories, History } from "./history.js";
import { decode, encode, signToken, sleep } from "./network.js";

const WebSocket = createRequire(createRequire(import.meta.url).resolve("@microsoft/signalr"))("ws");
const [url, secret, scenario, ...args] = process.argv.slice(2);

const tokenOf = (sub, seconds = 3600, allowed = ["*"]) =>
  signToken(secret, { sub, jti: randomUUID(), exp: Math.ceil(Date.now() / 1000 + seconds), presence: { join: allowed, friends: allowed } });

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
function hostFor(prefix, isLegacy) {
  const names = ["red", "blue", "bob", "cat"].map(name => prefix + name);
  const denied = new Map();
  return {
    isLegacy,
    hasAccessInTokens: true,
    deny: (user, list) => denied.set(user, list),
    issueToken: user => tokenOf(user, 3600, names.filter(name => !denied.get(user)?.includes(name))),
    connect(token, { receive, closed }) {
      const socket = new WebSocket(url.replace("http", "ws"), { headers: { Authorization: `Bearer ${token}` } });
      const opened = new Promise(resolve => socket.on("open", resolve));
      socket.on("message", data => decode(data).forEach(receive)).on("close", closed).on("error", closed);

      // The server starts its client timeout at the first ping, and these clients send no second one.
      return { send: message => message.type !== 6 && opened.then(() => socket.send(encode(message))), close: () => socket.terminate() };
    },
  };
}

const scenarios = {
  /** The short form of model.test.js. */
  async model(version) {
    const seed = Number(process.env.PRESENCE_SEED ?? 1);
    console.log(`Replay with PRESENCE_SEED=${seed}`);
    await Promise.all(fc.sample(histories({ isRealTime: true }), { seed, numRuns: 12, unbiased: true }).map(async (commands, index) => {
      const prefix = `run${index}-`;
      const world = { server: hostFor(prefix, version === "0.3.0"), prefix, wait: sleep, idleMs: 1000, eventually };
      await new History({ Presence, PresenceClient, PresenceStore }, world).run(commands).catch(cause => {
        throw new Error(`This history failed: ${JSON.stringify(commands)}`, { cause });
      });
    }));
  },

  /** Bob sends ten messages per second while Ann's tokens are renewed, until `renewals` of them have expired. */
  async renew(...numbers) {
    const [renewals, tokenSeconds, endpointSeconds] = numbers.map(Number);
    const expiries = [];
    const ann = PresenceClient.connect(url, async () => {
      await sleep(endpointSeconds * 1000);
      expiries.push(Date.now() + (tokenSeconds + 1) * 1000);
      return tokenOf("ann", tokenSeconds);
    });
    const [annRoom, bobRoom] = [ann, PresenceClient.connect(url, () => tokenOf("bob"))].map(client => new Presence(client, "room"));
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

    await eventually(() => assert.deepEqual(received, sent));
    console.log(`${expiries.length - 1} renewals, ${received.length} of ${sent.length} messages, ${problems.length} leaves or reconnects`);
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
