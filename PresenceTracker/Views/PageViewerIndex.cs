namespace PresenceTracker.Views;

/// <summary>The pages of one topic, indexed by position, so that a change visits only the pages that it touches or shifts.</summary>
internal sealed class PageViewerIndex(SortIndexCache sortIndexes, string? sortBy) : IViewerIndex
{
    private readonly Dictionary<Viewer, PageContent> _shown = [];
    private readonly ViewersByRange _withoutHiddenKeys = new();
    private readonly ViewersByRange _withHiddenKeys = new();
    private KeyOrder? _order;

    public async ValueTask RefreshAsync(Viewer[] viewers, TopicView before, TopicView after, ViewDeliveries deliveries) =>
        Update(viewers, await OrderOfAsync(after), viewer => viewer.CurrentHiddenKeys, deliveries);

    public async ValueTask AdvanceAsync(TopicView before, TopicView after, ViewDeliveries deliveries)
    {
        var previous = await OrderOfAsync(before);
        _order = await OrderOfAsync(after);
        var (changed, firstMove) = Compare(previous, _order);

        // A leave and a join above a page cancel out, but not for a viewer that hides one of the two keys.
        var affected = _withoutHiddenKeys
            .Overlapping(changed)
            .Concat(_withHiddenKeys.Overlapping([.. changed, new(firstMove, int.MaxValue)]));
        // A viewer with a StateAhead already shows a newer state than the others, and is updated by RefreshAsync.
        Update([.. affected.Where(viewer => viewer.StateAhead is null)], _order, viewer => viewer.AppliedHiddenKeys!, deliveries);
    }

    public void Remove(Viewer viewer)
    {
        if (_shown.Remove(viewer, out var page))
            RangesOf(viewer).Remove(page.Range, viewer);
    }

    /// <returns>The positions whose rows may differ, and the first position at which a key joined, left or moved.</returns>
    private static (List<RowRange> Changed, int FirstMove) Compare(KeyOrder before, KeyOrder after)
    {
        List<int> removed = [];
        List<int> inserted = [];
        var (end, firstMove) = (Math.Max(before.State.KeyCount, after.State.KeyCount), int.MaxValue);
        foreach (var key in after.State.KeysChangedSince(before.State))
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

    /// <param name="total">The topic's size for a viewer's first change; null for later changes.</param>
    private static ViewChange Between(ViewEntry[] before, ViewEntry[] after, int? total)
    {
        var remaining = before.ToDictionary(entry => entry.Key, entry => entry.Presences);
        List<RowChange> rows = [];
        foreach (var (key, presences) in after)
        {
            remaining.Remove(key, out var shown);
            if (new RowChange(key, shown, presences) is { IsEmpty: false } row)
                rows.Add(row);
        }

        var order = Array.ConvertAll(after, entry => entry.Key);
        return new ViewChange
        {
            IsReset = total is not null,
            Rows = [.. rows, .. remaining.Select(entry => new RowChange(entry.Key, entry.Value, After: default))],
            Order = total is null && before.Select(entry => entry.Key).SequenceEqual(order) ? null : order,
            Total = total,
        };
    }

    private async ValueTask<KeyOrder> OrderOfAsync(TopicView state) =>
        _order?.State == state ? _order : await sortIndexes.OrderAsync(state, sortBy);

    private ViewersByRange RangesOf(Viewer viewer) => viewer.AppliedHiddenKeys!.IsEmpty ? _withoutHiddenKeys : _withHiddenKeys;

    private void Update(Viewer[] viewers, KeyOrder order, Func<Viewer, HiddenKeys> hiddenKeysOf, ViewDeliveries deliveries)
    {
        // Viewers of the same page share its array of rows, so each difference is computed once.
        var reader = new PageReader(order);
        Dictionary<(ViewEntry[] Before, ViewEntry[] After, int? Total), ViewChange> changes = [];
        foreach (var viewer in viewers)
        {
            var hidden = hiddenKeysOf(viewer);
            var page = reader.Read(viewer.Query, hidden);
            var isNew = !_shown.TryGetValue(viewer, out var shown);
            ViewEntry[] before = isNew ? [] : shown.Rows;
            int? total = isNew ? hidden.CountVisible(order.State).Keys : null;
            if (!changes.TryGetValue((before, page.Rows, total), out var change))
                changes[(before, page.Rows, total)] = change = deliveries.Intern(Between(before, page.Rows, total));
            deliveries.Add(viewer, change);

            if (page.Range != shown.Range || hidden != viewer.AppliedHiddenKeys)
            {
                Remove(viewer);
                viewer.AppliedHiddenKeys = hidden;
                RangesOf(viewer).Add(page.Range, viewer);
            }

            _shown[viewer] = page;
        }
    }
}
