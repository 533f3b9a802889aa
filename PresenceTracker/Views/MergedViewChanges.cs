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
    private PageChange _page;

    public MergedViewChanges(ViewChange first)
    {
        _isReset = first.IsReset;
        Add(first);
    }

    public void Add(ViewChange change)
    {
        _page = _page.FollowedBy(change.Page);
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
            Page = _page,
        };
}
