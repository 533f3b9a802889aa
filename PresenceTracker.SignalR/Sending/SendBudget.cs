namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// The memory that this node spends on data that waits for clients. It has three parts, so that one kind of overuse cannot starve the
/// others. When a part is full, the clients that have held it the longest lose it. Thread-safe.
/// </summary>
internal sealed class SendBudget : IDisposable
{
    /// <summary>What the web server typically buffers for a connection that has stopped reading.</summary>
    public const int TransportBytes = 64 * 1024;

    private readonly Lock _freeMemoryLock = new();
    private readonly Func<IEnumerable<Outbox>> _outboxes;

    /// <param name="outboxes">Lists the outboxes of all sessions.</param>
    public SendBudget(int bytesMax, Func<IEnumerable<Outbox>> outboxes, TimeProvider time)
    {
        _outboxes = outboxes;
        (Messages, Presence, Copies) = (new(bytesMax / 2), new(bytesMax / 4), new(bytesMax / 4));
        OnDemandEncodings = new(bytesMax / 8);
        Stalls = new StallMonitor(this, bytesMax / TransportBytes, time);
    }

    /// <summary>Queued messages. At the limit, the clients that have waited the longest lose theirs.</summary>
    public BytePool Messages { get; }

    /// <summary>
    /// States and diffs that clients have not accepted yet. At the limit, diffs are merged into later ones, and new subscribers reuse an
    /// older encoded state.
    /// </summary>
    public BytePool Presence { get; }

    /// <summary>Large payloads in SignalR's pipes, which hold a copy for each connection. At the limit, further writes wait.</summary>
    public CopyLimiter Copies { get; }

    /// <summary>
    /// Large payloads encoded only when a client can receive them. They count in <see cref="Presence"/> too. At the limit, others wait.
    /// </summary>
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

            // A client that reads has a recent timestamp, and comes last.
            var waiting = _outboxes().Where(outbox => outbox.Bytes > 0).OrderBy(outbox => outbox.WaitingSince).ToList();
            FreeOldestWrites(waiting);

            // Frees a quarter, so that the scan of all sessions is rare.
            foreach (var outbox in waiting.TakeWhile(_ => Messages.Bytes > Messages.Max / 4 * 3))
                outbox.DropBacklog();
        }
    }

    public void Dispose() => Stalls.Dispose();

    // Looks at each client's first message, and keeps the most recent ones up to 3/4 of the pool (1/2 for stalled clients). Of the rest, it
    // frees those that are large or whose client is stalled.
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
