// Components for ReactHookTests. The test calls show() with the props to change, and reads the elements by their ids.

import { Presence } from "presence-tracker-client";
import * as hooks from "presence-tracker-client/react";
import { createElement as h, StrictMode, useEffect, useState } from "react";
import { createRoot } from "react-dom/client";

const output = (id, text) => h("p", { id, key: id }, text);
const describe = user => `${user.key} ${user.metas.map(meta => meta.status)}`;
const listOf = ({ users, isLoading, error }) => output("users", isLoading ? "loading" : (error?.code ?? users.map(describe).join(", ")));

const FriendRow = ({ id }) => (hooks.useOnline(id) ? `${id} ` : null);

const components = {
  Room: ({ topic, user, status }) => listOf(hooks.usePresence(topic, { key: user, meta: { status } })),
  Count: ({ topic }) => output("count", hooks.usePresenceCount(topic).count),
  Connection: () => output("connection", hooks.useConnectionStatus().status),
  LastSeen: () => output("seen", hooks.useLastSeen("bob") instanceof Date ? "known" : "none"),
  Friends: ({ keys }) => [
    output("friends", keys.map(id => h(FriendRow, { id, key: id }))),
    output("friends-status", hooks.useFriendsStatus().status),
  ],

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
      room?.watch({ countOnly: true }).catch(() => {});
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

const root = createRoot(document.body.appendChild(document.createElement("div")));
const props = { topic: "lobby", user: "ann", status: "here" };
window.show = changed => {
  const { shown, token } = Object.assign(props, changed);
  const children = shown.split(" ").map(name => h(components[name], { ...props, key: name }));
  const url = `/hubs/presence?user=${props.user}`;
  root.render(h(StrictMode, null, h(hooks.PresenceProvider, { url, getToken: () => token }, children)));
};
