import assert from "node:assert/strict";
import { test } from "node:test";
import { Presence, PresenceClient } from "../dist/index.js";
import { FakeHub } from "./support/fake-hub.js";

/** A client that was let in and has connected again. `enter` answers who is told of refusals. */
async function cameBack(t, enter) {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  t.mock.method(Math, "random", () => 0);
  const hub = new FakeHub();
  const client = new PresenceClient(hub);
  t.after(() => client.stop());
  client.start();
  const refused = await enter(hub, client);
  hub.break();

  /** Refuses the next call at that second, and answers whether the client ends its connection for that. */
  const signsIn = async (second, reason, code) => {
    const call = await hub.call();
    now = second * 1000;
    const told = new Promise(resolve => refused.onError(() => resolve(hub.state !== "Connected")));
    call.refuse(reason, code);
    return told;
  };
  return { hub, client, signsIn };
}

async function room(hub, client) {
  const presence = new Presence(client, "room");
  await Promise.all([presence.join("ann"), hub.answer("1")]);
  return presence;
}

async function friends(hub, client) {
  client.friends.add("bob");
  await hub.answer();
  await Promise.all([client.friends.lastSeen(), hub.answer({})]);
  return client.friends;
}

for (const enter of [room, friends]) {
  test(`${enter.name}: four new sign-ins follow a refusal in any words, with longer and longer pauses`, async t => {
    const { signsIn } = await cameBack(t, enter);
    const seconds = [];
    for (const second of [0, 1, 2, 17, 18, 77, 78, 138, 1000]) {
      if (await signsIn(second, "members only")) {
        seconds.push(second);
      }
    }

    assert.deepEqual(seconds, [0, 2, 18, 78]);
  });

  test(`${enter.name}: who was taken back has new sign-ins for the next refusal`, async t => {
    const { hub, client, signsIn } = await cameBack(t, enter);
    for (const second of [0, 2, 18, 78]) {
      assert.ok(await signsIn(second, "members only"));
    }

    await hub.answer("2");
    await Promise.all([client.friends.lastSeen(), hub.answer({})]);
    hub.break();
    assert.deepEqual([await signsIn(1000, "members only"), await signsIn(1002, "members only")], [true, true]);
  });

  test(`${enter.name}: the connection stays where no token can help`, async t => {
    const { hub, signsIn } = await cameBack(t, enter);
    for (const [reason, code] of [["Too many.", "LimitExceeded"], ["Until noon.", "Banned"], ["Down.", "Unavailable"], []]) {
      assert.equal(await signsIn(0, reason, code), false, reason);
    }

    assert.equal(hub.starts, 2);
  });
}

test("whom the server calls a stranger signs in each minute until there is a token", async t => {
  const { signsIn } = await cameBack(t, room);
  for (const second of [0, 2, 18, 78, 138, 198]) {
    assert.ok(await signsIn(second, "Sign in.", "Unauthenticated"), `at ${second} s`);
  }
});

test("a friends list that this connection could watch is no reason to sign in", async t => {
  const { hub, client, signsIn } = await cameBack(t, friends);
  await hub.answer();
  client.friends.add("carol");
  assert.equal(await signsIn(0, "members only"), false);
});

test("a friends list that is too long to be sent is no reason to sign in", async t => {
  const { hub, client } = await cameBack(t, friends);
  client.friends.add(...Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(200, "k")));
  assert.match((await new Promise(resolve => client.friends.onError(resolve))).message, /at most 32000/);
  assert.equal(hub.state, "Connected");
});

test("the code decides whether to reconnect for a token, whatever the message says", async t => {
  const { signsIn } = await cameBack(t, room);
  for (const code of ["Banned", "RateLimited", "Unavailable", "CodeOfALaterRelease"]) {
    assert.equal(await signsIn(0, "'key' is null: give one, or sign in", code), false, code);
  }

  assert.ok(await signsIn(0, "banned words (option: none)", "Forbidden"));
  for (const second of [2, 18, 78, 138, 198]) {
    assert.ok(await signsIn(second, "any text", "TokenExpired"), `at ${second} s`);
  }
});
