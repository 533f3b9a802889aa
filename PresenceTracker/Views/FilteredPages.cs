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
        // Viewers of the same page share its array of rows, so each difference is computed once.
        var reader = new PageReader(index.Select(filter));
        Dictionary<(ViewEntry[] Before, ViewEntry[] After, PageTotals? Totals, int? Offset), ViewChange> changes = [];
        foreach (var viewer in viewers)
        {
            var hidden = hiddenKeysOf(viewer);
            var isNew = !_shown.TryGetValue(viewer, out var shown);
            var page = reader.Read(viewer.Query, hidden, isNew ? null : shown.Page);
            ViewEntry[] before = isNew ? [] : shown.Page.Rows;
            PageTotals? totals = isNew ? counter.Count(index, filter, hidden) : null;
            int? offset = viewer.Query.AnchorRow is not null && (isNew || page.Offset != shown.Page.Offset) ? page.Offset : null;
            if (!changes.TryGetValue((before, page.Rows, totals, offset), out var change))
            {
                change = PageChange.Between(before, page.Rows, isNew ? null : shown.Totals, totals ?? shown.Totals, offset);
                changes[(before, page.Rows, totals, offset)] = change = deliveries.Intern(change);
            }

            deliveries.Add(viewer, change);

            if (page.Range != shown.Page.Range || hidden != viewer.AppliedHiddenKeys)
            {
                Remove(viewer);
                viewer.AppliedHiddenKeys = hidden;
                RangesOf(viewer).Add(page.Range, viewer);
            }

            _shown[viewer] = (page, totals ?? shown.Totals);
        }
    }
}
