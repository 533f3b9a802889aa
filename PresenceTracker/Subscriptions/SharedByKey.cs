using System.Collections.Concurrent;

namespace PresenceTracker.Subscriptions;

/// <summary>Shares one object per key, such as the subscription to a topic, for as long as it is referenced. Thread-safe.</summary>
/// <param name="hasFailed">A failed object is replaced for the next caller. Its remaining references must still be released.</param>
internal sealed class SharedByKey<TKey, TValue>(Func<TValue, bool>? hasFailed = null)
    where TKey : notnull
    where TValue : class
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TValue, int> _references = [];
    private readonly ConcurrentDictionary<TKey, TValue> _current = [];

    /// <summary>The current object of each key. Enumerating them takes no lock.</summary>
    public IEnumerable<TValue> All => _current.Select(entry => entry.Value);

    /// <summary>Returns the current object of a key, without a reference to it.</summary>
    public TValue? Find(TKey key) => _current.GetValueOrDefault(key);

    /// <param name="start">Creates the object if there is none. It runs under a lock.</param>
    public TValue Acquire(TKey key, Func<TValue> start)
    {
        lock (_gate)
        {
            if (!_current.TryGetValue(key, out var value) || hasFailed?.Invoke(value) == true)
                _current[key] = value = start();
            _references[value] = _references.GetValueOrDefault(value) + 1;
            return value;
        }
    }

    /// <returns>Whether this was the last reference, so that the caller must stop the object.</returns>
    public bool Release(TKey key, TValue value)
    {
        lock (_gate)
        {
            if (--_references[value] > 0)
                return false;

            _references.Remove(value);
            _current.TryRemove(new(key, value));
            return true;
        }
    }
}
