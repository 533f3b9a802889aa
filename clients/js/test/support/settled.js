/** Waits for all pending promise callbacks. Unlike `setImmediate`, it lets no timer fire, such as that of a retry with a short backoff. */
export const settled = () => new Promise(resolve => queueMicrotask(() => process.nextTick(resolve)));
