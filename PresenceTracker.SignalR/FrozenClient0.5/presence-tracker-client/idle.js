const INPUT_EVENTS = ["pointermove", "pointerdown", "keydown", "input", "wheel"];
// A longer delay overflows, and the timer fires immediately.
const TIMER_DELAY_MAX_MS = 2 ** 31 - 1;
/** Reports whether the page has had no user input for `timeoutMs`, now and after each change. Returns a function that stops this. */
export function watchIdle(timeoutMs, report) {
    // Without a DOM, as in React Native, input cannot be seen, so the user never counts as idle.
    if (typeof addEventListener !== "function") {
        return () => { };
    }
    // Uses Date.now(), because performance.now() pauses while most devices sleep.
    let lastInputAt = Date.now();
    let timer;
    const check = () => {
        const remainingMs = lastInputAt + timeoutMs - Date.now();
        timer = remainingMs > 0 ? setTimeout(check, Math.min(remainingMs, TIMER_DELAY_MAX_MS)) : undefined;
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
