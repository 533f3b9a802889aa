import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { getEventListeners, once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { PresenceClient } from "../dist/index.js";

const WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

/** Runs a client until so many attempts have failed, against a server that answers each upgrade in a single write. */
async function failAttempts(t, count, answer) {
  const server = createServer().on("upgrade", (request, socket) => socket.on("error", () => {}).end(answer(request)).resume());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = PresenceClient.connect(`http://127.0.0.1:${server.address().port}/hub`);
  t.after(() => client.stop().then(() => server.close()));
  for (let attempt = 0; attempt < count; attempt++) {
    client.connectNow();
    await new Promise(resolve => client.onDisconnected(() => setImmediate(resolve)));
  }

  return client;
}

test("rejected attempts leave no abort listeners behind", async t => {
  const added = t.mock.method(AbortSignal.prototype, "addEventListener");

  await failAttempts(t, 12, () => "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n");

  // The remaining one is that of the backoff, or of the next attempt.
  assert.equal(Math.max(...added.mock.calls.map(call => getEventListeners(call.this, "abort").length)), 1);
});

for (const [name, record] of [["an error", '{"error":"Handshake was canceled."}\u001e'], ["a close message", '{"type":7}\u001e'], ["no data", ""]]) {
  test(`the client retries if a socket closes with ${name} in the packet of its upgrade`, async t => {
    const client = await failAttempts(t, 3, ({ headers }) => {
      const accept = createHash("sha1").update(headers["sec-websocket-key"] + WEBSOCKET_GUID).digest("base64");
      const upgrade = `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`;
      const textFrame = record ? [0x81, record.length, ...Buffer.from(record)] : [];
      const closeFrame = [0x88, 0];
      return Buffer.from([...Buffer.from(upgrade), ...textFrame, ...closeFrame]);
    });

    assert.ok(client.error instanceof Error);
  });
}
