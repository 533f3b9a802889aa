import type { RefusedError } from "../common/refused-error.js";
import type { FriendsList } from "../friends-list.js";
import type { Reconciler, Step, Subscription } from "../subscriptions/reconciler.js";
import { Retry } from "../subscriptions/retry.js";

// Keeps the last-seen times of offline friends up to date for one store, with one query for all the keys that lack one. The client's
// sync loop, `Reconciler`, calls `nextStep` for the next server call, `reset` on a disconnect, and `publish` to report to the application.
export class LastSeenTimes implements Subscription {
  readonly retries: readonly Retry[];
  error: RefusedError | undefined;
  readonly #friends: FriendsList;
  readonly #reconciler: Reconciler;
  readonly #notify: () => void;
  readonly #retry: Retry;

  // `isConfirmed`: no query is needed. An outdated entry is replaced by a new object, so a reply that was in flight then has no effect.
  #entries = new Map<string, { time?: Date | undefined; isConfirmed?: boolean }>();

  constructor(friends: FriendsList, reconciler: Reconciler, notify: () => void) {
    this.#friends = friends;
    this.#reconciler = reconciler;
    this.#notify = notify;
    this.#retry = new Retry(reconciler);
    this.retries = [this.#retry];
    friends.addListener("change", key => this.#entries.has(key) && this.#entries.set(key, {}));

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
    this.#entries.forEach(({ time }, key) => this.#entries.set(key, { time }));
  }

  /** Servers before 0.5 send no event when they hide or reveal an offline key. */
  accessMayHaveChanged(): void {
    this.reset();
  }

  nextStep(): Step | undefined {
    const keys = this.#missingKeys;
    const run = async () => {
      const entries = new Map(this.#entries);
      const times = await this.#friends.lastSeen(...keys);
      keys.forEach(key => Object.assign(entries.get(key)!, { time: times.get(key), isConfirmed: true }));
      this.#notify();
    };
    const isDue = keys.length > 0 && this.#retry.isDue && this.#friends.subscription.hasState;
    return isDue ? { kind: "change", run, rejected: error => this.#retry.revoked(error) } : undefined;
  }

  /** Also drops the times of keys that the server now rejects, except while disconnected or resubscribing on another node. */
  publish(): void {
    if (this.#missingKeys.length === 0) {
      this.#retry.clear();
    }

    const hasRejections = this.#reconciler.session && !this.#reconciler.isRestoring && this.#friends.error;
    const denied = hasRejections ? [...this.#entries.keys()].filter(key => this.get(key) && !this.#friends.subscription.serves(key)) : [];
    denied.forEach(key => this.#entries.set(key, {}));
    if (denied.length > 0 || this.error !== this.#retry.error) {
      this.error = this.#retry.error;
      this.#notify();
    }
  }

  /** Omits keys that the server does not let this client watch, because one of them would fail the whole query. */
  get #missingKeys(): string[] {
    const { online, subscription } = this.#friends;
    return [...this.#entries.keys()].filter(key => !this.#entries.get(key)!.isConfirmed && !online.has(key) && subscription.serves(key));
  }
}
