namespace PresenceTracker.Views;

/// <summary>
/// Caches the indexes that sort or search a topic by a meta field. An index is kept while a query uses it and briefly afterwards, so that
/// repeated reads update it instead of sorting again. A definition that reads no metas orders by key, and is not cached. Thread-safe.
/// </summary>
internal sealed class IndexCache<TIndex>(TimeProvider time)
    where TIndex : class, ITopicIndex<TIndex>
{
    // Smaller topics are quick to sort. Not keeping them also stops requests for arbitrary topics from filling the cache.
    private const int KeptKeysMin = 100;

    private static readonly TimeSpan KeepTime = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Topic, IndexDefinition Definition), Entry> _entries = [];

    /// <summary>The number of keys in all indexes.</summary>
    public long KeyCount
    {
        get
        {
            lock (_gate)
                return _entries.Values.Sum(entry => entry.Index?.State.KeyCount ?? 0L);
        }
    }

    /// <summary>Keeps the topic's index until the result is disposed, which must happen exactly once.</summary>
    /// <returns>Null if the definition is not cached.</returns>
    public IDisposable? Retain(string topic, IndexDefinition definition) => definition.ReadsMetas ? Acquire(topic, definition) : null;

    public async ValueTask<TIndex> GetAsync(TopicView state, IndexDefinition definition)
    {
        if (!definition.ReadsMetas)
            return TIndex.Of(state, definition);

        using var entry = Acquire(state.Topic, definition);
        if (entry.Index is { } current && current.State == state)
            return current;

        // Sorting can take seconds, so it leaves the caller's thread, and other callers wait for its result.
        await entry.UpdateLock.WaitAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            return entry.Index = entry.Index?.At(state, state.KeysChangedSince(entry.Index.State)) ?? TIndex.Of(state, definition);
        }
        finally
        {
            entry.UpdateLock.Release();
        }
    }

    private Entry Acquire(string topic, IndexDefinition definition)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue((topic, definition), out var entry))
                _entries[(topic, definition)] = entry = new Entry(this, (topic, definition));
            entry.References++;
            entry.Expiry?.Dispose();
            return entry;
        }
    }

    private void Release(Entry entry)
    {
        lock (_gate)
        {
            if (--entry.References > 0)
                return;

            if (entry.Index?.State.KeyCount >= KeptKeysMin)
            {
                using (ExecutionContext.SuppressFlow())
                    entry.Expiry = time.CreateTimer(_ => RemoveIfUnused(entry), null, KeepTime, Timeout.InfiniteTimeSpan);
            }
            else
            {
                _entries.Remove(entry.Key);
            }
        }
    }

    private void RemoveIfUnused(Entry entry)
    {
        lock (_gate)
        {
            if (entry.References == 0 && _entries.GetValueOrDefault(entry.Key) == entry)
                _entries.Remove(entry.Key);
        }
    }

    private sealed class Entry(IndexCache<TIndex> cache, (string Topic, IndexDefinition Definition) key) : IDisposable
    {
        public (string Topic, IndexDefinition Definition) Key => key;

        public SemaphoreSlim UpdateLock { get; } = new(1, 1);

        public TIndex? Index { get; set; }

        public int References { get; set; }

        public ITimer? Expiry { get; set; }

        public void Dispose() => cache.Release(this);
    }
}
