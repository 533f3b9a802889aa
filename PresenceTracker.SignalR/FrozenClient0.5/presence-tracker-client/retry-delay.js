const FIRST_MAX_MS = 500;
const MAX_MS = 10_000;
/**
 * Exponential backoff with full jitter, in milliseconds. The jitter matters because all clients of a stopped node start waiting at the same
 * moment. The first attempts fall within the server's default leave grace of 3 s.
 * @param attempt The number of consecutive failures.
 * @param random In [0, 1).
 */
export const retryDelay = (attempt, random) => random * Math.min(MAX_MS, FIRST_MAX_MS * 2 ** attempt);
