import { splitNames } from "../common/names.js";
import { type Notice, RefusedError } from "../common/refused-error.js";
import type { SubscriptionStatus } from "../common/types.js";
import type { HubEvents } from "../connections/connection.js";
import { isAboutCredentials, policyOf } from "../connections/error-policy.js";
import type { Session } from "../connections/session.js";
import type { Reconciler, Step, Subscription } from "./reconciler.js";
import { Retry, statusAfter } from "./retry.js";

export interface KeyObserver {
  changed(key: string, isOnline: boolean): void;
  failed(error: RefusedError): void;
  statusChanged(): void;
}

/** What the server has on the current connection. */
class Confirmed {
  keys: ReadonlySet<string> = new Set();

  /** The version of the desired keys that the server has accepted; undefined if no list was sent. */
  version: number | undefined;
  hasState = false;

  /** The keys that the server does not let this client watch, least recently tried first. */
  rejected = new Map<string, RefusedError>();

  /** Whether the hub lacks `WatchPresenceKeys`, or rejects it because the application overrides `SubscribeKeys`. */
  usesSubscribeKeys = false;
}

/**
 * Keeps the server watching a set of keys (user IDs) for the friends list, and tracks which are online. The server sends a state (all
 * online keys), then diffs. The reconciler runs `nextStep` to send the desired keys, `publish` to update the status, and `reset` when the
 * connection ends. The status stays active while the client moves to another node (`keepActive`).
 */
export class KeySubscription implements Subscription {
  readonly online = new Set<string>();
  readonly retries: readonly Retry[];
  status: SubscriptionStatus = "idle";
  error: RefusedError | undefined;

  /** Called when the server has sent the state of all keys. The hooks and elements of other releases set it too. */
  onState = (): void => {};
  readonly #reconciler: Reconciler;
  readonly #observer: KeyObserver;
  readonly #retry: Retry;
  #keys: ReadonlySet<string> = new Set();

  // Versions are compared instead of keys, because a key that was removed and added again needs a new state.
  #version = 0;
  #activeVersion: number | undefined;
  #confirmed = new Confirmed();

