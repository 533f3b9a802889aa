import type { HubConnection } from "@microsoft/signalr";
import { ConnectionLostError } from "../common/connection-lost-error.js";
import { withDeadline } from "../common/deadline.js";
import type { Log } from "../common/log.js";
import { type Notice, RefusedError } from "../common/refused-error.js";
import { type ClientIdentity, hasSignedUrl } from "./client-identity.js";
import { CredentialsCheck, isUnauthorized } from "./credentials-check.js";
import { retryDelay } from "./retry-delay.js";
import { asError, isOpen, probe, Session } from "./session.js";
import { hasPendingCalls } from "./signalr-internals.js";
import { SilenceWatch } from "./silence-watch.js";

// The backoff resets after a connection has lasted this long, so a server that closes every connection causes no tight loop. With a longer
// time, a quick rolling restart would keep clients away for longer than the leave grace.
const STABLE_AFTER_MS = 1000;

// A busy server can take seconds to reject a connection.
const REJECTION_MS_MAX = 15_000;

// A requested check is quicker than `SilenceWatch`. It gets more time if it may have to wait behind earlier calls.
const CHECK_TIMEOUT_MS = 4000;
const BUSY_CHECK_TIMEOUT_MS = 10_000;
const STOP_TIMEOUT_MS = 2000;

// A page that was hidden for this long may have been suspended, so its connection is checked even if that could cancel a slow call.
const SLEEP_MIN_MS = 30_000;
const PAGE_EVENTS = ["pagehide", "pageshow", "visibilitychange", "online"];

/** The server's events on one SignalR connection. */
export interface HubEvents {
  /** Handles an event while the connection is the current one. */
  on(name: string, handler: (...args: any[]) => void): void;

  /** Handles an event after the client has moved from this connection to the next. */
  onPrevious(name: string, handler: (...args: any[]) => void): void;
}

export interface ConnectionObserver {
  /** Called before the first connection attempt, and for each attempt to move. */
  hubCreated(events: HubEvents): void;
  askedToMove(): void;
  sessionStarted(session: Session): void;
  sessionEnded(): void;

  /** Whether the client is waiting for a list or a view, which can be one large message. */
  isDownloading(): boolean;

  /** The server is closing the connection for a newer login. Reconnecting would end that login in turn. */
  replaced(error: RefusedError): void;

  /**
   * The connection was lost, or an attempt failed.
   * @param isForToken Whether the connection was closed to replace its token.
   */
  failed(error: Error | undefined, isForToken: boolean): void;
}

// Keeps a SignalR connection (a "hub") open from `start` to `stop`. A session lasts from one connect to the next disconnect, and a login
// from `start` through all reconnects. A stopping node asks the client to move: to connect to another node before this connection closes.
// `Mover` does that with `openNext`, `switchTo` and `closeOther`. `#identity` adds the client ID and attempt number to each hub's URL.
export class Connection {
  /** Undefined while disconnected. */
  session: Session | undefined;
  isStarted = false;
  readonly #observer: ConnectionObserver;
  readonly #identity: ClientIdentity;
  readonly #log: Log;
  readonly #askedToMove = new WeakSet<HubConnection>();
  readonly #credentialsCheck = new CredentialsCheck();
  #hub: HubConnection | undefined;

  // The open connection that reported our "place": this login's position among the user's logins, of which a server may close the oldest.
  #loginHub: HubConnection | undefined;

  // The second connection of a move: first the next one, and then the previous one.
  #otherHub: HubConnection | undefined;
  #buildHub: (() => Promise<HubConnection>) | undefined;
  #phase = new AbortController();
  #stopping: Promise<void> | undefined;

  // Why the current connection is closing: the server's notice, a failure that this client detected, or a new token.
  #closing: { notice?: Notice; cause?: Error; isForToken?: boolean } = {};

  // Explains failures after a sign-out until a connection lasts, because an application's hub accepts the request and then closes.
  #signedOut: Notice | undefined;

  // Skips the delay before the next connection attempt, if there is one.
  #endWait: () => void = () => {};
  #attempt = 0;

