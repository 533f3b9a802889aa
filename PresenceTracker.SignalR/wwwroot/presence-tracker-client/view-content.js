import { byRef } from "./topic-state.js";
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
    constructor(query) {
        this.query = query;
        this.names = new Set(namesIn(query));
    }
    apply({ set, remove, order, total }) {
        remove?.forEach(name => this.items.delete(name));
        for (const [name, item] of Object.entries(set ?? {})) {
            this.items.set(name, this.query.topics ? item : toUser(name, item));
        }
        this.order = order ?? this.order;
        this.total = total ?? this.total;
    }
}
const toUser = (key, entry) => ({ ...entry, key, metas: [...entry.metas].sort(byRef) });
