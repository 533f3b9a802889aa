const BURST_MS = 20;
const WAIT_MAX_MS = 1000;

/** Limits repeated work to a share of the time, so that it runs at once in a small page, and less often in a large one. */
export class TimeBudget {
  readonly #share: number;
  #resumesAt = 0;

  constructor(share: number) {
    this.#share = share;
  }

  get isAvailable(): boolean {
    return performance.now() >= this.#resumesAt;
  }

  spend<T>(work: () => T): T {
    const start = performance.now();
    const result = work();

    // Capped, because the browser can have been paused during the work.
    const resumesAt = Math.max(this.#resumesAt, start - BURST_MS) + (performance.now() - start) / this.#share;
    this.#resumesAt = Math.min(resumesAt, start + WAIT_MAX_MS);
    return result;
  }
}
