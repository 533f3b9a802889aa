namespace PresenceTracker.Protocol.Collections;

/// <summary>Remembers the entries that were added last: at least <paramref name="generationSize"/>, and at most twice as many.</summary>
internal sealed class RecentTable<TKey, TValue>(int generationSize)
    where TKey : notnull
    where TValue : struct
{
    private LookupTable<TKey, TValue> _current = new();
    private LookupTable<TKey, TValue> _earlier = new();

    public TValue? Find(TKey key) => _current.TryGet(key, out var value) || _earlier.TryGet(key, out value) ? value : null;

    public void Add(TKey key, TValue value)
    {
        if (_current.Count >= generationSize)
            (_current, _earlier) = (new LookupTable<TKey, TValue>(), _current);
        _current[key] = value;
    }
}
