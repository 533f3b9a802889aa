import type { Session } from "../connections/session.js";
import type { Reconciler } from "./reconciler.js";

/** Sends a message through the session, or else through the current connection. */
export type Send = (session?: Session) => void;

/** A topic's messages that wait for a join, because by default only members may send, or for a move, which could reorder them. */
export class HeldSends {
  readonly #reconciler: Reconciler;
  readonly #sends: Send[] = [];

  constructor(reconciler: Reconciler) {
    this.#reconciler = reconciler;
  }

  get isEmpty(): boolean {
    return this.#sends.length === 0;
  }

  add(send: Send): void {
    this.#sends.push(send);
  }

  /** Sends the messages unless they must still wait. Without a connection, they fail. */
  release(isEntering: boolean): void {
    const { session, moveStage } = this.#reconciler;
    if (!session || (!moveStage && !isEntering)) {
      this.sendThrough(undefined);
    }
  }

  sendThrough(session: Session | undefined): void {
    this.#sends.splice(0).forEach(send => send(session));
  }
}
