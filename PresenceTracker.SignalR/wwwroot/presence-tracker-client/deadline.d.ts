/** Calls `action` once, when the time is up or the signal is aborted. Returns a function that cancels this. */
export declare function onDeadline(milliseconds: number, signal: AbortSignal | undefined, action: () => void): () => void;
