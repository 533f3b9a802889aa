import { TIMER_MAX_MS } from "../common/deadline.js";

/** Dispatched at the window for input in an editor's frame, whose own events do not leave it. */
export const FRAME_INPUT = "presence-frame-input";

const INPUT_EVENTS = ["pointermove", "pointerdown", "keydown", "input", "wheel", FRAME_INPUT];

/**
 * Reports whether the page has had no user input for `timeoutMs`, now and after each change. Returns a function that stops this.
 * @param hiddenMs If set, a page that has been hidden for this long is idle too, and showing it counts as input.
 */
export function watchIdle(timeoutMs: number, report: (isIdle: boolean) => void, hiddenMs?: number): () => void {
  // Without a DOM, as in React Native, input cannot be seen, so the user never counts as idle.
  if (typeof addEventListener !== "function") {
    return () => {};
  }

  // Uses Date.now(), because performance.now() pauses while most devices sleep.
  let lastInputAt = Date.now();
  let hiddenDeadline = Infinity;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const check = () => {
    const remainingMs = Math.min(lastInputAt + timeoutMs, hiddenDeadline) - Date.now();
    clearTimeout(timer);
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
  if (hiddenMs !== undefined) {
    const onVisibilityChange = () => {
      const isHidden = document.visibilityState === "hidden";
      hiddenDeadline = isHidden ? Date.now() + hiddenMs : Infinity;
      lastInputAt = isHidden ? lastInputAt : Date.now();
      check();
    };
    document.addEventListener("visibilitychange", onVisibilityChange, { signal: listening.signal });
    onVisibilityChange();
  } else {
    check();
  }

  return () => {
    listening.abort();
    clearTimeout(timer);
  };
}
