import type { Membership } from "./confirmed-topic.js";
import type { DesiredTopic } from "./desired-topic.js";
import type { HeldSends } from "./held-sends.js";
import type { Reconciler } from "./reconciler.js";

/** A topic's presence on the old connection during a move: a switch to another node, in which both connections are open for a while. */
export class PreviousPresence {
  membership: Membership | undefined;
  isLeaving = false;
  readonly #name: string;
  readonly #reconciler: Reconciler;

  constructor(name: string, reconciler: Reconciler) {
    this.#name = name;
    this.#reconciler = reconciler;
  }

  /** A presence that ends during a move may never reach the new connection, so the old one sends its last messages and leaves. */
  leaveIfUnwanted(desired: DesiredTopic, sends: HeldSends): void {
    const previous = this.#reconciler.previousSession;
    if (previous && desired.isObsolete(this.membership)) {
      this.membership = undefined;
      this.isLeaving = true;
      sends.sendThrough(previous);
      desired.requests.forEach(request => request.markGap());
      void previous.invoke("Leave", this.#name).catch(() => {}).then(() => this.#reconciler.run(() => (this.isLeaving = false)));
    }
  }
}
