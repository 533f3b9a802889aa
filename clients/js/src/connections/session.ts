import type { HubConnection, HubConnectionState } from "@microsoft/signalr";
import { ConnectionLostError } from "../common/connection-lost-error.js";
import { byteLength } from "../common/names.js";
import { RefusedError } from "../common/refused-error.js";
import { wellFormedJson } from "../common/well-formed.js";

// SignalR closes the connection if a message exceeds 32 KiB with its envelope, and a retry would close the next one too.
const CALL_BYTES_MAX = 32_000;

// Longer than the server waits for its authorizer, so that a check that hangs fails only its own topic.
const REPLY_TIMEOUT_MS = 35_000;

// No hub has this method. SignalR rejects it as soon as none of the earlier calls is waiting for its turn.
const PROBE_METHOD = "presence.probe";

/** Resolves with true when the server has responded, or with false when the connection has failed. It has no timeout. */
export const probe = (hub: HubConnection): Promise<boolean> =>
  hub.invoke(PROBE_METHOD).then(() => true, error => RefusedError.isAnswer(error, PROBE_METHOD));

// SignalR rejects with strings too.
export const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)));

export const isOpen = (hub: HubConnection): boolean => hub.state === ("Connected" as HubConnectionState);

/** One established connection. Work that holds a session cannot continue on the next connection by accident. */
export class Session {
  readonly startedAt = performance.now();

  /** Aborted when the connection ends. */
  readonly ended: AbortSignal;

  /** Whether the hub has accepted `EnablePresenceNotices`. Hubs that only offer some of our methods do not. */
  isStandardHub = false;
  /** Whether any call has succeeded. If none has, a connection that ends early may have been rejected by the server. */
  hasAcceptedCall = false;
  readonly hub: HubConnection;

  /** Whether the application can use the connection for its own calls. */
  readonly isShared: boolean;

  /** Called when the last pending call has its reply. */
  onIdle = (): void => {};

  /** Called when the server has accepted a join. */
  onJoined = (): void => {};
  readonly #drop: (cause: Error) => void;

  // The reject functions of the calls that have no reply yet, oldest first.
  readonly #pending = new Set<(error: Error) => void>();
  #replyTimer: ReturnType<typeof setTimeout> | undefined;

  /** @param drop Ends the connection because it has failed, or a newer login has replaced it. */
  constructor(hub: HubConnection, isShared: boolean, ended: AbortSignal, drop: (cause: Error) => void) {
    this.hub = hub;
    this.isShared = isShared;
    this.ended = ended;
    this.#drop = drop;
    ended.addEventListener("abort", () => {
      clearTimeout(this.#replyTimer);

      // Replies that have already arrived settle their calls first.
      queueMicrotask(() => this.#pending.forEach(reject => reject(new Error("The connection has ended."))));
    });
  }

  get pendingCalls(): number {
    return this.#pending.size;
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** Calls a hub method. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the session has ended. */
  async invoke<T>(method: string, ...args: unknown[]): Promise<T> {
    const originalJson = JSON.stringify(args);
    const json = wellFormedJson(originalJson);
    const bytes = byteLength(json);
    if (bytes > CALL_BYTES_MAX) {
      throw new RefusedError(`The call has ${bytes} bytes. Allowed: at most ${CALL_BYTES_MAX}.`, { code: "TooLarge" });
    }

    if (this.ended.aborted) {
      throw new ConnectionLostError("The client is not connected.");
    }

    try {
      const result = await this.#send<T>(method, json === originalJson ? args : (JSON.parse(json) as unknown[]));
      this.hasAcceptedCall = true;
      return result;
    } catch (error) {
      if (!this.ended.aborted) {
        const refusal = RefusedError.from(error);
        if (isOpen(this.hub) && RefusedError.isAnswer(error, method) && refusal.code !== "Superseded") {
          if (refusal.code === "Replaced") {
            this.#drop(refusal);
          }

          throw refusal;
        }

        // Not a refusal of this call, so reconnect. In the order above: the socket is closing, the error is not the server's reply, or
        // the server knows a later connection of this client.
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

      void this.hub.invoke<T>(method, ...args).then(resolve, reject).then(() => {
        const [oldest] = this.#pending;
        this.#pending.delete(reject);
        if (oldest === reject) {
          this.#restartReplyTimer();
        }

        if (this.isIdle) {
          this.onIdle();
        }
      });
    });
  }

  /** Times only the oldest call, because others may wait for it. Its outcome is unknown after a timeout, so the session ends. */
  #restartReplyTimer(): void {
    clearTimeout(this.#replyTimer);
    const [oldest] = this.#pending;
    const afterHalf = (action: () => void) => {
      if (oldest && this.#pending.has(oldest) && !this.ended.aborted) {
        this.#replyTimer = setTimeout(action, REPLY_TIMEOUT_MS / 2);
      }
    };
    const message = `The server did not respond to a call within ${REPLY_TIMEOUT_MS / 1000} seconds.`;
    const resume = () => afterHalf(() => this.#drop(new Error(message)));

    // The probe pauses the timeout while our call waits behind one of the application, which a reconnect would cancel.
    afterHalf(this.isShared ? () => void probe(this.hub).then(resume) : resume);
  }
}
