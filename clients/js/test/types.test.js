import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

test("code that was written for the React types of 0.4 compiles, without skipLibCheck", () => {
  const options = "--noEmit --strict --skipDefaultLibCheck --module nodenext".split(" ");
  const tsc = ["node_modules/typescript/bin/tsc", ...options, "test/support/react-consumer.ts"];
  const { status, stdout } = spawnSync(process.execPath, tsc, { cwd: new URL("..", import.meta.url), encoding: "utf8" });
  assert.equal(status, 0, stdout);
});
