namespace PresenceTracker.Views.Search;

/// <summary>Finds the users (keys) of one snapshot of a topic by word prefix, in the field that its list is sorted by. Immutable.</summary>
/// <remarks>A key's <em>record</em> holds, as bytes, that field's value and words, and its <em>group</em> (its <c>GroupBy</c> field). Each
/// word has a <em>row</em> that points into the record. Rows sort by word, then by list order, so a prefix selects a range.</remarks>
internal sealed class WordIndex : ITopicIndex<WordIndex>
{
    private const int BlockBytes = 4 * 1024; // Records are packed into shared arrays of up to this size.

    private readonly KeyRows _keyRows;
    private readonly SortedRows<WordRow> _rows;

    private WordIndex(TopicView state, KeyRows keyRows, SortedRows<WordRow> rows) =>
        (State, _keyRows, _rows) = (state, keyRows, RankedRows.Rank(rows));

    public TopicView State { get; }

    public static WordIndex Of(TopicView state, IndexDefinition definition) => Build(state, new(definition, readsNames: true), state.Keys);

    public WordIndex Subset(IEnumerable<string> keys) => Build(State, _keyRows, keys);

    /// <summary>Returns the index of another snapshot of the topic, by replacing the rows of the keys that differ.</summary>
    public WordIndex At(TopicView other, IEnumerable<string> changedKeys)
    {
        var rows = _rows;
        foreach (var key in changedKeys)
        {
            var (before, after) = (WordRow.RecordOf(State.GetByKey(key), _keyRows), WordRow.RecordOf(other.GetByKey(key), _keyRows));
            if (before.AsSpan().SequenceEqual(after))
                continue;

            rows = RowsOf(key, before).Aggregate(rows, (tree, row) => tree.Remove(row));
            rows = RowsOf(key, after).Aggregate(rows, (tree, row) => tree.Add(row));
        }

        return new(other, _keyRows, rows);
    }

    /// <param name="name">The sort value that the rows must have, if <paramref name="beginning"/> is a whole word; null for any.</param>
    public RowRange RangeOf(byte[] beginning, byte[]? name) =>
        name is null
            ? new(PositionOf(WordRow.Before(beginning)), PositionOf(WordRow.Before(SortValue.After(beginning))))
            : new(PositionOf(WordRow.Before(beginning, name)), PositionOf(WordRow.Before(beginning, [.. name, 0])));

    /// <summary>Returns the number of rows before a row, which does not have to be in the index.</summary>
    public int PositionOf(WordRow row) => _rows.BinarySearch(row) is var found && found < 0 ? ~found : found;

    public WordRow RowAt(int position) => _rows.RowsIn(new(position, position + 1)).First();

    /// <summary>Lazily returns the matching rows of a range in list order, which <c>RankedRows.Rank</c> has precomputed.</summary>
    public IEnumerable<WordRow> Read(RowRange range, WordMatcher matcher) => RankedRows.Read(_rows, range, matcher);

    /// <summary>Builds the result of a search in a group (null for all): its keys, and the number of matches in each group.</summary>
    public SearchResult ResultOf(string? group, PageMatches matches)
    {
        var (rows, hasMore) = matches.Own.Merge();
        GroupCounts? groups = null;
        if (_keyRows.Definition.GroupBy is not null)
        {
            // OfAllGroups is the same search without the group filter. Both are cut off, so Own can have more matches of this group.
            var names = matches.OfAllGroups.Merge().Rows.Select(row => row.Group).Where(name => name != group);
            var counts = names.Concat(rows.Select(_ => group)).OfType<string>().CountBy(name => name);
            groups = new([.. counts.OrderBy(count => count.Key, StringComparer.Ordinal).Select(count => (count.Key, count.Value))]);
        }

        return new(State, _keyRows, Array.ConvertAll(rows, row => row.Key), new(rows.Length, groups, hasMore));
    }

    private static WordIndex Build(TopicView state, KeyRows keyRows, IEnumerable<string> keys)
    {
        List<WordRow> rows = [];
        var (block, used) = (Array.Empty<byte>(), 0);
        foreach (var key in keys)
        {
            if (WordRow.RecordOf(state.GetByKey(key), keyRows) is not { Length: > 0 } record) // Offline, or no words.
                continue;

            // Blocks grow with the index, so that a small topic wastes little.
            if (used + record.Length > block.Length)
                (block, used) = (new byte[Math.Max(record.Length, Math.Min(BlockBytes, rows.Count * 4))], 0);
            record.CopyTo(block, used);
            WordRow.AddRows(rows, key, block, used);
            used += record.Length;
        }

        return new(state, keyRows, SortedRows<WordRow>.Of(RadixSort.Sorted(rows.ToArray())));
    }

    private static List<WordRow> RowsOf(string key, byte[] record)
    {
        List<WordRow> rows = [];
        if (record.Length > 0)
            WordRow.AddRows(rows, key, record, recordStart: 0);
        return rows;
    }
}

/// <summary>The first matches of a search that one viewer may see, with the best first.</summary>
internal sealed class SearchResult(TopicView state, KeyRows keyRows, string[] keys, PageTotals totals) : KeyOrder(state)
{
    public PageTotals Totals => totals;

    public override int Count => keys.Length;

    public override bool HasMoved(ViewEntry earlier) => keyRows.HasMoved(earlier, State);

    public override int? IndexOf(string key) => Array.IndexOf(keys, key) is >= 0 and var index ? index : null;

    public override IEnumerable<string> KeysFrom(int index) => keys.Skip(index);
}
