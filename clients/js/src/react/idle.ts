import { TIMER_MAX_MS } from "../common/deadline.js";

const INPUT_EVENTS = ["pointermove", "pointerdown", "keydown", "input", "wheel"];

/** Reports whether the page has had no user input for `timeoutMs`, now and after each change. Returns a function that stops this. */
export function watchIdle(timeoutMs: number, report: (isIdle: boolean) => void): () => void {
  // Without a DOM, as in React Native, input cannot be seen, so the user never counts as idle.
  if (typeof addEventListener !== "function") {
    return () => {};
  }

  // Uses Date.now(), because performance.now() pauses while most devices sleep.
  let lastInputAt = Date.now();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const check = () => {
    const remainingMs = lastInputAt + timeoutMs - Date.now();
    timer = remainingMs > 0 ? setTimeout(check, Math.min(remainingMs, TIMER_MAX_MS)) : undefined;
    report(timer === undefined);
  };
  const onInput = () => {
    lastInputAt = Date.now();

    // Reports after the event. A render before React has handled it would reset a controlled input to its old value.
    timer ??= setTimeout(check);
  };

  // Captures, so that events whose propagation the application stops count too.
  const listening = new AbortController();
  INPUT_EVENTS.forEach(event => addEventListener(event, onInput, { capture: true, passive: true, signal: listening.signal }));
  addEventListener("focus", onInput, { signal: listening.signal });
  check();
  return () => {
    listening.abort();
    clearTimeout(timer);
  };
}
