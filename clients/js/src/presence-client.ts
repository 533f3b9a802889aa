import type { HubConnection, HubConnectionState } from "@microsoft/signalr";
import { ConnectionLostError } from "./connection-lost-error.js";
import { FriendsList } from "./friends-list.js";
import type { Presence } from "./presence.js";
import { RefusedError } from "./refused-error.js";
import { reported } from "./reported.js";
import { retryDelay } from "./retry-delay.js";
import type { Diff, Entries, TopicMessage } from "./types.js";

// For a message of more than 32 KiB, with what is around the arguments, SignalR ends the connection, and the next one would end the same way.
const CALL_BYTES_MAX = 32_000;

// A server that lets nobody stay is no reason to hurry, so who was there for less goes on counting attempts. Not for more, or a deployment that restarts all servers in a
// minute would keep clients away for longer than the server's leave grace.
const STAY_MS = 1000;

// SignalR itself takes half a minute to notice that a connection carries nothing any more. Not less than this, for a server answers after the calls that it was sent before.
const ANSWER_MAX_MS = 10_000;

// A page that was hidden for less has not slept, or not for long.
const SLEEP_MIN_MS = 30_000;

// A new sign-in may not help, and the next connection is another interruption for all rooms. A few of them leave more than a minute for a new token to come.
const SIGN_IN_PAUSE_MIN_MS = 2000;
const SIGN_IN_PAUSE_MAX_MS = 60_000;
const SIGN_IN_PAUSE_GROWTH = 8;

const PAGE_EVENTS = ["pagehide", "pageshow", "visibilitychange", "online"];

// SignalR rejects with strings too.
const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)));

/**
 * Keeps a connection to a presence hub, and the presences on it: when it fails or breaks, connects again until `stop`, and joins again every
 * topic that was joined, with its latest meta.
 */
export class PresenceClient {
  /** Who of some people is online, in whatever topic. */
  readonly friends = new FriendsList(this);
  readonly #hub: HubConnection;

  // By topic: the one that is in it, and whoever joined while that one was leaving.
  readonly #presences = new Map<string, Presence<any>[]>();
  #onConnected: () => void = () => {};
  #onDisconnected: (error: Error | undefined) => void = () => {};
  #isWanted = false;

  // Of the connection there is, or of the attempts to have one. Aborted when that ends.
  #life = new AbortController();
  #isConnected = false;
  #lifeBegan = 0;

  // Why this client has ended the connection itself.
  #fault: Error | undefined;

  // Ends the wait before the next attempt to connect, if there is one.
  #endWait: () => void = () => {};
  #attempt = 0;

  // The browser may keep the page for its Back button, and with it a connection, so that who has gone would be listed.
  #isPageLeft = false;

  // By the clock of the machine: the other one stands still while most machines sleep.
  #hiddenAt = Infinity;
  #signedInAt = -Infinity;
  #signInPause = SIGN_IN_PAUSE_MIN_MS;

