// Checks each use of SignalR's internals against the version that we support. Its browser build renames fields.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { describe, test } from "node:test";
import { hasPendingCalls } from "../dist/connections/signalr-internals.js";
import { Presence, PresenceClient } from "../dist/index.js";
import { Network } from "./support/network.js";
import { createPollingClient } from "./support/polling-client.js";
import { setUp } from "./support/scenario.js";

const require = createRequire(import.meta.url);

/** Runs the script as a page would, without the globals of Node.js. */
function loadBrowserBuild(name) {
  const window = { document: new EventTarget() };
  const script = readFileSync(require.resolve(`${name}/dist/browser/signalr.min.js`), "utf8");
  new Function("window", "self", "process", script)(window, window);
  return window.signalR;
}

/** Ann's connection, which the application builds. The test can replace `getToken`. */
function setUpConnection(t, signalR, transport) {
  const { server, wait, done } = setUp(t);
  const ann = { server, wait, done, network: new Network(server), http: createPollingClient(signalR, server) };
  ann.getToken = () => (ann.token = server.issueToken("ann"));
  const options = { httpClient: ann.http, WebSocket: ann.network.WebSocket, accessTokenFactory: () => ann.getToken() };
  ann.hub = new signalR.HubConnectionBuilder()
    .withUrl("http://hub", { ...options, transport: signalR.HttpTransportType[transport] })
    .configureLogging(signalR.LogLevel.None)
    .build();
  ann.start = async () => {
    ann.client = new PresenceClient(ann.hub);
    ann.client.start();
    ann.room = new Presence(ann.client, "room");
    void ann.room.join();
    await wait(1000);
  };
  ann.renew = async () => {
    await Promise.all([ann.client.renewToken(), wait(1000)]);
    await done(ann.room.update({}));
  };
  return ann;
}

test("the oldest version under test is the oldest in the peer range", () => {
  assert.equal(require("../package.json").peerDependencies["@microsoft/signalr"], `>=${require("@microsoft/signalr/package.json").version}`);
});

test("a connection whose options are not recognized still works, with a warning", async t => {
  const ann = setUpConnection(t, require("@microsoft/signalr"), "WebSockets");
  delete ann.hub.connection._options.logMessageContent;
  await ann.start();
  assert.equal(ann.room.status, "active");
  assert.match(console.warn.mock.calls[0].arguments[0], /This version of SignalR is not supported/);
});

// The client for long polling in these tests does the same. Older versions throw, which skips SignalR's retry with a new token.
test("SignalR's own HTTP client returns a 401 response instead of throwing", async t => {
  t.mock.method(globalThis, "fetch", async () => new Response("", { status: 401 }));
  const { DefaultHttpClient, NullLogger } = loadBrowserBuild("@microsoft/signalr");
  const response = await new DefaultHttpClient(NullLogger.instance).send({ method: "GET", url: "http://hub" });
  assert.equal(response.statusCode, 401);
});

describe("SignalR for Node.js", () => checkPassedConnection(require("@microsoft/signalr")));
describe("SignalR for browsers", () => {
  const browserBuild = loadBrowserBuild("@microsoft/signalr");
  checkPassedConnection(browserBuild);
  checkOwnConnection(browserBuild);
});

function checkPassedConnection(signalR) {
  test("a token callback that hangs is called again", async t => {
    const ann = setUpConnection(t, signalR, "WebSockets");
    t.mock.method(ann, "getToken", () => new Promise(() => {}), { times: 1 });
    await ann.start();
    await ann.wait(16_000);
    assert.equal(ann.room.status, "active");
  });

  test("a socket that does not open is replaced", async t => {
    const ann = setUpConnection(t, signalR, "WebSockets");
    ann.network.isUnreachable = true;
    await ann.start();
    ann.network.isUnreachable = false;
    await ann.wait(16_000);
    assert.deepEqual([ann.room.status, ann.network.sockets.map(socket => socket.readyState)], ["active", [3, 1]]);
  });

  test("long polling outlives its first token without a reconnect", async t => {
    const ann = setUpConnection(t, signalR, "LongPolling");
    await ann.start();
    const first = ann.token;
    await ann.renew();
    assert.equal(ann.http.lastToken, first);

    ann.http.expiredToken = first;
    await ann.done(ann.room.update({ n: 1 }));
    assert.deepEqual([ann.room.status, ann.http.lastToken, ann.http.connections], ["active", ann.token, 1]);
  });

  for (const transport of ["LongPolling", "WebSockets"]) {
    test(`renewals do not reconnect if the application has started ${transport} with an unknown token`, async t => {
      const ann = setUpConnection(t, signalR, transport);
      await ann.done(ann.hub.start());
      await ann.start();
      await ann.renew();
      await ann.renew();
      assert.deepEqual([ann.room.status, ann.http.connections], ["active", 1]);
    });
  }

  test("a renewal keeps the token of a service that the server has redirected to", async t => {
    const ann = setUpConnection(t, signalR, "LongPolling");
    ann.http.redirect = { url: "http://service", accessToken: ann.server.issueToken("ann") };
    await ann.start();
    await ann.renew();
    assert.deepEqual([ann.http.lastToken, ann.http.connections], [ann.http.redirect.accessToken, 1]);
  });

  test("a pending call of the application is detected", async t => {
    const ann = setUpConnection(t, signalR, "WebSockets");
    await ann.start();
    assert.equal(hasPendingCalls(ann.hub), false);
    ann.network.sockets[0].isDead = true;
    void ann.hub.invoke("Export");
    assert.equal(hasPendingCalls(ann.hub), true);
  });
}

function checkOwnConnection(signalR) {
  test("the client's own connection replaces a socket that does not open", async t => {
    const { server, wait } = setUp(t);
    const [network, { release }, { WebSocket }] = [new Network(server), process, globalThis];
    Object.assign(globalThis, { signalR, WebSocket: network.WebSocket });
    Object.defineProperty(process, "release", { value: { name: "browser" } });
    t.after(() => {
      Object.assign(globalThis, { signalR: undefined, WebSocket });
      Object.defineProperty(process, "release", { value: release });
    });

    network.isUnreachable = true;
    const client = PresenceClient.connect("http://hub", () => server.issueToken("ann"));
    await wait(1000);
    network.isUnreachable = false;
    await wait(16_000);
    assert.deepEqual([client.status, network.sockets.map(socket => socket.readyState)], ["connected", [3, 1]]);
  });
}
