/** Reports whether the page has had no user input for `timeoutMs`, now and after each change. Returns a function that stops this. */
export declare function watchIdle(timeoutMs: number, report: (isIdle: boolean) => void): () => void;
