namespace PresenceTracker.SignalR.Access;

/// <summary>Remembers at least the entries that were set last, up to the capacity, and at most twice as many. Thread-safe.</summary>
internal sealed class RecentEntries<TKey, TValue>(int capacity)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private Dictionary<TKey, TValue> _newer = [];
    private Dictionary<TKey, TValue> _older = [];

    public TValue? Get(TKey key)
    {
        lock (_gate)
            return _newer.TryGetValue(key, out var value) ? value : _older.GetValueOrDefault(key);
    }

    public void Set(TKey key, TValue value)
    {
        lock (_gate)
        {
            if (_newer.Count == capacity)
                (_older, _newer) = (_newer, []);
            _newer[key] = value;
        }
    }
}
