import assert from "node:assert/strict";
import { test } from "node:test";
import { HttpTransportType, HubConnectionBuilder, LogLevel } from "@microsoft/signalr";
import { withConnectTimeout } from "../dist/index.js";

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
