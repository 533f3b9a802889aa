import type { HubConnection, HubConnectionState } from "@microsoft/signalr";
import { ConnectionLostError } from "./connection-lost-error.js";
import { RefusedError } from "./refused-error.js";

// SignalR closes the connection if a message exceeds 32 KiB with its envelope, and a retry would close the next one too.
const CALL_BYTES_MAX = 32_000;
const REPLY_TIMEOUT_MS = 30_000;

export const byteLength = (text: string): number => new TextEncoder().encode(text).length;

// SignalR rejects with strings too.
export const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)));

export const isOpen = (hub: HubConnection): boolean => hub.state === ("Connected" as HubConnectionState);

/** One established connection. Work that holds a session cannot continue on the next connection by accident. */
export class Session {
  readonly startedAt = performance.now();

  /** Aborted when the connection ends. */
  readonly ended: AbortSignal;

  /** Whether the hub has accepted `EnablePresenceNotices`. Servers before 0.3 and hubs that only offer some of our methods do not. */
  isStandardHub = false;
  readonly #hub: HubConnection;
  readonly #drop: (cause: Error) => void;

  // The reject functions of the calls that have no reply yet, oldest first.
  readonly #pending = new Set<(error: Error) => void>();
  #replyTimer: ReturnType<typeof setTimeout> | undefined;

  /** @param drop Ends the connection because it has failed, or a newer login has replaced it. */
  constructor(hub: HubConnection, ended: AbortSignal, drop: (cause: Error) => void) {
    this.#hub = hub;
    this.ended = ended;
    this.#drop = drop;
    ended.addEventListener("abort", () => {
      clearTimeout(this.#replyTimer);

      // Replies that have already arrived settle their calls first.
      queueMicrotask(() => this.#pending.forEach(reject => reject(new Error("The connection has ended."))));
    });
  }

  /** Calls a hub method. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the session has ended. */
  async invoke<T>(method: string, ...args: unknown[]): Promise<T> {
    const bytes = byteLength(JSON.stringify(args));
    if (bytes > CALL_BYTES_MAX) {
      throw new RefusedError(`The call has ${bytes} bytes. Allowed: at most ${CALL_BYTES_MAX}.`, { code: "TooLarge" });
    }

    if (this.ended.aborted) {
      throw new ConnectionLostError("The client is not connected.");
    }

    try {
      return await this.#send<T>(method, args);
    } catch (error) {
      if (!this.ended.aborted) {
        if (isOpen(this.#hub) && RefusedError.isAnswer(error, method) && !RefusedError.isOfNode(error)) {
          const refusal = RefusedError.from(error);
          if (refusal.code === "Replaced") {
            this.#drop(refusal);
          }

          throw refusal;
        }

        // The socket is closing, a request failed, or the node is stopping.
        this.#drop(asError(error));
      }

      throw new ConnectionLostError("The connection was lost before the server responded.", { cause: error });
    }
  }

  #send<T>(method: string, args: unknown[]): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#pending.add(reject).size === 1) {
        this.#restartReplyTimer();
      }

      void this.#hub.invoke<T>(method, ...args).then(resolve, reject).then(() => {
        const [oldest] = this.#pending;
        this.#pending.delete(reject);
        if (oldest === reject) {
          this.#restartReplyTimer();
        }
      });
    });
  }

  /** Times only the oldest call, because the server runs calls in order. Its outcome is unknown after a timeout, so the session ends. */
  #restartReplyTimer(): void {
    clearTimeout(this.#replyTimer);
    if (this.#pending.size > 0 && !this.ended.aborted) {
      const message = `The server did not respond to a call within ${REPLY_TIMEOUT_MS / 1000} seconds.`;
      this.#replyTimer = setTimeout(() => this.#drop(new Error(message)), REPLY_TIMEOUT_MS);
    }
  }
}
