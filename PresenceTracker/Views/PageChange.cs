namespace PresenceTracker.Views;

/// <summary>A change to a page (a range of a topic's sorted keys), apart from its presences. A member is null if unchanged.</summary>
/// <param name="Order">All keys of the page.</param>
/// <param name="Offset">The new position of a page that follows one of its keys as others join or leave above it.</param>
/// <param name="Total">The number of keys that match the page's query.</param>
/// <param name="HasMore">Whether a search has left out matches.</param>
internal readonly record struct PageChange(string[]? Order, int? Offset, int? Total, GroupCounts? Groups, bool? HasMore)
{
    /// <summary>Computes the difference between two states of a page: the changed rows (one per key), and this record.</summary>
    /// <param name="totalsBefore">Null for a subscriber's first change, which contains the whole page.</param>
    public static ViewChange Between(ViewEntry[] before, ViewEntry[] after, PageTotals? totalsBefore, PageTotals totals, int? offset)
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
        var hasSameOrder = totalsBefore is not null && before.Select(entry => entry.Key).SequenceEqual(order);
        return new ViewChange
        {
            IsReset = totalsBefore is null,
            Rows = [.. rows, .. remaining.Select(entry => new RowChange(entry.Key, entry.Value, After: default))],
            Page = OfTotals(totalsBefore, totals) with { Order = hasSameOrder ? null : order, Offset = offset },
        };
    }

    public static PageChange OfTotals(PageTotals? before, PageTotals after) =>
        new()
        {
            Total = after.Total == before?.Total ? null : after.Total,
            Groups = after.Groups == before?.Groups ? null : after.Groups,
            HasMore = after.HasMore == before?.HasMore ? null : after.HasMore,
        };

    public PageChange FollowedBy(PageChange later) =>
        new(later.Order ?? Order, later.Offset ?? Offset, later.Total ?? Total, later.Groups ?? Groups, later.HasMore ?? HasMore);
}
