// Many people in one room by one client, and one more who only watches and stays.
// node crowd.mjs ours|moving|negotiating|phoenix|longpoll URL ROOM COUNT
// Prints "listed" once the watcher lists all, and answers each line on its input by what it has seen.
import { createInterface } from "node:readline";
import { HttpTransportType, HubConnectionBuilder, LogLevel } from "@microsoft/signalr";
import { LongPoll, Presence as PhoenixPresence, Socket } from "phoenix";
import { Presence, PresenceClient } from "../../../clients/js/dist/index.js";

const [kind, url, room, count] = process.argv.slice(2);
const gone = [];
const hubUrl = new URL("hubs/presence", url).href;

process.on("warning", warning => {
  if (warning.name === "MaxListenersExceededWarning") {
    throw warning;
  }
});

/** Joins with the key, or only watches without one. Returns a function that lists the room. */
function enter(client, key) {
  const presence = new Presence(client, room);
  client.start();
  if (key) {
    presence.join(key);
  } else {
    presence.onLeave((who, current) => current.metas.length === 0 && gone.push(who));
    presence.watch();
  }

  return () => Object.keys(presence.state);
}

const kinds = {
  ours(key) {
    const hub = new HubConnectionBuilder()
      .withUrl(hubUrl, { skipNegotiation: true, transport: HttpTransportType.WebSockets })
      .configureLogging(LogLevel.None)
      .build();
    return enter(new PresenceClient(hub), key);
  },

  // Only a client that has the URL can open a second connection.
  moving: key => enter(new PresenceClient(hubUrl), key),

  negotiating: key => enter(new PresenceClient(new HubConnectionBuilder().withUrl(hubUrl).configureLogging(LogLevel.None).build()), key),

  longpoll: key => kinds.phoenix(key, LongPoll),

  phoenix(key, transport = WebSocket) {
    const socket = new Socket(`${url.replace("http", "ws")}socket`, { transport });
    socket.connect();
    const channel = socket.channel(room, key ? { key } : {});
    const presence = new PhoenixPresence(channel);
    presence.onLeave((who, current) => !key && current.metas.length === 0 && gone.push(who));
    channel.join();
    return () => presence.list(who => who);
  },
};

const list = kinds[kind](null);
for (let n = 0; n < count; n++) {
  kinds[kind](`user ${n}`);
}

while (list().length < count) {
  await new Promise(resolve => setTimeout(resolve, 20));
}

console.log("listed");
for await (const _ of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify({ gone, listed: list().length }));
}

process.exit(0);
