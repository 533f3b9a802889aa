import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { HubConnectionBuilder, LogLevel } from "@microsoft/signalr";
import { PresenceClient } from "../dist/index.js";

const CHECK_TIMEOUT_MS = 2000;

/** Fails three attempts, while the clock stands still. The server answers with the status or, without one, never answers a check. */
async function failAttempts(t, status, createClient) {
  t.mock.method(performance, "now", () => 0);
  t.mock.method(Math, "random", () => 0);
  const { setTimeout } = globalThis;
  let timeOut;
  t.mock.method(globalThis, "setTimeout", (action, delay, ...rest) =>
    delay === CHECK_TIMEOUT_MS ? void (timeOut = action) : setTimeout(action, delay, ...rest));
  const [errors, checks] = [[], []];
  const server = createServer((request, response) => {
    const isCheck = request.method === "HEAD";
    if (isCheck) {
      checks.push(request.headers.authorization);
    }

    if (status || !isCheck) {
      response.writeHead(status ?? 503, { Connection: "close", Location: "/login" }).end();
    } else {
      timeOut();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const client = createClient(`http://127.0.0.1:${server.address().port}/hub`);
  client.start();
  await new Promise(resolve => client.onDisconnected(error => errors.push(error) === 3 && resolve(client.stop())));
  return { codes: errors.map(error => error.code), message: errors[0].message, checks };
}

const withToken = url => new PresenceClient(url, () => "token");
const negotiating = url => new PresenceClient(new HubConnectionBuilder().withUrl(url).configureLogging(LogLevel.None).build());

test("a WebSocket that is rejected with 401 reports Unauthenticated", async t => {
  const { codes, message, checks } = await failAttempts(t, 401, withToken);

  assert.deepEqual([codes, checks], [Array(3).fill("Unauthenticated"), Array(3).fill("Bearer token")]);
  assert.doesNotMatch(message, /sticky/);
});

test("a token in the URL is also sent as a header, for a server that reads the URL only for WebSockets", async t => {
  const { checks } = await failAttempts(t, 503, url => new PresenceClient(`${url}?access_token=a%2Bb&other=1`));

  assert.deepEqual(checks, ["Bearer a+b"]);
});

test("a check whose header a CORS policy rejects is repeated without it", async t => {
  const { fetch } = globalThis;
  t.mock.method(globalThis, "fetch", (url, init) => (init.headers.Authorization ? Promise.reject(new TypeError("CORS")) : fetch(url, init)));

  const { codes } = await failAttempts(t, 401, url => new PresenceClient(`${url}?access_token=expired`));

  assert.deepEqual(codes, Array(3).fill("Unauthenticated"));
});

test("a negotiation that is rejected with 401 reports Unauthenticated, with SignalR's message and no other request", async t => {
  const { codes, message, checks } = await failAttempts(t, 401, negotiating);

  assert.deepEqual([codes, checks], [Array(3).fill("Unauthenticated"), []]);
  assert.match(message, /Status code '401'/);
});

for (const status of [302, 403, 503, undefined]) {
  test(`a check with ${status ?? "no response"} reports no code, and is not repeated for the next attempts`, async t => {
    const { codes, checks } = await failAttempts(t, status, withToken);

    assert.deepEqual([codes, checks.length], [Array(3).fill(undefined), 1]);
  });
}