  constructor(reconciler: Reconciler, observer: KeyObserver) {
    this.#reconciler = reconciler;
    this.#observer = observer;
    this.#retry = new Retry(reconciler);
    this.retries = [this.#retry];
    reconciler.subscriptions.add(this);
  }

  get hasState(): boolean {
    return this.#confirmed.hasState;
  }

  /** Whether the server is reporting this key's changes. */
  serves(key: string): boolean {
    return this.#confirmed.keys.has(key) && !this.#confirmed.rejected.has(key);
  }

  setKeys(keys: ReadonlySet<string>): void {
    if (keys.size !== this.#keys.size || [...keys].some(key => !this.#keys.has(key))) {
      this.#keys = keys;
      this.#version++;
      this.online.forEach(key => keys.has(key) || this.online.delete(key));
      this.#reconciler.run(() => (keys.size > 0 ? this.#retry.restart() : this.#retry.clear()));
    }
  }

  handleEventsOf(hub: HubEvents): void {
    const on = <T>(event: string, handle: (payload: T) => void) =>
      hub.on(event, (payload: T) => this.#reconciler.session && this.#reconciler.run(() => handle(payload)));
    on<string[]>("keys_state", online => {
      const state = new Set(online);
      this.#confirmed.hasState = true;
      this.onState();
      this.#apply(online, [...this.online].filter(key => !state.has(key)));
    });
    on<{ online: string[]; offline: string[] }>("keys_diff", ({ online, offline }) => this.#apply(online, offline));
    on<Record<string, Notice>>("presence_keys_rejected", notices => {
      this.#confirmed.rejected = new Map(Object.entries(notices).map(([key, notice]) => [key, RefusedError.fromNotice(notice)]));
      if (!this.#reconciler.isBusy(this)) { // Otherwise the call in flight handles them once it succeeds.
        this.#handleRejectedKeys();
      }
    });
    hub.on("presence_ended", (topic: string | null, notice: Notice) => {
      if (topic === null && this.#reconciler.session) { // A null topic means the watched keys.
        this.#reconciler.run(() => this.#ended(RefusedError.fromNotice(notice)));
      }
    });
  }

  reset(): void {
    this.#confirmed = new Confirmed();
  }

  nextStep(): Step | undefined {
    if (!this.#retry.isDue || (this.#isCurrent && !this.#retry.error)) {
      return undefined;
    }

    const version = this.#version;
    return {
      kind: "change",
      run: session => this.#send(session),
      rejected: error => {
        if (version === this.#version) {
          this.#retry.rejected(error);
        }

        this.#clearUnserved();
        this.#report(error);
      },
    };
  }

  publish(): void {
    const { error } = this.#retry;
    const isActive =
      (this.#isCurrent && this.#confirmed.hasState) || (this.#activeVersion === this.#version && this.#reconciler.keepActive());
    this.#activeVersion = isActive && !error ? this.#version : undefined;
    const status = error ? statusAfter(error) : this.#keys.size === 0 ? "idle" : isActive ? "active" : "pending";
    if (status !== this.status || error !== this.error) {
      this.status = status;
      this.error = error;
      this.#observer.statusChanged();
    }
  }

  get #isCurrent(): boolean {
    const { version } = this.#confirmed;
    return version === undefined ? this.#keys.size === 0 : version === this.#version;
  }

  async #send(session: Session): Promise<void> {
    const [confirmed, keys, version] = [this.#confirmed, this.#keys, this.#version];
    if (!confirmed.usesSubscribeKeys) {
      await this.#sendInParts(session, confirmed, keys);
    }

    if (confirmed.usesSubscribeKeys) { // Not an else: `#sendInParts` may have just found that out.
      await this.#sendWhole(session, confirmed, keys);
    }

    Object.assign(confirmed, { keys, version });
    if (!session.ended.aborted) {
      this.#handleRejectedKeys();
    }
  }

  async #sendInParts(session: Session, confirmed: Confirmed, keys: ReadonlySet<string>): Promise<void> {
    const rejectedBefore = confirmed.rejected;
    let offset = 0;
    try {
      for (const part of splitNames(keys)) {
        await session.invoke("WatchPresenceKeys", part, offset, keys.size);
        offset += part.length;
      }
    } catch (error) {
      RefusedError.rethrowUnless(error, ({ code }) => code === "InvalidRequest");
      confirmed.usesSubscribeKeys = true;
    }

    // The server sends no event if it accepts every key.
    if (confirmed.rejected === rejectedBefore) {
      confirmed.rejected = new Map();
    }
  }

  /** `SubscribeKeys` rejects the whole list for one key, and only its message can say which. This omits such keys one by one. */
  async #sendWhole(session: Session, { rejected }: Confirmed, desired: ReadonlySet<string>): Promise<void> {
    // Each rejection counts against the rate limit, so only one of the rejected keys is retried.
    rejected.forEach((_, key) => desired.has(key) || rejected.delete(key));
    const [retried] = rejected.keys();
    const keys = new Set([...desired].filter(key => key === retried || !rejected.has(key)));
    for (;;) {
      try {
        await session.invoke("SubscribeKeys", [...keys]);
        keys.forEach(key => rejected.delete(key));
        return;
      } catch (error) {
        const canName = error instanceof RefusedError && (isAboutCredentials(error) || error.code === "ReservedName");
        const named = canName ? error.namedOf(keys) : undefined;
        if (!canName || named === undefined) {
          throw error;
        }

        keys.delete(named);
        rejected.delete(named);
        rejected.set(named, error);
        if (keys.size === 0) {
          throw error;
        }

        this.#observer.failed(error);
      }
    }
  }

  /** Sends the list again after a backoff while any key is rejected, because the authorizer may allow it later. */
  #handleRejectedKeys(): void {
    const { keys, rejected, usesSubscribeKeys } = this.#confirmed;
    const errors = [...rejected.values()];
    const error = errors.find(candidate => policyOf(candidate) !== "final") ?? errors[0];
    if (!error) {
      this.#retry.accepted();
      return;
    }

    if (!this.#isCurrent) { // The keys have changed, so the new list is sent without a backoff.
      return;
    }

    // If some keys are allowed, the credentials are valid. Both calls schedule the retry, but `revoked` asks for no better token.
    if (rejected.size < keys.size) {
      this.#retry.revoked(error);
    } else {
      this.#retry.rejected(error);
    }

    if (!usesSubscribeKeys) { // Otherwise `#sendWhole` has already reported each rejection.
      this.publish();
      new Map(errors.map(each => [each.message, each])).forEach(distinct => this.#observer.failed(distinct));
    }
  }

  #ended(error: RefusedError): void {
    // The new version also invalidates a call in flight, which the server may have run before it ended the subscription.
    this.#version++;
    this.#confirmed.keys = new Set();
    this.#retry.revoked(error);

    // Unless there will be no retry, its result decides who goes offline, so that friends who are still allowed do not flicker.
    if (policyOf(error) === "final") {
      this.#clearUnserved();
    }

    this.#report(error);
  }

  /** Keys that the server is not watching go offline, or they would appear online for ever. */
  #clearUnserved(): void {
    this.#apply([], [...this.online].filter(key => !this.serves(key)));
  }

  #report(error: RefusedError): void {
    this.publish();
    this.#observer.failed(error);
  }

  #apply(online: string[], offline: string[]): void {
    // Ignores late events about keys that were removed.
    const cameOnline = online.filter(key => this.#keys.has(key) && !this.online.has(key));
    const wentOffline = offline.filter(key => this.online.delete(key));
    cameOnline.forEach(key => this.online.add(key));
    cameOnline.forEach(key => this.#observer.changed(key, true));
    wentOffline.forEach(key => this.#observer.changed(key, false));
  }
}
