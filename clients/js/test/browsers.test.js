// Checks elements.js, which includes the client and SignalR, against MDN's data for the oldest browsers that the manual names.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { transformSync } from "esbuild";

// Each is used only after a check, or has a fallback.
const OPTIONAL = ["Intl.Segmenter", "checkVisibility", "forced-color-adjust", "lh", "round", "state", "togglePopover", "user-select"];

// Our own code, which only has the name of a new feature.
const UNRELATED = ["closedBy", "isActive", "setStatus"];

const read = path => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
const bundle = read("PresenceTracker.SignalR/wwwroot/presence-tracker-client/elements.js");
const manual = read("docs/reference/elements.md");
const oldest = ["chrome", "firefox", "safari"].map(name => [name, new RegExp(`^\\| ${name}[^|]*\\| ([\\d.]+) \\|`, "im").exec(manual)[1]]);
const { api, css, javascript: { builtins } } = createRequire(import.meta.url)("@mdn/browser-compat-data");

/** The number of the oldest browsers that have the feature or, with `isNewest`, of their newest versions. */
const browsersWith = ({ __compat }, isNewest = false) =>
  oldest.filter(([name, version]) =>
    [__compat?.support[name] ?? []].flat().some(({ version_added: added, flags, prefix, alternative_name: otherName }) =>
      !(flags || prefix || otherName) && parseFloat(`${added}`.replace("≤", "")) <= (isNewest ? Infinity : Number(version))),
  ).length;

const childrenOf = feature => Object.entries(feature).filter(([name]) => name !== "__compat");
const descendantsOf = feature => childrenOf(feature).flatMap(child => [child, ...descendantsOf(child[1])]);

/** A bundle has no types, so a name counts only if every feature of that name is too new. */
function tooNew(names, features) {
  const old = new Set(features.filter(([, feature]) => browsersWith(feature) === oldest.length).map(([name]) => name));
  return features.filter(([name, feature]) => names.has(name) && !old.has(name) && browsersWith(feature, true) > 1).map(([name]) => name);
}

function unsupportedIn(text) {
  const namesOf = pattern => new Set(Array.from(text.matchAll(pattern), match => match[1]));
  const globals = childrenOf({ ...api, ...builtins });
  const members = globals.flatMap(([owner, feature]) => childrenOf(feature).map(([name, member]) => [name, member, owner]));
  const statics = members.map(([name, member, owner]) => [`${owner}.${name.replace("_static", "")}`, member]);
  const found = [
    ...tooNew(namesOf(/(?<![\w.])(\w+)[.(]/g), globals),
    ...tooNew(namesOf(/\b([A-Z]\w+\.\w+)/g), statics),

    // Single words are too often the names of our own members.
    ...tooNew(namesOf(/\.([a-z]+[A-Z]\w*)/g), members),
    ...tooNew(namesOf(/\s([a-z-]+): [^;}\n]+(?=;| })/g), childrenOf(css.properties)),

    // Shorter names are those of minified functions.
    ...tooNew(namesOf(/ ([a-z-]{3,})\(/g), descendantsOf(css.types)),
    ...tooNew(namesOf(/\d([a-z]+)[ ;)]/g), childrenOf(css.types.length)),
    ...tooNew(namesOf(/:([a-z-]+)[ (]/g), childrenOf(css.selectors)),
    ...tooNew(namesOf(/@([a-z-]+)/g), childrenOf(css["at-rules"])),
  ];
  return [...new Set(found)].sort();
}

test("the oldest supported browsers can parse elements.js", () => {
  // esbuild accepts \p{...} only for browsers that know the newest scripts of Unicode.
  const compile = target => transformSync(bundle, { target, supported: { "regexp-unicode-property-escapes": true } }).code;
  assert.ok(compile(oldest.map(browser => browser.join(""))) === compile("esnext"), "esbuild has to rewrite some syntax");
});

test("elements.js needs no API or CSS feature that one of them lacks", () => {
  assert.deepEqual(unsupportedIn(bundle).filter(name => !OPTIONAL.includes(name) && !UNRELATED.includes(name)), []);
});

test("each CSS round() follows a fallback", () => {
  assert.deepEqual([...bundle.matchAll(/ ([a-z-]+): round\((?<! \1: [^;]+; \1: round\()/g)].map(match => match[0]), []);
});

test("the check finds features that are too new", () => {
  const text = "URL.canParse(a);b.ariaLabel=new Highlight();`p:has(b) { text-wrap: balance; color: light-dark(red, blue) }`";
  assert.deepEqual(unsupportedIn(text), ["Highlight", "URL.canParse", "ariaLabel", "has", "light-dark", "text-wrap"]);
});
