import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { PresenceElement } from "../dist/elements/presence-element.js";
import { createEditorData } from "../editor-data.js";

const files = createEditorData();

test("the committed data for editors matches the sources", () => {
  Object.entries(files).forEach(([name, text]) => assert.equal(readFileSync(new URL(`../${name}`, import.meta.url), "utf8"), text));
});

test("editors get every tag and attribute, with a description", () => {
  const { tags } = JSON.parse(files["vscode.html-custom-data.json"]);
  const attributes = tags.flatMap(tag => tag.attributes);
  assert.deepEqual(tags.map(tag => tag.name), ["presence-avatars", "presence-cursors", "presence-status", "presence-typing"]);
  assert.deepEqual(new Set([...attributes.map(({ name }) => name), "lang", "hidden"]), new Set(PresenceElement.observedAttributes));
  assert.deepEqual([...tags, ...attributes].filter(each => !each.description), []);
});
