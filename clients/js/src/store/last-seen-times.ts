import type { RefusedError } from "../common/refused-error.js";
import type { FriendsList } from "../friends-list.js";
import type { Reconciler, Step, Subscription } from "../subscriptions/reconciler.js";
import { Retry } from "../subscriptions/retry.js";

interface Entry {
  time?: Date | undefined;

  /** The server has answered for this key, so no query is needed. */
  isConfirmed?: boolean;
}

// Keeps the last-seen times of offline friends up to date for one store, with one query for all the keys that lack one. The client's
// sync loop, `Reconciler`, calls `nextStep` for the next server call, `reset` on a disconnect, and `publish` to report to the application.
export class LastSeenTimes implements Subscription {
  readonly retries: readonly Retry[];
  error: RefusedError | undefined;
  readonly #friends: FriendsList;
  readonly #reconciler: Reconciler;
  readonly #notify: () => void;
  readonly #retry: Retry;

  #entries = new Map<string, Entry>();

  constructor(friends: FriendsList, reconciler: Reconciler, notify: () => void) {
    this.#friends = friends;
    this.#reconciler = reconciler;
    this.#notify = notify;
    this.#retry = new Retry(reconciler);
    this.retries = [this.#retry];
    friends.addListener("change", key => this.#entries.has(key) && this.#invalidate(key));

    // The server resends the whole friends list when it hides or reveals an offline key, which then loses or regains its time.
    const resetOtherStores = friends.subscription.onState;
    friends.subscription.onState = () => {
      resetOtherStores();
      this.reset();
    };
    reconciler.subscriptions.add(this);
  }

  get(key: string): Date | undefined {
    return this.#entries.get(key)?.time;
  }

  /** @param keys Keys that are also on the friends list. */
  setKeys(keys: readonly string[]): void {
    if (keys.some(key => !this.#entries.has(key))) {
      this.#retry.restart();
    }

    this.#entries = new Map(keys.map(key => [key, this.#entries.get(key) ?? {}]));
  }

  reset(): void {
    this.#entries.forEach(({ time }, key) => this.#invalidate(key, time));
  }

  nextStep(): Step | undefined {
    const keys = this.#missingKeys;
    const isDue = keys.length > 0 && this.#retry.isDue && this.#friends.subscription.hasState;
    return isDue ? { kind: "change", run: () => this.#query(keys), rejected: error => this.#retry.revoked(error) } : undefined;
  }

  /** Also drops the times of keys that the server now rejects. */
  publish(): void {
    if (this.#missingKeys.length === 0) {
      this.#retry.clear();
    }

    const denied = this.#deniedKeys;
    denied.forEach(key => this.#invalidate(key));
    if (denied.length > 0 || this.error !== this.#retry.error) {
      this.error = this.#retry.error;
      this.#notify();
    }
  }

  /** Makes the key need a new query, and shows `time` until then. The entry is replaced, so that a query in flight cannot confirm it. */
  #invalidate(key: string, time?: Date): void {
    this.#entries.set(key, { time });
  }

  async #query(keys: string[]): Promise<void> {
    // The reply goes into the entries as they are now. It has no effect on a key that is invalidated or removed before it arrives.
    const entriesAtStart = new Map(this.#entries);
    const times = await this.#friends.lastSeen(...keys);
    keys.forEach(key => Object.assign(entriesAtStart.get(key)!, { time: times.get(key), isConfirmed: true }));
    this.#notify();
  }

  /** The keys that have a time, but that the server no longer lets this client watch. */
  get #deniedKeys(): string[] {
    // While the client is disconnected or resubscribing on another node, a key can be unserved without having been rejected.
    const isSettled = this.#reconciler.session && !this.#reconciler.isRestoring;
    const { error, subscription } = this.#friends;
    return isSettled && error ? [...this.#entries.keys()].filter(key => this.get(key) && !subscription.serves(key)) : [];
  }

  /** Omits keys that the server does not let this client watch, because one of them would fail the whole query. */
  get #missingKeys(): string[] {
    const { online, subscription } = this.#friends;
    return [...this.#entries.keys()].filter(key => !this.#entries.get(key)!.isConfirmed && !online.has(key) && subscription.serves(key));
  }
}
