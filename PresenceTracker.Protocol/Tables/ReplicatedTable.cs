namespace PresenceTracker.Protocol.Tables;

/// <summary>
/// A map whose values merge, so that nodes which have received the same values hold the same map: a state-based CRDT. The table also
/// remembers the order of its own changes, so that <see cref="TableSync{TKey, TValue}"/> can send a peer only what is new.
/// </summary>
/// <param name="merge">Must be commutative, associative and idempotent.</param>
internal sealed class ReplicatedTable<TKey, TValue>(Func<TValue, TValue, TValue> merge)
    where TKey : notnull
    where TValue : IEquatable<TValue>
{
    private static readonly Comparer<Row> ByVersion = Comparer<Row>.Create((one, other) => one.Version.CompareTo(other.Version));

    private readonly LookupTable<TKey, Row> _rows = new();

    // In version order. It includes obsolete rows until they make up a third of it.
    private readonly List<Row> _log = [];

    /// <summary>The number of changes so far. It only has a meaning on this node.</summary>
    public ulong Version { get; private set; }

    public int Count => _rows.Count;

    public Row? Find(TKey key) => _rows.TryGet(key, out var row) ? row : null;

    /// <param name="source">The process id of the peer that sent the value; 0 if it is from this node.</param>
    /// <returns>Whether the table has changed.</returns>
    public bool Merge(TKey key, TValue value, ulong source = 0)
    {
        ref var row = ref _rows.GetOrAddRef(key);
        var merged = row is null ? value : merge(row.Value, value);
        if (row is not null)
        {
            if (merged.Equals(row.Value))
                return false;

            row.IsObsolete = true;
            key = row.Key;
        }

        row = new Row(key, merged, ++Version, merged.Equals(value) ? source : 0);
        _log.Add(row);
        if (2L * _log.Count > 3L * _rows.Count)
            _log.RemoveAll(logged => logged.IsObsolete);
        return true;
    }

    /// <summary>Returns the rows that have changed after that version, in version order.</summary>
    public IEnumerable<Row> After(ulong version)
    {
        var found = _log.BinarySearch(new Row(default!, default!, version, Source: 0), ByVersion);
        for (var index = found >= 0 ? found + 1 : ~found; index < _log.Count; index++)
        {
            if (!_log[index].IsObsolete)
                yield return _log[index];
        }
    }

    /// <summary>Removes rows on this node only. The caller must reject them when peers send them again.</summary>
    public void RemoveAll(Predicate<Row> match) => _log.RemoveAll(row => row.IsObsolete || (match(row) && _rows.Remove(row.Key)));

    /// <summary>Releases the memory of removed rows, if they were the majority.</summary>
    public void TrimExcess()
    {
        _rows.TrimExcess();
        if (_log.Count < _log.Capacity / 4)
            _log.TrimExcess();
    }

    /// <param name="Source">The process id of a peer that already has this value; 0 if none is known to.</param>
    public sealed record Row(TKey Key, TValue Value, ulong Version, ulong Source)
    {
        public bool IsObsolete { get; set; }
    }
}
