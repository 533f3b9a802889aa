import type { HubConnection } from "@microsoft/signalr";
import { Listeners } from "./common/listeners.js";
import { Log } from "./common/log.js";
import { describeUnknown } from "./common/options.js";
import type {
  AbortableTokenCallback, AnyMeta, ClientOptions, ConnectionStatus, CountsOptions, PageRange, TokenCallback,
} from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
import { ClientIdentity } from "./connections/client-identity.js";
import { Connection } from "./connections/connection.js";
import type { Session } from "./connections/session.js";
import { buildHub } from "./connections/signalr.js";
import { interceptWaits } from "./connections/signalr-internals.js";
import { TokenRenewal } from "./connections/token-renewal.js";
import { Mover } from "./subscriptions/mover.js";
import { Reconciler } from "./subscriptions/reconciler.js";
import { Topics } from "./subscriptions/topics.js";
import { ViewRouter } from "./subscriptions/view-router.js";
import { FriendsList } from "./friends-list.js";
import { CountsView, KeysView, PageView } from "./views.js";

// Enough for the token callback and for one connection attempt.
const RENEWAL_WAIT_MAX_MS = 30_000;

/** The events of `PresenceClient.addListener`. */
export interface ClientEvents {
  connected: () => void;
  disconnected: (error: Error | undefined) => void;
  status: (status: ConnectionStatus, error: Error | undefined) => void;
}

/**
 * Maintains a connection to a presence hub. If the connection fails, the client reconnects until you call `stop`, and rejoins every topic
 * with its latest meta. It stops by itself only if a newer login replaces it; `error` then has the code `Replaced`.
 */
export class PresenceClient extends Unproxied {
  readonly #listeners: Listeners<ClientEvents>;
  readonly #connection: Connection; // Connects and reconnects. Its `session` is the open connection, if there is one.
  readonly #tokens: TokenRenewal;
  readonly #log: Log;
  readonly #mover: Mover; // Moves the client to a second connection when its server node is shutting down and asks for that.
  #hasConnected = false;
  #failuresSinceRenewal = 0;
  #status: ConnectionStatus = "stopped";
  #error: Error | undefined;

  /** Not named `log`, which a subclass may use. @internal */
  readonly internalLog: Log;

  /** Makes the hub calls that bring the server in line with what the application has joined and watched. @internal */
  readonly reconciler: Reconciler;

  /** Routes the server's events to the topics that the application uses. @internal */
  readonly topics: Topics;

  /** Routes the server's events to the live queries (views) of the `watch` methods. @internal */
  readonly viewRouter: ViewRouter = new ViewRouter();

  /** Tracks which of a list of keys are online, in any topic. */
  readonly friends: FriendsList;

  /** Creates a client that has not been started. See `connect` for the parameters. */
  constructor(url: string | URL, getToken?: TokenCallback | AbortableTokenCallback, options?: ClientOptions);

  /** @param hub A SignalR connection, started or not. You can also use it for your own calls. It does not need `withAutomaticReconnect`. */
  constructor(hub: HubConnection, options?: ClientOptions);

