// Components for ReactHookTests. The test calls show() with the props to change, and reads the elements by their ids.

import { Presence, ScrollingList } from "presence-tracker-client";
import * as hooks from "presence-tracker-client/react";
import { Activity, createElement as h, StrictMode, Suspense, use, useEffect, useState } from "react";
import { createRoot } from "react-dom/client";

const output = (id, text) => h("p", { id, key: id }, text);
const describe = user => `${user.key} ${user.metas.map(meta => meta.status)}`;
const listOf = ({ users, isLoading, error }) => output("users", isLoading ? "loading" : (error?.code ?? users.map(describe).join(", ")));

const FriendRow = ({ id }) => (hooks.useOnline(id) ? `${id} ` : null);

function StatusRow({ topic, id }) {
  const user = hooks.usePresenceKeys(topic, [id]).users.get(id);
  useEffect(() => void window.renderedRows?.add(id));
  return user ? `${describe(user)} ` : null;
}

function ViewersRow({ topic }) {
  const users = hooks.usePresenceCounts([topic], { preview: 10 }).counts.get(topic)?.users ?? [];
  return users.map(user => `${user.metas[0].name} `);
}

const NEVER = new Promise(() => {});
const Suspended = () => use(NEVER);

const LIST_STYLE = { position: "relative", height: 200, overflowY: "auto" };

const components = {
  UnawaitedMeta: ({ topic, user }) => listOf(hooks.usePresence(topic, { key: user, meta: NEVER })),

  Table: () => output("table", Array.from({ length: 100 }, (_, row) => h(ViewersRow, { topic: `ticket${row}`, key: row }))),

  List({ topic }) {
    const { scrollRef, rows, height, status } = hooks.usePresenceList(topic, { rowHeight: 20 });
    const items = rows.map(({ id, top, user }) => h("div", { key: id, style: { position: "absolute", top } }, user?.key ?? "…"));
    return h("div", { className: "list", title: status, ref: scrollRef, style: LIST_STYLE }, h("div", { style: { height } }, items));
  },

  HideableList({ topic, hiddenBy }) {
    const list = h(Suspense, { fallback: null }, h(components.List, { topic }), hiddenBy === "Suspense" && h(Suspended));
    return h(Activity, { mode: hiddenBy === "Activity" ? "hidden" : "visible" }, list);
  },

  Search({ topic, search }) {
    const { users, total, hasMore } = hooks.usePresenceList(topic, { rowHeight: 20, search });
    return output("found", `${users[0]?.key} of ${total}${hasMore ? "+" : ""}`);
  },

  /** The same list as List, drawn without React. */
  PlainList({ topic }) {
    const client = hooks.usePresenceClient();
    const [element, ref] = useState();
    useEffect(() => {
      const render = ({ rows, height }) => {
        const items = rows.map(({ top, user }) => `<div style="position: absolute; top: ${top}px">${user?.key ?? "…"}</div>`);
        Object.assign(element, { title: list.page.status, innerHTML: `<div style="height: ${height}px">${items.join("")}</div>` });
      };
      const list = client && element && new ScrollingList(client, topic, { element, rowHeight: 20, render });
      return () => list?.close();
    }, [client, element, topic]);
    return h("div", { className: "list", ref, style: LIST_STYLE });
  },

  Room: ({ topic, user, status }) => listOf(hooks.usePresence(topic, { key: user, meta: { status } })),
  Count: ({ topic }) => output("count", hooks.usePresence(topic, { watchOnly: true }).count),
  Connection: () => output("connection", hooks.useConnectionStatus().status),
  LastSeen: () => output("seen", hooks.useLastSeen("bob") instanceof Date ? "known" : "none"),
  Friends: ({ keys }) => [
    output("friends", keys.map(id => h(FriendRow, { id, key: id }))),
    output("friends-status", hooks.useFriendsStatus().status),
  ],

  StatusRows: ({ topic, keys }) => output("statuses", keys.map(id => h(StatusRow, { topic, id, key: id }))),

  Track({ topic, status, idleMs }) {
    const isIdle = hooks.useIdle(idleMs);
    return output("track", hooks.useTrackPresence(topic, { meta: { status: isIdle ? "away" : status } }).status);
  },

  Draft({ idleMs }) {
    const [text, setText] = useState("");
    const input = h("input", { key: "input", value: text, onChange: event => setText(event.target.value) });
    return [output("draft", `${hooks.useIdle(idleMs) ? "idle" : "active"} ${text}`), input];
  },

  Counts() {
    const { counts } = hooks.usePresenceCounts(["lobby", "games"]);
    return output("counts", [...counts].map(([topic, { keys }]) => `${topic} ${keys}`).join(", "));
  },

  Page({ topic, firstRow }) {
    const { users, offset, total, isLoading } = hooks.usePresencePage(topic, { offset: firstRow, limit: 2 });
    const text = isLoading ? "loading" : `${offset} of ${total}: ${users.map(user => user.key)}`;
    useEffect(() => void window.renderedPages?.push(text));
    return output("page", text);
  },

  Typing({ topic }) {
    const { typingKeys, notifyTyping, stopTyping, status } = hooks.useTyping(topic);
    const input = h("input", { key: "input", disabled: status !== "active", onChange: notifyTyping, onBlur: stopTyping });
    return [output("typing", typingKeys.join()), input];
  },

  /** Its timestamp changes in every render, and its status changes only in renders that the hook causes. */
  Timestamped({ topic, user }) {
    const [size, setSize] = useState(0);
    const room = hooks.usePresence(topic, { key: user, meta: { status: size > 1 ? "together" : "alone", at: new Date().toISOString() } });
    if (size !== room.count) {
      setSize(room.count);
    }

    useEffect(() => {
      window.renderedAt = performance.now();
    });
    return listOf(room);
  },

  OwnCount({ topic }) {
    const client = hooks.usePresenceClient();
    const [count, setCount] = useState();
    useEffect(() => {
      const room = client && new Presence(client, topic);
      room?.onSync(() => setCount(room.count));
      room?.watch().catch(() => {});
      return () => void room?.leave();
    }, [client, topic]);
    return output("own-count", count);
  },

  Chat({ topic }) {
    const [lines, setLines] = useState([]);
    const add = line => setLines(before => [...before, line]);
    const { status } = hooks.useMessages(topic, "chat", ({ text }, sender) => add(`${sender}: ${text}`), { onMissed: () => add("gap") });
    const send = hooks.useSend(topic, "chat");
    const button = h("button", { key: "send", disabled: status !== "active", onClick: () => send({ text: "hello" }) }, "Send");
    return [output("chat", lines.join(", ")), button];
  },
};

/** The text of the first visible row of each list. */
window.topRows = () => [...document.querySelectorAll(".list")]
  .map(list => [...list.firstChild.children].find(row => row.offsetTop === list.scrollTop)?.textContent).join();

const root = createRoot(document.body.appendChild(document.createElement("div")));
const props = { topic: "lobby", user: "ann", status: "here" };
window.show = changed => {
  const { shown, token } = Object.assign(props, changed);
  const children = shown.split(" ").map(name => h(components[name], { ...props, key: name }));
  const url = `/hubs/presence?user=${props.user}`;
  root.render(h(StrictMode, null, h(hooks.PresenceProvider, { url, getToken: () => token }, children)));
};
