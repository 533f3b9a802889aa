using System.Diagnostics.CodeAnalysis;

namespace PresenceTracker.Protocol.Broadcast;

/// <summary>The last broadcasts, bounded by number, bytes and age: the oldest are forgotten first.</summary>
internal sealed class PayloadStore(BroadcastOptions options)
{
    /// <summary>The approximate memory of an entry without its payload. Counting it also bounds the number of tiny payloads.</summary>
    public const int EntryOverheadBytes = 256;

    private readonly LookupTable<BroadcastId, StoredBroadcast> _byId = new();
    private readonly Queue<StoredBroadcast> _byAge = [];
    private long _bytes;

    public bool IsEmpty => _byAge.Count == 0;

    public bool TryGet(BroadcastId id, [MaybeNullWhen(false)] out StoredBroadcast stored) => _byId.TryGet(id, out stored);

    /// <summary>Returns the broadcasts that have been kept for less than <paramref name="age"/>, the oldest first.</summary>
    public IEnumerable<StoredBroadcast> NewerThan(TimeSpan age, MonotonicTime now) =>
        _byAge.SkipWhile(broadcast => now - broadcast.StoredAt >= age);

    public void Add(StoredBroadcast broadcast)
    {
        while (_byAge.Count > 0 && (_byAge.Count >= options.StoredMax || _bytes + BytesOf(broadcast) > options.StoredBytesMax))
        {
            RemoveOldest();
        }

        _byId[broadcast.Id] = broadcast;
        _byAge.Enqueue(broadcast);
        _bytes += BytesOf(broadcast);
    }

    public void RemoveExpired(MonotonicTime now)
    {
        while (_byAge.TryPeek(out var oldest) && now - oldest.StoredAt >= BroadcastOptions.StoredFor)
        {
            RemoveOldest();
        }
    }

    private static int BytesOf(StoredBroadcast broadcast) => EntryOverheadBytes + broadcast.Payload.Length;

    private void RemoveOldest()
    {
        var oldest = _byAge.Dequeue();
        _byId.Remove(oldest.Id);
        _bytes -= BytesOf(oldest);
    }
}

/// <summary>A broadcast that this node keeps for neighbors that lack it.</summary>
/// <param name="Hops">How many hops it made on its way here; zero if it began here.</param>
/// <param name="From">The neighbor that sent it; null if it began here.</param>
internal sealed record StoredBroadcast(BroadcastId Id, int Hops, NodeId? From, ImmutableArray<byte> Payload, MonotonicTime StoredAt);
