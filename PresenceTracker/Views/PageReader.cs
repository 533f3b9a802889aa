namespace PresenceTracker.Views;

/// <summary>Reads pages from one state of a topic, as if each viewer's hidden keys were offline. Not thread-safe.</summary>
internal sealed class PageReader(KeyOrder order)
{
    // Exceeds the size of any topic, and leaves room to add to it.
    private const int OffsetMax = int.MaxValue / 2;

    private readonly Dictionary<RowRange, ViewEntry[]> _rows = [];
    private readonly Dictionary<HiddenKeys, int[]> _hiddenPositions = [];
    private readonly Dictionary<HiddenKeys, long> _scanCosts = [];

    /// <summary>Returns the same array of rows for all pages that cover the same positions and contain no hidden key.</summary>
    public PageContent Read(ViewQuery query, HiddenKeys hidden)
    {
        var start = Math.Min(query.Offset, OffsetMax);
        var end = start + query.Limit;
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
        return new PageContent(range, hiddenOnPage is null ? RowsIn(range) : [.. Without(range, hiddenOnPage).SelectMany(RowsIn)]);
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
        var scanCost = _scanCosts[hidden] = _scanCosts.GetValueOrDefault(hidden) + visibleRows;
        if (scanCost < hidden.Count)
            return ScanForHiddenKeys(hidden, visibleRows);

        if (!_hiddenPositions.TryGetValue(hidden, out var positions))
            _hiddenPositions[hidden] = positions = [.. hidden.PresentIn(order.State).Select(key => order.IndexOf(key)!.Value).Order()];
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

/// <param name="Range">The positions that the page covers in the whole topic, including hidden keys.</param>
internal readonly record struct PageContent(RowRange Range, ViewEntry[] Rows);

/// <summary>Consecutive positions in a sorted topic.</summary>
/// <param name="End">Exclusive.</param>
internal readonly record struct RowRange(int Start, int End) : IComparable<RowRange>
{
    public int Length => End - Start;

    public int CompareTo(RowRange other) => (Start, End).CompareTo((other.Start, other.End));
}
