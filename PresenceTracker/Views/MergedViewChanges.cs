namespace PresenceTracker.Views;

/// <summary>
/// Merges the changes that a slow reader has not read yet. Changes that cancel out are dropped, so it never holds more than twice the size
/// of the view. Not thread-safe.
/// </summary>
internal sealed class MergedViewChanges
{
    private readonly Dictionary<string, RowChange> _rows = [];
    private readonly Dictionary<string, CountChange> _counts = [];
    private readonly bool _isReset;
    private string[]? _order;
    private int? _total;
    private GroupCounts? _groups;
    private int? _offset;
    private bool? _hasMore;

    public MergedViewChanges(ViewChange first)
    {
        _isReset = first.IsReset;
        Add(first);
    }

    public void Add(ViewChange change)
    {
        (_order, _total) = (change.Order ?? _order, change.Total ?? _total);
        (_groups, _offset, _hasMore) = (change.Groups ?? _groups, change.Offset ?? _offset, change.HasMore ?? _hasMore);
        foreach (var row in change.Rows)
        {
            var merged = _rows.Remove(row.Key, out var earlier) ? row with { Before = earlier.Before } : row;
            if (!merged.IsEmpty)
                _rows[row.Key] = merged;
        }

        foreach (var count in change.Counts)
        {
            var earlier = _counts.Remove(count.Topic, out var unread) ? unread : count;
            var merged = count with { Before = earlier.Before, PreviewBefore = earlier.PreviewBefore };
            if (!merged.IsEmpty)
                _counts[count.Topic] = merged;
        }
    }

    public ViewChange ToChange() =>
        new()
        {
            IsReset = _isReset,
            Rows = [.. _rows.Values],
            Counts = [.. _counts.Values],
            Order = _order,
            Total = _total,
            Groups = _groups,
            Offset = _offset,
            HasMore = _hasMore,
        };
}
