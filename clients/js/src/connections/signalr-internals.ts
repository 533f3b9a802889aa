// Every use of SignalR beyond its public API; see decision 23. Its browser build renames private fields, so they are recognized by their
// content. signalr-contract.test.js checks this against the version that we support.

import type { HubConnection, IHttpConnectionOptions } from "@microsoft/signalr";
import type { Log } from "../common/log.js";
import type { AbortableTokenCallback } from "../common/types.js";
import { failedSockets } from "./credentials-check.js";
import { isOpen } from "./session.js";
import { guardSocket, type SocketGuard } from "./socket-guard.js";
import { observeSocket } from "./socket-traffic.js";

// SignalR supports the WebSocket option, but omits it from its types.
type Options = IHttpConnectionOptions & { WebSocket?: typeof WebSocket };

// Kept so that a second client on a connection does not wrap the wrappers of the first.
const originalOptions = new WeakMap<HubConnection, Options>();

const innerConnectionOf = (hub: HubConnection) => (hub as unknown as { connection?: Record<string, any> }).connection ?? {};

/** Returns the name of the field that matches, if exactly one does. */
function findField(fields: object, matches: (value: any) => boolean): string | undefined {
  const found = Object.entries(fields).filter(([, value]) => matches(value));
  return found.length === 1 ? found[0]![0] : undefined;
}

/** Returns the option for `withUrl` that guards its sockets. Undefined in Node.js, where SignalR must load the class of the ws package. */
export function socketOption(guard: SocketGuard): IHttpConnectionOptions | undefined {
  const isNode = (globalThis as { process?: { release?: { name?: string } } }).process?.release?.name === "node";
  return isNode || !globalThis.WebSocket ? undefined : ({ WebSocket: guardSocket(WebSocket, guard) } as Options);
}

/**
 * Takes control of the two waits that SignalR neither limits nor cancels: for the token and for the WebSocket to open. While either is
 * pending, the connection can be neither stopped nor started.
 * @param getSignal Returns a signal that is aborted when the current connection attempt is no longer needed.
 */
export function interceptWaits(
  hub: HubConnection,
  log: Log,
  getSignal: () => AbortSignal,
  wrapTokenCallback?: (callback: AbortableTokenCallback) => () => Promise<string>,
): void {
  const connection = innerConnectionOf(hub);
  const field = findField(connection, value => typeof value?.withCredentials === "boolean" && "logMessageContent" in value);
  if (field === undefined) {
    // A test double has no URL, and needs no warning.
    const problem = "This version of SignalR is not supported, so tokens are not renewed and connection attempts have no timeout.";
    log.failure("Reading the connection's options", hub.baseUrl ? new Error(problem) : undefined, { isObserved: false });
    return;
  }

  // Copied, because connections from one builder share their options.
  const original: Options = originalOptions.get(hub) ?? connection[field];
  const options = (connection[field] = { ...original });
  originalOptions.set(hub, original);

  if (typeof options.accessTokenFactory === "function" && wrapTokenCallback) {
    options.accessTokenFactory = wrapTokenCallback(options.accessTokenFactory);
  }

  options.WebSocket &&= guardSocket(options.WebSocket, {
    getSignal,
    isHandshakeNext: () => !isOpen(hub),
    attempted: failed => void failedSockets.set(hub, failed),
    created: socket => observeSocket(hub, socket),
  });
}

/** Counts the calls that have no reply yet, including the application's own. SignalR keeps their callbacks in an object, by number. */
export function countPendingCalls(hub: HubConnection): number {
  const plainObjects = Object.values(hub).filter(field => field?.constructor === Object);
  return plainObjects.flatMap(Object.keys).filter(id => /^\d+$/.test(id)).length;
}

export const hasPendingCalls = (hub: HubConnection): boolean => countPendingCalls(hub) > 0;
