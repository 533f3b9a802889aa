using System.Runtime.InteropServices;

namespace PresenceTracker.Views;

/// <summary>
/// The keys of one snapshot of a topic, sorted for paging. A row is a key with the value of the meta field that the index sorts by.
/// There is one list of all rows, and one for each value of the field that it groups by. Immutable.
/// </summary>
/// <param name="allRows">Null for a whole topic that is sorted by key, because its state already has that order.</param>
internal sealed class SortIndex(
    TopicView state,
    KeyRows keyRows,
    SortedRows<IndexRow>? allRows,
    ImmutableSortedDictionary<string, SortedRows<IndexRow>> rowsByGroup
) : ITopicIndex<SortIndex>
{
    // The values of this many rows share one array, so that the garbage collector has few objects to move after the first sort.
    private const int RowsPerBlock = 256;

    private readonly KeyRows _keyRows = keyRows;

    public TopicView State { get; } = state;

    /// <summary>The groups that have keys, in ordinal order. Null if the index has no group field.</summary>
    public IEnumerable<string>? Groups => _keyRows.Definition.GroupBy is null ? null : rowsByGroup.Keys;

    /// <summary>Sorts all keys. O(n log n), or O(1) if the definition names no field.</summary>
    public static SortIndex Of(TopicView state, IndexDefinition definition)
    {
        var keyRows = new KeyRows(definition, readsNames: false);
        if (!definition.ReadsMetas)
            return new(state, keyRows, allRows: null, ImmutableSortedDictionary<string, SortedRows<IndexRow>>.Empty);

        var (rows, count) = (new IndexRow[state.KeyCount], 0);
        foreach (var presence in state)
        {
            // The presences of a key are adjacent.
            if (count > 0 && rows[count - 1].Key == presence.Key)
            {
                rows[count - 1] = definition.RowOf(presence).Merge(rows[count - 1]);
                continue;
            }

            rows[count++] = definition.RowOf(presence);
            if (count % RowsPerBlock == 0)
                PackValues(rows.AsSpan(count - RowsPerBlock, RowsPerBlock));
        }

        return Build(state, keyRows, rows, listsAllRows: definition.SortBy is not null);
    }

    public SortIndex Subset(IEnumerable<string> keys) =>
        Build(State, _keyRows, [.. keys.Select(RowOf).Where(row => row is not null).Select(row => row!.Value)], listsAllRows: true);

    /// <summary>Returns the index of another state, given the keys that differ. For a subset, pass only its own keys.</summary>
    public SortIndex At(TopicView other, IEnumerable<string> changedKeys)
    {
        var (rows, groups) = (allRows, rowsByGroup.ToBuilder());
        foreach (var key in changedKeys)
        {
            var (before, after) = (RowOf(key), _keyRows.RowOf(other.GetByKey(key)));
            if (Nullable.Compare(before, after) == 0 && before?.Group == after?.Group)
                continue;

            if (before is { } removed)
                Edit(removed.Group, list => list.Remove(removed));
            if (after is { } added)
                Edit(added.Group, list => list.Add(added with { Group = null }));
        }

        return new(other, _keyRows, rows, groups.ToImmutable());

        void Edit(string? group, Func<SortedRows<IndexRow>, SortedRows<IndexRow>> edit)
        {
            if (rows is not null)
                rows = edit(rows);
            if (group is null)
                return;

            var members = edit(groups.GetValueOrDefault(group, SortedRows<IndexRow>.Empty));
            if (members.Count > 0)
                groups[group] = members;
            else
                groups.Remove(group);
        }
    }

    /// <summary>Returns the keys that match. O(log n).</summary>
    public KeyOrder Select(PageFilter filter)
    {
        if ((filter.Group is null ? allRows : rowsByGroup.GetValueOrDefault(filter.Group, SortedRows<IndexRow>.Empty)) is not { } rows)
            return new KeyOrder(State);

        return new Matches(this, rows, filter.Prefixes?.Select(prefix => RangeOf(prefix, rows)).ToArray() ?? [new(0, rows.Count)]);
    }

    private static void PackValues(Span<IndexRow> rows)
    {
        var length = 0;
        foreach (var row in rows)
            length += row.Value.Length;

        Memory<byte> free = new byte[length];
        foreach (ref var row in rows)
        {
            row.Value.CopyTo(free);
            row = row with { Value = free[..row.Value.Length] };
            free = free[row.Value.Length..];
        }
    }

    // Finds the rows whose value has the prefix. No key is empty, so both searches miss, and ~ gives the first row at or above the value.
    private static RowRange RangeOf(byte[] prefix, SortedRows<IndexRow> rows) =>
        new(~rows.BinarySearch(new("", prefix, Group: null)), ~rows.BinarySearch(new("", SortValue.After(prefix), Group: null)));

    private static SortIndex Build(TopicView state, KeyRows keyRows, IndexRow[] rows, bool listsAllRows)
    {
        rows = RadixSort.Sorted(rows);
        Dictionary<string, List<IndexRow>> groups = [];
        foreach (ref var row in rows.AsSpan())
        {
            // Stored rows drop their own copy of the group's name.
            if (row.Group is { } group)
                (CollectionsMarshal.GetValueRefOrAddDefault(groups, group, out _) ??= []).Add(row = row with { Group = null });
        }

        return new(
            state,
            keyRows,
            listsAllRows ? SortedRows<IndexRow>.Of(rows) : null,
            groups.ToImmutableSortedDictionary(
                group => group.Key,
                group => SortedRows<IndexRow>.Of([.. group.Value]),
                StringComparer.Ordinal
            )
        );
    }

    private IndexRow? RowOf(string key) => _keyRows.RowOf(State.GetByKey(key));

    /// <summary>Presents ascending ranges of the rows, one for each prefix of the filter, as one continuous list.</summary>
    private sealed class Matches(SortIndex sorted, SortedRows<IndexRow> rows, RowRange[] ranges) : KeyOrder(sorted.State)
    {
        public override int Count { get; } = ranges.Sum(range => range.Length);

        public override bool HasMoved(ViewEntry earlier) => sorted._keyRows.HasMoved(earlier, State);

        public override int? IndexOf(string key)
        {
            if (sorted.RowOf(key) is not { } row)
                return null;

            var (index, skipped) = (rows.BinarySearch(row), 0);
            foreach (var range in ranges)
            {
                if (index >= range.Start && index < range.End)
                    return skipped + index - range.Start;
                skipped += range.Length;
            }

            return null;
        }

        public override IEnumerable<string> KeysFrom(int index)
        {
            foreach (var range in ranges)
            {
                foreach (var row in rows.RowsIn(range with { Start = range.Start + index }))
                    yield return row.Key;
                index = Math.Max(0, index - range.Length);
            }
        }
    }
}
