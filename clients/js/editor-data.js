// Describes the custom elements for editors, from the comments and types of their classes.

import { readFileSync } from "node:fs";
import { create, ts } from "@custom-elements-manifest/analyzer";

const SOURCES = ["presence-element", "topic-element", "avatars", "cursors", "status", "typing"].map(name => `src/elements/${name}.ts`);

// The path that applications import. Its file differs between the npm package and an install from Git.
const MODULE = "elements";

/** Returns the text of each file by its name. */
export function createEditorData() {
  const parse = path => ts.createSourceFile(path, readFileSync(new URL(path, import.meta.url), "utf8"), ts.ScriptTarget.ES2022, true);
  const { schemaVersion, modules } = create({ modules: SOURCES.map(parse) });
  const declarations = modules.flatMap(module => module.declarations).filter(declaration => declaration.tagName).map(toPublicClass);
  const exports = declarations.map(({ tagName, name }) => ({ kind: "custom-element-definition", name: tagName, declaration: { name } }));
  return {
    "custom-elements.json": toJson({ schemaVersion, modules: [{ kind: "javascript-module", path: MODULE, declarations, exports }] }),
    "vscode.html-custom-data.json": toJson({ version: 1.1, tags: declarations.map(toVsCodeTag) }),
  };
}

/** Each writable property reflects an attribute. `observedAttributes` also has those of the other elements, in order to reject them. */
function toPublicClass(declaration) {
  const members = declaration.members.filter(member => member.type && !member.static && !member.name.startsWith("#"));
  const attributes = members.filter(member => !member.readonly).map(({ name, type, description }) =>
    ({ name: name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`), fieldName: name, type, description }));
  return { ...declaration, superclass: { name: "HTMLElement", package: "global:" }, members, attributes };
}

function toVsCodeTag(element) {
  const toAttribute = ({ name, type, description }) => ({ name, description, ...(type.text === "boolean" && { valueSet: "v" }) });
  return { name: element.tagName, description: element.description, attributes: element.attributes.map(toAttribute) };
}

// The base classes are not exported, and the schema has no parameters for a setter.
const toJson = data => `${JSON.stringify(data, (key, value) => (["inheritedFrom", "parameters"].includes(key) ? undefined : value), 2)}\n`;
