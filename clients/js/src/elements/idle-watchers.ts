import { watchIdle } from "../store/idle.js";

// Long enough that a glance at another tab sends no update.
const HIDDEN_MS = 10_000;

/** Watches the user's input for each `idle-after` of a page. A swap or a reconnect is no input, so neither restarts the time. */
export class IdleWatchers {
  readonly #changed: () => void;
  readonly #stops = new Map<number, () => void>();
  readonly #isIdle = new Map<number, boolean>();

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** The first call for a time starts watching. */
  isIdleAfter(seconds: number): boolean {
    const report = (isIdle: boolean) => {
      this.#isIdle.set(seconds, isIdle);
      this.#changed();
    };
    if (!this.#stops.has(seconds)) {
      this.#stops.set(seconds, watchIdle(seconds * 1000, report, HIDDEN_MS));
    }

    return this.#isIdle.get(seconds)!;
  }

  keepOnly(used: readonly (number | undefined)[]): void {
    for (const [seconds, stop] of this.#stops) {
      if (!used.includes(seconds)) {
        stop();
        this.#stops.delete(seconds);
        this.#isIdle.delete(seconds);
      }
    }
  }
}
