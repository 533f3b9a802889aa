// The server rejects text with an unpaired surrogate, such as a name that slice() has cut in the middle of an emoji. These functions
// replace it with U+FFFD, as TextEncoder does.

// With the u flag, \p{Surrogate} matches only unpaired surrogates.
// A caller without types can pass any value, which is left for the server to reject.
export const wellFormed = (text: string): string => (typeof text === "string" ? text.replace(/\p{Surrogate}/gu, "\ufffd") : text);

/** @param json A result of `JSON.stringify`, which escapes a surrogate only if it is unpaired. */
export const wellFormedJson = (json: string): string =>
  json.replace(/\\(?:(ud[89a-f]..)|.)/g, (escape, half) => (half ? "\ufffd" : escape));
