import { onDeadline } from "../common/deadline.js";

export const CONNECT_TIMEOUT_MS = 15_000;
const SOCKET_CONNECTING = 0;

export interface SocketRequest {
  url: string;
  headers: Record<string, string>;
}

export interface SocketGuard {
  /** Returns a signal that is aborted when the current connection attempt is no longer needed. */
  getSignal?(): AbortSignal;

  /** Whether the client sends first on a new socket. On a stateful reconnect, the server may. */
  isHandshakeNext?(): boolean;

  /** Receives the request of a socket that has failed by itself before it opened, and otherwise undefined. */
  attempted?(failed: SocketRequest | undefined): void;

  /** Receives each new socket before it opens, once SignalR has set its handlers. */
  created?(socket: WebSocket): void;
}

/** Returns a WebSocket class whose sockets close if they do not open in time. */
export const guardSocket = (Socket: typeof WebSocket, { getSignal, isHandshakeNext, attempted, created }: SocketGuard): typeof WebSocket =>
  new Proxy(Socket, {
    construct(_, args: ConstructorParameters<typeof WebSocket>) {
      const socket = new Socket(...args);

      // Outside browsers, SignalR passes the headers in a third argument.
      const headers = { ...((args as unknown[])[2] as Partial<SocketRequest> | undefined)?.headers };
      let pending: SocketRequest | undefined = { url: String(args[0]), headers };
      const cancel = onDeadline(CONNECT_TIMEOUT_MS, getSignal?.(), () => {
        pending = undefined;
        if (socket.readyState === SOCKET_CONNECTING) {
          socket.close();

          // Some versions of Bun raise no event for this. SignalR ignores a second one.
          socket.onclose?.({ type: "close" } as CloseEvent);
        }
      });
      attempted?.(undefined);

      // SignalR sets its handlers when this returns. In Node.js, that removes earlier listeners.
      void Promise.resolve().then(() => {
        socket.addEventListener?.("error", () => attempted?.(pending));
        created?.(socket);
        afterAttempt(socket, () => {
          pending = undefined;
          cancel();
        });
        if (isHandshakeNext?.()) {
          ignoreMessagesBeforeHandshake(socket);
        }
      });
      return socket;
    },
  });

/** Calls the action when the socket has opened, or has failed to. */
function afterAttempt(socket: WebSocket, action: () => void): void {
  for (const name of ["onopen", "onclose"] as const) {
    const handler = socket[name] as ((event: Event) => void) | null;
    socket[name] = (event: Event) => {
      action();
      handler?.(event);
    };
  }
}

/**
 * A stopping server can cancel the handshake in the packet of its upgrade. Node.js then delivers that message before SignalR has noticed
 * the open socket, and SignalR throws an exception that nothing can catch. The attempt still fails, because the socket closes next.
 */
function ignoreMessagesBeforeHandshake(socket: WebSocket): void {
  const { onmessage, send } = socket;
  socket.onmessage = () => {};
  socket.send = data => {
    Object.assign(socket, { onmessage, send }).send(data);
  };
}
