// Checks the imports of the source files, including those of types.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { test } from "node:test";

const SOURCES = new URL("../src/", import.meta.url);

// Lowest first. The public classes are in the root folder.
const LAYERS = ["common", "connections", "subscriptions", ".", "store", "react", "elements"];

const layerOf = file => LAYERS.indexOf(["react.ts", "elements.ts"].includes(file) ? posix.basename(file, ".ts") : posix.dirname(file));
const files = readdirSync(SOURCES, { recursive: true }).filter(file => file.endsWith(".ts")).map(file => file.replaceAll("\\", "/"));
const imports = new Map(files.map(file => [file, importsOf(file)]));

function importsOf(file) {
  const matches = readFileSync(new URL(file, SOURCES), "utf8").matchAll(/"(\.[^"]*)\.js"/g);
  return Array.from(matches, ([, module]) => posix.join(posix.dirname(file), `${module}.ts`));
}

test("every file is in a layer, and imports nothing from a higher one", () => {
  assert.deepEqual(files.filter(file => layerOf(file) < 0), []);
  const upward = files.flatMap(file => imports.get(file).filter(other => layerOf(other) > layerOf(file)).map(other => `${file}: ${other}`));
  assert.deepEqual(upward, []);
});

test("the imports have no cycle", () => {
  const checked = new Set();
  const visit = (file, path) => {
    assert.ok(!path.includes(file), [...path, file].join(" imports "));
    if (!checked.has(file)) {
      imports.get(file).forEach(other => visit(other, [...path, file]));
      checked.add(file);
    }
  };
  files.forEach(file => visit(file, []));
  assert.ok(imports.get("index.ts").includes("presence-client.ts"));
});
