// supabase-js against a Host with user tokens: broadcasts over HTTP, and a member who becomes a listener.
// node supabase-broadcast.mjs SERVER MEMBER_TOKEN LISTENER_TOKEN
import assert from "node:assert/strict";
import { createClient } from "@supabase/supabase-js";

const [server, member, listener] = process.argv.slice(2);
const broadcast = payload => ({ type: "broadcast", event: "said", payload });

async function connect(getToken) {
  const client = createClient(server, "anon", { accessToken: async () => getToken() });
  await client.realtime.setAuth();
  return client;
}

async function until(condition) {
  for (const deadline = Date.now() + 30_000; !condition(); await new Promise(resolve => setTimeout(resolve, 10))) {
    assert.ok(Date.now() < deadline, `Timed out: ${condition}, with ${JSON.stringify({ received, statuses })}`);
  }
}

let token = member;
const [received, statuses] = [[], []];
const reader = await connect(() => token);
const lobby = reader.channel("lobby", { config: { broadcast: { ack: true } } })
  .on("broadcast", { event: "said" }, ({ payload, sender }) => received.push(`${sender}: ${payload.n}`))
  .on("presence", { event: "sync" }, () => {})
  .subscribe(status => statuses.push(status));
await until(() => statuses.length > 0);

const writer = (await connect(() => member)).channel("lobby");
assert.deepEqual(await writer.httpSend("said", { n: 1 }), { success: true });
assert.equal(await writer.subscribe().send(broadcast({ n: 2 })), "ok");
await assert.rejects((await connect(() => listener)).channel("lobby").httpSend("said", { n: 0 }), /does not allow sending/);
await assert.rejects((await connect(() => "a.b.c")).channel("lobby").httpSend("said", { n: 0 }), /well-formed JWT/);

assert.equal(await lobby.track({}), "ok");
await until(() => "ann" in lobby.presenceState());
token = listener;
await reader.realtime.setAuth();
await until(() => !("ann" in lobby.presenceState()));
assert.equal(await lobby.send(broadcast({ n: 0 })), "error");

await writer.httpSend("said", { n: 3 });
await until(() => received.length >= 3);
assert.deepEqual([received, statuses], [["ann: 1", "ann: 2", "ann: 3"], ["SUBSCRIBED"]]);
console.log("passed");
process.exit();
