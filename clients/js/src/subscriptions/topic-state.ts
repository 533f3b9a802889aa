import type { AnyMeta, Diff, Entries, Entry, JoinCallback, LeaveCallback, ListedMeta, UpdateCallback } from "../common/types.js";

/** A change to one key: the name of its event, followed by the arguments of its callback. */
export type Change<TMeta extends object> =
  | ["join", ...Parameters<JoinCallback<TMeta>>]
  | ["update", ...Parameters<UpdateCallback<TMeta>>]
  | ["leave", ...Parameters<LeaveCallback<TMeta>>];

/**
 * The presences of a topic. States and diffs are applied like phoenix.js does: joins before leaves, and metas identified by `phx_ref`.
 * Unlike there, an update is one change instead of a join and a leave, and metas are sorted by ref, so that all viewers have one order.
 */
export class TopicState<TMeta extends object = AnyMeta> {
  /** Has no prototype, so that `__proto__` and `constructor` are ordinary keys. */
  readonly entries: Entries<TMeta> = withoutPrototype<TMeta>();

  /** Replaces the entries with the state. Returns only the differences, as if they had arrived in a diff. */
  replace(state: Entries<TMeta>): Change<TMeta>[] {
    const joins = withoutPrototype<TMeta>();
    const leaves = withoutPrototype<TMeta>();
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
      this.entries[key] = { ...entry, metas: this.entries[key]!.metas };
    }

    return changes;
  }

  /** Missing `joins` or `leaves` count as empty. A join of known metas only refreshes the enriched fields, and is not a change. */
  apply(diff: Partial<Diff<TMeta>>): Change<TMeta>[] {
    const joins = withoutPrototype(diff.joins);
    const leaves = withoutPrototype(diff.leaves);
    const changes: Change<TMeta>[] = [];
    for (const [key, joined] of Object.entries(joins)) {
      const leaving = leaves[key];
      const current = this.entries[key];
      const updates = current && leaving ? updatesIn(current, joined, refsOf(leaving)) : [];
      const before = except(current?.metas ?? [], refsOf(joined));
      this.entries[key] = { ...joined, metas: [...before, ...joined.metas].sort(byRef) };
      for (const { previous, meta } of updates) {
        changes.push(["update", key, previous, meta]);
      }

      const updated = new Map(updates.map(({ previous, meta }) => [previous.phx_ref, meta]));
      const known = new Set([...(current?.metas ?? []), ...updates.map(({ meta }) => meta)].map(meta => meta.phx_ref));
      const added = except(joined.metas, known);
      if (added.length > 0) {
        const afterUpdates = current && { ...current, metas: current.metas.map(meta => updated.get(meta.phx_ref) ?? meta) };
        changes.push(["join", key, afterUpdates, { ...joined, metas: added }]);
      }

      if (leaving) {
        const replaced = new Set(updated.keys());
        leaves[key] = withoutRefs(leaving, replaced);
        this.entries[key] = withoutRefs(this.entries[key]!, replaced);
      }
    }

    for (const [key, left] of Object.entries(leaves)) {
      const before = this.entries[key];
      if (before && left.metas.length > 0) {
        // The callback gets the remaining metas, even if there are none and the key is removed.
        const current = (this.entries[key] = withoutRefs(before, refsOf(left)));
        changes.push(["leave", key, current, left]);
        if (current.metas.length === 0) {
          delete this.entries[key];
        }
      }
    }

    return changes;
  }
}

/** The joining metas that replace a current meta which is leaving. */
function updatesIn<TMeta extends object>(current: Entry<TMeta>, joined: Entry<TMeta>, leaving: ReadonlySet<string>) {
  const here = new Map(current.metas.map(meta => [meta.phx_ref, meta]));
  return joined.metas.flatMap(meta => {
    const previous = meta.phx_ref_prev !== undefined && leaving.has(meta.phx_ref_prev) ? here.get(meta.phx_ref_prev) : undefined;
    return previous ? [{ previous, meta }] : [];
  });
}

export const byRef = (one: ListedMeta<object>, other: ListedMeta<object>): number => (one.phx_ref < other.phx_ref ? -1 : 1);

const refsOf = (entry: Entry<object>): Set<string> => new Set(entry.metas.map(meta => meta.phx_ref));

const except = <TMeta extends object>(metas: ListedMeta<TMeta>[], refs: ReadonlySet<string>): ListedMeta<TMeta>[] =>
  metas.filter(meta => !refs.has(meta.phx_ref));

const withoutRefs = <TMeta extends object>(entry: Entry<TMeta>, refs: ReadonlySet<string>): Entry<TMeta> =>
  ({ ...entry, metas: except(entry.metas, refs) });

const withoutPrototype = <TMeta extends object>(entries?: Entries<TMeta>): Entries<TMeta> =>
  Object.assign(Object.create(null) as Entries<TMeta>, entries);
