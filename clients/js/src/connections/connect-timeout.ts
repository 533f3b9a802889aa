import type { IHttpConnectionOptions } from "@microsoft/signalr";
import { socketOption } from "./signalr-internals.js";
import { CONNECT_TIMEOUT_MS } from "./socket-guard.js";

/**
 * Returns options for SignalR's `withUrl` that make a connection attempt from a page time out after 15 seconds. Without them, a browser
 * waits up to four minutes for a server that does not respond. In Node.js and web workers, the options are returned unchanged.
 */
export const withConnectTimeout = (options: IHttpConnectionOptions = {}): IHttpConnectionOptions => {
  const socket = typeof document === "undefined" ? undefined : socketOption({});
  return socket ? { ...socket, timeout: CONNECT_TIMEOUT_MS, ...options } : options;
};
