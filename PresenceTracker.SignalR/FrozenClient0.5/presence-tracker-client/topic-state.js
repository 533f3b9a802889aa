/**
 * The presences of a topic. States and diffs are applied like phoenix.js does: joins before leaves, and metas identified by `phx_ref`.
 * Unlike there, an update is one change instead of a join and a leave, and metas are sorted by ref, so that all viewers have one order.
 */
export class TopicState {
    /** Has no prototype, so that `__proto__` and `constructor` are ordinary keys. */
    entries = withoutPrototype();
    /** Replaces the entries with the state. Returns only the differences, as if they had arrived in a diff. */
    replace(state) {
        const joins = withoutPrototype();
        const leaves = withoutPrototype();
        for (const [key, current] of Object.entries(this.entries)) {
            if (!Object.hasOwn(state, key)) {
                leaves[key] = current;
            }
        }
        for (const [key, entry] of Object.entries(state)) {
            const current = this.entries[key];
            if (current === undefined) {
                joins[key] = entry;
                continue;
            }
            const joined = except(entry.metas, refsOf(current));
            if (joined.length > 0) {
                joins[key] = { ...entry, metas: joined };
            }
            const left = except(current.metas, refsOf(entry));
            if (left.length > 0) {
                leaves[key] = { ...current, metas: left };
            }
        }
        const changes = this.apply({ joins, leaves });
        for (const [key, entry] of Object.entries(state)) {
            // Enriched fields, such as a name, may have changed even if the metas have not.
            this.entries[key] = { ...entry, metas: this.entries[key].metas };
        }
        return changes;
    }
    /** Missing `joins` or `leaves` count as empty. A join of known metas only refreshes the enriched fields, and is not a change. */
    apply(diff) {
        const joins = withoutPrototype(diff.joins);
        const leaves = withoutPrototype(diff.leaves);
        const changes = [];
        for (const [key, joined] of Object.entries(joins)) {
            const leaving = leaves[key];
            const current = this.entries[key];
            const updates = current && leaving ? updatesIn(current, joined, refsOf(leaving)) : [];
            const before = except(current?.metas ?? [], refsOf(joined));
            this.entries[key] = { ...joined, metas: [...before, ...joined.metas].sort(byRef) };
            for (const { previous, meta } of updates) {
                changes.push({ kind: "update", key, previous, meta });
            }
            const updated = new Map(updates.map(({ previous, meta }) => [previous.phx_ref, meta]));
            const known = new Set([...(current?.metas ?? []), ...updates.map(({ meta }) => meta)].map(meta => meta.phx_ref));
            const added = except(joined.metas, known);
            if (added.length > 0) {
                changes.push({
                    kind: "join",
                    key,
                    current: current && { ...current, metas: current.metas.map(meta => updated.get(meta.phx_ref) ?? meta) },
                    joined: { ...joined, metas: added },
                });
            }
            if (leaving) {
                leaves[key] = { ...leaving, metas: except(leaving.metas, new Set(updated.keys())) };
                this.#remove(key, new Set(updated.keys()));
            }
        }
        for (const [key, left] of Object.entries(leaves)) {
            if (left.metas.length > 0 && this.#remove(key, refsOf(left))) {
                // The callback gets the remaining metas, even if there are none and the key is removed.
                const current = this.entries[key];
                changes.push({ kind: "leave", key, current, left });
                if (current.metas.length === 0) {
                    delete this.entries[key];
                }
            }
        }
        return changes;
    }
    /** Returns whether the key was present. */
    #remove(key, refs) {
        const current = this.entries[key];
        if (current === undefined) {
            return false;
        }
        this.entries[key] = { ...current, metas: except(current.metas, refs) };
        return true;
    }
}
/** The joining metas that replace a current meta which is leaving. */
function updatesIn(current, joined, leaving) {
    const here = new Map(current.metas.map(meta => [meta.phx_ref, meta]));
    return joined.metas.flatMap(meta => {
        const previous = meta.phx_ref_prev !== undefined && leaving.has(meta.phx_ref_prev) ? here.get(meta.phx_ref_prev) : undefined;
        return previous ? [{ previous, meta }] : [];
    });
}
export const byRef = (one, other) => (one.phx_ref < other.phx_ref ? -1 : 1);
const refsOf = (entry) => new Set(entry.metas.map(meta => meta.phx_ref));
const except = (metas, refs) => metas.filter(meta => !refs.has(meta.phx_ref));
const withoutPrototype = (entries) => Object.assign(Object.create(null), entries);
