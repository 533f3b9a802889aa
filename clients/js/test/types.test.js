import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

test("code that uses the React types, and JSX with the elements, compile without skipLibCheck", () => {
  const options = "--ignoreConfig --noEmit --strict --skipDefaultLibCheck --module nodenext --jsx react-jsx".split(" ");
  const tsc = ["node_modules/typescript/bin/tsc", ...options, "test/support/react-consumer.ts", "test/support/elements-consumer.tsx"];
  const { status, stdout } = spawnSync(process.execPath, tsc, { cwd: new URL("..", import.meta.url), encoding: "utf8" });
  assert.equal(status, 0, stdout);
});
