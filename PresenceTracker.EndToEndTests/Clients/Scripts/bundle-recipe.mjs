// Bundles FOLDER/main.js and the recipe's files next to it into FOLDER/page.js.
// node bundle-recipe.mjs FOLDER
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const pathOf = relative => fileURLToPath(new URL(relative, import.meta.url));
const bundles = pathOf("../../../PresenceTracker.SignalR/wwwroot/presence-tracker-client");

async function compileVue({ path }) {
  const { compileScript, parse } = await import("vue/compiler-sfc");
  const templateParseOptions = { isCustomElement: tag => tag.startsWith("presence-") };
  const { descriptor } = parse(await readFile(path, "utf8"), { templateParseOptions });
  return { contents: compileScript(descriptor, { id: path, inlineTemplate: true }).content };
}

await build({
  absWorkingDir: process.argv[2],
  entryPoints: ["main.js"],
  outfile: "page.js",
  bundle: true,
  jsx: "automatic",
  nodePaths: [pathOf("node_modules"), pathOf("../../../clients/js/node_modules")],
  alias: { "presence-tracker-client": `${bundles}/index.js`, "presence-tracker-client/elements": `${bundles}/elements-npm.js` },
  define: { __VUE_OPTIONS_API__: "false", __VUE_PROD_DEVTOOLS__: "false", __VUE_PROD_HYDRATION_MISMATCH_DETAILS__: "false" },
  tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
  plugins: [{ name: "vue", setup: bundler => bundler.onLoad({ filter: /\.vue$/ }, compileVue) }],
});
