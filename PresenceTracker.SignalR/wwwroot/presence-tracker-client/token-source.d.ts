import type { AbortableTokenCallback } from "./types.js";
/** Calls the callback without an argument if there is no signal. */
export declare const callTokenCallback: (callback: AbortableTokenCallback | undefined, signal: AbortSignal | undefined) => Promise<string>;
/**
 * Calls the application's token callback with a timeout. A token that arrives after its timeout serves the next request, because a browser
 * makes each request for a URL wait for the previous one, so that all of them can be late.
 */
export declare class TokenSource {
    #private;
    constructor(callback: AbortableTokenCallback);
    /** The user or their permissions may have changed. */
    discardLateTokens(): void;
    /** @param ended Aborted when the token is no longer needed. */
    fetch(ended: AbortSignal): Promise<string>;
}
