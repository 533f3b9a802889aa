// Somebody on a channel by supabase-js in a browser, as a page of a node has it. The test that opened the page calls what stands in window.person.

// It is no module.
await new Promise((resolve, reject) =>
  document.head.append(Object.assign(document.createElement("script"), { src: "/library.js", onload: resolve, onerror: reject })));

const { room, key, ...config } = Object.fromEntries(new URLSearchParams(location.search));
const client = globalThis.supabase.createClient(location.origin, "any-key");
const channel = client.channel(room, { config: { presence: { key: isNaN(key) ? key : Number(key) }, private: config.private === "true" } });
const heard = [];

// By itself it connects again only when somebody looks at its tab.
setInterval(() => client.realtime.isConnected() || client.realtime.connect(), 1000);

window.person = {
  subscribe: () => new Promise((resolve, reject) => channel
    .on("presence", { event: "sync" }, () => {})
    .on("broadcast", { event: "said" }, ({ payload }) => heard.push(payload.text))
    .subscribe((status, error) => (status === "SUBSCRIBED" ? resolve() : reject(error ?? new Error(status))))),
  track: status => channel.track({ status }),
  say: text => channel.send({ type: "broadcast", event: "said", payload: { text } }),
  heard: () => heard,
  list: () => Object.fromEntries(Object.entries(channel.presenceState()).map(([who, metas]) => [who, metas.map(meta => meta.status)])),
};
