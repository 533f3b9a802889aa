namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// The events of one shard that wait for a handler's retry. Each batch starts with the failed event of each key. The key's later events
/// stay here until that one is delivered or dropped, so they take no room in a batch, and other keys' events pass them.
/// </summary>
/// <param name="isOverLimit">Whether the waiting events take too much memory. Those of each key are then merged.</param>
internal sealed class WaitingEvents(Func<WaitingEvents, bool> isOverLimit)
{
    private readonly LookupTable<(string Topic, string Key), FailingKey> _byKey = new();
    private readonly List<FailingKey> _keys = [];
    private readonly List<FailingKey> _unmerged = [];
    private readonly List<KeyEvent> _next = [];
    private int _merged;

    /// <summary>The number of events, without those of the batch in flight.</summary>
    public int Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>Starts a batch, which must be followed by <see cref="Complete"/> unless it stays empty.</summary>
    public List<KeyEvent> BeginBatch()
    {
        var isFull = !MakeRoom();
        var batch = _next.ConvertAll(next => isFull || HasLater(next) ? next with { MayBeDropped = true } : next);
        _next.Clear();
        Account(batch, sign: -1);
        return batch;
    }

    /// <summary>Merges waiting events if necessary.</summary>
    /// <returns>Whether the batch can take a new event.</returns>
    public bool MakeRoom()
    {
        if (_keys.Count == 0 || !isOverLimit(this))
            return true;

        _unmerged.ForEach(Merge);
        _unmerged.Clear();
        return !isOverLimit(this);
    }

    /// <summary>Adds a new event to the batch, unless it must wait for an earlier one of its key.</summary>
    public void Add(KeyEvent next, List<KeyEvent> batch)
    {
        if (_keys.Count == 0 || !_byKey.TryGet(KeyOf(next), out var key))
        {
            batch.Add(next);
            return;
        }

        key.Later.Add(next);
        OnAdded(key, [next]);
    }

    /// <param name="postponed">The events of the batch that must be attempted again.</param>
    /// <param name="dropped">Those whose retries have run out. Their keys' later events get one attempt each, except the last.</param>
    public void Complete(IReadOnlyList<KeyEvent> postponed, IReadOnlyList<KeyEvent> dropped)
    {
        if (postponed.Count == 0 && _keys.Count == 0)
            return;

        var (failed, exhausted) = (postponed.ToLookup(KeyOf), dropped.ToLookup(KeyOf));
        foreach (var key in _keys.Where(key => !failed.Contains(key.Id)))
        {
            _byKey.Remove(key.Id);
            var isExhausted = exhausted.Contains(key.Id);
            _next.AddRange(key.Later.SkipLast(1).Select(next => isExhausted ? next with { IsLastAttempt = true } : next));
            _next.AddRange(key.Later.TakeLast(1));
        }

        _keys.RemoveAll(key => !failed.Contains(key.Id));
        _unmerged.RemoveAll(key => !failed.Contains(key.Id));
        foreach (var events in failed)
        {
            if (!_byKey.TryGet(events.Key, out var key))
                _keys.Add(_byKey[events.Key] = key = new FailingKey(events.Key));
            _next.Add(events.First() with { MayBeDropped = false });
            key.Later.InsertRange(0, events.Skip(1));
            OnAdded(key, events);
        }
    }

    /// <summary>Returns how many events have been merged away since the previous call.</summary>
    public int TakeMergedCount()
    {
        (var count, _merged) = (_merged, 0);
        return count;
    }

    private static (string Topic, string Key) KeyOf(KeyEvent next) => (next.Presence.Topic, next.Presence.Key);

    private bool HasLater(KeyEvent next) => _byKey.TryGet(KeyOf(next), out var key) && key.Later.Count > 0;

    private void OnAdded(FailingKey key, IEnumerable<KeyEvent> events)
    {
        Account(events, sign: 1);
        if (!key.IsMerged || key.Later.Count <= key.MergedCount)
            return;

        key.IsMerged = false;
        _unmerged.Add(key);
    }

    private void Merge(FailingKey key)
    {
        var merged = EventMerge.Of(key.Later);
        _merged += key.Later.Count - merged.Count;
        Account(key.Later, sign: -1);
        Account(merged, sign: 1);
        (key.Later, key.MergedCount, key.IsMerged) = (merged, merged.Count, true);
    }

    private void Account(IEnumerable<KeyEvent> events, int sign)
    {
        foreach (var next in events)
            (Count, Bytes) = (Count + sign, Bytes + (sign * next.Bytes));
    }

    private sealed class FailingKey((string Topic, string Key) id)
    {
        public (string Topic, string Key) Id => id;

        /// <summary>The events behind the one that has failed.</summary>
        public List<KeyEvent> Later { get; set; } = [];

        public bool IsMerged { get; set; } = true;

        /// <summary>The number of later events after the last merge.</summary>
        public int MergedCount { get; set; }
    }
}
