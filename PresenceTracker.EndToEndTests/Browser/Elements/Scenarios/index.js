// The scenarios that ElementScenarioTests runs in each browser, each in a new page.

import * as avatars from "./avatars.js";
import * as cursors from "./cursors.js";
import { assertEqual, errors, isCursorOn, open, partsOf, point, type, until } from "./frames.js";
import * as forms from "./forms.js";
import * as records from "./records.js";
import * as typing from "./typing.js";

async function All_four_elements_show_another_user() {
  const html = name => `
    <presence-avatars JOIN meta='{"name":"${name}","avatar":"/picture.svg"}' exclude-self></presence-avatars>
    <presence-status user="roberta"></presence-status>
    <presence-typing JOIN for="reply"></presence-typing>
    <presence-cursors JOIN anchored><input id="reply"></presence-cursors>`;
  const [ann, roberta] = await Promise.all([open("ann", html("Ann Lee"), { width: 390 }), open("roberta", html("Roberta Ray"))]);
  const shown = (element, part) => partsOf(ann, element, part).filter(each => each.offsetWidth > 0 && each.offsetHeight > 0);

  await until(() => shown("avatars", "avatar")[0]?.getAttribute("aria-label") === "Roberta Ray");
  await until(() => shown("avatars", "picture").length === 1);
  await until(() => shown("status", "text")[0]?.textContent === "Online" && shown("status", "dot").length === 1);
  point(roberta, roberta.$("input"));
  await until(() => isCursorOn(ann, ann.$("input")) && shown("cursors", "cursor")[0].getAttribute("aria-label") === "Roberta Ray");
  type(roberta.$("input"));
  await until(() => shown("typing", "text")[0]?.textContent === "Roberta Ray is typing" && shown("typing", "dot").length === 3);
  roberta.document.body.replaceChildren();
  await until(() => [...ann.document.querySelectorAll("[user]")].every(element => element.count === 0));
}

async function The_count_opens_a_list_with_away_and_busy_users() {
  const avatars = meta => `<presence-avatars JOIN max=1 meta='${JSON.stringify(meta)}'></presence-avatars>`;
  const metas = { ann: {}, bob: { idle: true }, cat: { doNotDisturb: true } };
  const [ann] = await Promise.all(Object.entries(metas).map(([user, meta]) => open(user, avatars(meta))));
  const shown = part => partsOf(ann, "avatars", part).filter(each => each.offsetWidth > 0 && each.offsetHeight > 0);
  await until(() => ann.$("presence-avatars").count === 3);

  shown("more")[0].click();

  await until(() => /ann.*bob.*Away.*cat.*Busy/.test(shown("row").map(row => row.textContent).join()) && shown("status").length === 2);
}

const SCENARIOS = {
  All_four_elements_show_another_user, The_count_opens_a_list_with_away_and_busy_users,
  ...avatars, ...cursors, ...forms, ...records, ...typing,
};

/** Resolves with a figure to print, if the scenario has measured one. */
export async function run(name) {
  const figure = await SCENARIOS[name]();
  assertEqual(errors, []);
  return figure ?? "";
}
