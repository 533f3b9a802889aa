import type { HubConnection } from "@microsoft/signalr";
import { withDeadline } from "../common/deadline.js";
import { RefusedError } from "../common/refused-error.js";
import type { SocketRequest } from "./socket-guard.js";

const TIMEOUT_MS = 2000;
const PAUSE_MS = 5000;
const REJECTED = "The server rejected the connection with HTTP 401. Sign in, or send a valid token.";

/** The request of each hub's latest WebSocket, if that failed to open. */
export const failedSockets = new WeakMap<HubConnection, SocketRequest | undefined>();

/** Whether a negotiation or a poll was rejected with HTTP 401. SignalR keeps the status only in the message. */
export const isUnauthorized = (error: Error): boolean => error.message.includes("Status code '401'");

/** Finds out whether a WebSocket was rejected with HTTP 401, which browsers hide. It repeats the request with the method HEAD. */
export class CredentialsCheck {
  #pausedUntil = -Infinity;

  /** A check delays the next attempt, so a client that can still return within the leave grace makes none without a reason. */
  connectionLost({ isForToken }: { isForToken: boolean }): void {
    this.#pausedUntil = isForToken ? -Infinity : performance.now() + PAUSE_MS;
  }

  /** Resolves with the error to report for a failed attempt. Returns undefined if no check is due. */
  start(hub: HubConnection, cause: Error, phase: AbortSignal): Promise<Error> | undefined {
    const request = failedSockets.get(hub);
    failedSockets.delete(hub);

    // A socket with a connection ID has passed the negotiation.
    const isDue = request && !/[?&]id=/.test(request.url) && !phase.aborted && performance.now() >= this.#pausedUntil;
    return isDue ? this.#check(request, cause, phase) : undefined;
  }

  async #check(request: SocketRequest, cause: Error, phase: AbortSignal): Promise<Error> {
    const call = new AbortController();
    const status = await withDeadline(TIMEOUT_MS, phase, statusOf(request, call.signal)).catch(() => undefined);
    call.abort();
    if (status === 401) {
      return new RefusedError(REJECTED, { cause, code: "Unauthenticated" });
    }

    // Spares a busy server.
    this.#pausedUntil = performance.now() + PAUSE_MS;
    return cause;
  }
}

async function statusOf({ url, headers }: SocketRequest, signal: AbortSignal): Promise<number> {
  const target = url.replace(/^ws/, "http");
  const send = (added?: Record<string, string>): Promise<Response> =>
    fetch(target, { method: "HEAD", headers: { ...added, ...headers }, credentials: "include", redirect: "manual", signal });

  // Many applications read the token from the URL only for WebSocket requests. A CORS policy may reject the header, though.
  const token = /[?&]access_token=([^&#]+)/.exec(url)?.[1];
  return (await (token ? send({ Authorization: `Bearer ${decodeURIComponent(token)}` }).catch(() => send()) : send())).status;
}
