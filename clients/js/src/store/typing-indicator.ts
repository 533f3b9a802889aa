const REPEAT_AFTER_MS = 2000;

// A user who disconnects sends no "stopped" message. This time allows for one lost repetition.
export const EXPIRE_AFTER_MS = 5000;

/** The payload of a `typing` message. A message without one means that the sender is typing. */
export type TypingPayload = { isTyping?: boolean } | null;

/** Throttles this user's `typing` messages for one topic, and tracks who is typing. Creating it has no side effects. */
export class TypingIndicator {
  readonly #send: (payload: TypingPayload) => void;
  readonly #expiryTimers = new Map<string, ReturnType<typeof setTimeout>>();
  #keys: readonly string[] = [];
  #listener: (() => void) | undefined;
  #sentAt = -Infinity;

  constructor(send: (payload: TypingPayload) => void) {
    this.#send = send;
  }

  readonly getKeys = (): readonly string[] => this.#keys;

  /** Sets the only listener. The returned function removes it, and cancels the timers. */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listener = listener;
    return () => {
      this.#listener = undefined;
      this.#keys.forEach(key => this.#setTyping(key, false));
    };
  };

  readonly receive = (payload: TypingPayload, sender: string | null): void => {
    if (sender !== null) {
      this.#setTyping(sender, payload?.isTyping !== false);
    }
  };

  readonly notifyTyping = (): void => {
    if (performance.now() - this.#sentAt >= REPEAT_AFTER_MS) {
      this.#sentAt = performance.now();
      this.#send({ isTyping: true });
    }
  };

  readonly stopTyping = (): void => {
    if (performance.now() - this.#sentAt < EXPIRE_AFTER_MS) {
      this.#sentAt = -Infinity;
      this.#send({ isTyping: false });
    }
  };

  #setTyping(key: string, isTyping: boolean): void {
    clearTimeout(this.#expiryTimers.get(key));
    const wasTyping = this.#expiryTimers.delete(key);
    if (isTyping) {
      this.#expiryTimers.set(key, setTimeout(() => this.#setTyping(key, false), EXPIRE_AFTER_MS));
    }

    if (isTyping !== wasTyping) {
      this.#keys = [...this.#expiryTimers.keys()].sort();
      this.#listener?.();
    }
  }
}
