// A user in a room. Reads one JSON line for each command from standard input, and writes one with its result.
// node person.js URL ROOM

import { createInterface } from "node:readline";
import { Presence, PresenceClient } from "../../dist/index.js";

const [url, topic] = process.argv.slice(2);
const client = new PresenceClient(new URL("hubs/presence", url));
const presence = new Presence(client, topic);
const events = [];

presence.onJoin((key, current) => events.push(`${key} ${current ? "joins once more" : "joins"}`));
presence.onLeave((key, current) => events.push(`${key} ${current.metas.length > 0 ? "leaves on one device" : "leaves"}`));
presence.onUpdate((key, previous, meta) => events.push(`${key} was ${previous.status} and is ${meta.status}`));
presence.onError(error => events.push(`error: ${error.message}`));
client.onDisconnected(() => events.includes("disconnected") || events.push("disconnected"));

const commands = {
  start: async () => {
    const connected = new Promise(resolve => client.onConnected(resolve));
    client.start();
    await connected;
    client.onConnected(() => events.push("connected"));
  },
  join: ({ key, meta }) => presence.join(key, meta),
  update: ({ meta }) => presence.update(meta),
  leave: () => presence.leave(),
  state: () => presence.state,
  events: () => events.splice(0),
  stop: () => client.stop(),
};

for await (const line of createInterface({ input: process.stdin })) {
  const { command, ...parameters } = JSON.parse(line);
  let outcome;
  try {
    outcome = { value: (await commands[command](parameters)) ?? null };
  } catch (error) {
    outcome = { error: `${error.name}: ${error.message}` };
  }

  console.log(JSON.stringify(outcome));
}

await client.stop();
