import type { HubConnection } from "@microsoft/signalr";

const SOCKET_OPEN = 1;

const latestSockets = new WeakMap<HubConnection, { socket: WebSocket; messages: number }>();

/** Counts the messages of a connection's new socket. They include the server's pings, which SignalR does not report. */
export function observeSocket(hub: HubConnection, socket: WebSocket): void {
  const traffic = { socket, messages: 0 };
  latestSockets.set(hub, traffic);

  // Wraps SignalR's handler, because the ws package removes a separate listener whenever `onmessage` is set.
  const { onmessage } = socket;
  socket.onmessage = event => {
    traffic.messages++;
    onmessage?.call(socket, event);
  };
}

/** Returns undefined if the connection uses another transport, or a socket that was opened before the client existed. */
export function countReceived(hub: HubConnection): number | undefined {
  const traffic = latestSockets.get(hub);
  return traffic?.socket.readyState === SOCKET_OPEN ? traffic.messages : undefined;
}
