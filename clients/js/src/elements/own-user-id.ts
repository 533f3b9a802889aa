import type { Log } from "../common/log.js";
import { policyOf } from "../connections/error-policy.js";
import type { Reconciler, Step, Subscription } from "../subscriptions/reconciler.js";
import { Retry } from "../subscriptions/retry.js";

/** Asks the server which user is signed in, once for each connection, because a script cannot read that from a cookie. */
export class OwnUserId implements Subscription {
  readonly retries: readonly [Retry];

  /** Undefined until the first reply; null for an anonymous user. */
  value: string | null | undefined;
  readonly #log: Log;
  readonly #notify: () => void;
  #isConfirmed = false;

  constructor(reconciler: Reconciler, log: Log, notify: () => void) {
    this.retries = [new Retry(reconciler)];
    this.#log = log;
    this.#notify = notify;
    reconciler.run(() => reconciler.subscriptions.add(this));
  }

  nextStep(): Step | undefined {
    const [retry] = this.retries;
    const step: Step = {
      kind: "change",
      run: async session => this.#confirm(await session.invoke<string | null>("GetPresenceUserId")),
      rejected: error => {
        // The elements work without the ID, for example on a server before 0.10.
        this.#log.failure("Looking up the current user (set the user attribute to avoid that)", error, { isObserved: false });
        this.#confirm(this.value);
        if (policyOf(error) === "temporary") {
          this.reset();
          retry.revoked(error);
        }
      },
    };
    return !this.#isConfirmed && retry.isDue ? step : undefined;
  }

  reset(): void {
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
