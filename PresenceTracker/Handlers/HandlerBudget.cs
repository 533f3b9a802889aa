using PresenceTracker.Load;
using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Limits the memory of the undelivered events of an <c>EveryNode</c> or <c>OwnNode</c> handler, over all shards.</summary>
internal sealed class HandlerBudget(int shardCount)
{
    // The nodes of a topic's tree that a diff keeps alive, and the objects of an event, rounded up.
    private const int DiffBytes = 1_000;
    private const int EventBytes = 100;

    // For the unread diffs, and again for the events that wait for retries.
    private static readonly int BytesMax = MemoryBudget.Fit(32 * 1024 * 1024);

    private readonly WaitingEvents?[] _waiting = new WaitingEvents?[shardCount];
    private long _queuedBytes;

    public WaitingEvents CreateWaiting(int shard) => _waiting[shard] = new(_ => _waiting.Sum(each => each?.Bytes ?? 0) >= BytesMax);

    /// <returns>Null if there is no room, so that the handler gets the net change instead.</returns>
    public IDisposable[]? Reserve(ShardDiff diff)
    {
        if (Volatile.Read(ref _queuedBytes) >= BytesMax)
            return null;

        var bytes = diff.Topics.Sum(topic => DiffBytes + topic.Events.Sum(BytesOf));
        Interlocked.Add(ref _queuedBytes, bytes);
        return [new Reservation(this, bytes)];
    }

    // A presence costs memory only once the tracker no longer lists it.
    private static long BytesOf(PresenceEvent change) => EventBytes + (KnownPresences.RemovedBy(change)?.EncodedBytesMax ?? 0);

    private sealed class Reservation(HandlerBudget budget, long bytes) : IDisposable
    {
        public void Dispose() => Interlocked.Add(ref budget._queuedBytes, -bytes);
    }
}