  constructor(target: string | URL | HubConnection, second?: AbortableTokenCallback | ClientOptions, third?: ClientOptions) {
    super();
    if (!target) {
      throw new TypeError(`Invalid hub '${target}'. Expected a URL such as /hubs/presence, or a SignalR HubConnection.`);
    }

    const isUrl = typeof target === "string" || target instanceof URL;
    const [getToken, options] = !isUrl && typeof second === "object" ? [undefined, second] : [second, third];
    if (getToken !== undefined && (!isUrl || typeof getToken !== "function")) {
      throw new TypeError(
        isUrl ? `Invalid getToken (${typeof getToken}). Expected a function that returns the token.`
        : "getToken cannot be combined with a HubConnection. Set the connection's accessTokenFactory instead.",
      );
    }

    const { logger, clientId, passTokenSignal = false, ...others } = options ?? {};
    const unknown = describeUnknown(others, "logger, clientId or passTokenSignal");
    if (unknown) {
      throw new TypeError(unknown);
    }

    this.#log = this.internalLog = new Log(logger);
    this.#listeners = new Listeners<ClientEvents>(this, this.#log, ["connected", "disconnected", "status"]);
    this.#connection = new Connection(new ClientIdentity(clientId), this.#log, {
      hubCreated: events => [this.topics, this.viewRouter, this.friends.subscription].forEach(each => each.handleEventsOf(events)),
      askedToMove: () => void this.#mover.moveIfAsked(),
      sessionStarted: session => this.#sessionStarted(session),
      sessionEnded: () => this.#sessionEnded(),
      isDownloading: () => this.reconciler.isDownloading,
      replaced: error => this.#replaced(error),
      failed: (error, isForToken) => this.#failed(error, isForToken),
    });
    this.#tokens = new TokenRenewal(this.#connection, passTokenSignal, {
      renewed: () => this.reconciler.retryAll(),
      attempted: error => {
        this.#log.failure("The token renewal", error, { isObserved: this.#listeners.observes("status") });
        this.#publish(error);
        this.reconciler.checkWaiters();
      },
    });
    this.reconciler = new Reconciler(this.#connection, this.#tokens);
    this.topics = new Topics(this.#connection, this.reconciler);
    this.friends = new FriendsList(this.#connection, this.reconciler, this.#log);
    this.#mover = new Mover(this.#connection, this.reconciler, this.topics, this.#tokens, this.#log);
    const getPhase = () => this.#connection.phase; // Aborted when the current session, or series of connection attempts, ends.
    if (isUrl) {
      this.#connection.use(() => buildHub(String(target), this.#log, getPhase, getToken && this.#tokens.wrap(getToken)));
    } else {
      this.#connection.use(target);
      interceptWaits(target, this.#log, getPhase, callback => this.#tokens.wrap(callback)); // Makes token and socket waits abortable.
    }
  }

  /**
   * Creates a client and starts it. You can join topics immediately. It uses WebSockets, and needs no sticky sessions.
   * @param url The URL of the hub, such as `https://example.com/hubs/presence`. In a browser, it can be relative.
   * @param getToken Returns a user token or API key. It is called for each connection, and before the token expires.
   */
  static connect(url: string | URL, getToken?: TokenCallback | AbortableTokenCallback, options?: ClientOptions): PresenceClient {
    const client = new PresenceClient(url, getToken, options);
    client.start();
    return client;
  }

  get status(): ConnectionStatus {
    return this.#status;
  }

  /** Why the client is not connected or, while it is, why the last token renewal failed. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener<TEvent extends keyof ClientEvents>(event: TEvent, listener: ClientEvents[TEvent]): () => void {
    return this.#listeners.add(event, listener);
  }

  /** Sets the callback for each successful connection. Topics are still being rejoined when it is called. */
  onConnected(callback: () => void): void {
    this.#listeners.set("connected", callback);
  }

  /**
   * Sets the callback for a lost connection and for each failed connection attempt. It is not called for `stop`. If the server closed the
   * connection for a reason such as an expired token or a ban, the error is a `RefusedError` with a `code`. HTTP 401 has the code
   * `Unauthenticated`.
   */
  onDisconnected(callback: (error: Error | undefined) => void): void {
    this.#listeners.set("disconnected", callback);
  }

  /** Watches chosen users of a topic, such as friends, with their metas. Returns immediately; the view's status reports errors. */
  watchKeys<TMeta extends object = AnyMeta>(topic: string, keys: readonly string[]): KeysView<TMeta> {
    return new KeysView(this, topic, keys);
  }

  /** Watches a range of a topic's users, in the server's order. Returns immediately; the view's status reports errors. */
  watchPage<TMeta extends object = AnyMeta>(topic: string, range: PageRange): PageView<TMeta> {
    return new PageView(this, topic, range);
  }

  /** Watches the sizes of several topics. Returns immediately; the view's status reports errors. */
  watchCounts<TMeta extends object = AnyMeta>(topics: readonly string[], options: CountsOptions = {}): CountsView<TMeta> {
    return new CountsView(this, topics, options);
  }

  /** Starts connecting, and retries with backoff until it succeeds or you call `stop`. Failures are reported to `onDisconnected`. */
  start(): void {
    if (this.#connection.isStarted) {
      throw new Error("The client was started before. Call stop() first.");
    }

    this.#hasConnected = false;
    this.#connection.start();
    this.#publish(undefined);
  }

  /**
   * Closes the connection and ends every `Presence`; `start` does not rejoin them. Presences stay listed until the leave grace ends; call
   * `leave` first to remove one immediately.
   */
  stop(): Promise<void> {
    return this.#stop(undefined);
  }

  /**
   * Reconnects immediately and resets the backoff. If the client is connected, checks that the server still responds. The client calls this
   * itself when the browser comes back online, or the page becomes visible.
   */
  connectNow(): void {
    this.#connection.connectNow();
  }

  /**
   * Gets a new token now, for example because the user's permissions have changed, and retries rejected subscriptions. Rejects if the
   * token callback fails, or the server rejects the token on the open connection.
   *
   * If that connection cannot accept a token, the client reconnects, and the promise resolves when the topics have been rejoined. It also
   * resolves if the client stops, or if reconnecting fails or takes more than 30 seconds. `status` and `error` report that.
   */
  async renewToken(): Promise<void> {
    const { session } = this.#connection;
    this.#failuresSinceRenewal = 0;
    await this.#tokens.renew({ includingCookie: true }); // A client without a token reconnects, to send its current cookie.

    // Permissions can change while the token stays the same.
    this.reconciler.retryAll();
    if (!session || session.ended.aborted) {
      await this.reconciler.until(() => this.#isRenewalOver, RENEWAL_WAIT_MAX_MS);
    }
  }

  /** Calls the token callback, and uses its token if that is a new one. The status reports a failure. @internal */
  checkForNewToken(): void {
    this.#tokens.renew({ includingCookie: false }).catch(() => {});
  }

  /** Waits for a second failure, because the first can be the end of the connection, or of the attempt, with the previous token. */
  get #isRenewalOver(): boolean {
    const { isStarted, session } = this.#connection;
    return !isStarted || (session ? !this.#tokens.isRenewing && this.reconciler.isRestored : this.#failuresSinceRenewal > 1);
  }

  #stop(error: Error | undefined): Promise<void> {
    return new Promise(resolve =>
      this.reconciler.run(() => {
        // Sends the leaves that the caller has not awaited.
        this.reconciler.start("remove");
        this.#tokens.discardUnused(); // The user may change before the next start.
        resolve(this.#connection.stop());
        this.topics.stop(error ?? new Error("The client was stopped."));
        this.#publish(error);
      }),
    );
  }

  #replaced(error: Error): void {
    this.#stop(error).catch(this.#log.error);
    this.#log.failure("The connection", error, { isObserved: this.#listeners.observes("status", "disconnected") });
    this.#listeners.emit("disconnected", error);
  }

  /** Emits no "connected" if a listener has just ended the session, or if the client is only moving to another node. */
  #sessionStarted(session: Session): void {
    this.#hasConnected = true;
    this.#tokens.sessionStarted(session);
    this.reconciler.run();
    this.#publish(undefined);
    if (!session.ended.aborted && !this.reconciler.isRestoring) {
      this.#log.debug("Connected.");
      void this.#mover.moveIfAsked();
      this.#listeners.emit("connected");
    }
  }

  #sessionEnded(): void {
    this.#tokens.sessionEnded();
    this.reconciler.sessionEnded();
  }

  #failed(error: Error | undefined, isForToken: boolean): void {
    if (!isForToken) {
      this.#tokens.discardPrefetched(); // A token saved for the next connection is kept only if this one closed to replace its token.
    }

    this.#log.failure("The connection", error, { isObserved: isForToken || this.#listeners.observes("status", "disconnected") });
    this.#publish(error);
    this.#failuresSinceRenewal++;
    this.reconciler.checkWaiters();
    this.#listeners.emit("disconnected", error);
  }

  #publish(error: Error | undefined): void {
    const { isStarted, session } = this.#connection;
    const status = session ? "connected" : !isStarted ? "stopped" : this.#hasConnected ? "reconnecting" : "connecting";
    if (status !== this.#status || error !== this.#error) {
      this.#status = status;
      this.#error = error;
      this.#listeners.emit("status", status, error);
    }
  }
}
