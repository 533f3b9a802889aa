import { assertEqual, isCursorOn, join, open, partsOf, point, until } from "./frames.js";

const MESSAGE = "presence-cursor";
const FIELDS = ["Name", "Email", "Phone", "Street", "City", "Country"].map(name => `<label>${name} <input name=${name}></label>`).join("");
const BANNER = "<div class=alert><p>Only an administrator sees this.</p><button id=1>Save</button></div>";
const TOOLBAR = "<div style='text-align: end'><button class=save>Save</button> <button>Delete</button></div>";

const anchored = html => `<presence-cursors JOIN anchored><h1>Ticket</h1>${html}</presence-cursors>`;
const repeat = (length, toHtml) => Array.from({ length }, (_, index) => toHtml(index)).join("");
const table = (...titles) => `<table>${titles.map(title => `<tr class=${title}><td>${title}<td><button>Delete</button>`).join("")}</table>`;
const openPair = (bobs, anns = bobs) => Promise.all([open("bob", anchored(bobs)), open("ann", anchored(anns), { width: 390 })]);
const cursorsOf = page => partsOf(page, "cursors", "cursor");

async function assertShared(from, to, selector) {
  point(from, from.$(selector));
  await until(() => isCursorOn(to, to.$(selector)), `the cursor on ${selector}`);
}

async function assertNotShared(from, to, selector) {
  await assertShared(from, to, "h1");
  point(from, from.$(selector));
  await until(() => cursorsOf(to).length === 0 && to.$("presence-cursors").count === 0, `no cursor for ${selector}`);
}

function wordsAndFieldsOf(page) {
  const texts = [...page.document.querySelectorAll("section *")].flatMap(element => [...element.childNodes].filter(node => node.data));
  const words = texts.flatMap(text => [...text.data.matchAll(/\p{L}{4,8}/gu)].map(({ index, 0: word }) => {
    const range = new page.Range();
    range.setStart(text, index);
    range.setEnd(text, index + word.length);
    return range;
  }));
  return [...words, ...page.document.querySelectorAll("section input")];
}

export async function A_cursor_is_on_the_same_word_or_field_in_every_layout() {
  const content = count => `<section>
    <form style="display: flex; flex-wrap: wrap">${FIELDS}</form>
    <p>The printer has jammed ${count} times 🙂 since <b>Monday</b>, and <a href="#">nobody knows where the spare rollers are</a> now.
    <p style="user-select: none">המדפסת בקומה השלישית נתקעה again הבוקר ואיש אינו יודע מדוע הדבר קורה
    <p>Thanks<p>Thanks</p>${table("Toner", "Paper")}</section>`;
  const [bob, ...others] = await Promise.all([
    open("bob", anchored(content(9)), { width: 1440 }),
    open("ann", anchored(content(1000)), { width: 1280, dir: "rtl" }),
    open("cat", anchored(content(9)), { width: 390 }),
    open("dan", anchored(BANNER + content(9)), { width: 1440 }),
  ]);
  const [targets, ...expected] = [bob, ...others].map(wordsAndFieldsOf);
  assertEqual(targets.length, 40);
  for (const [index, target] of targets.entries()) {
    point(bob, target);
    await until(() => others.every((page, user) => isCursorOn(page, expected[user][index])), `the cursors on target ${index}, ${target}`);
  }
}

export async function A_cursor_is_never_on_another_button() {
  const cards = own => repeat(2, index => `<div><p>${["Hello", "Bye"][index]}</p>${index === own ? "<button>Edit</button>" : ""}</div>`);
  const numbered = (...ids) => ids.map(id => `<p data-presence-anchor=${id}>Order ${id} <button class=pay${id}>Pay</button></p>`).join("");
  const [bob, ann] = await openPair(
    `${TOOLBAR}${table("Toner", "Paper", "Secret")}<main>${cards(0)}</main>${numbered(1, 2)}<li>Bob <button>Leave</button></li>`,
    `${TOOLBAR}${table("Paper", "Staples", "Toner")}<main>${cards(1)}</main>${numbered(2, 3)}<li>Ann <button>Leave</button></li>`);
  for (const selector of [".save", ".Toner button", ".Paper button", ".pay2"]) {
    await assertShared(bob, ann, selector);
  }

  for (const selector of [".Secret button", "main button", ".pay1", "li button"]) {
    await assertNotShared(bob, ann, selector);
  }
}

