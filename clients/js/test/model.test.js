// Runs random histories on virtual time. PRESENCE_SEED sets the first seed, and PRESENCE_SEEDS the number of seeds.

import assert from "node:assert/strict";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import * as fc from "fast-check";
import { histories, History } from "./support/history.js";
import { ModelServer, useVirtualTime } from "./support/model-server.js";

const BUILD = fileURLToPath(new URL("../dist", import.meta.url));

// Enough for a lost call, a hung token callback, a socket that does not open, and the backoff after each.
const RECOVERY_MS = 100_000;

// The fake clock captures a stack trace for each timer.
Error.stackTraceLimit = 2;

async function convergence(folder) {
  const load = file => import(pathToFileURL(join(folder, file)));
  const library = Object.assign({}, ...(await Promise.all(["index.js", "store/presence-store.js", "store/hook-views.js"].map(load))));

  // The values that Math.random returns in turn, as percentages. The client uses them to vary its delays.
  const jitters = fc.noShrink(fc.array(fc.integer({ min: 1, max: 99 }), { minLength: 7, maxLength: 7 }));

  // Most tokens outlast the history, because a renewal or an expiry would repair a client that has diverged.
  const servers = fc.constantFrom({ isBasicHub: true }, {}, { tokenSeconds: 60 });

  // In a third of the histories, the client borrows a HubConnection from the application instead of creating one.
  const borrowings = fc.constantFrom(false, false, true);
  const commandLists = histories({ isRealTime: false });
  return fc.property(commandLists, servers, jitters, borrowings, async (commands, server, percentages, isBorrowed) => {
    const clock = useVirtualTime();
    const original = { random: Math.random, error: console.error };
    const logged = [];
    let draws = 0;
    Math.random = () => percentages[draws++ % percentages.length] / 100;
    console.error = failure => logged.push(failure);
    try {
      await new History(library, {
        server: new ModelServer(server),
        prefix: "",
        isBorrowed,
        tokenSeconds: server.tokenSeconds,
        wait: milliseconds => clock.tickAsync(milliseconds),
        idleMs: 20_000,
        eventually: assertions => clock.tickAsync(RECOVERY_MS).then(assertions),
      }).run(commands);
      await clock.tickAsync(3000);
      assert.equal(clock.countTimers(), 0, "a stopped client leaves no timer");
      assert.deepEqual(logged.filter(failure => failure.name !== "RefusedError"), []);
    } finally {
      clock.uninstall();
      Math.random = original.random;
      console.error = original.error;
    }
  });
}

/** Returns the details of a run, instead of throwing if it fails. */
async function check(property, options) {
  let details;
  const recorder = () => ({ onAllRunsComplete: result => void (details = result) });
  await fc.assert(property, { ...options, noDefaultPlugins: true, plugins: [fc.unbiased(), recorder] });
  return details;
}

test("the client converges once the faults stop", async () => {
  const property = await convergence(BUILD);
  const first = Number(process.env.PRESENCE_SEED ?? 1);
  for (let seed = first; seed < first + Number(process.env.PRESENCE_SEEDS ?? 200); seed++) {
    const { failed, counterexample, errorInstance } = await check(property, { seed, numRuns: 1 });
    assert.ok(!failed, `${errorInstance?.stack}\n${JSON.stringify(counterexample)}\nReplay with PRESENCE_SEED=${seed} npm test`);
  }
});

const PLANTED_BUGS = [
  {
    name: "the token callback has no deadline",
    file: "connections/token-renewal.js",
    replace: ["await source.fetch(phase)", "await callback()"],
    symptom: /the client is connected/,
  },
  {
    name: "an exception in the authorizer is not retried",
    file: "connections/error-policy.js",
    replace: [', "InternalError"]]', ']], ["final", ["InternalError"]]'],
    symptom: /is failed/,
  },
  {
    name: "friends stay online after their subscription has ended",
    file: "subscriptions/key-subscription.js",
    replace: ["this.#confirmed.keys = new Set();", ""],
    symptom: /no friend is wrongly online/,
  },
  {
    name: "a view keeps its users after the server has closed it",
    file: "subscriptions/view-subscription.js",
    replace: ["part.content = undefined;", ""],
    symptom: /view shows/,
  },
];

for (const { name, file, replace, symptom } of PLANTED_BUGS) {
  test(`the model finds a planted bug: ${name}`, async t => {
    const folder = await mkdtemp(join(tmpdir(), "presence-client-"));
    t.after(() => rm(folder, { recursive: true }));
    await cp(BUILD, folder, { recursive: true });
    const source = await readFile(join(folder, file), "utf8");
    assert.ok(source.includes(replace[0]), `${file} contains the code to replace`);
    await writeFile(join(folder, file), source.replace(...replace));
    await writeFile(join(folder, "package.json"), '{ "type": "module" }');

    const result = await check(await convergence(folder), { seed: 1, numRuns: 1000, endOnFailure: true });

    assert.match(String(result.errorInstance), symptom);
    t.diagnostic(`Found after ${result.numRuns} histories.`);
  });
}
