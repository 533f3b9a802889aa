namespace PresenceTracker.Views;

/// <summary>
/// Keeps the watched pages (row ranges) of a topic's sorted, filtered user list up to date. A change visits only the pages that it touches
/// or shifts. A viewer is the subscriber of a page, and its hidden keys, such as blocked users, appear offline to it. Not thread-safe.
/// </summary>
internal sealed class FilteredPages(PageFilter filter, PageCounter counter)
{
    private readonly Dictionary<Viewer, (PageContent Page, PageTotals Totals)> _shown = [];
    private readonly ViewersByRange _withoutHiddenKeys = new();
    private readonly ViewersByRange _withHiddenKeys = new();

    public IReadOnlyCollection<Viewer> Viewers => _shown.Keys;

    /// <summary>Adds the viewers that are new, and rereads their pages with their current hidden keys.</summary>
    public void Refresh(IEnumerable<Viewer> viewers, SortIndex index, ViewDeliveries deliveries) =>
        Update([.. viewers], index, viewer => viewer.CurrentHiddenKeys, deliveries);

    /// <summary>Updates the rows of the pages that a change affects. Their totals change only in <see cref="Recount"/>.</summary>
    /// <param name="changedKeys">The changed keys that match the filter in either state.</param>
    public void Advance(SortIndex before, SortIndex after, string[] changedKeys, ViewDeliveries deliveries)
    {
        var (changed, firstMove) = Compare(before.Select(filter), after.Select(filter), changedKeys);

        // A leave and a join above a page cancel out, but not for a viewer that hides one of the two keys.
        var affected = _withoutHiddenKeys
            .Overlapping(changed)
            .Concat(_withHiddenKeys.Overlapping([.. changed, new(firstMove, int.MaxValue)]));
        // Skip viewers that already show a newer state (StateAhead). The caller passes them to Refresh once it reaches that state.
        Update([.. affected.Where(viewer => viewer.StateAhead is null)], after, viewer => viewer.AppliedHiddenKeys!, deliveries);
    }

    public void Recount(SortIndex index, ViewDeliveries deliveries)
    {
        foreach (var viewers in Viewers.GroupBy(viewer => viewer.CurrentHiddenKeys))
        {
            var totals = counter.Count(index, filter, viewers.Key);
            foreach (var viewer in viewers.Where(viewer => _shown[viewer].Totals != totals))
            {
                var (page, shown) = _shown[viewer];
                deliveries.Add(viewer, deliveries.Intern(new() { Page = PageChange.OfTotals(shown, totals) }));
                _shown[viewer] = (page, totals);
            }
        }
    }

    public void Remove(Viewer viewer)
    {
        if (_shown.Remove(viewer, out var shown))
            RangesOf(viewer).Remove(shown.Page.Range, viewer);
    }

    /// <returns>The positions whose rows may differ, and the first position at which a key joined, left or moved.</returns>
    private static (List<RowRange> Changed, int FirstMove) Compare(KeyOrder before, KeyOrder after, string[] changedKeys)
    {
        List<int> removed = [];
        List<int> inserted = [];
        var (end, firstMove) = (Math.Max(before.Count, after.Count), int.MaxValue);
        foreach (var key in changedKeys)
        {
            removed.Add(before.IndexOf(key) ?? end);
            inserted.Add(after.IndexOf(key) ?? end);
            if (removed[^1] != inserted[^1])
                firstMove = Math.Min(firstMove, Math.Min(removed[^1], inserted[^1]));
        }

        // A row stays in place if as many keys were removed above it as were inserted. So only the rows between the n-th removal and the
        // n-th insertion can differ.
        removed.Sort();
        inserted.Sort();
        return ([.. removed.Zip(inserted, (from, to) => new RowRange(Math.Min(from, to), Math.Max(from, to) + 1))], firstMove);
    }

    private ViewersByRange RangesOf(Viewer viewer) => viewer.AppliedHiddenKeys!.IsEmpty ? _withoutHiddenKeys : _withHiddenKeys;

    private void Update(Viewer[] viewers, SortIndex index, Func<Viewer, HiddenKeys> hiddenKeysOf, ViewDeliveries deliveries)
    {
        var reader = new PageReader(index.Select(filter));
        Dictionary<PageTransition, ViewChange> changes = [];
        foreach (var viewer in viewers)
        {
            var hidden = hiddenKeysOf(viewer);
            if (_shown.TryGetValue(viewer, out var shown))
                Reread(viewer, hidden, shown.Page, shown.Totals);
            else
                Open(viewer, hidden);
        }

        void Open(Viewer viewer, HiddenKeys hidden)
        {
            var page = reader.Read(viewer.Query, hidden);
            var totals = counter.Count(index, filter, hidden);
            int? offset = viewer.Query.AnchorRow is null ? null : page.Offset;
            Deliver(viewer, new PageTransition(Before: [], page.Rows, totals, offset));
            IndexByRange(viewer, hidden, page.Range);
            _shown[viewer] = (page, totals);
        }

        void Reread(Viewer viewer, HiddenKeys hidden, PageContent before, PageTotals totals)
        {
            var page = reader.Read(viewer.Query, hidden, before);
            int? offset = viewer.Query.AnchorRow is null || page.Offset == before.Offset ? null : page.Offset;
            Deliver(viewer, new PageTransition(before.Rows, page.Rows, FirstTotals: null, offset));
            if (page.Range != before.Range || hidden != viewer.AppliedHiddenKeys)
                IndexByRange(viewer, hidden, page.Range);
            _shown[viewer] = (page, totals);
        }

        void Deliver(Viewer viewer, PageTransition transition)
        {
            if (!changes.TryGetValue(transition, out var change))
                changes[transition] = change = deliveries.Intern(transition.ToChange());
            deliveries.Add(viewer, change);
        }
    }

    private void IndexByRange(Viewer viewer, HiddenKeys hidden, RowRange range)
    {
        Remove(viewer);
        viewer.AppliedHiddenKeys = hidden;
        RangesOf(viewer).Add(range, viewer);
    }

    /// <summary>
    /// What a viewer's page changes from and to. Viewers of the same page share its arrays of rows, so their transitions are equal, and
    /// the difference is computed once.
    /// </summary>
    /// <param name="FirstTotals">Null unless the page has just been opened.</param>
    /// <param name="NewOffset">Null unless the page follows a row, and has opened or moved.</param>
    private readonly record struct PageTransition(ViewEntry[] Before, ViewEntry[] After, PageTotals? FirstTotals, int? NewOffset)
    {
        // Equal totals before and after leave the totals out of the change.
        public ViewChange ToChange() =>
            FirstTotals is { } totals
                ? PageChange.Between(Before, After, totalsBefore: null, totals, NewOffset)
                : PageChange.Between(Before, After, totalsBefore: default(PageTotals), totals: default, NewOffset);
    }
}
