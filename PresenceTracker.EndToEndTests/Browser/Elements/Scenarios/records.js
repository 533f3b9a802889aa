// Cursors in lists of records that have no data-presence-anchor. A row's data-id is only for judging where a cursor has landed.

import { assertEqual, isCursorOn, join, open, partsOf, point, until } from "./frames.js";

const ROWS = 20;
const HEIGHT = 2000;
const STYLES = "<style>main, ul, table { font-size: 11px } .cells { display: flex; gap: 8px }</style>";
const CUSTOMERS = ["Acme", "Globex", "Initech", "Hooli", "Umbrella", "Stark"];
const REPLIES = ["ok", "Thanks", "On it", "Done"];

const invoices = Array.from({ length: 3 * ROWS }, (_, index) => {
  const random = salt => Math.floor(Math.abs(Math.sin(index * 12.9898 + salt) * 43758.5453));
  return {
    id: 1100 - index, customer: CUSTOMERS[random(1) % CUSTOMERS.length], amount: `$${random(2) % 900}.00`,
    status: random(3) % 3 ? "Paid" : "Open", reply: REPLIES[random(4) % REPLIES.length], minutes: index * 4,
  };
});

const ago = minutes => (minutes < 1 ? "just now" : minutes < 60 ? `${minutes} min ago` : `${Math.floor(minutes / 60)} hours ago`);
const recordsOf = (rows, minutesLater = 0) => rows.map(row => ({ ...row, updated: ago(row.minutes + minutesLater) }));
const page = from => invoices.slice(from, from + ROWS);

const SENDER = { rows: recordsOf(page(1), -4) };
const EQUAL = [{ rows: recordsOf(page(1), -4) }, { rows: recordsOf(page(1), -1), width: 390 }];
const DIFFERENT = [
  { rows: recordsOf(page(4)), isScrolled: true },
  { rows: recordsOf(page(0)) },
  { rows: recordsOf(page(ROWS + 1)) },
  { rows: recordsOf(page(1).reverse()) },
  { rows: recordsOf(page(1).sort((a, b) => a.customer.localeCompare(b.customer))) },
  { rows: recordsOf(invoices.filter(({ status }) => status === "Paid").slice(0, ROWS)) },
];

const anchored = html => `<presence-cursors JOIN anchored><h1>Invoices</h1>${html}</presence-cursors>`;
const cursorOf = frame => partsOf(frame, "cursors", "cursor")[0];
const rowsOf = frame => [...frame.document.querySelectorAll("[data-id], [row-id]")];
const idOf = row => row.getAttribute("data-id") ?? row.getAttribute("row-id");
const rowOf = (frame, id) => rowsOf(frame).find(row => idOf(row) === id);

/** The texts and buttons of a row, by their column. */
function targetsOf(row) {
  return new Map([...row.querySelectorAll("*"), row].filter(element => element.firstChild?.data).map((element, index) => {
    const range = new Range();
    range.selectNodeContents(element.firstChild);
    return [element.closest("[col-id]")?.getAttribute("col-id") ?? index, range];
  }));
}

function isVisible(frame, target) {
  const box = target?.getBoundingClientRect();
  return box?.width > 0 && target.startContainer.parentElement.contains(frame.document.elementFromPoint(box.right - 1, box.bottom - 1));
}

