import { byteLength } from "./session.js";
/** The server's limits, which settings may lower. */
export const NAME_BYTES_MAX = { key: 256, topic: 512 };
const PART_NAMES_MAX = 1000;
const PART_BYTES_MAX = 15_000;
/** No user can have this key, and the server rejects a call that names it. */
export const RESERVED_KEY = "__proto__";
// With the u flag, \p{Surrogate} matches only unpaired surrogates.
export const isValidName = (kind, name) => typeof name === "string" && name !== "" && !/\p{Surrogate}/u.test(name) && byteLength(name) <= NAME_BYTES_MAX[kind];
/**
 * Splits keys or topics into parts that each fit in one hub call. There is at least one part, and a part can be empty.
 * @param previous An earlier result. Names stay in their parts, so that a small change affects few parts.
 */
export function splitNames(names, previous = [[]]) {
    const unplaced = new Set(names);
    const parts = previous.map(part => part.filter(name => unplaced.delete(name)));
    const sizes = parts.map(part => part.reduce((sum, name) => sum + sizeOf(name), 0));
    let index = 0;
    for (const name of unplaced) {
        const size = sizeOf(name);
        while (sizes[index] && (sizes[index] + size > PART_BYTES_MAX || parts[index].length === PART_NAMES_MAX)) {
            index++;
        }
        (parts[index] ??= []).push(name);
        sizes[index] = (sizes[index] ?? 0) + size;
    }
    return parts;
}
const sizeOf = (name) => byteLength(JSON.stringify([name]));
