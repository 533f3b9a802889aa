// A server that goes silent, and the cases that only look like it, on virtual time and with SignalR's default timeouts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createRequire } from "node:module";
import { test } from "node:test";
import * as signalR from "@microsoft/signalr";
import { countReceived } from "../dist/connections/socket-traffic.js";
import { Presence, PresenceClient } from "../dist/index.js";
import { ModelServer, useVirtualTime } from "./support/model-server.js";
import { decode, encode } from "./support/network.js";
import { createPollingClient } from "./support/polling-client.js";

const PROBE = "presence.probe";

/** A WebSocket to the model server, which pings as SignalR does. */
class Socket {
  static OPEN = 1;
  readyState = 0;
  calls = [];
  #peer;
  #pingMs;
  #pingTimer;

  // The messages that wait in each direction. Undefined while they flow.
  #unread;
  #undelivered;

  constructor(server, pingMs) {
    this.#pingMs = pingMs;
    this.#peer = server.connect(server.issueToken("ann", 86_400), { receive: message => this.#write(message), closed() {} });
    setTimeout(() => {
      this.readyState = 1;
      this.onopen({});
    });
  }

  get probes() {
    return this.calls.filter(method => method === PROBE).length;
  }

  /** The server reads nothing but keeps pinging, as while a call waits behind a slow one. */
  blockHub() {
    this.#unread = [];
  }

  /** Nothing reaches the client, as while the server is paused or a large message is on its way. */
  holdMessages() {
    this.#undelivered = [];
  }

