import { onDeadline } from "../common/deadline.js";
import type { Connection } from "../connections/connection.js";
import type { TokenRenewal } from "../connections/token-renewal.js";
import type { Reconciler } from "./reconciler.js";

// Enough for the token callback and for one connection attempt.
const WAIT_MAX_MS = 30_000;

/** Makes `renewToken` wait until the connection with the new token is usable, or the attempt to open one has failed. */
export class RenewalWait {
  readonly #connection: Connection;
  readonly #reconciler: Reconciler;
  readonly #tokens: TokenRenewal;
  readonly #waiting = new Set<() => void>();
  #disconnects = 0;

  constructor(connection: Connection, reconciler: Reconciler, tokens: TokenRenewal) {
    this.#connection = connection;
    this.#reconciler = reconciler;
    this.#tokens = tokens;
    reconciler.afterRun.add(() => this.check());
  }

  async renew(): Promise<void> {
    const { session } = this.#connection;
    this.#disconnects = 0;
    await this.#tokens.renew({ includingCookie: true });

    // Permissions can change while the token stays the same.
    this.#reconciler.retryAll();
    if (!session || session.ended.aborted) {
      await new Promise<void>(resolve => {
        const finish = () => {
          cancel();
          this.#waiting.delete(finish);
          resolve();
        };
        const cancel = onDeadline(WAIT_MAX_MS, undefined, finish);
        this.#waiting.add(finish);
        this.check();
      });
    }
  }

  disconnected(): void {
    this.#disconnects++;
    this.check();
  }

  check(): void {
    if (this.#waiting.size > 0 && this.#isOver) {
      this.#waiting.forEach(finish => finish());
    }
  }

  get #isOver(): boolean {
    const { isStarted, session } = this.#connection;

    // The first disconnect can be the end of the connection, or of the attempt, that has the previous token.
    return !isStarted || (session ? !this.#tokens.isRenewing && this.#reconciler.isRestored : this.#disconnects > 1);
  }
}