export async function A_banner_with_an_equal_button_affects_no_other_target() {
  const [bob, ann] = await openPair(BANNER + TOOLBAR, TOOLBAR);
  await assertShared(bob, ann, ".save");
  await assertShared(ann, bob, ".save");
  await assertNotShared(bob, ann, ".alert button");
}

export async function A_resting_cursor_follows_the_receivers_page() {
  const [bob, ann] = await openPair(`<details open><summary>Actions</summary>
    <main style="height: 100px; overflow: auto"><div style="padding: 50px 0 500px">${TOOLBAR}</div></main></details>`);
  await assertShared(bob, ann, ".save");
  for (const [change, isShown] of [
    [() => (ann.$("main").scrollTop = 40), true],
    [() => (ann.frameElement.style.width = "700px"), true],
    [() => (ann.$("main").scrollTop = 90), false],
    [() => (ann.$("main").scrollTop = 0), true],
    [() => (ann.$("details").open = false), false],
    [() => (ann.$("details").open = true), true],
    [() => (ann.$(".save").textContent = "Discard"), false],
    [() => (ann.$("main").innerHTML = TOOLBAR), true],
    [() => ann.$("main").insertAdjacentHTML("beforeend", "<button style='position: fixed; inset: 0; width: 100%'>Close</button>"), false],
  ]) {
    change();
    await until(() => (isShown ? isCursorOn(ann, ann.$(".save")) : cursorsOf(ann).length === 0), change);
  }
}

export async function A_cursor_follows_what_scrolls_under_the_senders_pointer() {
  const list = height => `<main style="height: ${height}px; overflow: auto">${table("Toner", "Paper", "Staples", "Pens")}</main>`;
  const [bob, ann] = await openPair(list(50), list(200));
  await assertShared(bob, ann, ".Toner button");
  bob.$("main").scrollTop = bob.$(".Paper").offsetTop;
  await until(() => isCursorOn(ann, ann.$(".Paper button")));
}

export async function A_cursor_is_relative_to_a_canvas_an_image_or_empty_space() {
  const tags = ["canvas", "svg", "section"];
  const content = tags.map(tag => `<${tag} style="display: block; width: 60%; height: 12vw"></${tag}>`).join("");
  const [bob, ann] = await openPair(content, BANNER + content);
  for (const tag of tags) {
    point(bob, bob.$(tag), 0.25, 0.75);
    const { left, top, width, height } = ann.$(tag).getBoundingClientRect();
    await until(() => isCursorOn(ann, { getClientRects: () => [new DOMRect(left + width / 4 - 2, top + height * 0.75 - 2, 4, 4)] }), tag);
  }
}

export async function A_cursor_finds_a_button_in_a_shadow_root() {
  const [bob, ann] = await openPair("<main></main>");
  const save = page => Object.assign(page.$("main").attachShadow({ mode: "open" }), { innerHTML: TOOLBAR }).querySelector(".save");
  const [bobs, anns] = [save(bob), save(ann)];
  point(bob, bobs);
  await until(() => isCursorOn(ann, anns));
}

export async function An_anchor_reveals_no_number_or_value_and_a_malformed_one_shows_nothing() {
  const form = secret => `<p>Salary ${secret}<br><input name=note value=${secret}${"x".repeat(secret % 7)}></p>`;
  const [[bob, ann], eve] = await Promise.all([openPair(form(52000), form(871234)), join("eve", MESSAGE)]);
  await assertShared(bob, ann, "input");
  await assertShared(ann, bob, "input");
  await until(() => eve.payloads.length >= 2);
  assertEqual(new Set(eve.payloads.map(({ anchor }) => anchor.slice(0, -2).join())).size, 1);

  const [valid] = eve.payloads;
  const withItem = (index, value) => Object.assign([...valid.anchor], { [index]: value });
  for (const anchor of [null, "input", {}, [], withItem(2, 1e15), withItem(4, "length"), withItem(4, -1), withItem(7, 1e9)]) {
    await eve.room.send(MESSAGE, valid);
    await until(() => cursorsOf(ann).length === 2);
    await eve.room.send(MESSAGE, { ...valid, anchor });
    await until(() => cursorsOf(ann).length === 1, `no cursor for ${JSON.stringify(anchor)}`);
  }
}

