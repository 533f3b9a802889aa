namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// Limits the memory of data that waits in the send queues (outboxes) of this node's clients. Messages, presence and copies have separate
/// limits, so that none can starve the others. A client is blocked while a write waits for it, and stalled if that lasts. Thread-safe.
/// </summary>
internal sealed class SendBudget : IDisposable
{
    /// <summary>What the web server typically buffers for a connection that has stopped reading.</summary>
    public const int TransportBytes = 64 * 1024;

    private readonly Lock _freeMemoryLock = new();
    private readonly Func<IEnumerable<Outbox>> _outboxes;

    public SendBudget(int bytesMax, Func<IEnumerable<Outbox>> outboxes, TimeProvider time)
    {
        _outboxes = outboxes;
        (Messages, Presence, Copies) = (new(bytesMax / 2), new(bytesMax / 4), new(bytesMax / 4));
        OnDemandEncodings = new(bytesMax / 8);
        Stalls = new StallMonitor(this, bytesMax / TransportBytes, time);
    }

    /// <summary>Queued messages. At the limit, the clients that have waited the longest lose theirs.</summary>
    public BytePool Messages { get; }

    /// <summary>Unsent states and diffs. At the limit, diffs are merged, and new subscribers reuse an older encoded state.</summary>
    public BytePool Presence { get; }

    /// <summary>Large payloads in SignalR's pipes, which hold a copy for each connection. At the limit, further writes wait.</summary>
    public CopyLimiter Copies { get; }

    /// <summary>Large payloads encoded once a client is ready; also counted in <see cref="Presence"/>. At the limit, others wait.</summary>
    public CopyLimiter OnDemandEncodings { get; }

    public StallMonitor Stalls { get; }

    /// <summary>Frees message memory if it exceeds its limit. Must not be called under the lock of an outbox.</summary>
    public void FreeMemoryIfFull()
    {
        if (!Messages.IsFull)
            return;

        lock (_freeMemoryLock)
        {
            if (!Messages.IsFull)
                return;

            // Longest wait first, so that clients that keep reading are the last to lose messages.
            var waiting = _outboxes().Where(outbox => outbox.Bytes > 0).OrderBy(outbox => outbox.WaitingSince).ToList();
            foreach (var outbox in waiting.Where(Stalls.IsBlocked))
                outbox.ReplaceOutdated();
            FreeOldestWrites(waiting);

            // Frees a quarter, so that the scan of all sessions is rare.
            foreach (var outbox in waiting.TakeWhile(_ => Messages.Bytes > Messages.Max / 4 * 3))
                outbox.DropBacklog();
        }
    }

    public void Dispose() => Stalls.Dispose();

    // An outbox's first message is the one being written, or next. DropBacklog spares a reading client with little queued behind that, but
    // first messages alone can fill the pool. So keep them, shortest wait first, up to 3/4 of the pool (1/2 for stalled clients), counting
    // one that clients share once. Beyond that, a client loses its messages if it is stalled or its first message is large.
    private void FreeOldestWrites(List<Outbox> waiting)
    {
        HashSet<SharedPayload> kept = [];
        var bytes = 0L;
        foreach (var outbox in Enumerable.Reverse(waiting))
        {
            if (outbox.FirstMessage is not { } message || kept.Contains(message))
                continue;

            var isStalled = Stalls.IsStalled(outbox);
            if (kept.Count == 0 || bytes + message.Bytes <= Messages.Max / 4 * (isStalled ? 2 : 3))
            {
                kept.Add(message);
                bytes += message.Bytes;
            }
            else if ((message.IsLarge || isStalled) && !outbox.TryDropUnwritten() && Stalls.IsBlocked(outbox))
            {
                // Only disconnecting the client frees a message that is partly written.
                outbox.Evict();
            }
        }
    }
}
