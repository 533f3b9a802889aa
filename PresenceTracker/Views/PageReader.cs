namespace PresenceTracker.Views;

/// <summary>
/// Reads pages of a topic's sorted keys, skipping each viewer's hidden keys, such as blocked users. A position counts all keys, an offset
/// only the visible ones, and a row is an index within the page. It caches results for one state of the topic. Not thread-safe.
/// </summary>
internal sealed class PageReader(KeyOrder order)
{
    // Exceeds the size of any topic, and leaves room to add to it.
    private const int OffsetMax = int.MaxValue / 2;

    private readonly Dictionary<RowRange, ViewEntry[]> _rows = [];
    private readonly Dictionary<HiddenKeys, int[]> _hiddenPositions = [];
    private readonly Dictionary<HiddenKeys, long> _scanCosts = [];

    /// <summary>Returns the same array of rows for all pages that cover the same positions and contain no hidden key.</summary>
    /// <param name="shown">What the viewer shows so far; null for a new page.</param>
    public PageContent Read(ViewQuery query, HiddenKeys hidden, PageContent? shown = null) =>
        Read(query.AnchorRow is { } row ? FollowAnchor(query, row, hidden, shown) : query.Offset, query.Limit, hidden);

    public PageContent Read(int offset, int limit, HiddenKeys hidden)
    {
        var start = Math.Min(offset, OffsetMax);
        var end = start + limit;
        List<int>? hiddenOnPage = null;
        foreach (var position in PositionsOf(hidden, end))
        {
            // A hidden key above the page shifts it, and one on the page extends it.
            if (position >= end)
                break;
            if (position <= start)
                start++;
            else
                (hiddenOnPage ??= []).Add(position);
            end++;
        }

        var range = new RowRange(start, end);
        return new PageContent(offset, range, hiddenOnPage is null ? RowsIn(range) : [.. Without(range, hiddenOnPage).SelectMany(RowsIn)]);
    }

    /// <summary>Returns the parts of the range between some ascending positions.</summary>
    private static IEnumerable<RowRange> Without(RowRange range, List<int> positions)
    {
        var start = range.Start;
        foreach (var end in positions.Append(range.End))
        {
            if (end > start)
                yield return new RowRange(start, end);
            start = end + 1;
        }
    }

    // Returns the offset at which the key in anchorRow stays in that row, so that the page does not scroll when keys above it change. If
    // that key has left or moved, another row is kept in place. A new page puts the key query.Anchor in that row.
    private int FollowAnchor(ViewQuery query, int anchorRow, HiddenKeys hidden, PageContent? shown)
    {
        if (shown is not { } page)
            return (query.Anchor is { } key ? OffsetFor(key, anchorRow, hidden) : null) ?? query.Offset;

        // The rows below the anchor come first, because those are on the screen.
        var rows = page.Rows.Index();
        foreach (var (row, entry) in rows.Skip(anchorRow).Concat(rows.Take(anchorRow).Reverse()))
        {
            if (!order.HasMoved(entry) && OffsetFor(entry.Key, row, hidden) is { } offset)
                return offset;
        }

        return page.Offset;
    }

    /// <returns>Null if the viewer does not see the key.</returns>
    private int? OffsetFor(string key, int row, HiddenKeys hidden) =>
        !hidden.Contains(key) && order.IndexOf(key) is { } position
            ? Math.Max(0, position - row - PositionsOf(hidden, position + 1).Count(other => other < position))
            : null;

    private ViewEntry[] RowsIn(RowRange range)
    {
        if (_rows.TryGetValue(range, out var rows))
            return rows;

        var keys = order.KeysFrom(range.Start).Take(range.Length);
        return _rows[range] = [.. keys.Select(key => new ViewEntry(key, order.State.GetByKey(key)))];
    }

    /// <summary>Returns the positions of the hidden keys in ascending order, at least those among the first visible rows.</summary>
    private IEnumerable<int> PositionsOf(HiddenKeys hidden, int visibleRows)
    {
        if (hidden.IsEmpty)
            return [];

        // For a long block list, scanning the rows is cheaper than looking up every key, until the scans for the client's pages add up.
        var scanCost = _scanCosts[hidden] = _scanCosts.GetValueOrDefault(hidden) + Math.Min(visibleRows, order.Count);
        if (scanCost < hidden.Count)
            return ScanForHiddenKeys(hidden, visibleRows);

        if (!_hiddenPositions.TryGetValue(hidden, out var positions))
            _hiddenPositions[hidden] = positions = [.. hidden.PresentIn(order.State).Select(order.IndexOf).OfType<int>().Order()];
        return positions;
    }

    private IEnumerable<int> ScanForHiddenKeys(HiddenKeys hidden, int visibleRows)
    {
        foreach (var (position, key) in order.KeysFrom(0).Index())
        {
            if (hidden.Contains(key))
            {
                _scanCosts[hidden]++;
                yield return position;
            }
            else if (--visibleRows == 0)
            {
                yield break;
            }
        }
    }
}

/// <param name="Offset">The position of the first row among the keys that the viewer sees.</param>
/// <param name="Range">The positions that the page covers, including hidden keys.</param>
internal readonly record struct PageContent(int Offset, RowRange Range, ViewEntry[] Rows);

/// <summary>Consecutive positions in a sorted topic.</summary>
/// <param name="End">Exclusive.</param>
internal readonly record struct RowRange(int Start, int End) : IComparable<RowRange>
{
    public int Length => End - Start;

    public int CompareTo(RowRange other) => (Start, End).CompareTo((other.Start, other.End));
}
