/** Calls `action` once, when the time is up or the signal is aborted. Returns a function that cancels this. */
export function onDeadline(milliseconds, signal, action) {
    const cancel = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", expire);
    };
    const expire = () => {
        cancel();
        action();
    };
    const timer = setTimeout(expire, milliseconds);
    signal?.addEventListener("abort", expire);
    return cancel;
}
