// Everybody who is there is listed by each client, also where somebody has a name that every object of JavaScript knows. Arguments: a Host.
import assert from "node:assert/strict";
import { createClient } from "@supabase/supabase-js";
import { Presence, Socket } from "phoenix";
import { finish, hosts, step, until } from "./steps.mjs";

const names = Object.getOwnPropertyNames(Object.prototype).filter(name => name !== "__proto__");
const everybody = ["ann", "zoe", ...names].sort();

// People read the names as they are: what is added to them has no width.
const shown = keys => keys.map(key => key.replace(/\u200b$/, "")).sort();

async function listsAll(who, keys) {
  await until(() => keys().length >= everybody.length, () => `${who}: ${keys()}`);
  assert.deepEqual(shown(keys()), everybody, who);
}

for (const topic of ["room:names", "realtime:names"]) {
  const lines = ["ann", ...names, "zoe"].map(key => JSON.stringify({ topic, key, meta: {} }));
  const answer = await fetch(`${hosts[0]}/api/presences?lease=5m`, {
    method: "POST", headers: { "Content-Type": "application/x-ndjson" }, body: lines.join("\n"),
  });
  assert.ok(answer.ok, await answer.text());
}

// phoenix.js 1.7 cannot find the global WebSocket outside a browser, so it needs the transport option.
for (const name of ["phoenix-1.7", "phoenix"]) {
  await step(name, async () => {
    const old = await import(name);
    const socket = new old.Socket(`${hosts[0].replace("http", "ws")}/socket`, { transport: WebSocket });
    socket.connect();
    const channel = socket.channel("room:names", {});
    const presence = new old.Presence(channel);
    channel.join();
    await listsAll(name, () => presence.list(key => key));
    socket.disconnect();
  });
}

for (const name of ["@supabase/realtime-js", "realtime-js-newer", "@supabase/supabase-js"]) {
  await step(name, async () => {
    const options = { params: { apikey: "any" } };
    const client = name === "@supabase/supabase-js"
      ? createClient(hosts[0], "any", { realtime: options }).realtime
      : new (await import(name)).RealtimeClient(`${hosts[0].replace("http", "ws")}/realtime/v1`, options);
    const channel = client.channel("names");
    channel.on("presence", { event: "sync" }, () => {}).subscribe();
    await listsAll(name, () => Object.keys(channel.presenceState()));
    client.disconnect();
  });
}

await step("who comes and goes under such a name is seen", async () => {
  const { Socket: OldSocket, Presence: OldPresence } = await import("phoenix-1.7");
  const url = `${hosts[0].replace("http", "ws")}/socket`;
  const [watcher, odd] = [new OldSocket(url, { transport: WebSocket }), new Socket(url)];
  watcher.connect();
  odd.connect();
  const events = [];
  const watched = watcher.channel("room:diffs", { key: "ann" });
  const presence = new OldPresence(watched);
  presence.onJoin(key => events.push(`${shown([key])} joins`));
  presence.onLeave(key => events.push(`${shown([key])} leaves`));
  await new Promise((resolve, reject) => watched.join().receive("ok", resolve).receive("error", reject));
  const channel = odd.channel("room:diffs", { key: "constructor" });
  const own = new Presence(channel);
  channel.join();
  await until(() => events.length === 2 && own.list().length === 2, () => events.join());
  channel.leave();
  await until(() => events.length === 3, () => events.join());
  assert.deepEqual(events, ["ann joins", "constructor joins", "constructor leaves"]);
});

finish();
