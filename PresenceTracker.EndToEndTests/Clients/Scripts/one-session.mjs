// Clients that reconnect on their own must stop after a newer login has replaced them. Each client logs in on the other Host than the
// client before it, and so replaces that one.
import assert from "node:assert/strict";
import { RealtimeClient } from "@supabase/realtime-js";
import { RealtimeClient as SupabaseClient } from "@supabase/supabase-js";
import { Socket } from "phoenix";
import { Presence, PresenceClient } from "../../../clients/js/dist/index.js";
import { finish, hosts, step, until } from "./steps.mjs";

const socketOf = host => `${host.replace("http", "ws")}/socket`;

// Each function logs in, and returns a function that tells whether the client has left for good. Its socket may reconnect.
function phoenix(host, topic) {
  const socket = new Socket(socketOf(host), { reconnectAfterMs: () => 10, rejoinAfterMs: () => 10 });
  socket.connect();
  const channel = socket.channel(topic, { key: "ann", meta: {} });
  let code;
  channel.onClose(reason => code = reason.code);
  channel.join();
  return () => code === "Replaced" && channel.state === "closed";
}

function supabase(Client, host, topic) {
  const client = new Client(socketOf(host), { params: { apikey: "any" }, reconnectAfterMs: () => 10 });
  const channel = client.channel(topic.replace("realtime:", ""), { config: { presence: { key: "ann" } } });
  let status;
  channel.on("presence", { event: "sync" }, () => {}).subscribe(latest => {
    status = latest;
    if (status === "SUBSCRIBED") void channel.track({});
  });
  return () => status === "CLOSED";
}

function ours(host, topic) {
  const client = PresenceClient.connect(`${host}/hubs/presence`);
  void new Presence(client, topic).join("ann");
  return () => client.status === "stopped" && client.error?.code === "Replaced";
}

// The clients, by the topic that each joins.
const logins = Object.entries({
  lobby: phoenix,
  "realtime:a": (host, topic) => supabase(RealtimeClient, host, topic),
  "realtime:b": (host, topic) => supabase(SupabaseClient, host, topic),
  match: ours,
  shop: ours,
});
const hasStopped = [];
for (const [index, [topic, logIn]] of logins.entries()) {
  await step(`a client logs in to ${topic}`, async () => {
    const host = hosts[index % 2];
    hasStopped.push(logIn(host, topic));
    await until(async () => "ann" in await (await fetch(`${host}/api/topics/${topic}/presences`)).json(), () => "no presence");
    await until(() => hasStopped.at(-2)?.() ?? true, () => "an older client that has not stopped");
  });
}

assert.deepEqual(hasStopped.map(check => check()), [true, true, true, true, false]);
finish();
