// Writes page.html, which is rendered here, page.js, which hydrates it, and scenarios.js, the bundle of react-scenarios.js.
// node build-react-page.js FOLDER

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { App } from "./react-app.js";

const contents = `
  import { createElement } from "react";
  import { hydrateRoot } from "react-dom/client";
  import { App } from "./react-app.js";

  const props = {};
  const root = hydrateRoot(document.getElementById("root"), createElement(App));
  window.setProps = changed => root.render(createElement(App, Object.assign(props, changed)));
`;

const folder = process.argv[2];
await writeFile(join(folder, "page.html"), `<div id="root">${renderToString(createElement(App))}</div>`);
await build({
  stdin: { contents, resolveDir: fileURLToPath(new URL(".", import.meta.url)) },
  bundle: true,
  define: { "process.env.NODE_ENV": '"development"' },
  outfile: join(folder, "page.js"),
});
await build({
  entryPoints: [fileURLToPath(new URL("react-scenarios.js", import.meta.url))],
  bundle: true,
  define: { "process.env.NODE_ENV": '"development"' },
  outfile: join(folder, "scenarios.js"),
});
