// Two clients of Supabase Realtime on two Hosts: presenceState equals the server's list after each step, and sync, join and leave fire. The
// third argument is the package.
import assert from "node:assert/strict";
import { equalLists, finish, hosts, restart, step, until } from "./steps.mjs";

const { RealtimeClient } = await import(process.argv[4]);
const name = "lobby";

function connect(url, key) {
  // The older one joins again each time this is over, whether the join before has been answered or not, and takes only the last answer: it has to
  // be longer than a join at a node that has just started, on a busy machine.
  const client = new RealtimeClient(`${url.replace("http", "ws")}/socket`, {
    params: { apikey: "any" }, timeout: 5000, reconnectAfterMs: () => 2000,
  });
  const channel = client.channel(name, { config: { presence: { key }, broadcast: { ack: true } } });
  const events = [];
  const cursors = [];
  let syncs = 0;
  channel
    .on("broadcast", { event: "cursor" }, ({ payload }) => cursors.push(payload))
    .on("presence", { event: "sync" }, () => syncs++)
    .on("presence", { event: "join" }, ({ key, newPresences }) => events.push(["join", key, newPresences.length]))
    .on("presence", { event: "leave" }, ({ key, leftPresences }) => events.push(["leave", key, leftPresences.length]));
  const person = { client, channel, events, cursors, syncs: () => syncs, subscribed: 0 };
  person.ready = new Promise((resolve, reject) => channel.subscribe((status, error) => {
    if (status === "SUBSCRIBED") {
      person.subscribed++;
      resolve();
    } else if (error && person.subscribed === 0) {
      reject(error);
    }
  }));
  return person;
}

// As the server lists it: the client names the ref otherwise.
const list = ({ channel }) => Object.fromEntries(Object.entries(channel.presenceState()).map(([key, presences]) =>
  [key, { metas: presences.map(({ presence_ref, ...meta }) => ({ ...meta, phx_ref: presence_ref })) }]));

const equal = (...people) => equalLists(`realtime:${name}`, people.map(person => () => list(person)));

async function saw(person, ...events) {
  await until(() => person.events.length >= events.length, () => `${JSON.stringify(person.events)}, not ${JSON.stringify(events)}`);
  assert.deepEqual(person.events.splice(0), events);
}

let ann, bob;

await step("two clients subscribe and track on two nodes", async () => {
  ann = connect(hosts[0], "ann");
  bob = connect(hosts[1], "bob");
  await Promise.all([ann.ready, bob.ready]);
  assert.equal(await ann.channel.track({ name: "Ann" }), "ok");
  await saw(bob, ["join", "ann", 1]);
  assert.equal(await bob.channel.track({ name: "Bob" }), "ok");
  await saw(bob, ["join", "bob", 1]);
  await saw(ann, ["join", "ann", 1], ["join", "bob", 1]);
  await equal(ann, bob);
  assert.ok(ann.syncs() >= 3 && bob.syncs() >= 3);
});

await step("a broadcast is answered, and does not come back", async () => {
  assert.equal(await ann.channel.send({ type: "broadcast", event: "cursor", payload: { x: 1 } }), "ok");
  assert.deepEqual(ann.cursors, []);
  assert.equal(ann.subscribed, 1);
});

await step("tracking again is an update", async () => {
  assert.equal(await bob.channel.track({ name: "Bob", away: true }), "ok");
  await saw(ann, ["join", "bob", 1], ["leave", "bob", 1]);
  await equal(ann, bob);
});

await step("untracking is a leave", async () => {
  assert.equal(await bob.channel.untrack(), "ok");
  await saw(ann, ["leave", "bob", 1]);
  await equal(ann, bob);
});

await step("a client without a key is given one", async () => {
  const nobody = connect(hosts[1], "");
  await nobody.ready;
  assert.equal(await nobody.channel.track({}), "ok");
  await until(() => ann.events.length === 1, () => JSON.stringify(ann.events));
  assert.match(ann.events.splice(0)[0][1], /^[0-9a-f-]{36}$/);
  await nobody.channel.unsubscribe();
  await until(() => ann.events.length === 1, () => JSON.stringify(ann.events));
  ann.events.length = 0;
  nobody.client.disconnect();
  await equal(ann, bob);
});

await step("a node that is killed and started again has its clients back", async () => {
  await equal(ann, bob);
  ann.events.length = bob.events.length = 0;
  const before = ann.subscribed;
  const syncs = ann.syncs();
  await restart(0);
  await until(() => ann.subscribed > before && ann.syncs() > syncs, () => `subscribed ${ann.subscribed} times, ${ann.syncs()} syncs`);
  await ann.channel.track({ name: "Ann", again: true });
  await until(() => list(bob).ann?.metas.some(meta => meta.again), () => JSON.stringify(list(bob)));
  await until(() => bob.events.length >= 2, () => JSON.stringify(bob.events));
  await equal(ann, bob);

  // What she tracks anew takes the place of what was on the node, or comes when that has gone: one join and one leave of hers, and nothing else.
  assert.deepEqual(bob.events.splice(0).sort(), [["join", "ann", 1], ["leave", "ann", 1]]);
});

await step("who unsubscribes is gone at once", async () => {
  bob.events.length = 0;
  await ann.channel.unsubscribe();
  await saw(bob, ["leave", "ann", 1]);
  await equal(bob);
  ann.client.disconnect();
  bob.client.disconnect();
});

finish();