  /** @param hub As built by SignalR, started or not; it may serve other calls as well. It needs no automatic reconnect of its own. */
  constructor(hub: HubConnection) {
    this.#hub = hub;
    hub.on("presence_state", (topic: string, state: Entries<any>) => this.#presences.get(topic)?.[0]?.takeState(state));
    hub.on("presence_diff", (topic: string, diff: Diff<any>) => this.#presences.get(topic)?.[0]?.takeDiff(diff));
    hub.on("presence_count", (topic: string, { keys }: { keys: number }) => this.#presences.get(topic)?.[0]?.takeCount(keys));
    hub.on("presence_message", (topic: string, message: TopicMessage) => this.#presences.get(topic)?.[0]?.takeMessage(message));
    hub.on("keys_state", (online: string[]) => this.friends.takeState(online));
    hub.on("keys_diff", (diff: { online: string[]; offline: string[] }) => this.friends.takeDiff(diff));
    hub.onreconnecting(error => this.#lost(error));
    hub.onreconnected(() => this.#connected());
    hub.onclose(error => this.#lost(error ?? this.#fault, { isForGood: true }));
  }

  /** Called whenever there is a connection; what was joined is being joined on it. */
  onConnected(callback: () => void): void {
    this.#onConnected = reported(callback);
  }

  /** Called when a connection has ended otherwise than by `stop`, and for each attempt to connect that failed, with the reason where there is one. */
  onDisconnected(callback: (error: Error | undefined) => void): void {
    this.#onDisconnected = reported(callback);
  }

  /** Begins to connect, and tries until there is a connection or `stop` is called: `onDisconnected` is told why it fails. */
  start(): void {
    if (this.#isWanted) {
      throw new Error("the client was started before");
    }

    this.#isWanted = true;
    this.#isPageLeft = false;
    for (const event of PAGE_EVENTS) {
      globalThis.addEventListener?.(event, this.#pageChanged);
    }

    void this.#connect(this.#life.signal);
  }

  /** Ends the connection and everything joined. The server lists the presences until their leave grace is over; `leave` ends one at once. */
  async stop(): Promise<void> {
    this.#isWanted = false;
    for (const event of PAGE_EVENTS) {
      globalThis.removeEventListener?.(event, this.#pageChanged);
    }

    this.#beginLife(false);
    for (const presence of [...this.#presences.values()].flat()) {
      presence.stop();
    }

    await this.#hub.stop();
  }

  /**
   * For who learns that the network has changed, or that the server can be reached. Makes the next attempt to connect at once, and those after it as if it were the first. If there
   * is a connection, finds out whether it still carries anything, and otherwise makes another. Called by itself when the page is shown after half a minute, or the machine is online again.
   */
  connectNow(): void {
    this.#hurry();
    if (this.#isConnected) {
      void this.#check(this.#life.signal);
    }
  }

  /** Makes another connection, for the server may take this one for a stranger, and SignalR asks for a token only when it connects. Answers false if that was tried a moment ago. @internal */
  trySignIn(): boolean {
    const ago = performance.now() - this.#signedInAt;
    if (ago < this.#signInPause) {
      return false;
    }

    // After two minutes the pause starts again at its minimum.
    this.#signInPause = ago > 2 * SIGN_IN_PAUSE_MAX_MS ? SIGN_IN_PAUSE_MIN_MS : Math.min(SIGN_IN_PAUSE_GROWTH * this.#signInPause, SIGN_IN_PAUSE_MAX_MS);
    this.#signedInAt = performance.now();
    void this.#hub.stop();
    return true;
  }

  /** Tells one connection from another. @internal */
  get life(): AbortSignal {
    return this.#life.signal;
  }

  /** @internal */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  /**
   * The presence is told what happens in its topic: from now on, or from when another one has left. A component that shows a room may be there before the one
   * in whose place it comes is gone. @internal
   */
  claim(presence: Presence<any>): void {
    const others = (this.#presences.get(presence.topic) ?? []).filter(other => other !== presence);
    if (others.some(other => !other.hasLeft)) {
      throw new Error(`another Presence of this client has joined ${presence.topic}`);
    }

    this.#presences.set(presence.topic, [...others, presence]);
  }

  /** @internal */
  isTurnOf(presence: Presence<any>): boolean {
    return this.#presences.get(presence.topic)?.[0] === presence;
  }

  /** @internal */
  release(presence: Presence<any>): void {
    const others = (this.#presences.get(presence.topic) ?? []).filter(other => other !== presence);
    if (others[0]) {
      this.#presences.set(presence.topic, others);
      others[0].connected();
    } else {
      this.#presences.delete(presence.topic);
    }
  }

  /** Rejects with a ConnectionLostError or a RefusedError. @internal */
  async invoke<T>(method: string, ...args: unknown[]): Promise<T> {
    const bytes = new TextEncoder().encode(JSON.stringify(args)).length;
    if (bytes > CALL_BYTES_MAX) {
      throw new RefusedError(`what is sent has ${bytes} bytes, and can have at most ${CALL_BYTES_MAX}`);
    }

    const { signal } = this.#life;
    const wasConnected = this.#isConnected;
    try {
      return await this.#hub.invoke<T>(method, ...args);
    } catch (error) {
      if (signal.aborted || !this.#isHubConnected) {
        throw new ConnectionLostError(wasConnected ? "the connection ended before the server answered" : "there is no connection", { cause: error });
      }

      if (!RefusedError.isAnswer(error, method) || RefusedError.isOfNode(error)) {
        // It was not sent, because the socket is closing, of which SignalR tells later, or a request failed; or the node stops. The next connection makes up for it.
        this.#fault = asError(error);
        void this.#hub.stop();
        throw new ConnectionLostError("the call was not carried out", { cause: error });
      }

      throw RefusedError.from(error);
    }
  }

  /**
   * Answers false if the server refuses: it does not let this client hear messages, or has none yet, and may let it in all the same.
   * @internal
   */
  async askForMessages(method: "ListenToTopic" | "UnlistenToTopic", topic: string): Promise<boolean> {
    try {
      await this.invoke(method, topic);
      return true;
    } catch (error) {
      if (!(error instanceof RefusedError)) {
        throw error;
      }

      return false;
    }
  }

  /** As a bound function, so that it can be removed. */
  readonly #pageChanged = ({ type }: Event): void => {
    if (type === "pagehide") {
      this.#isPageLeft = true;
      void this.#hub.stop();
    } else if (type === "pageshow") {
      this.#isPageLeft = false;
      this.#hurry();
    } else if (type === "visibilitychange" && document.visibilityState !== "visible") {
      this.#hiddenAt = Date.now();
    } else if (type === "online" || Date.now() - this.#hiddenAt > SLEEP_MIN_MS) {
      this.connectNow();
    } else {
      this.#hurry();
    }
  };

  #hurry(): void {
    this.#attempt = 0;
    this.#endWait();
  }

  get #isHubConnected(): boolean {
    return this.#hub.state === ("Connected" as HubConnectionState);
  }

  async #check(ended: AbortSignal): Promise<void> {
    const timer = setTimeout(() => ended.aborted || void this.#hub.stop(), ANSWER_MAX_MS);
    try {
      // Changes nothing, and a refusal is an answer too.
      await this.#hub.invoke("UnlistenToTopic", "");
    } catch {
      // If the connection has ended, SignalR tells that.
    }

    clearTimeout(timer);
  }

  #connected(): void {
    // It may have broken again before whoever started it could go on.
    if (!this.#isHubConnected) {
      return;
    }

    this.#beginLife(true);
    for (const presence of [...this.#presences.values()].flat()) {
      presence.connected();
    }

    this.friends.connected();
    this.#onConnected();
  }

  /** @param isForGood Whether SignalR itself makes no other attempt. */
  #lost(error: Error | undefined, { isForGood = false } = {}): void {
    if (this.#isConnected && performance.now() - this.#lifeBegan > STAY_MS) {
      this.#attempt = 0;
    }

    this.#beginLife(false);
    for (const presence of [...this.#presences.values()].flat()) {
      presence.disconnected();
    }

    if (!this.#isWanted) {
      return;
    }

    if (isForGood) {
      void this.#connectAgain(this.#life.signal);
    }

    if (!this.#isPageLeft) {
      this.#onDisconnected(error);
    }
  }

  #beginLife(isConnected: boolean): void {
    this.friends.disconnected();
    this.#life.abort();
    this.#life = new AbortController();
    this.#isConnected = isConnected;
    this.#fault = undefined;
    this.#lifeBegan = performance.now();
  }

  async #connectAgain(stopped: AbortSignal): Promise<void> {
    do {
      await this.#wait(stopped);
    } while (this.#isPageLeft && !stopped.aborted);

    // Whoever ends the wait in `onDisconnected` is called by SignalR, which then drops what it has for the connection before.
    await undefined;
    if (!stopped.aborted) {
      await this.#connect(stopped);
    }
  }

  async #connect(stopped: AbortSignal): Promise<void> {
    try {
      // The application may have started it. Awaited then too, so that `onConnected` may be set after `start`.
      await (this.#isHubConnected ? undefined : this.#hub.start());
    } catch (error) {
      if (!stopped.aborted) {
        // The wait begins after the callback: one that calls `connectNow` each time would have it try without a pause.
        if (!this.#isPageLeft) {
          this.#onDisconnected(asError(error));
        }

        void this.#connectAgain(stopped);
      }

      return;
    }

    if (!stopped.aborted) {
      this.#connected();
    }
  }

  /** Waits before another attempt. */
  #wait(stopped: AbortSignal): Promise<void> {
    return new Promise(resolve => {
      const end = () => {
        clearTimeout(timer);
        stopped.removeEventListener("abort", end);
        this.#endWait = () => {};
        resolve();
      };
      const timer = this.#isPageLeft ? undefined : setTimeout(end, retryDelay(this.#attempt++, Math.random()));
      stopped.addEventListener("abort", end);
      this.#endWait = end;
    });
  }
}
