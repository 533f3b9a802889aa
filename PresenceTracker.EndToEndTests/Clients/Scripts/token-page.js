// A browser user with tokens from token-backend.mjs. The user's id names the client library. The test calls window.person.

const { user, backend } = Object.fromEntries(new URLSearchParams(location.search));
const fetchToken = async seconds => (await fetch(`${backend}/token?user=${user}&seconds=${seconds}`)).text();
const loadScript = () => new Promise((resolve, reject) =>
  document.head.append(Object.assign(document.createElement("script"), { src: "/library.js", onload: resolve, onerror: reject })));

// Each opens a connection and joins a topic. It reports "joined" for each join or rejoin and the code of each error, and returns a
// function that lists the topic's keys.
const clients = {
  async ours({ topic, key, seconds, report }) {
    await (globalThis.signalR ?? loadScript());
    const { Presence, PresenceClient } = await import("/lib/presence-tracker-client/index.js");
    const hub = new signalR.HubConnectionBuilder().withUrl("/hubs/presence", { accessTokenFactory: () => fetchToken(seconds) }).build();
    const client = new PresenceClient(hub);
    const room = new Presence(client, topic);
    room.on("said", () => {});
    room.onMessagesMissed(() => report("missed"));
    room.onError(error => report(error.code));
    client.onDisconnected(error => report(`closed: ${error?.code}`));
    client.start();
    (key ? room.join(key) : room.watch()).then(() => report("joined"), error => report(error.code));
    return () => Object.keys(room.state);
  },

  async phoenix({ topic, key, seconds, report }) {
    const { Presence, Socket } = await import("/library.js");
    let token = await fetchToken(seconds);
    const socket = new Socket("/socket", { params: () => ({ access_token: token }) });
    socket.onClose(async () => (token = await fetchToken(seconds)));
    socket.connect();
    const channel = socket.channel(topic, { key });
    const presence = new Presence(channel);
    channel.join().receive("ok", () => report("joined")).receive("error", ({ code }) => {
      report(code);
      if (code === "Forbidden") socket.disconnect();
    });
    return () => presence.list(listed => listed);
  },

  async supabase({ topic, key, seconds, report }) {
    await (globalThis.supabase ?? loadScript());
    const client = supabase.createClient(location.origin, "any key", { accessToken: () => fetchToken(seconds) });
    await client.realtime.setAuth();
    const channel = client.channel(topic.replace("realtime:", ""), { config: { presence: { key } } });
    channel.on("presence", { event: "sync" }, () => {}).subscribe(async (status, error) => {
      if (status === "SUBSCRIBED") report(await channel.track({}) === "ok" ? "joined" : "track rejected");
      else if (error?.message.includes("Forbidden")) report("Forbidden");
    });
    return () => Object.keys(channel.presenceState());
  },
};

const connections = {};
window.person = {
  async join(name, topic, key, seconds) {
    const events = [];
    connections[name] = { events, list: await clients[user]({ topic, key, seconds, report: event => events.push(event) }) };
  },
  events: name => connections[name].events,
  list: name => connections[name].list().sort(),
};
