// The manifests of the npm package, and of the repository's root, from which npm installs a Git URL.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

const ROOT = new URL("../../../", import.meta.url);
const run = (command, cwd, env) => spawnSync(command, { cwd, shell: "bash", encoding: "utf8", env: { ...process.env, ...env } });

for (const manifest of ["package.json", "clients/js/package.json"]) {
  test(`${manifest} exports itself and the data for editors`, () => {
    const load = name => createRequire(new URL(manifest, ROOT))(`presence-tracker-client/${name}`);
    assert.equal(load("package.json").name, "presence-tracker-client");
    assert.equal(load("custom-elements.json").modules[0].declarations.length, 4);
    assert.equal(load("vscode.html-custom-data.json").tags.length, 4);
  });
}

test("npm does not publish the repository's root", () => {
  // The tests may run under "npm test --ignore-scripts", whose options a nested npm inherits.
  const { status, stderr } = run("npm publish --dry-run --offline --ignore-scripts=false", ROOT);
  assert.notEqual(status, 0);
  assert.match(stderr, /Publish the package in clients\/js/);
});

test("the release workflow records the repository in the package", t => {
  const folder = mkdtempSync(join(tmpdir(), "package-"));
  t.after(() => rmSync(folder, { recursive: true }));
  copyFileSync(new URL("clients/js/package.json", ROOT), join(folder, "package.json"));
  const [command] = /npm pkg set .*/.exec(readFileSync(new URL(".github/workflows/ci.yml", ROOT), "utf8"));

  run(command, folder, { GITHUB_SERVER_URL: "https://git.example", GITHUB_REPOSITORY: "team/presence" });

  const { repository } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  assert.deepEqual(repository, { type: "git", url: "git+https://git.example/team/presence.git", directory: "clients/js" });
});
