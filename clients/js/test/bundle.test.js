// Checks the committed bundles, which web pages and installs from Git get.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import * as client from "../dist/index.js";
import * as hooks from "../dist/react.js";

const FOLDER = new URL("../../../PresenceTracker.SignalR/wwwroot/presence-tracker-client/", import.meta.url);
const [index, react] = ["index.js", "hooks.js"].map(name => readFileSync(new URL(name, FOLDER), "utf8"));

test("index.js is one module, with the public exports under their own names", async () => {
  const bundled = await import(new URL("index.js", FOLDER));
  assert.doesNotMatch(index, /^import /m);
  assert.deepEqual(Object.keys(client).map(name => bundled[name]?.name), Object.keys(client));
});

test("hooks.js has every hook, and imports the client from index.js instead of copying it", async () => {
  // The build fails if index.js lacks one of the imports.
  const options = { bundle: true, format: "esm", packages: "external", write: false, metafile: true };
  const { metafile } = await build({ ...options, entryPoints: [fileURLToPath(new URL("hooks.js", FOLDER))] });
  assert.deepEqual(Object.values(metafile.outputs)[0].exports.sort(), Object.keys(hooks));
  assert.deepEqual(react.match(/^\/\/ src\/.*/gm).filter(source => !/^\/\/ src\/(react|store)/.test(source)), []);
  assert.match(react, /^"use client";/);
});

test("elements.js imports nothing, loads without a DOM, and has at most 59 KB gzipped", async () => {
  const text = readFileSync(new URL("elements.js", FOLDER), "utf8");
  assert.doesNotMatch(text, /\bimport\s*[("{*]/);
  assert.deepEqual(Object.keys(await import(new URL("elements.js", FOLDER))), [...Object.keys(client), "configure"].sort());
  assert.ok(gzipSync(text).length <= 59_000, `${gzipSync(text).length} bytes`);
});
