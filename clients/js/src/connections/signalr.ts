import type { Log } from "../common/log.js";
import { failedSockets } from "./credentials-check.js";
import { loadSignalR } from "./load-signalr.js";
import { interceptWaits, socketOption } from "./signalr-internals.js";
import { observeSocket } from "./socket-traffic.js";

/**
 * Builds a connection that skips negotiation, so that it needs no sticky sessions. SignalR cannot time out or cancel a WebSocket that is
 * opening. `socketOption` adds that with a wrapped WebSocket class. Where it cannot (Node.js), `interceptWaits` patches the built hub.
 * @param getSignal Returns a signal that is aborted when the current connection attempt is no longer needed.
 */
export async function buildHub(url: string, log: Log, getSignal: () => AbortSignal, accessTokenFactory?: () => Promise<string>) {
  const { HubConnectionBuilder, HttpTransportType, LogLevel } = await loadSignalR();
  const socket = socketOption({
    getSignal,
    isHandshakeNext: () => true,
    attempted: failed => void failedSockets.set(hub, failed),
    created: each => observeSocket(hub, each),
  });
  const options = { skipNegotiation: true, transport: HttpTransportType.WebSockets, ...(accessTokenFactory && { accessTokenFactory }) };

  // The client logs failures itself. SignalR would also log every rejected attempt to switch nodes, and the URL with its token.
  const hub = new HubConnectionBuilder().withUrl(url, { ...options, ...socket }).configureLogging(LogLevel.None).build();
  if (!socket) {
    interceptWaits(hub, log, getSignal);
  }

  return hub;
}
