import { byRef } from "./topic-state.js";
export const NO_GROUPS = new Map();
/** The keys or topics that a query lists. */
export const namesIn = (query) => query?.keys ?? query?.topics ?? [];
/** The result of one query, built from the server's frames. */
export class ViewContent {
    query;
    names;
    /** Users by key, or counts by topic. */
    items = new Map();
    order = [];
    total = 0;
    offset;
    groups = NO_GROUPS;
    constructor(query) {
        this.query = query;
        this.offset = query.offset ?? 0;
        this.names = new Set(namesIn(query));
    }
    apply({ set, remove, order, total, offset, groups }) {
        remove?.forEach(name => this.items.delete(name));
        for (const [name, item] of Object.entries(set ?? {})) {
            this.items.set(name, this.query.topics ? toSummary(item) : toUser(name, item));
        }
        this.order = order ?? this.order;
        this.total = total ?? this.total;
        this.offset = offset ?? this.offset;
        this.groups = groups ? new Map(Object.entries(groups)) : this.groups;
    }
}
const toUser = (key, entry) => ({ ...entry, key, metas: [...entry.metas].sort(byRef) });
function toSummary({ users, ...count }) {
    const ordered = [];
    for (const [key, { phx_index: index, ...entry }] of Object.entries(users ?? {})) {
        ordered[index] = toUser(key, entry);
    }
    return users ? { ...count, users: ordered } : count;
}
