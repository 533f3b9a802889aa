// A mark is the checksum of one text in a row. Unlike a target's checksum, it ignores relative times, and it tells some numbers apart.

import { checksumOf, type Entry, hashOf } from "./content-index.js";

export const HAS_DIGITS = 4;

/** The bits for the class of a text's digits. There are only four, and nothing varies them, so no number of anchors reveals an amount. */
export const DIGIT_CLASS = 3;

// It spreads the hashes of similar numbers, and leaves no single digit alone in its class.
const MIX = 0xcc9e2d51;

// These differ between two pages that were loaded a minute apart.
const RELATIVE_TIME = /(\d+|\ban?( few)?) ?([smhd]\b|se[ckg]|min|h(ou)?r|day|week|month|year)\p{L}*|just now|yesterday|\bago\b/giu;

/** Returns 0 for a text that says nothing about its record, such as a time or a placeholder. */
export function markOf({ label, checksum, parent }: Entry): number {
  const { node, tag } = parent!;
  const text = (tag === "time" && (node as Element).getAttribute("datetime")) || label.replace(RELATIVE_TIME, "");
  const digits = text.match(/\p{N}/gu)?.join("");
  const letters = (text === label ? checksum : checksumOf("text", tag, text)) << 3;
  return digits ? letters | HAS_DIGITS | (Math.imul(hashOf(digits), MIX) >>> 30) : /\p{L}/u.test(text) ? letters : 0;
}

/** Whether the shorter list is the longer one with some marks left out, as when a page lacks a column or a label. */
export function areCompatible(one: readonly number[], other: readonly number[]): boolean {
  const [shorter, longer] = one.length < other.length ? [one, other] : [other, one];
  return longer.reduce((matched, mark) => matched + Number(mark === shorter[matched]), 0) === shorter.length;
}
