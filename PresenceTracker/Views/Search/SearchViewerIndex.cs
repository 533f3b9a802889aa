namespace PresenceTracker.Views.Search;

/// <summary>
/// Updates the viewers (subscribers) of word searches in one topic with one sort order. Viewers with the same filter and hidden keys, such
/// as blocked users, share one search. <c>RefreshAsync</c> adds viewers and computes their whole pages, possibly for a newer state of the
/// topic than the others show. <c>AdvanceAsync</c> moves the others to the next state, and repeats a search only if a change can affect it.
/// </summary>
internal sealed class SearchViewerIndex(ViewSource source, IndexDefinition definition) : IViewerIndex
{
    private readonly Dictionary<(PageFilter Filter, HiddenKeys Hidden), SharedSearch> _searches = [];
    private readonly Dictionary<Viewer, SharedSearch> _searchOfViewer = [];
    private readonly Dictionary<Viewer, (PageContent Page, PageTotals Totals)> _shown = [];
    private readonly HiddenIndexes<WordIndex> _hiddenIndexes = new(); // The words of each set of hidden keys, cached for the searcher.
    private WordIndex? _index; // The words of the state that AdvanceAsync last moved to.

    public async ValueTask RefreshAsync(Viewer[] viewers, TopicView before, TopicView after, ViewDeliveries deliveries)
    {
        var index = await IndexOfAsync(after).ConfigureAwait(false);
        var searcher = new WordSearcher(index, _hiddenIndexes);
        // The shared matches belong to the state that AdvanceAsync starts from, so those of a newer state must not be stored.
        var isAhead = after != (_index?.State ?? before);
        foreach (var alike in viewers.ToLookup(Register)) // Registers each viewer, and groups them by their shared search.
        {
            var search = alike.Key;
            var matches = isAhead
                ? searcher.Search(search.Filter, search.Hidden)
                : search.Matches ??= searcher.Search(search.Filter, search.Hidden);
            Show(index.ResultOf(search.Filter.Group, matches), alike, deliveries);
        }

        deliveries.ExaminedRows += searcher.ExaminedRows;
        _hiddenIndexes.KeepOnly(_searches.Keys.Select(key => key.Hidden), oldestVersion: before.Version);
    }

    public async ValueTask AdvanceAsync(TopicView before, TopicView after, ViewDeliveries deliveries)
    {
        var previous = await IndexOfAsync(before).ConfigureAwait(false);
        var current = _index = await IndexOfAsync(after).ConfigureAwait(false);
        string[] changedKeys = [.. after.KeysChangedSince(before)];
        WordIndex[] changes = [previous.Subset(changedKeys), current.Subset(changedKeys)];
        var searcher = new WordSearcher(current, _hiddenIndexes);
        foreach (var search in _searches.Values)
        {
            // A viewer with a StateAhead already shows a newer state than the others, and is updated by RefreshAsync.
            var viewers = search.Viewers.Where(viewer => viewer.StateAhead is null);
            var known = search.Matches;
            if (known is null && search.Viewers.All(viewer => viewer.StateAhead is not null))
                continue; // No matches to keep current, and no viewer to update.

            var matches = known is null ? searcher.Search(search.Filter, search.Hidden) : searcher.Update(known.Value, changes);
            search.Matches = matches;
            if (known is null || !matches.IsCarriedOverFrom(known.Value))
                Show(current.ResultOf(search.Filter.Group, matches), viewers, deliveries);
        }

        deliveries.ExaminedRows += searcher.ExaminedRows;
    }

    public void Remove(Viewer viewer)
    {
        Unregister(viewer);
        _shown.Remove(viewer);
    }

    private SharedSearch Register(Viewer viewer)
    {
        var hidden = viewer.AppliedHiddenKeys = viewer.CurrentHiddenKeys;
        if (_searchOfViewer.TryGetValue(viewer, out var search) && search.Hidden == hidden)
            return search;

        Unregister(viewer);
        var filter = viewer.Query.ToFilter();
        if (!_searches.TryGetValue((filter, hidden), out search))
            _searches.Add((filter, hidden), search = new(filter, hidden));
        search.Viewers.Add(viewer);
        _searchOfViewer.Add(viewer, search);
        return search;
    }

    private void Unregister(Viewer viewer)
    {
        if (_searchOfViewer.Remove(viewer, out var search) && search.Viewers.Remove(viewer) && search.Viewers.Count == 0)
            _searches.Remove((search.Filter, search.Hidden));
    }

    // Sends each viewer the change of its page. The result already omits hidden keys. A page with an AnchorRow keeps one key in place as
    // rows above it change, so it is also sent its new offset. Intern lets viewers with equal changes share one object.
    private void Show(SearchResult result, IEnumerable<Viewer> viewers, ViewDeliveries deliveries)
    {
        var reader = new PageReader(result);
        foreach (var viewer in viewers)
        {
            var isNew = !_shown.TryGetValue(viewer, out var shown);
            var page = reader.Read(viewer.Query, HiddenKeys.None, isNew ? null : shown.Page);
            int? offset = viewer.Query.AnchorRow is not null && (isNew || page.Offset != shown.Page.Offset) ? page.Offset : null;
            var change = PageChange.Between(isNew ? [] : shown.Page.Rows, page.Rows, isNew ? null : shown.Totals, result.Totals, offset);
            deliveries.Add(viewer, deliveries.Intern(change));
            _shown[viewer] = (page, result.Totals);
        }
    }

    private ValueTask<WordIndex> IndexOfAsync(TopicView state) =>
        _index?.State == state ? new(_index) : source.WordIndexes.GetAsync(state, definition);

    private sealed class SharedSearch(PageFilter filter, HiddenKeys hidden)
    {
        public PageFilter Filter => filter;

        public HiddenKeys Hidden => hidden;

        public HashSet<Viewer> Viewers { get; } = [];

        /// <summary>The matches in the state that was last delivered. Null if the search has run only in newer states.</summary>
        public PageMatches? Matches { get; set; }
    }
}
