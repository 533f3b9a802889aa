import { Listeners } from "./common/listeners.js";
import type { Log } from "./common/log.js";
import { isValidName, NAME_BYTES_MAX, RESERVED_KEY, splitNames } from "./common/names.js";
import { RefusedError } from "./common/refused-error.js";
import type { SubscriptionStatus } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
import type { Connection } from "./connections/connection.js";
import { KeySubscription } from "./subscriptions/key-subscription.js";
import type { Reconciler } from "./subscriptions/reconciler.js";

/** The events of `FriendsList.addListener`. */
export interface FriendsEvents {
  change: (key: string, isOnline: boolean) => void;
  error: (error: RefusedError) => void;
  status: (status: SubscriptionStatus, error: RefusedError | undefined) => void;
}

/** Tracks which of a list of keys are online, in any topic. The list is subscribed again after each reconnect. */
export class FriendsList extends Unproxied {
  /** @internal */
  readonly subscription: KeySubscription;
  readonly #connection: Connection;
  readonly #log: Log;
  readonly #listeners: Listeners<FriendsEvents>;
  readonly #addedKeys = new Set<string>();

  // Kept apart, so that the application, its React hooks and its elements cannot remove each other's keys.
  readonly #keysByStore = new Map<object, { keys: readonly string[]; isOptional: boolean }>();

  /** @internal */
  constructor(connection: Connection, reconciler: Reconciler, log: Log) {
    super();
    this.#log = log;
    this.#listeners = new Listeners<FriendsEvents>(this, log, ["change", "error", "status"]);
    this.#connection = connection;
    this.subscription = new KeySubscription(reconciler, {
      changed: (key, isOnline) => this.#listeners.emit("change", key, isOnline),
      failed: error => this.#report(error, "status"),
      statusChanged: () => this.#listeners.emit("status", this.status, this.error),
    });
  }

  /** The keys that are online. It keeps its last value while the client is disconnected. */
  get online(): ReadonlySet<string> {
    return this.subscription.online;
  }

  /** Whether the server is reporting on every key. It is `idle` while the list is empty. */
  get status(): SubscriptionStatus {
    return this.subscription.status;
  }

  /** Why the status is `retrying` or `failed`. */
  get error(): RefusedError | undefined {
    return this.subscription.error;
  }

  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener<TEvent extends keyof FriendsEvents>(event: TEvent, listener: FriendsEvents[TEvent]): () => void {
    return this.#listeners.add(event, listener);
  }

  /** Sets the callback for a key that comes online or goes offline. `online` is already up to date when it runs. */
  onChange(callback: (key: string, isOnline: boolean) => void): void {
    this.#listeners.set("change", callback);
  }

  /**
   * Sets the callback for when the server rejects keys or the whole list, or ends its subscription. The affected keys appear offline, and
   * the client retries with backoff.
   */
  onError(callback: (error: RefusedError) => void): void {
    this.#listeners.set("error", callback);
  }

  /** Adds keys and returns immediately; `onChange` reports those that are online. An invalid key is skipped and reported to `onError`. */
  add(...keys: string[]): void {
    this.#validKeys(keys).forEach(key => this.#addedKeys.add(key));
    this.#keysChanged();
  }

  /** Removes keys from the list and from `online`, without calling `onChange`. */
  remove(...keys: string[]): void {
    keys.forEach(key => this.#addedKeys.delete(key));
    this.#keysChanged();
  }

  /**
   * Returns when each key was last in any topic, by this computer's clock: now if it is online, undefined if the server does not know. The
   * keys do not have to be on the list. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the client is disconnected.
   */
  async lastSeen(...keys: string[]): Promise<Map<string, Date | undefined>> {
    const times = new Map<string, Date | undefined>();
    for (const part of splitNames(keys)) {
      const seconds = await this.#connection.invoke<Record<string, number | null>>("SecondsSinceSeen", part);
      const now = Date.now();
      Object.entries(seconds).forEach(([key, ago]) => times.set(key, ago === null ? undefined : new Date(now - ago * 1000)));
    }

    return times;
  }

  /** @internal */
  setHookKeys(keys: readonly string[], store: object = this, isOptional = false): void {
    if (keys.length > 0) {
      this.#keysByStore.set(store, { keys: this.#validKeys(keys), isOptional });
    } else {
      this.#keysByStore.delete(store);
    }

    this.#keysChanged();
  }

  /** @param others The other events that report this error. */
  #report(error: RefusedError, ...others: (keyof FriendsEvents)[]): void {
    this.#log.failure("The friends list", error, { isObserved: this.#listeners.observes("error", ...others) });
    this.#listeners.emit("error", error);
  }

  #keysChanged(): void {
    const stores = [...this.#keysByStore.values()];
    this.subscription.retries.forEach(retry => (retry.isOptional = this.#addedKeys.size === 0 && stores.every(store => store.isOptional)));
    this.subscription.setKeys(new Set([...this.#addedKeys, ...stores.flatMap(store => store.keys)]));
  }

  /** The server would reject the whole list for one invalid key, without naming it. */
  #validKeys(keys: readonly string[]): string[] {
    return keys.filter(key => {
      if (isValidName("key", key) && key !== RESERVED_KEY) {
        return true;
      }

      // Reported later, so that `onError` can still be set.
      const expectation = `Expected a well-formed string of 1 to ${NAME_BYTES_MAX.key} bytes other than ${RESERVED_KEY}.`;
      const reason = `Invalid key "${String(key)}" (${typeof key}). ${expectation}`;
      queueMicrotask(() => this.#report(new RefusedError(reason, { code: "InvalidRequest" })));
      return false;
    });
  }
}
