// Joins a room and stays there until a newer login replaces it. Arguments: the hub's URL, the topic and the client ID.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { Presence, PresenceClient } from "../../dist/index.js";

const [url, topic, clientId] = process.argv.slice(2);
const client = PresenceClient.connect(url, undefined, { clientId });
await new Presence(client, topic).join("ann");
const deadline = Date.now() + 60_000;
while (client.status !== "stopped" && Date.now() < deadline) {
  await setTimeout(10);
}

assert.equal(client.error?.code, "Replaced");