/** Points at every other target of the sender, and compares the cursors of all receivers with the targets of 98 % and 1 %. */
async function measure(openList) {
  const [bob, ...receivers] = await Promise.all([SENDER, ...EQUAL, ...DIFFERENT].map((list, index) => openList(`user${index}`, list)));
  const [equal, different] = [{ right: 0, all: 0 }, { right: 0, wrong: 0, all: 0 }];
  const positions = rowsOf(bob).flatMap((row, index) =>
    [...targetsOf(row)].filter((_, column, all) => all.length < 3 || (index + column) % 2).map(target => [idOf(row), ...target]));
  for (const [id, column, target] of positions.filter(position => isVisible(bob, position[2]))) {
    point(bob, bob.$("h1"), 0.02);
    await until(() => receivers.every(frame => isCursorOn(frame, frame.$("h1"))));
    point(bob, target);
    await until(() => receivers.every(frame => !isCursorOn(frame, frame.$("h1"))));
    receivers.forEach((frame, index) => {
      const row = rowOf(frame, id);
      const expected = row && targetsOf(row).get(column);
      if (index >= EQUAL.length) {
        different.all++;
        different.right += Number(!!row && !!isCursorOn(frame, row));
        different.wrong += Number(!!cursorOf(frame) && !(row && isCursorOn(frame, row)));
      } else if (isVisible(frame, expected)) {
        equal.all++;
        equal.right += Number(!!isCursorOn(frame, expected));
      }
    });
  }

  const figure = `equal data: ${equal.right} of ${equal.all} right. `
    + `Different data: ${different.wrong} of ${different.all} on a wrong record, ${different.right} on the right one`;
  if (equal.all < 2 * ROWS || equal.right < 0.98 * equal.all || different.wrong >= 0.01 * different.all) {
    throw new Error(figure);
  }

  return figure;
}

const measureHtml = (before, toHtml) =>
  measure((user, { rows, width }) => open(user, anchored(before + rows.map(toHtml).join("")), { width, height: HEIGHT, head: STYLES }));

export function A_cursor_stays_on_its_record_in_a_table() {
  return measureHtml("<table><thead><tr><th>Invoice<th>Customer<tbody>", ({ id, customer, amount, status, updated }) =>
    `<tr data-id=${id}><td>INV-${id}<td>${customer}<td>${amount}<td>${status}<td>${updated}<td><button>Delete</button>`);
}

export function A_cursor_stays_on_its_record_among_cards() {
  return measureHtml("<main>", ({ id, customer, amount, updated }) => `<div data-id=${id}>
    <div class=cells><div>Customer</div><div>${customer}</div></div><div class=cells><div>Amount</div><div>${amount}</div></div>
    <small>Invoice ${id}, changed ${updated}</small> <a href=#>Open</a></div>`);
}

export function A_cursor_stays_on_its_record_among_rows_that_differ_only_in_a_number() {
  return measureHtml("<ul>", ({ id }) => `<li data-id=${id}>Order ${id} <button>Pay</button>`);
}

export function A_cursor_stays_on_its_record_in_a_chat_without_numbers() {
  return measureHtml("<main>", ({ id, customer, reply, updated }) =>
    `<p data-id=${id}><b>${customer}</b> <span>${reply}</span> <i>${updated}</i>`);
}

export function A_cursor_stays_on_its_record_in_a_virtualized_grid() {
  return measure(async (user, { rows, width = 1000, isScrolled }) => {
    const head = "<script src=/ag-grid.js></script>";
    const frame = await open(user, anchored("<main style='height: 660px'></main>"), { width, height: HEIGHT, head });
    const older = recordsOf(invoices.filter(({ id }) => rows.every(row => id < row.id)));
    const grid = frame.agGrid.createGrid(frame.$("main"), {
      columnDefs: ["id", "customer", "amount", "status", "updated"].map(field => ({ field, width: 180 })),
      rowData: [...(isScrolled ? SENDER.rows.slice(0, 3) : []), ...rows, ...older],
      getRowId: ({ data }) => `${data.id}`, rowHeight: 30, rowBuffer: 0, animateRows: false,
    });
    await until(() => rowsOf(frame).length >= ROWS);
    grid.ensureIndexVisible(isScrolled ? 3 : 0, "top");
    await until(() => rows.every(({ id }) => rowOf(frame, `${id}`)?.textContent));
    return frame;
  });
}