  release() {
    const [unread = [], undelivered = []] = [this.#unread, this.#undelivered];
    this.#unread = this.#undelivered = undefined;
    undelivered.forEach(message => this.#write(message));
    unread.forEach(message => this.#peer.send(message));
  }

  send(text) {
    for (const message of decode(text)) {
      this.calls.push(message.target);
      if (this.#unread) this.#unread.push(message);
      else this.#peer.send(message);
    }
  }

  close() {
    this.readyState = 3;
    this.#peer.close();
    clearTimeout(this.#pingTimer);
  }

  #write(message) {
    clearTimeout(this.#pingTimer);
    this.#pingTimer = setTimeout(() => this.#write({ type: 6 }), this.#pingMs);
    if (this.#undelivered) {
      this.#undelivered.push(message);
      return;
    }

    setTimeout(() => this.onmessage({ data: encode(message) }), 10);
  }
}

/** @param pingMs The hub's KeepAliveInterval, plus the second by which its pings can be late. */
async function join(t, { isShared = false, pingMs = 16_000, serverTimeoutMs = 30_000 } = {}) {
  const clock = useVirtualTime();
  t.after(() => clock.uninstall());
  t.mock.method(Math, "random", () => 0.5);
  const [server, sockets, losses] = [new ModelServer(), [], []];

  class WebSocket extends Socket {
    constructor() {
      super(server, pingMs);
      sockets.push(this);
    }
  }

  class HubConnectionBuilder extends signalR.HubConnectionBuilder {
    withUrl(url) {
      return super.withUrl(url, { skipNegotiation: true, transport: signalR.HttpTransportType.WebSockets, WebSocket });
    }
  }

  globalThis.signalR = { ...signalR, HubConnectionBuilder };
  const builder = new HubConnectionBuilder().withUrl("http://hub").withServerTimeout(serverTimeoutMs);
  const hub = builder.configureLogging(signalR.LogLevel.None).build();
  const client = new PresenceClient(isShared ? hub : "http://hub");
  client.onDisconnected(error => losses.push(error));
  client.start();
  const room = new Presence(client, "room");
  const wait = milliseconds => clock.tickAsync(milliseconds);
  await Promise.all([room.join(), wait(100)]);

  /** Pauses the server, and checks that the client has reconnected in time, and never before. */
  async function assertNoticesPause(withinMs) {
    assert.deepEqual([room.status, losses], ["active", []]);
    sockets[0].holdMessages();
    await wait(withinMs);
    assert.equal(losses.length, 1);
    assert.match(losses[0].message, /^The server did not respond for \d+ seconds\.$/);
    await wait(1000);
    assert.deepEqual([room.status, sockets.length], ["active", 2]);
  }

  return { clock, wait, hub, client, room, socket: sockets[0], losses, assertNoticesPause };
}

for (const [isShared, seconds] of [[false, 15], [true, 18]]) {
  for (const idleMs of [0, 4000, 7800, 60_000]) {
    test(`a server that pauses after ${idleMs} ms is left within ${seconds} s (shared: ${isShared})`, async t => {
      const { wait, assertNoticesPause } = await join(t, { isShared });
      await wait(idleMs);
      await assertNoticesPause(seconds * 1000);
    });
  }

  test(`a paused server is left within 18 s while an update is pending (shared: ${isShared})`, async t => {
    const { room, assertNoticesPause } = await join(t, { isShared });
    setTimeout(() => room.update({ n: 1 }).catch(() => {}), 1000);
    await assertNoticesPause(18_000);
  });
}

test("an idle client probes every 8 s, and a client that receives messages never", async t => {
  const { wait, room, socket } = await join(t);
  await wait(80_000);
  assert.equal(socket.probes, 10);

  for (let n = 0; n < 20; n++) {
    await Promise.all([room.update({ n }), wait(5000)]);
  }

  assert.equal(socket.probes, 10);
});

test("a list that takes 25 s on a slow link causes no reconnect", async t => {
  const { wait, client, socket, assertNoticesPause } = await join(t);
  socket.holdMessages();
  const watched = new Presence(client, "large").watch();
  await wait(25_000);
  socket.release();
  await Promise.all([watched, wait(100)]);
  await assertNoticesPause(15_000);
});

test("a view that takes 25 s on a slow link causes no reconnect", async t => {
  const { wait, client, socket, assertNoticesPause } = await join(t);
  socket.holdMessages();
  client.watchPage("large", { limit: 500 });
  await wait(25_000);
  socket.release();
  await wait(100);
  await assertNoticesPause(15_000);
});

test("a backlog that delays the probe causes no reconnect while its messages arrive", async t => {
  const { wait, socket, assertNoticesPause } = await join(t, { pingMs: 12_000 });
  socket.blockHub();
  await wait(120_000);
  socket.release();
  await wait(100);
  await assertNoticesPause(15_000);
});

test("a large result for the application that takes 25 s causes no reconnect", async t => {
  const { wait, hub, socket, assertNoticesPause } = await join(t, { isShared: true });
  socket.holdMessages();
  const called = hub.invoke("Watch", "export");
  await wait(25_000);
  socket.release();
  await Promise.all([called, wait(100)]);
  await assertNoticesPause(18_000);
});

for (const [pingMs, serverTimeoutMs, seconds] of [[16_000, 30_000, 18], [61_000, 120_000, 63]]) {
  test(`a hub that is blocked by the application's sends causes no reconnect if it pings every ${pingMs} ms`, async t => {
    const { wait, socket, assertNoticesPause } = await join(t, { isShared: true, pingMs, serverTimeoutMs });
    socket.blockHub();
    await wait(300_000);
    socket.release();
    await wait(100);
    await assertNoticesPause(seconds * 1000);
  });
}

test("a client that is suspended after its probe reads the reply before it gives up", async t => {
  const { clock, wait, socket, assertNoticesPause } = await join(t);
  socket.holdMessages();
  await wait(8000);
  assert.equal(socket.probes, 1);

  // The overdue timers run before the socket's events.
  clock.jump(20_000);
  socket.release();
  await wait(100);
  await assertNoticesPause(15_000);
});

test("timers that run once a minute cause no reconnect", async t => {
  const { wait, socket, assertNoticesPause } = await join(t);
  const { setTimeout } = globalThis;
  const throttled = t.mock.method(globalThis, "setTimeout", (action, delay) => setTimeout(action, delay === 1000 ? 60_000 : delay));
  await wait(600_000);
  assert.equal(socket.probes, 0);
  throttled.mock.restore();
  await wait(60_000);
  await assertNoticesPause(15_000);
});

test("a stopped client leaves no timer running", async t => {
  const { clock, wait, client } = await join(t);
  await Promise.all([client.stop(), wait(5000)]);
  assert.equal(clock.countTimers(), 0);
});

test("messages are counted on the real socket that SignalR uses in Node.js", async t => {
  const { Server } = createRequire(import.meta.resolve("@microsoft/signalr"))("ws");
  const server = new Server({ host: "127.0.0.1", port: 0 });
  t.after(() => server.close());
  server.on("connection", socket => socket.once("message", () => socket.send(encode({}))));
  await once(server, "listening");
  const options = { skipNegotiation: true, transport: signalR.HttpTransportType.WebSockets };
  const builder = new signalR.HubConnectionBuilder().withUrl(`http://127.0.0.1:${server.address().port}`, options);
  const hub = builder.configureLogging(signalR.LogLevel.None).build();
  const client = new PresenceClient(hub);
  t.after(() => client.stop());
  client.start();
  await new Promise(resolve => client.onConnected(resolve));

  server.clients.forEach(socket => socket.send(encode({ type: 1, target: "news", arguments: [] })));
  await new Promise(resolve => hub.on("news", () => resolve()));
  assert.equal(countReceived(hub), 2);
});

test("long polling is not probed, because each probe would cost two requests", async t => {
  const clock = useVirtualTime();
  t.after(() => clock.uninstall());
  const server = new ModelServer();
  const httpClient = createPollingClient(signalR, server);
  const options = { httpClient, transport: signalR.HttpTransportType.LongPolling, accessTokenFactory: () => server.issueToken("ann") };
  const hub = new signalR.HubConnectionBuilder().withUrl("http://hub", options).configureLogging(signalR.LogLevel.None).build();
  const client = new PresenceClient(hub);
  client.start();
  await clock.tickAsync(1000);

  const send = t.mock.method(httpClient, "send");
  await clock.tickAsync(60_000);
  assert.deepEqual([client.status, send.mock.callCount()], ["connected", 0]);
});
