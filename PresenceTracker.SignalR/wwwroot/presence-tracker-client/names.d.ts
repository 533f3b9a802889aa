/** The server's limits, which settings may lower. */
export declare const NAME_BYTES_MAX: {
    readonly key: 256;
    readonly topic: 512;
};
/** No user can have this key, and the server rejects a call that names it. */
export declare const RESERVED_KEY = "__proto__";
export type NameKind = keyof typeof NAME_BYTES_MAX;
export declare const isValidName: (kind: NameKind, name: unknown) => boolean;
/**
 * Splits keys or topics into parts that each fit in one hub call. There is at least one part, and a part can be empty.
 * @param previous An earlier result. Names stay in their parts, so that a small change affects few parts.
 */
export declare function splitNames(names: Iterable<string>, previous?: readonly (readonly string[])[]): string[][];
