// Cursors in the repeated lines of a form, which a page numbers again when its user removes one.

import { assertEqual, isCursorOn, open, partsOf, point, until } from "./frames.js";

const PRODUCTS = ["Toner", "Paper", "Staples", "Pens"];
const REMOVE = "<button type=button>Remove</button>";

const fields = index => `<input name="Lines[${index}].Product"><input name="Lines[${index}].Quantity">`;
const linesOf = (toLine, ids) => ids.map((id, index) => toLine(index, id)).join("");
const range = (from, to) => Array.from({ length: to - from }, (_, index) => from + index);
const cursorOf = page => partsOf(page, "cursors", "cursor")[0];

const NUMBERED = {
  withoutText: index => `<div>${fields(index)}${REMOVE}</div>`,
  withNumbers: index => `<div><b>Line ${index + 1}</b>${fields(index)}</div>`,
  withLabels: index => `<p><label>Option ${index + 1} <input></label></p>`,
  unnamedFields: index => `<li><b>${index + 1}.</b><input><input>${REMOVE}</li>`,
  labelsOnlyInTheFirstLine: index => `<div>${index ? "" : "<b>Product and quantity</b>"}${fields(index)}</div>`,
  withoutWrappers: index => `<b>Line ${index + 1}</b>${fields(index)}${REMOVE}`,
  tableRows: index => `${index ? "" : "<table>"}<tr><td><b>${index + 1}</b><td><select><option>Toner</select><td>${REMOVE}`,
};

async function openPair() {
  const html = "<presence-cursors JOIN anchored><h1>Order</h1><form></form></presence-cursors>";
  const pages = await Promise.all(["ann", "bob"].map(user => open(user, html, { height: 900 })));
  pages[1].warnings = [];
  pages[1].console.warn = warning => pages[1].warnings.push(warning);
  return pages;
}

/** Resolves with the receiver's cursor, once it has left the heading. */
async function pointAt(from, to, target) {
  point(from, from.$("h1"));
  await until(() => isCursorOn(to, to.$("h1")));
  point(from, target);
  await until(() => !isCursorOn(to, to.$("h1")));
  return cursorOf(to);
}

export async function Numbered_lines_without_IDs_show_no_cursor_after_a_line_was_removed_or_replaced() {
  const [ann, bob] = await openPair();
  const wrong = [];
  for (const [layout, toLine] of Object.entries(NUMBERED)) {
    for (const [anns, bobs] of [[range(0, 12), range(1, 12)], [range(0, 3), range(1, 4)]]) {
      [ann.$("form").innerHTML, bob.$("form").innerHTML] = [linesOf(toLine, anns), linesOf(toLine, bobs)];
      for (const selector of ["b, label", "input, select", "button"]) {
        const target = ann.$("form").querySelector(selector);
        if (target && await pointAt(ann, bob, target)) {
          wrong.push(`${layout} of ${anns.length}: ${selector}`);
        }
      }
    }
  }

  assertEqual(wrong, []);
  assertEqual(bob.warnings.map(warning => warning.includes("data-presence-anchor")), [true]);
}

export async function A_cursor_stays_on_a_line_of_a_form_that_has_an_ID_or_a_name() {
  const [ann, bob] = await openPair();
  for (const toLine of [
    (index, id) => `<div class=line${id} data-presence-anchor=${id}>${fields(index)}</div>`,
    (index, id) => `<div class=line${id} data-presence-anchor=${id}><b>Line ${index + 1}</b><span><input></span><span><input></span></div>`,
    (index, id) => `<li class=line${id}>${PRODUCTS[id]} ${fields(index)}${REMOVE}</li>`,
  ]) {
    [ann.$("form").innerHTML, bob.$("form").innerHTML] = [linesOf(toLine, range(0, 4)), linesOf(toLine, range(1, 4))];
    for (const field of [".line1 input", ".line3 input"]) {
      await pointAt(ann, bob, ann.$(field));
      assertEqual([`${toLine}`, field, isCursorOn(bob, bob.$(field))], [`${toLine}`, field, true]);
    }

    assertEqual(await pointAt(ann, bob, ann.$(".line0 input")), undefined);
  }
}

export async function Numbered_lines_affect_neither_the_rest_of_a_form_nor_rows_with_check_boxes() {
  const [ann, bob] = await openPair();
  const orders = range(1, 4).map(id => `<li class=order${id}><input type=checkbox><input type=hidden name=id> Order ${id}</li>`).join("");
  const form = ids => `<label>Customer <input class=customer></label><label>Note <input class=note></label>
    ${linesOf(NUMBERED.withNumbers, ids)}<button class=add>Add a line</button><ul>${orders}</ul>`;
  [ann.$("form").innerHTML, bob.$("form").innerHTML] = [form(range(0, 4)), form(range(1, 4))];
  for (const selector of [".customer", ".note", ".add", ".order2 input"]) {
    await pointAt(ann, bob, ann.$(selector));
    assertEqual([selector, isCursorOn(bob, bob.$(selector))], [selector, true]);
  }
}
