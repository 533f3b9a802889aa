// The elements together with the scripts of earlier releases.

import { assertEqual, CURRENT, isCursorOn, join, open, partsOf, point, topic, until } from "./frames.js";

// The elements have never accepted an older client.
const CLIENTS = ["0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0", "0.11.0", "0.12.0"];

export async function The_elements_work_with_the_client_of_each_release() {
  const bob = await join("bob");
  await Promise.all([join("cat"), join("dan")]);
  for (const version of CLIENTS) {
    const head = `<script src="/_content/PresenceTracker.SignalR/signalr.min.js"></script><script type="module">
      import { configure } from "${CURRENT}";
      import { PresenceClient } from "/releases/${version}/index.js";
      configure({ client: (window.client = PresenceClient.connect("/hubs/presence")) });
    </script>`;
    const page = await open("ann", "<main></main>", { head });
    const joined = `topic="${topic}" user="ann" join`;
    page.$("main").innerHTML = `<presence-avatars ${joined} max=2></presence-avatars><presence-status user=bob></presence-status>
      <presence-typing ${joined}></presence-typing><presence-cursors ${joined}>Board</presence-cursors>`;
    await until(() => [...page.$("main").children].every(element => element.state === "active"), `the elements with ${version}`);
    await Promise.all([bob.room.send("typing", {}), bob.room.send("presence-cursor", { x: 0.5, y: 0.5 })]);
    await until(() => [...page.$("main").children].map(element => element.count).join() === "4,1,1,1", `the users with ${version}`);
    partsOf(page, "avatars", "more")[0].click();
    await until(() => partsOf(page, "avatars", "name").at(-1)?.textContent === "dan", `the list with ${version}`);
    assertEqual(page.client.status, "connected");
    await page.client.stop();
    page.frameElement.remove();
  }
}

export async function Pages_of_each_release_see_each_others_cursors_in_a_table() {
  const table = "<table><tr><td>Order 1<td>Acme<tr><td>Order 2<td><a>Globex</a></table>";
  const pages = await Promise.all([
    open("ann", `<presence-cursors JOIN>${table}</presence-cursors>`, { script: "/releases/0.10.0/elements.js" }),
    open("bob", `<presence-cursors JOIN anchored>${table}</presence-cursors>`, { script: "/releases/0.11.0/elements.js" }),
    open("cat", `<presence-cursors JOIN anchored>${table}</presence-cursors>`),
  ]);
  for (const sender of pages) {
    const others = pages.filter(page => page !== sender);
    point(sender, sender.$("a"));
    await until(() => others.every(page => isCursorOn(page, page.$("a"))));
    sender.$("presence-cursors").dispatchEvent(new sender.PointerEvent("pointerleave"));
    await until(() => others.every(page => partsOf(page, "cursors", "cursor").length === 0));
  }
}
