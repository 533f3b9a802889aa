import { assertEqual, errors, join, open, partsOf, topic, until } from "./frames.js";

const avatars = (attributes = "") => `<presence-avatars topic="${topic}" ${attributes}></presence-avatars>`;
const joinUsers = (length, metaOf = () => ({})) =>
  Promise.all(Array.from({ length }, (_, index) => join(`u${String(index).padStart(2, "0")}`, undefined, metaOf(index))));
const partOf = (page, part) => partsOf(page, "avatars", part)[0];
const gapsOf = (page, avatar) => page.getComputedStyle(avatar.querySelector("[part=face]")).maskImage.match(/at 50% /g)?.length ?? 0;
const linesOf = element => Math.round(element.offsetHeight / 33);

export async function With_overflow_count_the_count_is_plain_text_in_a_link_and_loads_no_further_users() {
  await joinUsers(15, index => (index === 4 ? { activity: "editing" } : {}));
  const head = "<script>sent = ''; WebSocket = class extends WebSocket { send(text) { sent += text; super.send(text); } }</script>";
  const page = await open("ann", `<a onclick="this.id = 'followed'">${avatars("max=3 overflow=count")}</a>`, { head });
  await until(() => partOf(page, "more")?.textContent === "+12");

  partOf(page, "more").click();

  assertEqual([page.$("a").id, partOf(page, "more").getAttribute("role"), partOf(page, "popup")], ["followed", "img", undefined]);
  assertEqual(page.sent.match(/"WatchPresenceView"/g).length, 1);
  page.$("presence-avatars").overflow = "list";
  await until(() => partOf(page, "more").getAttribute("aria-label") === "12 more: u04 is editing");
  page.$("presence-avatars").overflow = "hidden";
  await until(() => errors.length > 0);
  assertEqual(errors.splice(0), ['TypeError: Invalid attribute overflow="hidden" on <presence-avatars>. Expected "list" or "count".']);
}

export async function The_list_opens_at_the_first_user_who_has_no_avatar() {
  await joinUsers(12);
  for (const [attributes, first] of [["", "u05"], ["max=2", "u02"], ["max=8", "u08"], ["max=2 user=u01 exclude-self", "u03"]]) {
    const page = await open("ann", avatars(attributes), { height: 900 });
    await until(() => partOf(page, "more")?.matches("[role=button]"));
    partOf(page, "more").click();
    await until(() => partsOf(page, "avatars", "name").filter(name => name.textContent.startsWith("u")).length === 12);
    const { top } = partOf(page, "popup").getBoundingClientRect();
    assertEqual(partsOf(page, "avatars", "name").find(name => name.getBoundingClientRect().bottom > top).textContent, first);
  }
}

export async function A_page_can_align_the_avatars_at_the_end() {
  await joinUsers(3);
  for (const css of ["presence-avatars { display: block }", "presence-avatars { width: 100% } ::part(list) { flex: 1 }"]) {
    const page = await open("ann", avatars(), { head: `<style>${css} ::part(list) { justify-content: flex-end }</style>` });
    await until(() => page.$("presence-avatars").count === 3);
    assertEqual(Math.round(partsOf(page, "avatars", "avatar")[2].getBoundingClientRect().right), 792);
  }
}

export async function Avatars_wrap_only_where_that_keeps_a_table_inside_its_container() {
  await joinUsers(15);
  const table = text => `<table>${`<tr><td>${text}<td>${avatars("max=8")}`.repeat(2)}</table>`;
  const wide = width => `<div style="width: ${width}px"></div>`;
  const scrolling = `<div style="overflow: auto">${table(wide(400))}</div>`;
  const page = await open("ann", table(wide(170)) + table("A long text. ".repeat(9)) + scrolling, { width: 360 });
  const hasLines = expected => [...page.document.querySelectorAll("presence-avatars")].map(linesOf).join("") === expected;

  await until(() => hasLines("221111") && page.$("table").offsetWidth === page.document.body.offsetWidth);
  page.frameElement.style.width = "800px";
  await until(() => hasLines("111111"));
  page.frameElement.style.width = "360px";
  await until(() => hasLines("221111"));
}

export async function Each_badge_is_nearer_to_its_own_avatar_than_to_the_seam_with_another() {
  await joinUsers(3, index => ({ activity: "editing", idle: true, doNotDisturb: index === 1 }));
  const page = await open("ann", avatars());
  await until(() => page.$("presence-avatars").count === 3);
  for (const avatar of partsOf(page, "avatars", "avatar")) {
    const { left, right, width } = avatar.getBoundingClientRect();
    const badges = [...avatar.querySelectorAll("[part=status], [part=activity]")].map(badge => badge.getBoundingClientRect());
    assertEqual(badges.map(badge => badge.width > 0 && badge.left > left + width / 4 && badge.right < right - width / 4), [true, true]);

    // A gap separates the badges from the face, whatever its color or picture.
    await until(() => gapsOf(page, avatar) === 2);
  }
}

export async function A_badge_that_the_page_hides_or_moves_leaves_no_hole() {
  await joinUsers(1, () => ({ activity: "editing", idle: true }));
  const page = await open("ann", avatars(), { head: "<style id=own>::part(status), ::part(activity) { display: none }</style>" });
  await until(() => partOf(page, "avatar"));
  const hasGaps = (count, css) => until(() => gapsOf(page, partOf(page, "avatar")) === count, `${count} gaps with ${css}`);
  await hasGaps(0, "hidden badges");

  const rules = ["display: none", "visibility: hidden", "opacity: 0", "left: auto; right: 0", "translate: 12px", "width: 4px; height: 4px"];
  for (const css of rules.flatMap(rule => [`::part(status) { ${rule} }`, `::part(activity) { ${rule} }`])) {
    page.$("#own").textContent = "::part(status), ::part(activity) { background: teal }";
    await hasGaps(2, "another color");
    page.$("#own").textContent = css;
    await hasGaps(1, css);
  }
}

export async function An_anonymous_join_without_a_user_names_the_attribute() {
  const page = await open("ann", "<main></main>");
  const logged = [];
  page.console.warn = page.console.error = message => logged.push(String(message));
  page.$("main").innerHTML = avatars("join");
  await until(() => page.$("presence-avatars").state === "rejected" && logged.length > 0);

  const { code, message } = page.$("presence-avatars").error;
  assertEqual([code, [message, ...logged].filter(text => !text.includes('user="ann"'))], ["Unauthenticated", []]);
}

export async function A_meta_that_is_a_promise_logs_an_error() {
  const page = await open("ann", avatars());
  page.$("presence-avatars").meta = page.Promise.resolve({ name: "Ann" });
  assertEqual(errors.splice(0), ["RefusedError: The meta is a promise. Add await, and pass its result."]);
}
