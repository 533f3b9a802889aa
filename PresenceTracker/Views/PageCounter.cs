namespace PresenceTracker.Views;

/// <summary>
/// Computes the totals for a paged list of a topic: how many keys match its filter, overall and per group (value of a chosen meta field).
/// Keys hidden from the viewer, such as blocked users, get a small index of their own, whose counts are subtracted. Not thread-safe.
/// </summary>
internal sealed class PageCounter(ViewSource source)
{
    public const int GroupsMax = 100;

    // From this many hidden keys on, the last result is updated with the topic's changes. For fewer, starting from scratch is cheaper.
    public const int UpdatedKeysMin = 100;

    private readonly HiddenIndexes<SortIndex> _hiddenIndexes = new();
    private readonly Dictionary<HiddenKeys, (TopicView State, TopicCount Count)> _topicCounts = [];

    public PageTotals Count(SortIndex index, PageFilter filter, HiddenKeys hidden)
    {
        if (filter == default && index.Groups is null)
            return new(CountTopic(index.State, hidden), Groups: null);

        var hiddenIndex = hidden.IsEmpty ? null : _hiddenIndexes.Get(hidden, index);
        if (index.Groups is not { } all)
            return new(CountVisible(filter), Groups: null);

        // Pick the groups without the filter, or a rare prefix would scan them all. Groups with only hidden keys do not count to the limit.
        var listed = all.Where(group => CountVisible(new(group)) > 0).Take(GroupsMax + 1).ToList();
        if (listed.Count > GroupsMax)
            source.OnTooManyGroups?.Invoke(index.State.Topic);

        var counts = listed.Take(GroupsMax).Select(group => (Name: group, Keys: CountVisible(filter with { Group = group })));
        return new(CountVisible(filter), new GroupCounts([.. counts.Where(count => count.Keys > 0)]));

        int CountVisible(PageFilter range) => index.Select(range).Count - (hiddenIndex?.Select(range).Count ?? 0);
    }

    /// <summary>Discards the indexes and counts of all other hidden keys.</summary>
    public void KeepOnly(IEnumerable<HiddenKeys> used)
    {
        _hiddenIndexes.KeepOnly(used);
        foreach (var unused in _topicCounts.Keys.Except(used))
            _topicCounts.Remove(unused);
    }

    // The size of the whole topic needs no index.
    private int CountTopic(TopicView state, HiddenKeys hidden)
    {
        var count =
            hidden.Count >= UpdatedKeysMin && _topicCounts.TryGetValue(hidden, out var known)
                ? new VisibleCounter(known.State, state).Count(hidden, known.Count)
                : hidden.CountVisible(state);
        _topicCounts[hidden] = (state, count);
        return count.Keys;
    }
}

/// <param name="Groups">Null if the page has no group field.</param>
/// <param name="HasMore">Whether a search has left out matches. Null for other pages.</param>
internal readonly record struct PageTotals(int Total, GroupCounts? Groups, bool? HasMore = null);

/// <summary>The size of each group, in ordinal order. Compared by content.</summary>
internal sealed record GroupCounts((string Name, int Keys)[] Items)
{
    public bool Equals(GroupCounts? other) => other is not null && Items.AsSpan().SequenceEqual(other.Items);

    public override int GetHashCode() => Items.Aggregate(0, (hash, group) => HashCode.Combine(hash, group.Keys));

    public IReadOnlyDictionary<string, int> ToDictionary() =>
        Items.ToImmutableSortedDictionary(group => group.Name, group => group.Keys, StringComparer.Ordinal);
}
