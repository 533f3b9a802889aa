// Writes the files that are committed for web pages and for installs from Git: bundles, types and data for editors. Run tsc first.
// node bundle.js [REPOSITORY_ROOT]

import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join, posix, relative, sep } from "node:path";
import { build } from "esbuild";
import { createEditorData } from "./editor-data.js";

const here = import.meta.dirname;
const root = process.argv[2] ?? join(here, "../..");
const wwwroot = join(root, "PresenceTracker.SignalR/wwwroot");
const [scripts, types] = [join(wwwroot, "presence-tracker-client"), join(root, "clients/js-types")];

const { version } = JSON.parse(await readFile(join(here, "package.json"), "utf8"));

/** Returns the text of a bundle and the names that it exports. */
async function bundle(options) {
  // The output names its sources relative to absWorkingDir, so it does not depend on where the repository is.
  const common = { absWorkingDir: here, bundle: true, format: "esm", target: "es2022", packages: "external", write: false, metafile: true };
  const { outputFiles: [{ text }], metafile } = await build({ ...common, ...options });

  // esbuild renames a class that refers to itself. Its keepNames option would prevent tree shaking in the application's bundler.
  const renamed = new Set(Array.from(text.matchAll(/ = class (_\w+)/g), match => match[1]));
  const [{ exports }] = Object.values(metafile.outputs);
  return { text: text.replace(/\b_\w+/g, word => (renamed.has(word) ? word.slice(1) : word)), exports };
}

/**
 * Bundles the hooks for a page that loads them from a server. During a rolling upgrade, another release can answer the request for
 * index.js, and its internals differ. So this bundle has its own copy of the client, which it uses only in that case.
 */
function bundleWithFallback(hooks, index) {
  const client = `
    import * as copy from "copy";
    import * as served from "./index.js";
    export const { ${index.exports.join(", ")} } = served.VERSION === copy.VERSION ? served : copy;`;
  const setup = bundler => {
    bundler.onResolve({ filter: /^copy$/ }, ({ path }) => ({ path, namespace: "bundle" }));
    bundler.onResolve({ filter: /^\.\/index\.js$/ }, ({ path, namespace }) =>
      namespace === "bundle" ? { path, external: true } : { path: "client", namespace: "bundle" });
    bundler.onLoad({ filter: /./, namespace: "bundle" }, ({ path }) => ({ contents: path === "copy" ? index.text : client }));
  };
  const plugins = [{ name: "fallback", setup }];
  return bundle({ stdin: { contents: hooks.text, resolveDir: here }, plugins, minifyWhitespace: true, lineLimit: 500 });
}

/** One file with the client and SignalR, so that a page cannot mix releases. It ignores any other SignalR that the page has loaded. */
function bundleElementsForPages() {
  const notice = `/*! PresenceTracker ${version}, Apache-2.0. Includes @microsoft/signalr, (c) .NET Foundation and Contributors, MIT. */`;

  // A static import, because esbuild removes no unused code from a module that is imported dynamically.
  const contents = `
    import { HubConnectionBuilder, HttpTransportType, LogLevel } from "@microsoft/signalr";
    export const loadSignalR = async () => ({ HubConnectionBuilder, HttpTransportType, LogLevel });`;
  const setup = bundler => {
    bundler.onLoad({ filter: /load-signalr\.ts$/ }, () => ({ contents }));

    // Every connection of this copy of SignalR has LogLevel.None, so esbuild may remove its log calls.
    bundler.onLoad({ filter: /signalr[\\/]dist[\\/]esm[\\/]/ }, async ({ path }) =>
      ({ contents: (await readFile(path, "utf8")).replaceAll("this._logger.log(", "/* @__PURE__ */ $&") }));
  };

  // SignalR uses XMLHttpRequest only without fetch, which every browser with modules has.
  const define = { require: "undefined", XMLHttpRequest: "undefined" };

  // Shortens the names of SignalR's private members, as its own browser build does. The client never accesses them by name.
  const options = { packages: "bundle", minify: true, mangleProps: /^_[a-z]/, define, plugins: [{ name: "bundled-signalr", setup }] };
  return bundle({ ...options, entryPoints: ["src/elements/script-tag.ts"], banner: { js: notice } });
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

await rm(types, { recursive: true, force: true });
await mkdir(scripts, { recursive: true });

// In npm, the hooks and the elements must share classes and state with the client. So they import its modules from index.js.
const sharedModules = new Set(["./index.js"]);
const importFromIndex = ({ path, importer, resolveDir }) => {
  const module = relative(join(here, "src"), join(resolveDir, path)).replaceAll(sep, "/");
  if (importer && !/^(react|elements|store)\//.test(module)) {
    sharedModules.add(`./${module}`);
    return { path: "./index.js", external: true };
  }
};
const plugins = [{ name: "import-from-index", setup: bundler => bundler.onResolve({ filter: /^\./ }, importFromIndex) }];
const hooks = await bundle({ entryPoints: ["src/react.ts"], plugins });
const elements = await bundle({ entryPoints: ["src/elements.ts"], plugins });

// Sorted, because esbuild resolves imports in parallel.
const contents = [...[...sharedModules].sort().map(module => `export * from "${module}";`), `export const VERSION = "${version}";`];
const index = await bundle({ stdin: { contents: contents.join("\n"), resolveDir: join(here, "src") } });
await writeFile(join(scripts, "index.js"), index.text);
await writeFile(join(scripts, "hooks.js"), hooks.text);
await writeFile(join(scripts, "react.js"), (await bundleWithFallback(hooks, index)).text);
await writeFile(join(scripts, "elements-npm.js"), elements.text);
await writeFile(join(scripts, "elements.js"), (await bundleElementsForPages()).text);
await copyTypes("index", "react", "elements");
await cp(join(here, "node_modules/@microsoft/signalr/dist/browser/signalr.min.js"), join(wwwroot, "signalr.min.js"));
await mkdir(join(root, "clients/js"), { recursive: true });
await Promise.all(Object.entries(createEditorData()).map(([name, text]) => writeFile(join(root, "clients/js", name), text)));
