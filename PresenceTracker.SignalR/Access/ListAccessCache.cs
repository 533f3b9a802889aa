using System.Collections.Concurrent;
using PresenceTracker.Load;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// Caches, for a stream of many topics, whether its client may list each of them. A stream can last for months while topics come and go, so
/// a full cache is cleared.
/// </summary>
/// <param name="pool">Counts the memory of all streams' caches. While it is full, each cache is cleared at a much smaller size.</param>
internal sealed class ListAccessCache(BytePool pool) : IDisposable
{
    public const int BytesMax = 1024 * 1024;
    public static readonly int NodeBytesMax = MemoryBudget.Fit(16 * BytesMax);

    private const int SmallBytesMax = 2 * 1024;
    private const int EntryBytes = 80;

    private readonly ConcurrentDictionary<string, bool> _topics = new(concurrencyLevel: 1, capacity: 31, StringComparer.Ordinal);
    private long _bytes;

    /// <summary>Can be read from any thread.</summary>
    public IEnumerable<string> Allowed => _topics.Where(entry => entry.Value).Select(entry => entry.Key);

    /// <returns>Null if the answer is not cached.</returns>
    public bool? MayList(string topic) => _topics.TryGetValue(topic, out var isAllowed) ? isAllowed : null;

    /// <returns><paramref name="isAllowed"/>.</returns>
    public bool Add(string topic, bool isAllowed)
    {
        var bytes = EntryBytes + (sizeof(char) * topic.Length);
        if (_bytes + bytes > (pool.IsFull ? SmallBytesMax : BytesMax))
            Clear();
        _bytes += bytes;
        pool.Add(bytes);
        return _topics[topic] = isAllowed;
    }

    public void Dispose() => Clear();

    private void Clear()
    {
        _topics.Clear();
        pool.Add(-_bytes);
        _bytes = 0;
    }
}
