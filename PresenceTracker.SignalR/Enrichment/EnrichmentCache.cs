using PresenceTracker.Load;

namespace PresenceTracker.SignalR.Enrichment;

/// <summary>
/// Caches the results of <see cref="IPresenceEnricher"/> (extra fields, such as a user's name) by topic and key in two generations. When
/// the young one is full, the old one is evicted. Thread-safe.
/// </summary>
internal sealed class EnrichmentCache(TimeProvider time)
{
    /// <summary>About 50 MB with 200-byte fields. A topic whose keys do not all fit would be looked up repeatedly.</summary>
    public const int EntriesMax = 200_000;

    // Counts topics, keys and fields.
    private static readonly int BytesMax = MemoryBudget.Fit(64 << 20);

    private readonly Lock _gate = new();
    private int _invalidations;
    private int _youngBytes;
    private int _oldBytes;
    private readonly long _began = time.GetTimestamp();
    private Dictionary<(string Topic, string Key), (Meta? Fields, TimeSpan Until)> _young = [];
    private Dictionary<(string Topic, string Key), (Meta? Fields, TimeSpan Until)> _old = [];

    /// <summary>Counts invalidations. If it changes during a lookup, the result may already be stale.</summary>
    public int Invalidations => Volatile.Read(ref _invalidations);

    public long Bytes => Volatile.Read(ref _youngBytes) + Volatile.Read(ref _oldBytes);

    /// <param name="fields">The most recently fetched fields, even if they have expired; null if there are none for this key.</param>
    /// <returns>False if the fields must be fetched, for the first time or again.</returns>
    public bool TryGet(string topic, string key, out Meta? fields)
    {
        lock (_gate)
        {
            var isKnown = _young.TryGetValue((topic, key), out var entry) || _old.TryGetValue((topic, key), out entry);
            fields = entry.Fields;
            return isKnown && time.GetElapsedTime(_began) < entry.Until;
        }
    }

    public void Set(string topic, string key, Meta? fields, TimeSpan lifetime)
    {
        lock (_gate)
        {
            var nameBytes = sizeof(char) * (topic.Length + key.Length);
            var bytes = nameBytes + (fields?.Utf8.Length ?? 0);
            if (_young.TryGetValue((topic, key), out var former))
            {
                _youngBytes -= nameBytes + (former.Fields?.Utf8.Length ?? 0);
            }
            else if (_young.Count >= EntriesMax / 2 || _youngBytes + bytes > BytesMax / 2)
            {
                (_old, _oldBytes, _young, _youngBytes) = (_young, _youngBytes, [], 0);
            }

            _youngBytes += bytes;
            var now = time.GetElapsedTime(_began);
            _young[(topic, key)] = (fields, lifetime < TimeSpan.MaxValue - now ? now + lifetime : TimeSpan.MaxValue);
        }
    }

    /// <summary>Marks the key's cached fields as expired. They are still shown until they have been fetched again.</summary>
    public void Invalidate(string topic, string key)
    {
        lock (_gate)
        {
            _invalidations++;
            foreach (var generation in new[] { _young, _old })
            {
                if (generation.TryGetValue((topic, key), out var entry))
                    generation[(topic, key)] = (entry.Fields, TimeSpan.Zero);
            }
        }
    }
}
