namespace PresenceTracker.Views;

/// <summary>The search index of one state of a topic: a sorted row for each word in each key's sort field. Immutable.</summary>
internal sealed class WordIndex : ITopicIndex<WordIndex>
{
    private const int BlockBytes = 4 * 1024;

    private readonly IndexDefinition _definition;
    private readonly SortedRows<WordRow> _rows;

    private WordIndex(TopicView state, IndexDefinition definition, SortedRows<WordRow> rows) =>
        (State, _definition, _rows) = (state, definition, RankedRows.Rank(rows));

    public TopicView State { get; }

    /// <summary>Sorts the words of all keys. O(n log n).</summary>
    public static WordIndex Of(TopicView state, IndexDefinition definition) => Build(state, definition, state.Keys);

    public WordIndex Subset(IEnumerable<string> keys) => Build(State, _definition, keys);

    public WordIndex At(TopicView other, IEnumerable<string> changedKeys)
    {
        var rows = _rows;
        foreach (var key in changedKeys)
        {
            var (before, after) = (WordRow.RecordOf(State.GetByKey(key), _definition), WordRow.RecordOf(other.GetByKey(key), _definition));
            if (before.AsSpan().SequenceEqual(after))
                continue;

            rows = RowsOf(key, before).Aggregate(rows, (tree, row) => tree.Remove(row));
            rows = RowsOf(key, after).Aggregate(rows, (tree, row) => tree.Add(row));
        }

        return new(other, _definition, rows);
    }

    public RowRange RangeOf(byte[] beginning) =>
        new(PositionOf(WordRow.Before(beginning)), PositionOf(WordRow.Before(SortValue.After(beginning))));

    /// <summary>Returns the number of rows before a row, which does not have to be in the index.</summary>
    public int PositionOf(WordRow row) => _rows.BinarySearch(row) is var found && found < 0 ? ~found : found;

    public WordRow RowAt(int position) => _rows.RowsIn(new(position, position + 1)).First();

    /// <summary>Returns the rows of a range that match, lazily and in the order of pages.</summary>
    public IEnumerable<WordRow> Read(RowRange range, WordMatcher matcher) => RankedRows.Read(_rows, range, matcher);

    /// <summary>Adds the totals to the matches of a page.</summary>
    public SearchResult ResultOf(string? group, PageMatches matches)
    {
        var rows = matches.Own.Rows;
        GroupCounts? groups = null;
        if (_definition.GroupBy is not null)
        {
            // The page's own group can have more matches than are among those of all groups.
            var names = matches.OfAllGroups.Rows.Select(row => row.Group).Where(name => name != group);
            var counts = names.Concat(rows.Select(_ => group)).OfType<string>().CountBy(name => name);
            groups = new([.. counts.OrderBy(count => count.Key, StringComparer.Ordinal).Select(count => (count.Key, count.Value))]);
        }

        return new(State, _definition, Array.ConvertAll(rows, row => row.Key), new(rows.Length, groups, matches.Own.HasMore));
    }

    private static WordIndex Build(TopicView state, IndexDefinition definition, IEnumerable<string> keys)
    {
        List<WordRow> rows = [];
        var (block, used) = (Array.Empty<byte>(), 0);
        foreach (var key in keys)
        {
            if (WordRow.RecordOf(state.GetByKey(key), definition) is not { Length: > 0 } record)
                continue;

            // Blocks grow with the index, so that a small topic wastes little.
            if (used + record.Length > block.Length)
                (block, used) = (new byte[Math.Max(record.Length, Math.Min(BlockBytes, rows.Count * 4))], 0);
            record.CopyTo(block, used);
            WordRow.AddRows(rows, key, block, used);
            used += record.Length;
        }

        return new(state, definition, SortedRows<WordRow>.Of(RadixSort.Sorted(rows.ToArray())));
    }

    private static List<WordRow> RowsOf(string key, byte[] record)
    {
        List<WordRow> rows = [];
        if (record.Length > 0)
            WordRow.AddRows(rows, key, record, recordStart: 0);
        return rows;
    }
}

/// <summary>The first matches of a search that one viewer may see, in the order of pages.</summary>
internal sealed class SearchResult(TopicView state, IndexDefinition definition, string[] keys, PageTotals totals) : KeyOrder(state)
{
    public PageTotals Totals => totals;

    public override int Count => keys.Length;

    public override bool HasMoved(ViewEntry earlier) => definition.HasMoved(earlier, State);

    public override int? IndexOf(string key) => Array.IndexOf(keys, key) is >= 0 and var index ? index : null;

    public override IEnumerable<string> KeysFrom(int index) => keys.Skip(index);
}
