import { probe, type Session } from "./session.js";
import { countPendingCalls } from "./signalr-internals.js";
import { countReceived } from "./socket-traffic.js";

const TICK_MS = 1000;

// The seconds of silence before the probe, and then until the connection is given up. Counting starts up to a second after a message.
const PROBE_AFTER_SECONDS = 7;
const REPLY_SECONDS = 7;

// SignalR reads no probe while a call waits behind a slow one, but it keeps pinging. This wait outlasts its interval of 15 seconds.
const BUSY_REPLY_SECONDS = 10;
const DEFAULT_PING_SECONDS = 15;

export interface SilenceObserver {
  /** Whether the client is waiting for a list or a view, which can be one large message. */
  isDownloading(): boolean;
  drop(cause: Error): void;
}

/**
 * Ends a session whose server has gone silent, which SignalR notices only after 30 seconds. The .NET client has the same rules.
 *
 * It counts ticks instead of reading a clock. However long the client is suspended or throttled, that counts as one second, so the
 * messages that have arrived meanwhile are handled before it gives up.
 */
export class SilenceWatch {
  readonly #session: Session;
  readonly #observer: SilenceObserver;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #received: number | undefined;
  #silentSeconds = 0;

  // The value of #silentSeconds that ends the session. Undefined until the probe is sent.
  #limit: number | undefined;

  constructor(session: Session, observer: SilenceObserver) {
    this.#session = session;
    this.#observer = observer;
  }

  /** Does nothing unless the client sees the connection's WebSocket. Without the server's pings, a busy hub would look silent. */
  start(): void {
    const { hub, ended } = this.#session;
    if (countReceived(hub) !== undefined) {
      ended.addEventListener("abort", () => clearTimeout(this.#timer));
      this.#timer = setTimeout(() => this.#tick(), TICK_MS);
    }
  }

  #tick(): void {
    this.#timer = setTimeout(() => this.#tick(), TICK_MS);
    const received = countReceived(this.#session.hub);

    // Without an open socket, SignalR is resuming a stateful connection, and reports the outcome itself.
    if (received === undefined || received !== this.#received) {
      this.#received = received;
      this.#silentSeconds = 0;
      this.#limit = undefined;
      return;
    }

    this.#silentSeconds++;
    if (this.#limit === undefined) {
      this.#probeIfDue();
    } else if (this.#silentSeconds >= this.#limit) {
      this.#observer.drop(new Error(`The server did not respond for ${this.#silentSeconds} seconds.`));
    }
  }

  #probeIfDue(): void {
    if (this.#silentSeconds < this.#probeAfterSeconds) {
      return;
    }

    // A large message is invisible until it is complete, and a reconnect would cancel the application's call. SignalR's timeout applies.
    if (this.#observer.isDownloading() || this.#hasApplicationCall) {
      return;
    }

    // The application may also have sent calls that expect no reply, which the client cannot see.
    const { hub, isShared, isIdle } = this.#session;
    const mayBeBusy = isShared || !isIdle;
    this.#limit = this.#silentSeconds + (mayBeBusy ? BUSY_REPLY_SECONDS : REPLY_SECONDS);
    void probe(hub);
  }

  /** SignalR requires a timeout of twice the server's ping interval, so a longer timeout means that the pings may be further apart. */
  get #probeAfterSeconds(): number {
    const pingSeconds = this.#session.hub.serverTimeoutInMilliseconds / 1000 / 2;
    return PROBE_AFTER_SECONDS + Math.max(0, pingSeconds - DEFAULT_PING_SECONDS);
  }

  get #hasApplicationCall(): boolean {
    const { hub, isShared, pendingCalls } = this.#session;
    return isShared && countPendingCalls(hub) > pendingCalls;
  }
}
