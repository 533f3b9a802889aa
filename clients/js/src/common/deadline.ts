/** A longer delay overflows `setTimeout`, which then fires immediately. */
export const TIMER_MAX_MS = 2 ** 31 - 1;

/** Calls `action` once, when the time (which can be `Infinity`) is up or the signal is aborted. Returns a function that cancels this. */
export function onDeadline(milliseconds: number, signal: AbortSignal | undefined, action: () => void): () => void {
  const cancel = () => {
    clearTimeout(timer);
    signal?.removeEventListener("abort", expire);
  };
  const expire = () => {
    cancel();
    action();
  };
  const timer = milliseconds === Infinity ? undefined : setTimeout(expire, milliseconds);
  signal?.addEventListener("abort", expire);
  return cancel;
}

/** Settles like `work`, or resolves with undefined if the time is up or the signal is aborted first. */
export function withDeadline<T>(milliseconds: number, signal: AbortSignal | undefined, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = onDeadline(milliseconds, signal, () => resolve(undefined));
    void work.then(resolve, reject).then(cancel);
  });
}
