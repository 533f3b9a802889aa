namespace PresenceTracker.Views;

/// <summary>
/// Updates the viewers (subscribers) of a topic's pages with one sort order. They are divided by filter, so that a page with a prefix
/// or a group reads only the changes that match it. One loop makes all calls, one at a time.
/// </summary>
internal sealed class PageViewerIndex(ViewSource source, IndexDefinition definition) : IViewerIndex
{
    private readonly Dictionary<PageFilter, FilteredPages> _byFilter = [];
    private readonly PageCounter _counter = new(source);
    private SortIndex? _index;

    /// <summary>Adds the viewers that are new, and rereads their pages. Each page remembers its rows, so <c>before</c> is unused.</summary>
    public async ValueTask RefreshAsync(Viewer[] viewers, TopicView before, TopicView after, ViewDeliveries deliveries)
    {
        var index = await IndexOfAsync(after).ConfigureAwait(false);
        foreach (var alike in viewers.GroupBy(viewer => viewer.Query.ToFilter()))
        {
            if (!_byFilter.TryGetValue(alike.Key, out var pages))
                _byFilter[alike.Key] = pages = new FilteredPages(alike.Key, _counter);
            pages.Refresh(alike, index, deliveries);
        }
    }

    /// <summary>Moves the viewers that were added earlier to the next state. It visits only the pages that a change can affect.</summary>
    public async ValueTask AdvanceAsync(TopicView before, TopicView after, ViewDeliveries deliveries)
    {
        var previous = await IndexOfAsync(before).ConfigureAwait(false);
        // Only this method stores the index, because the next call starts from it. The other methods can get a newer state.
        var current = _index = await IndexOfAsync(after).ConfigureAwait(false);
        string[] changedKeys = [.. after.KeysChangedSince(before)];
        SortIndex? oldRows = null;
        SortIndex? newRows = null;
        foreach (var (filter, pages) in _byFilter)
        {
            if ((filter == default ? changedKeys : ChangedKeysIn(filter)) is { Length: > 0 } keys)
                pages.Advance(previous, current, keys, deliveries);
        }

        string[] ChangedKeysIn(PageFilter filter)
        {
            var matched = (oldRows ??= previous.Subset(changedKeys)).Select(filter);
            var matching = (newRows ??= current.Subset(changedKeys)).Select(filter);
            return matched.Count + matching.Count == 0 ? [] : [.. matched.KeysFrom(0).Union(matching.KeysFrom(0))];
        }
    }

    /// <summary>Delivers the changed totals and group counts. It runs on a timer, because the other methods count only new pages.</summary>
    public async ValueTask RecountAsync(TopicView state, ViewDeliveries deliveries)
    {
        var index = await IndexOfAsync(state).ConfigureAwait(false);
        foreach (var pages in _byFilter.Values)
            pages.Recount(index, deliveries);
        // The counter caches data for each set of hidden keys (those that appear offline to a viewer). Drop the unused sets.
        _counter.KeepOnly(_byFilter.Values.SelectMany(pages => pages.Viewers).Select(viewer => viewer.CurrentHiddenKeys));
    }

    public void Remove(Viewer viewer)
    {
        var filter = viewer.Query.ToFilter();
        if (!_byFilter.TryGetValue(filter, out var pages))
            return;

        pages.Remove(viewer);
        if (pages.Viewers.Count == 0)
            _byFilter.Remove(filter);
    }

    private ValueTask<SortIndex> IndexOfAsync(TopicView state) =>
        _index?.State == state ? new(_index) : source.SortIndexes.GetAsync(state, definition);
}