export async function Pages_without_anchors_and_anchored_pages_see_each_other() {
  const plain = anchored(TOOLBAR).replace(" anchored", "");
  const [bob, ann, cat, eve] = await Promise.all([
    open("bob", anchored(TOOLBAR)), open("ann", plain), open("cat", plain), join("eve", MESSAGE),
  ]);
  await assertShared(ann, bob, ".save");
  point(cat, cat.$(".save"));
  await until(() => cursorsOf(bob).length === 2 && eve.payloads.length >= 2);
  assertEqual(new Set(eve.payloads.map(payload => JSON.stringify(payload))).size, 1);
  await assertShared(bob, ann, "h1");
}

export async function A_name_is_readable_at_every_edge_and_causes_no_scroll_bar() {
  const line = "<main style='overflow: auto; font: 12px/18px serif'><presence-cursors JOIN>Your content</presence-cursors></main>";
  const [bob, ann] = await Promise.all([open("Roberta", line), open("ann", line)]);
  const main = ann.$("main");
  for (const [height, dir] of [[18, "ltr"], [40, "rtl"], [200, "ltr"]]) {
    [ann.$("presence-cursors").style.height, main.dir] = [`${height}px`, dir];
    for (const [x, y] of [[0, 0], [1, 0], [0.5, 0.5], [0, 1], [1, 1]]) {
      const { left, top, right, bottom, width } = main.getBoundingClientRect();
      point(bob, bob.$("main"), x, y);
      await until(() => isCursorOn(ann, { getClientRects: () => [new DOMRect(left + x * width - 1, top + y * height - 1, 2, 2)] }));
      const name = partsOf(ann, "cursors", "name")[0].getBoundingClientRect();
      const outside = Math.round(Math.max(0, left - name.left, name.right - right, top - name.top, name.bottom - bottom));
      assertEqual([x, y, outside, main.scrollWidth, main.scrollHeight], [x, y, 0, width, height]);
    }
  }
}

/** Also reports the script time of the receiver's frames, in a still page and in one that changes in each frame. */
export async function Thirty_cursors_move_over_five_thousand_nodes() {
  const titles = Array.from({ length: 1000 }, (_, index) => String(index).replace(/\d/g, digit => "abcdefghij"[digit]));
  const [[bob, ann], eve] = await Promise.all([openPair(`<time>0</time>${table(...titles)}`), join("eve", MESSAGE)]);
  for (const selector of [".b td", ".c button", ".d td", ".e button"]) {
    await assertShared(bob, ann, selector);
  }

  const [payloads, request] = [[...eve.payloads], ann.requestAnimationFrame.bind(ann)];
  bob.frameElement.remove();
  const senders = await Promise.all(titles.slice(0, 30).map(title => join(title)));
  const measure = async change => {
    const times = [];
    ann.requestAnimationFrame = callback => request(() => {
      change();
      ann.$("time").getClientRects(); // The page's own layout does not count.
      const start = performance.now();
      callback();
      times.push(performance.now() - start);
    });
    await Promise.all(senders.map(async ({ room }, index) => {
      for (let round = 0; round < 40; round++) {
        const interval = new Promise(resolve => setTimeout(resolve, 50 + index));
        await Promise.all([room.send(MESSAGE, payloads[(round + index) % payloads.length]), interval]);
      }
    }));
    await until(() => ann.$("presence-cursors").users.filter(({ key }) => key !== "bob").length === 30);
    const [mean, median] = [times.reduce((sum, time) => sum + time) / times.length, times.sort((a, b) => a - b)[times.length >> 1]];
    return `mean ${mean.toFixed(1)}, median ${median.toFixed(1)}, maximum ${times.at(-1).toFixed(1)} ms in ${times.length} frames`;
  };
  return `30 anchored cursors: ${await measure(() => {})}. In a changing page: ${await measure(() => ann.$("time").firstChild.data++)}`;
}
