// The parts of the custom elements that need no DOM. The end-to-end tests run the elements in a browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import FakeTimers from "@sinonjs/fake-timers";
import { configure } from "../dist/elements.js";
import { CursorSender } from "../dist/elements/cursor-sender.js";
import { formatAgo, initialsOf, withNames } from "../dist/elements/language.js";
import { toElementUser } from "../dist/elements/profile.js";
import { PresenceClient } from "../dist/index.js";

test("initials are whole characters in any script, with and without Intl.Segmenter", t => {
  const expected = {
    "ann": "A", "Ann van der Berg": "AB", "@bob (Sales)": "B", "e\u0301mile zola": "E\u0301Z", "Ольга Иванова": "ОИ", "山田 太郎": "山",
    "김민준": "김", "محمد علي": "م\u200cع", "किरण शर्मा": "कि", "👩‍💻": "👩‍💻", "🔥 Max": "M", "???": "?",
    "🇸🇪🇳🇴": "🇸🇪", "👍🏽!": "👍🏽",
  };
  assert.deepEqual(Object.keys(expected).map(name => initialsOf(name, "en")), Object.values(expected));
  assert.equal(initialsOf("ipek", "tr"), "İ");

  const { Segmenter } = Intl;
  t.after(() => (Intl.Segmenter = Segmenter));
  Intl.Segmenter = undefined;
  assert.deepEqual(Object.keys(expected).map(name => initialsOf(name, "en")), Object.values(expected));
});

test("the enricher's name wins over a meta's, and the activities of all tabs are combined", () => {
  const metas = [{ name: "Admin", activity: "typing" }, { activity: "editing" }, { activity: "editing" }];
  const { name, activities, color } = toElementUser({ key: "7", name: "Ann", metas });
  assert.deepEqual([name, activities], ["Ann", ["editing", "typing"]]);
  assert.equal(color, toElementUser({ key: "7", metas: [] }).color);
});

test("only true makes a user away or busy, and the enricher's flag wins", () => {
  const statusOf = (meta, fields) => toElementUser({ key: "ann", metas: [meta], ...fields }).status;
  assert.deepEqual([{ idle: 4 }, { idle: "false" }, { doNotDisturb: "22:00" }].map(meta => statusOf(meta)), Array(3).fill(undefined));
  assert.deepEqual([statusOf({ idle: true }), statusOf({ idle: true, doNotDisturb: true })], ["away", "busy"]);
  assert.deepEqual([statusOf({}, { idle: 4 }), statusOf({ idle: true }, { idle: false })], [undefined, undefined]);
});

test("a name is one short line that cannot reorder its sentence", () => {
  const nameOf = name => toElementUser({ key: "key", metas: [{ name }] }).name;
  assert.deepEqual(["a\n\u202eb", "\u202e", "😀".repeat(500)].map(nameOf), ["a b", "key", "😀".repeat(100)]);
  assert.equal(withNames(["דנה"], names => `${names} is typing`), "\u2068דנה\u2069 is typing");
});

test("a last-seen time uses the largest whole unit", () => {
  const texts = [-5, 300, 7300, 86_400 * 400].map(seconds => formatAgo(new Date(Date.now() - seconds * 1000), "de"));
  assert.deepEqual(texts, [undefined, "vor 5 Minuten", "vor 2 Stunden", "vor 1 Jahr"]);
});

test("a resting cursor is repeated for a minute, and then only a movement sends it", async t => {
  const clock = FakeTimers.install({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  t.after(() => clock.uninstall());
  const sent = [];
  const sender = new CursorSender(async ({ x }) => void sent.push(x));
  sender.moveTo({ x: 0, y: 0 });
  await clock.tickAsync(600_000);
  sender.repeat();
  sender.moveTo({ x: 0, y: 0 });
  sender.moveTo({ x: 1, y: 0 });
  assert.deepEqual(sent, [...Array(12).fill(0), 1]);
});

test("configure names a wrong option", () => {
  assert.throws(() => configure({ token: "secret" }), /Unknown option "token"/);
  assert.throws(() => configure({ getToken: "secret" }), /Invalid getToken \(string\)/);
  assert.throws(() => configure({ client: {} }), /Expected a PresenceClient/);
  assert.throws(() => configure({ imageOrigins: ["cdn.example.com"] }), /Invalid image origin 'cdn.example.com'/);
  assert.throws(() => configure({ strings: { typing: "writes" } }), /Invalid strings.typing \(string\). Expected a function/);
  assert.throws(() => configure({ strings: { asleep: "Asleep" } }), /Unknown string "asleep"/);
  assert.throws(() => configure({ negotiate: "false" }), /Invalid negotiate \(string\)/);
  assert.throws(() => configure({ negotiate: true, client: new PresenceClient("/hub") }), /cannot be combined with negotiate/);
});
