import assert from "node:assert/strict";
import { test } from "node:test";
import { TypingIndicator } from "../dist/store/typing-indicator.js";
import { useVirtualTime } from "./support/model-server.js";

function setUp(t) {
  const clock = useVirtualTime();
  t.after(() => clock.uninstall());
  const sent = [];
  return { clock, sent, indicator: new TypingIndicator(async ({ isTyping }) => sent.push(isTyping)) };
}

test("five seconds of keystrokes send three messages, and stopping sends one", t => {
  const { clock, sent, indicator } = setUp(t);
  for (let keystroke = 0; keystroke < 50; keystroke++) {
    indicator.notifyTyping();
    clock.tick(100);
  }

  indicator.stopTyping();
  indicator.stopTyping();
  assert.deepEqual(sent, [true, true, true, false]);
});

test("a user is typing until five seconds after their last message, or until they stop", t => {
  const { clock, indicator } = setUp(t);
  ["cat", "bob", "ann", null].forEach(sender => indicator.receive(null, sender));
  indicator.receive({ isTyping: false }, "ann");
  clock.tick(4999);
  indicator.receive({ isTyping: true }, "cat");
  assert.deepEqual(indicator.getKeys(), ["bob", "cat"]);
  clock.tick(1);
  assert.deepEqual(indicator.getKeys(), ["cat"]);
});
