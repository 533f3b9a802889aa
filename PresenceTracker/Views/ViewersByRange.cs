namespace PresenceTracker.Views;

/// <summary>Finds the viewers whose pages overlap some positions of a topic. Not thread-safe.</summary>
internal sealed class ViewersByRange
{
    private readonly SortedSet<RowRange> _ranges = [];
    private readonly Dictionary<RowRange, HashSet<Viewer>> _viewers = [];

    // The longest range so far. It bounds how far above a position an overlapping range can start.
    private int _lengthMax;

    public void Add(RowRange range, Viewer viewer)
    {
        if (_ranges.Add(range))
            _viewers[range] = [];
        _viewers[range].Add(viewer);
        _lengthMax = Math.Max(_lengthMax, range.Length);
    }

    public void Remove(RowRange range, Viewer viewer)
    {
        if (_viewers[range].Remove(viewer) && _viewers[range].Count == 0)
        {
            _viewers.Remove(range);
            _ranges.Remove(range);
        }
    }

    /// <summary>Returns each viewer once, even if it overlaps several of the ranges.</summary>
    public IEnumerable<Viewer> Overlapping(List<RowRange> changed)
    {
        // A page that starts before this position has been returned already, or ends before all remaining ranges.
        var searched = 0;
        foreach (var (start, end) in changed.Order())
        {
            if (end <= searched)
                continue;

            var candidates = _ranges.GetViewBetween(new(Math.Max(searched, start - _lengthMax), 0), new(end, 0));
            foreach (var viewer in candidates.Where(page => page.End > start).SelectMany(page => _viewers[page]))
                yield return viewer;
            searched = end;
        }
    }
}
