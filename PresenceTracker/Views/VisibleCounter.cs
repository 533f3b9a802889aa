namespace PresenceTracker.Views;

/// <summary>
/// Counts a topic without each viewer's hidden keys, such as blocked users. It adjusts a viewer's previous count by the changed keys,
/// so that one join does not cause a lookup of every hidden key of every viewer. Not thread-safe.
/// </summary>
internal sealed class VisibleCounter(TopicView before, TopicView after)
{
    // From this many changed keys on, as after a node crash, looking up the hidden keys is usually cheaper.
    private const int ChangedKeysMax = 2_000;

    private readonly Dictionary<HiddenKeys, TopicCount> _counts = [];

    private HashSet<string> ChangedKeys => field ??= [.. after.KeysChangedSince(before).Take(ChangedKeysMax)];

    /// <param name="countBefore">The count of the earlier state with the same hidden keys; null if it is unknown.</param>
    /// <returns>The count of the later state, without the hidden keys.</returns>
    public TopicCount Count(HiddenKeys hidden, TopicCount? countBefore)
    {
        if (countBefore is not { } known || hidden.IsEmpty || ChangedKeys.Count == ChangedKeysMax)
            return _counts.TryGetValue(hidden, out var count) ? count : _counts[hidden] = hidden.CountVisible(after);

        var (keys, metas) = (known.Keys + after.KeyCount - before.KeyCount, known.Metas + after.MetaCount - before.MetaCount);
        foreach (var key in ChangedKeys.Count < hidden.Count ? ChangedKeys.Where(hidden.Contains) : hidden.Where(ChangedKeys.Contains))
        {
            var (metasBefore, metasAfter) = (before.GetByKey(key).Count, after.GetByKey(key).Count);
            keys -= Math.Sign(metasAfter) - Math.Sign(metasBefore);
            metas -= metasAfter - metasBefore;
        }

        return new TopicCount(keys, metas);
    }
}
