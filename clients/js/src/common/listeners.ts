import type { Log } from "./log.js";

type Callback = (...args: any[]) => unknown;

const passiveCallbacks = new WeakSet<Callback>();

/** Marks a callback of this library, which does not show that the application handles errors. */
export function passive<T extends Callback>(callback: T): T {
  passiveCallbacks.add(callback);
  return callback;
}

/** The application's callbacks for an object's events. One that throws or never completes does not affect the others. */
export class Listeners<TEvents extends Record<keyof TEvents, Callback>> {
  readonly #owner: object;
  readonly #log: Log;
  readonly #names: readonly (keyof TEvents)[] | undefined;
  readonly #entries = new Set<{ event: keyof TEvents; callback: Callback }>();
  readonly #unsetters = new Map<keyof TEvents, () => void>();

  /**
   * @param owner The `this` of the callbacks.
   * @param names The valid events. Omit it to allow any.
   */
  constructor(owner: object, log: Log, names?: readonly (keyof TEvents)[]) {
    this.#owner = owner;
    this.#log = log;
    this.#names = names;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** Whether the application listens to any of these events. */
  observes(...events: (keyof TEvents)[]): boolean {
    return [...this.#entries].some(({ event, callback }) => events.includes(event) && !passiveCallbacks.has(callback));
  }

  /** Returns a function that removes the callback. */
  add<TEvent extends keyof TEvents>(event: TEvent, callback: TEvents[TEvent]): () => void {
    if (this.#names && !this.#names.includes(event)) {
      throw new TypeError(`Unknown event '${String(event)}'. Expected one of: ${this.#names.join(", ")}.`);
    }

    const entry = { event, callback };
    this.#entries.add(entry);
    return () => void this.#entries.delete(entry);
  }

  /** Replaces the callback of the previous `set`, and keeps those of `add`. */
  set<TEvent extends keyof TEvents>(event: TEvent, callback: TEvents[TEvent]): void {
    this.#unsetters.get(event)?.();
    this.#unsetters.set(event, this.add(event, callback));
  }

  emit<TEvent extends keyof TEvents>(event: TEvent, ...args: Parameters<TEvents[TEvent]>): void {
    for (const entry of [...this.#entries].filter(candidate => candidate.event === event)) {
      if (this.#entries.has(entry)) {
        this.#log.guard(() => entry.callback.apply(this.#owner, args));
      }
    }
  }
}
