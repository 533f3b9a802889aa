// Runs a released JavaScript client against the current server. Arguments: the client's folder, its version, and the hub's URL.
import assert from "node:assert/strict";
import { pathToFileURL } from "node:url";
import { HubConnectionBuilder, LogLevel } from "@microsoft/signalr";

const [folder, version, url] = process.argv.slice(2);
const { Presence, PresenceClient } = await import(pathToFileURL(`${folder}/index.js`));
const hub = new HubConnectionBuilder().withUrl(url).configureLogging(LogLevel.None).build();
const client = new PresenceClient(hub);
const room = new Presence(client, "lobby");
const listed = n => new Promise(resolve => room.onSync(() => room.state.ann?.metas.some(meta => meta.n === n) && resolve()));
const refusal = (topic, key, meta) => new Presence(client, topic).join(key, meta).then(assert.fail, error => error);

client.start();
await Promise.all([listed(1), room.join("ann", { n: 1 })]);

const forbidden = await refusal("cellar", "ann");
assert.deepEqual([forbidden.name, forbidden.message], ["RefusedError", "nobody may enter the cellar"]);
const banned = await refusal("hall", "banned");
assert.match(banned.message, /^banned until .*: spam$/);

// How each release decides whether to reconnect for a new token. 0.1.0 never does.
if (version !== "0.1.0") {
  const tooLarge = await refusal("hall", "ann", { text: "x".repeat(5000) });
  const anonymous = await refusal("hall", null);
  const errors = [forbidden, tooLarge, anonymous];
  if (version === "0.2.0") {
    assert.deepEqual(errors.map(error => error.isForEverybody), [false, true, false]);
    assert.deepEqual(errors.map(error => error.isOfStranger), [false, false, true]);
  } else if (version === "0.3.0") {
    assert.deepEqual(errors.map(error => error.isAboutAccess), [true, false, true]);
    assert.deepEqual(errors.map(error => error.needsToken), [false, false, true]);
  } else {
    assert.deepEqual(errors.map(error => error.code), ["Forbidden", "TooLarge", "Unauthenticated"]);
  }
}

await hub.stop();
await Promise.all([listed(2), room.update({ n: 2 })]);
await room.leave();
await client.stop();
console.log("passed");
