import assert from "node:assert/strict";
import { test } from "node:test";
import { HttpTransportType, HubConnectionBuilder, LogLevel } from "@microsoft/signalr";
import { PresenceClient, withConnectTimeout } from "../dist/index.js";
import { record, setUp } from "./support/scenario.js";

/** One that is never answered. */
class DeafSocket {
  readyState = 0;

  close() {
    this.onclose({});
  }
}

test("an attempt to connect to a server that does not answer ends after 15 s", async t => {
  const { release } = process;
  [globalThis.document, globalThis.WebSocket] = [{}, DeafSocket];
  Object.defineProperty(process, "release", { value: { name: "browser" }, configurable: true });
  t.after(() => {
    ["document", "WebSocket"].forEach(name => delete globalThis[name]);
    Object.defineProperty(process, "release", { value: release });
  });
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const hub = new HubConnectionBuilder()
    .withUrl("http://hub", withConnectTimeout({ skipNegotiation: true, transport: HttpTransportType.WebSockets }))
    .configureLogging(LogLevel.None)
    .build();

  const start = hub.start();
  await new Promise(resolve => setImmediate(resolve));
  t.mock.timers.tick(15_000);

  await assert.rejects(start, /failed to connect/);
});

for (const raisesClose of [true, false]) {
  test(`a client retries once and can restart if closing a connecting socket raises ${raisesClose ? "an" : "no"} event`, async t => {
    const { wait } = setUp(t);
    let attempts = 0;
    class WebSocket extends DeafSocket {
      constructor() {
        super();
        attempts++;
      }

      close() {
        if (raisesClose) setTimeout(() => super.close(), 1000);
      }
    }
    const options = { skipNegotiation: true, transport: HttpTransportType.WebSockets, WebSocket };
    const client = new PresenceClient(new HubConnectionBuilder().withUrl("http://hub", options).configureLogging(LogLevel.None).build());
    const failures = record(client, "disconnected");

    client.start();
    await wait(20_000);
    assert.deepEqual([attempts, failures.length], [2, 1]);

    await Promise.all([client.stop(), wait(3000)]);
    client.start();
    await wait(100);
    assert.deepEqual([attempts, failures.length], [3, 1]);
  });
}
