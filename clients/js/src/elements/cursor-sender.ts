const INTERVAL_MS = 50;

/** Messages are not stored, so a resting position is repeated for users who have missed it. */
export const REPEAT_MS = 5000;

// Each message renews a sliding cookie, so an unattended tab must stop repeating.
const IDLE_MS = 60_000;

/** In fractions of the element's width and height. Sending null instead hides the cursor. */
export interface Position {
  x: number;
  y: number;
}

/** Sends the latest position. It waits for each reply, so that positions never queue up. */
export class CursorSender {
  readonly #send: (position: Position | null) => Promise<void>;
  #position: Position | null = null;
  #movedAt = 0;
  #isDue = false;
  #isSending = false;
  #repeatTimer: ReturnType<typeof setTimeout> | undefined;

  /** @param send Must not reject. */
  constructor(send: (position: Position | null) => Promise<void>) {
    this.#send = send;
  }

  moveTo(position: Position | null): void {
    if (position?.x !== this.#position?.x || position?.y !== this.#position?.y) {
      this.#position = position;
      this.#movedAt = performance.now();
      void this.#flush();
    }
  }

  /** Does not wait for the previous reply or the interval, because a page that is being left runs no further task. */
  hideNow(): void {
    this.#position = null;
    void this.#send(null);
  }

  readonly repeat = (): void => {
    if (this.#position && performance.now() - this.#movedAt < IDLE_MS) {
      void this.#flush();
    }
  };

  async #flush(): Promise<void> {
    this.#isDue = true;
    while (this.#isDue && !this.#isSending) {
      [this.#isDue, this.#isSending] = [false, true];
      clearTimeout(this.#repeatTimer);
      this.#repeatTimer = setTimeout(this.repeat, REPEAT_MS);
      await Promise.all([this.#send(this.#position), new Promise(resolve => setTimeout(resolve, INTERVAL_MS))]);
      this.#isSending = false;
    }
  }
}
