import type { SharedConnection } from "./shared-connection.js";
import type { ElementState } from "./types.js";

// The server's default leave grace, during which the other users still see this one too.
const HOLD_MS = 3000;

/** Decides whether an element keeps its drawing while it reconnects, so that the page around it does not move. */
export class DrawingHold {
  readonly #expired: () => void;
  #drawn: { connection: SharedConnection; subject: string } | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(expired: () => void) {
    this.#expired = expired;
  }

  /**
   * Records the element's state, and returns whether the previous drawing stays.
   * @param connection Changes with the page's user.
   * @param subject Changes with the topic or the user that the element shows.
   */
  update(state: ElementState, connection: SharedConnection | undefined, subject: string): boolean {
    const isReconnecting = state === "disconnected" || (state === "loading" && this.#timer !== undefined);
    const isSame = subject === this.#drawn?.subject && connection === this.#drawn.connection;
    if (isReconnecting && isSame && connection?.client.status !== "stopped") {
      this.#timer ??= setTimeout(() => {
        this.#drawn = undefined;
        this.#expired();
      }, HOLD_MS);
      return true;
    }

    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#drawn = state === "active" && connection ? { connection, subject } : undefined;
    return false;
  }
}
