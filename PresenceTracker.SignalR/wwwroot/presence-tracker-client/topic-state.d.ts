import type { AnyMeta, Diff, Entries, Entry, ListedMeta } from "./types.js";
/** A change to one key, with the arguments of its callback. */
export type Change<TMeta extends object> = {
    kind: "join";
    key: string;
    current: Entry<TMeta> | undefined;
    joined: Entry<TMeta>;
} | {
    kind: "update";
    key: string;
    previous: ListedMeta<TMeta>;
    meta: ListedMeta<TMeta>;
} | {
    kind: "leave";
    key: string;
    current: Entry<TMeta>;
    left: Entry<TMeta>;
};
/**
 * The presences of a topic. States and diffs are applied like phoenix.js does: joins before leaves, and metas identified by `phx_ref`.
 * Unlike there, an update is one change instead of a join and a leave, and metas are sorted by ref, so that all viewers have one order.
 */
export declare class TopicState<TMeta extends object = AnyMeta> {
    #private;
    /** Has no prototype, so that `__proto__` and `constructor` are ordinary keys. */
    readonly entries: Entries<TMeta>;
    /** Replaces the entries with the state. Returns only the differences, as if they had arrived in a diff. */
    replace(state: Entries<TMeta>): Change<TMeta>[];
    /** Missing `joins` or `leaves` count as empty. A join of known metas only refreshes the enriched fields, and is not a change. */
    apply(diff: Partial<Diff<TMeta>>): Change<TMeta>[];
}
export declare const byRef: (one: ListedMeta<object>, other: ListedMeta<object>) => number;
