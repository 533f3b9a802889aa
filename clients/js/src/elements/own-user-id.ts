import type { Log } from "../common/log.js";
import type { PresenceUser } from "../common/types.js";
import { policyOf } from "../connections/error-policy.js";
import type { Reconciler, Step, Subscription } from "../subscriptions/reconciler.js";
import { Retry } from "../subscriptions/retry.js";
import type { Topic } from "../subscriptions/topic.js";

/** Asks the server which user is signed in, once for each connection, because a script cannot read that from a cookie. */
export class OwnUserId implements Subscription {
  readonly retries: readonly [Retry];

  /** Undefined until the first reply; null for an anonymous user. */
  value: string | null | undefined;
  readonly #log: Log;
  readonly #notify: () => void;
  #isConfirmed = false;
  #refsByJoin = new WeakMap<object, string | undefined>();

  constructor(reconciler: Reconciler, log: Log, notify: () => void) {
    this.retries = [new Retry(reconciler)];
    this.#log = log;
    this.#notify = notify;
    reconciler.run(() => reconciler.subscriptions.add(this));
  }

  /** If the application's hub or its filter has rejected the call, finds the user by the ref of their own presence. */
  recognize(topic: Topic, users: readonly PresenceUser[]): void {
    const join = topic.requests.find(request => request.isPresent && topic.serves(request));
    if (this.value !== null || !join) {
      return;
    }

    if (!this.#refsByJoin.has(join)) {
      this.#refsByJoin.set(join, undefined);
      join.whenAccepted().then(ref => this.#refsByJoin.set(join, ref) && this.#notify(), () => {}); // The join's status has the error.
      topic.put(join);
    }

    this.value = users.find(user => user.metas.some(meta => meta.phx_ref === this.#refsByJoin.get(join)))?.key ?? null;
  }

  nextStep(): Step | undefined {
    const [retry] = this.retries;
    const step: Step = {
      kind: "change",
      run: async session => this.#confirm(await session.invoke<string | null>("GetPresenceUserId")),
      rejected: error => {
        // The elements then rely on `recognize`.
        this.#log.failure("Looking up the current user (set the user attribute to avoid that)", error, { isObserved: false });
        this.#confirm(this.value);
        if (policyOf(error) === "temporary") {
          this.#isConfirmed = false;
          retry.revoked(error);
        }
      },
    };
    return !this.#isConfirmed && retry.isDue ? step : undefined;
  }

  reset(): void {
    this.#refsByJoin = new WeakMap();
    this.#isConfirmed = false;
  }

  publish(): void {
    if (this.#isConfirmed) {
      this.retries[0].clear();
    }
  }

  #confirm(id: string | null | undefined): void {
    this.value = id ?? null;
    this.#isConfirmed = true;
    this.#notify();
  }
}
