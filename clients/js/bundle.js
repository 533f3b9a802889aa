// Writes the files that are committed for web pages and for installs from Git: the bundles and the type declarations. Run tsc first.
// node bundle.js [REPOSITORY_ROOT]

import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const here = dirname(fileURLToPath(import.meta.url));
const root = process.argv[2] ?? join(here, "../..");
const wwwroot = join(root, "PresenceTracker.SignalR/wwwroot");
const [scripts, types] = [join(wwwroot, "presence-tracker-client"), join(root, "clients/js-types")];

async function bundle(name, options) {
  // The output names its sources relative to absWorkingDir, so it does not depend on where the repository is.
  const common = { absWorkingDir: here, bundle: true, format: "esm", target: "es2022", packages: "external", write: false };
  const [{ text }] = (await build({ ...common, ...options })).outputFiles;

  // esbuild renames a class that refers to itself. Its keepNames option would prevent tree shaking in the application's bundler.
  const renamed = new Set(Array.from(text.matchAll(/ = class (_\w+)/g), match => match[1]));
  await writeFile(join(scripts, name), text.replace(/\b_\w+/g, word => (renamed.has(word) ? word.slice(1) : word)));
}

/** Copies declarations from dist, with all that they import. */
async function copyTypes(...entryPoints) {
  const modules = new Set(entryPoints);
  for (const module of modules) {
    const source = join(here, "dist", `${module}.d.ts`);
    await cp(source, join(types, `${module}.d.ts`));
    for (const [, imported] of (await readFile(source, "utf8")).matchAll(/"(\.[^"]*)\.js"/g)) {
      modules.add(posix.join(posix.dirname(module), imported));
    }
  }
}

for (const folder of [scripts, types]) {
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
}

// The hooks must share classes and state with the client. So react.js imports every module outside src/react from index.js.
const sharedModules = new Set(["./index.js"]);
const importFromIndex = ({ path, importer }) => {
  const module = posix.join(importer.endsWith("react.ts") ? "." : "react", path);
  if (importer && !module.startsWith("react/")) {
    sharedModules.add(`./${module}`);
    return { path: "./index.js", external: true };
  }
};
await bundle("react.js", {
  entryPoints: ["src/react.ts"],
  plugins: [{ name: "import-from-index", setup: bundler => bundler.onResolve({ filter: /^\./ }, importFromIndex) }],
});

// Sorted, because esbuild resolves imports in parallel.
const contents = [...sharedModules].sort().map(module => `export * from "${module}";`).join("\n");
await bundle("index.js", { stdin: { contents, resolveDir: join(here, "src") } });
await copyTypes("index", "react");
await cp(join(here, "node_modules/@microsoft/signalr/dist/browser/signalr.min.js"), join(wwwroot, "signalr.min.js"));