export async function A_row_without_its_amount_is_found_and_a_quarter_of_all_amounts_give_the_same_message() {
  const table = salary => anchored(`<table><tr><td>Carol<td class=salary>${salary}<td><a>Open</a><tr><td>Dave<td>1<td>Open</table>`);
  const [bob, ann, eve] = await Promise.all([open("bob", table(0)), open("ann", table("***")), join("eve", "presence-cursor")]);
  for (const amounts of [[0, 1, 2, 3, 4, 5, 6, 7, 8, 9], Array.from({ length: 40 }, (_, index) => 50_000 + index * 1000)]) {
    const messages = [];
    for (const amount of amounts) {
      bob.$(".salary").textContent = amount;
      const count = eve.payloads.length;
      point(bob, bob.$("a"), count % 2 ? 0.4 : 0.6);
      await until(() => eve.payloads.length > count && isCursorOn(ann, ann.$("a")));
      const { anchor, row } = eve.payloads.at(-1);
      messages.push(JSON.stringify([anchor.slice(0, -3), row]));
    }

    const sizes = [...new Set(messages)].map(message => messages.filter(other => other === message).length);
    assertEqual([sizes, sizes.length <= 4, Math.min(...sizes) >= amounts.length / 8], [sizes, true, true]);
  }
}

export async function A_record_with_an_ID_is_found_whatever_its_texts_and_sends_nothing_about_them() {
  const toRow = ([id, text]) => `<tr data-presence-anchor=${id}><td>${text}<td><a class=open${id}>Open</a>`;
  const table = (...rows) => anchored(`<table>${rows.map(toRow).join("")}</table>`);
  const [bob, ann, eve] = await Promise.all([
    open("bob", table([1, "Paid 10"], [2, "Paid 20"])), open("ann", table([2, "Open 5"], [1, "Open 7"])), join("eve", "presence-cursor"),
  ]);
  point(bob, bob.$(".open1"));
  await until(() => isCursorOn(ann, ann.$(".open1")) && eve.payloads.length > 0);
  assertEqual(Object.keys(eve.payloads[0]), ["x", "y", "anchor"]);
}

export async function Equal_rows_of_two_lists_are_told_apart_by_their_headings() {
  const list = day => `<aside class=${day}><h2>${day}</h2><ul><li><a>Backup</a><li>Report</ul></aside>`;
  const html = anchored(list("Today") + list("Tomorrow"));
  const [bob, ann] = await Promise.all([open("bob", html), open("ann", html)]);
  for (const selector of [".Tomorrow a", ".Today a"]) {
    point(bob, bob.$(selector));
    await until(() => isCursorOn(ann, ann.$(selector)), selector);
  }
}

export async function A_malformed_row_shows_no_cursor() {
  const html = anchored("<ul><li><a>Backup</a><li>Report</ul>");
  const [bob, ann, eve] = await Promise.all([open("bob", html), open("ann", html), join("eve", "presence-cursor")]);
  point(bob, bob.$("a"));
  await until(() => eve.payloads.length > 0);
  const [valid] = eve.payloads;
  for (const row of [null, "row", [], valid.row.slice(0, -1), valid.row.map(String), [...valid.row.slice(0, -1), Array(100).fill(1)]]) {
    await eve.room.send("presence-cursor", valid);
    await until(() => partsOf(ann, "cursors", "cursor").length === 2);
    await eve.room.send("presence-cursor", { ...valid, row });
    await until(() => partsOf(ann, "cursors", "cursor").length === 1, `no cursor for ${JSON.stringify(row)}`);
  }
}

export async function A_row_that_differs_between_users_logs_one_warning_that_names_the_attribute() {
  const table = action => anchored(`<table>${CUSTOMERS.map(name => `<tr><td><b>${name}</b><td>${action}`).join("")}</table>`);
  const [ann, bob] = await Promise.all([open("ann", table("Edit")), open("bob", table("View"))]);
  const warnings = [];
  bob.console.warn = warning => warnings.push(warning);

  for (const [index, name] of [...ann.document.querySelectorAll("b")].slice(0, 2).entries()) {
    point(ann, ann.$("h1"));
    await until(() => isCursorOn(bob, bob.$("h1")));
    assertEqual(warnings.length, index);
    point(ann, name);
    await until(() => !cursorOf(bob));
  }

  assertEqual(warnings.map(warning => warning.includes("data-presence-anchor")), [true]);
}