  // A page in the back/forward cache must not reconnect, or a user who has left would be listed.
  #isPageLeft = false;

  // Uses Date.now(), because performance.now() pauses while most devices sleep.
  #hiddenAt = Infinity;

  constructor(identity: ClientIdentity, log: Log, observer: ConnectionObserver) {
    this.#identity = identity;
    this.#log = log;
    this.#observer = observer;
  }

  /** Whether the current node is stopping and has asked the client to move, and the client can open a second connection. */
  get isAskedToMove(): boolean {
    return this.session !== undefined && this.#buildHub !== undefined && this.#askedToMove.has(this.session.hub);
  }

  /** Aborted when the current session, or the current series of connection attempts, ends. */
  get phase(): AbortSignal {
    return this.#phase.signal;
  }

  /** Sets the SignalR connection, or a function that builds it at the first attempt. */
  use(hub: HubConnection | (() => Promise<HubConnection>)): void {
    if (typeof hub === "function") {
      this.#buildHub = hub;
      return;
    }

    this.#hub = hub;
    this.#handleEventsOf(hub);
  }

  /** Opens a second connection, and waits until its hub responds to calls. The current session is not affected. */
  async openNext(): Promise<HubConnection> {
    const { phase } = this;
    const hub = await this.#buildHub!();
    try {
      if (!phase.aborted) {
        this.#handleEventsOf((this.#otherHub = hub));
        await this.#open(hub);
      }

      if (phase.aborted || !(await this.#responds(hub, BUSY_CHECK_TIMEOUT_MS))) {
        throw new Error("The new connection was closed, or did not respond.");
      }

      return hub;
    } catch (error) {
      this.closeOther();
      throw error;
    }
  }

  /** Starts a session on the result of `openNext`. The previous connection stays open until `closeOther` is called. */
  switchTo(next: HubConnection): Session {
    const previous = this.#hub;
    [this.#hub, this.#otherHub] = [next, undefined];
    const session = this.#beginSession(next);
    this.#otherHub = previous;
    return session;
  }

  /** Closes the connection of a move that is not the current one. */
  closeOther(): void {
    this.#otherHub?.stop().catch(() => {});
    this.#otherHub = undefined;
  }

  start(): void {
    this.#identity.beginLogin();
    this.isStarted = true;
    this.#signedOut = undefined;
    this.#isPageLeft = false;
    PAGE_EVENTS.forEach(event => globalThis.addEventListener?.(event, this.#pageChanged));
    void this.#connect(this.phase);
  }

  stop(): Promise<void> {
    this.isStarted = false;
    PAGE_EVENTS.forEach(event => globalThis.removeEventListener?.(event, this.#pageChanged));
    this.#stopping ??= withDeadline(STOP_TIMEOUT_MS, undefined, Promise.resolve(this.#hub?.stop()))
      .finally(() => (this.#stopping = undefined));
    this.#endPhase();
    return this.#stopping;
  }

  /** Skips the backoff or, if connected, checks that the server still responds. */
  connectNow(): void {
    this.#skipBackoff();
    const { session } = this;
    if (session) {
      const timeout = !session.isIdle || this.#mayRunApplicationCall ? BUSY_CHECK_TIMEOUT_MS : CHECK_TIMEOUT_MS;
      void this.#responds(session.hub, timeout).then(isAlive => isAlive || session.ended.aborted || this.drop());
    }
  }

  /** Replaces the connection, so that the server authenticates the client again. */
  reconnectForToken(): void {
    this.#closing.isForToken = true;
    this.drop();
  }

  /** Calls a hub method once. Rejects with a `ConnectionLostError` or a `RefusedError`. */
  invoke<T>(method: string, ...args: unknown[]): Promise<T> {
    return this.session?.invoke(method, ...args) ?? Promise.reject(new ConnectionLostError("The client is not connected."));
  }

  /** Ends the session now. Unless it was replaced, the client reconnects when SignalR reports that the connection has closed. */
  drop(cause?: Error): void {
    if (cause instanceof RefusedError && cause.code === "Replaced") {
      this.#observer.replaced(cause);
      return;
    }

    this.#endPhase();
    if (this.#hub && isOpen(this.#hub)) {
      Object.assign(this.#closing, { cause });
      void this.#hub.stop();
    }
  }

  #handleEventsOf(hub: HubConnection): void {
    const ifCurrent = (handler: (...args: any[]) => void) => (...args: unknown[]) => void (hub === this.#hub && handler(...args));
    const events: HubEvents = {
      on: (name, handler) => hub.on(name, ifCurrent(handler)),
      onPrevious: (name, handler) => hub.on(name, (...args) => void (hub === this.#otherHub && handler(...args))),
    };
    events.on("presence_closing", (notice: Notice) => {
      this.#closing = { notice, isForToken: notice.code === "TokenExpired" };
      if (notice.code === "Replaced" && this.isStarted && !this.#stopping) {
        this.drop(RefusedError.fromNotice(notice));
      }
    });
    hub.on("presence_login", (place: string) => {
      if (!this.#stopping) {
        [this.#identity.place, this.#loginHub] = [place, hub];
      }
    });
    hub.on("presence_move", () => {
      this.#askedToMove.add(hub);
      this.#observer.askedToMove();
    });
    hub.onreconnecting(error => {
      if (this.isStarted) {
        this.#identity.addTo(hub, { canMove: false });
      }

      this.#lost(error, { isClosed: false });
    });
    hub.onreconnected(() => this.#connected(hub));
    hub.onclose(ifCurrent(error => {
      this.#identity.removeFrom(hub);
      this.#lost(error, { isClosed: true });
    }));
    this.#observer.hubCreated(events);
  }

  #open(hub: HubConnection): Promise<void> {
    this.#askedToMove.delete(hub);
    this.#identity.addTo(hub, { canMove: this.#buildHub !== undefined });
    return hub.start();
  }

  #responds(hub: HubConnection, timeoutMs: number): Promise<boolean | undefined> {
    return withDeadline(timeoutMs, this.phase, probe(hub));
  }

  /** Disconnects on leaving the page. Reconnects or checks when it or the network is back. An arrow function, so it can be removed. */
  readonly #pageChanged = ({ type }: Event): void => {
    if (type === "pagehide") {
      this.#isPageLeft = true;
      void this.#hub?.stop();
    } else if (type === "pageshow") {
      this.#isPageLeft = false;
      this.#skipBackoff();
    } else if (type === "visibilitychange" && document.visibilityState !== "visible") {
      this.#hiddenAt = Date.now();
    } else if (type === "online" || Date.now() - this.#hiddenAt > SLEEP_MIN_MS || !this.#mayRunApplicationCall) {
      this.connectNow();
    } else {
      this.#skipBackoff();
    }
  };

  #skipBackoff(): void {
    this.#attempt = 0;
    this.#endWait();
  }

  /** Whether a call of the application may be running on a hub that it shares with us. Our check would wait behind that call. */
  get #mayRunApplicationCall(): boolean {
    return this.session?.isShared === true && hasPendingCalls(this.session.hub);
  }

  #connected(hub: HubConnection, { wasOpen = false } = {}): void {
    // The connection may have failed again before this continuation ran.
    if (isOpen(hub)) {
      // The URL could not carry the client ID: the application has opened the hub, or a new parameter would break the URL's signature.
      if (wasOpen || hasSignedUrl(hub)) {
        hub.invoke("IdentifyPresenceClient", this.#identity.nextAttempt()).catch(() => {});
      }

      this.#beginSession(hub);
    }
  }

  #beginSession(hub: HubConnection): Session {
    this.#endPhase();
    this.#closing = {};
    const session = (this.session = new Session(hub, this.#buildHub === undefined, this.phase, cause => this.drop(cause)));
    new SilenceWatch(session, { isDownloading: () => this.#observer.isDownloading(), drop: cause => this.drop(cause) }).start();

    // A server that does not limit logins reports no place. Forget the old one, or the client could later replace itself.
    session.onJoined = () => (this.#identity.place = hub === this.#loginHub ? this.#identity.place : undefined);

    // Without this, the server closes the connection instead of sending a notice, from which the client recovers too.
    session.invoke("EnablePresenceNotices").then(() => (session.isStandardHub = true), () => {});

    // Without this, a slow topic delays the others.
    session.invoke("EnableConcurrentPresenceCalls").catch(() => {});
    this.#observer.sessionStarted(session);
    return session;
  }

  /** @param isClosed Whether SignalR has stopped reconnecting by itself. */
  #lost(reported: Error | undefined, { isClosed }: { isClosed: boolean }): void {
    const { notice, isForToken = false } = this.#closing;
    const cause = reported ?? this.#closing.cause;
    this.#closing = {};
    this.#loginHub = undefined;
    if (this.#stopping) {
      return;
    }

    const phase = this.#endPhase();
    if (!this.isStarted || phase.aborted) {
      return;
    }

    if (notice) {
      this.#signedOut = notice.code === "Unauthenticated" ? notice : undefined;
    }

    this.#credentialsCheck.connectionLost({ isForToken });
    if (isClosed) {
      void this.#connectLater(phase, isForToken && this.#attempt === 0 ? 0 : Math.random());
    }

    if (!this.#isPageLeft) {
      const error = notice ? new RefusedError(cause?.message ?? notice.reason, { cause, code: notice.code }) : this.#explain(cause);
      this.#observer.failed(error, isForToken);
    }
  }

  #explain(cause: Error | undefined): Error | undefined {
    const reason = this.#signedOut?.reason ?? (cause && isUnauthorized(cause) ? cause.message : undefined);
    return reason === undefined ? cause : new RefusedError(reason, { cause, code: "Unauthenticated" });
  }

  /** Returns the signal of the next phase, which is already aborted if a listener has stopped the client. */
  #endPhase(): AbortSignal {
    const { session } = this;
    this.session = undefined;
    this.#phase.abort();
    this.closeOther();
    const { signal } = (this.#phase = new AbortController());
    if (session) {
      const lasted = performance.now() - session.startedAt;
      if (lasted > (session.hasAcceptedCall ? STABLE_AFTER_MS : REJECTION_MS_MAX)) {
        this.#signedOut = undefined;
      }

      if (lasted > STABLE_AFTER_MS) {
        this.#attempt = 0;
      }

      this.#observer.sessionEnded();
    }

    return signal;
  }

  /** @param jitter The fraction of the backoff to wait for. */
  async #connectLater(phase: AbortSignal, jitter: number): Promise<void> {
    do {
      const delay = this.#isPageLeft ? Infinity : retryDelay(this.#attempt++, jitter);
      await withDeadline(delay, phase, new Promise<void>(resolve => (this.#endWait = resolve)));
    } while (this.#isPageLeft && !phase.aborted);

    // The wait may have been ended from `onDisconnected`. Let SignalR finish cleaning up the old connection first.
    await undefined;
    await this.#connect(phase);
  }

  async #connect(phase: AbortSignal): Promise<void> {
    try {
      if (this.#stopping) {
        await this.#stopping;
      }

      const hub = this.#hub ?? (await this.#buildHub!());
      if (phase.aborted) {
        return;
      }

      if (!this.#hub) {
        this.use(hub);
      }

      // Await even if the application has started the hub, so that `onConnected` can be set after `start`.
      const wasOpen = isOpen(hub);
      await (wasOpen ? undefined : this.#open(hub));
      if (!phase.aborted) {
        this.#connected(hub, { wasOpen });
      }
    } catch (error) {
      if (!this.#hub) {
        this.#log.errorOnce(asError(error));
      }

      const check = this.#hub && !this.#isPageLeft && this.#credentialsCheck.start(this.#hub, asError(error), phase);
      const cause = check ? await check : asError(error);
      if (!phase.aborted && !this.#isPageLeft) {
        this.#observer.failed(this.#explain(cause), false);
      }

      // The wait begins after the callback, or a callback that always calls `connectNow` would cause a tight loop.
      if (!phase.aborted) {
        void this.#connectLater(phase, Math.random());
      }
    }
  }
}
