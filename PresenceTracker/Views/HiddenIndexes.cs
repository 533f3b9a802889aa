namespace PresenceTracker.Views;

/// <summary>
/// Keeps a small index of the keys that appear offline to a viewer (its hidden keys), so that they can be subtracted from the topic's
/// counts. A large set is updated from one state of the topic to the next, and a small one is indexed again. Not thread-safe.
/// </summary>
internal sealed class HiddenIndexes<TIndex>
    where TIndex : class, ITopicIndex<TIndex>
{
    private readonly Dictionary<HiddenKeys, TIndex> _indexes = [];

    public TIndex Get(HiddenKeys hidden, TIndex all) =>
        _indexes[hidden] = _indexes.GetValueOrDefault(hidden) switch
        {
            { } known when known.State == all.State => known,
            { } known when hidden.Count >= PageCounter.UpdatedKeysMin => known.At(
                all.State,
                all.State.KeysChangedSince(known.State).Where(hidden.Contains)
            ),
            _ => all.Subset(hidden.PresentIn(all.State)),
        };

    /// <summary>Discards the indexes of the sets that are not in use, and those of states before <c>oldestVersion</c>.</summary>
    public void KeepOnly(IEnumerable<HiddenKeys> used, ulong oldestVersion = 0)
    {
        if (_indexes.Count == 0)
            return;

        var kept = used.Where(hidden => _indexes.GetValueOrDefault(hidden)?.State.Version >= oldestVersion);
        foreach (var unused in _indexes.Keys.Except(kept))
            _indexes.Remove(unused);
    }
}
