namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// Disconnects clients that do not read, or read too slowly, if they hold memory that others need. A send queue (outbox) is blocked while a
/// write waits for its client, and stalled after too long without progress. Harmless ones are left to the transport's timeout. Thread-safe.
/// </summary>
internal sealed class StallMonitor : IDisposable
{
    // Time is counted in ticks, so that a pause of this process does not make every client look stalled.
    private const int TicksPerSecond = 4;
    private const int GraceTicks = 2 * TicksPerSecond;

    // The slowest accepted download rate, slightly below 2 Mbit/s.
    private const int BytesPerSecondMin = 200_000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1) / TicksPerSecond;

    private readonly Dictionary<Outbox, Blocked> _blocked = [];
    private readonly SendBudget _budget;
    private readonly int _stalledMax;
    private readonly ITimer _timer;
    private bool _isTicking;

    /// <param name="stalledMax">How many connections can be stalled at a time. Each has full transport buffers.</param>
    public StallMonitor(SendBudget budget, int stalledMax, TimeProvider time)
    {
        (_budget, _stalledMax) = (budget, stalledMax);
        using var unlinked = ExecutionContext.SuppressFlow();
        _timer = time.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public int StalledCount
    {
        get
        {
            lock (_blocked)
                return _blocked.Values.Count(blocked => blocked.IsStalled);
        }
    }

    /// <summary>Whether a write waits for the client.</summary>
    public bool IsBlocked(Outbox outbox)
    {
        lock (_blocked)
            return _blocked.ContainsKey(outbox);
    }

    public bool IsStalled(Outbox outbox)
    {
        lock (_blocked)
            return _blocked.GetValueOrDefault(outbox)?.IsStalled == true;
    }

    /// <summary>Awaits a write that waits for the client to read.</summary>
    /// <param name="bytes">The size of a large write. If the transport does not report progress, the deadline grows with this size.</param>
    public async ValueTask WatchAsync(Outbox outbox, ValueTask write, long bytes)
    {
        Blocked? blocked;
        lock (_blocked)
        {
            if (!_blocked.TryGetValue(outbox, out blocked))
                _blocked[outbox] = blocked = new Blocked { Progress = outbox.Progress };
            blocked.Writes++;
            if (blocked.Progress is null)
                blocked.TicksMax = Math.Max(blocked.TicksMax, TicksFor(bytes));
            if (!_isTicking)
                _isTicking = _timer.Change(TickInterval, TickInterval);
        }

        try
        {
            await write.ConfigureAwait(false);
        }
        finally
        {
            lock (_blocked)
            {
                blocked.Ticks = 0;
                if (--blocked.Writes == 0)
                    _blocked.Remove(outbox);
            }
        }
    }

    public void Dispose() => _timer.Dispose();

    private static long TicksFor(long bytes) => GraceTicks + (bytes * TicksPerSecond / BytesPerSecondMin);

    private void Tick()
    {
        CopyLimiter.Reservation[] blockers = [.. _budget.Copies.Blockers(), .. _budget.OnDemandEncodings.Blockers()];
        HashSet<Outbox> evicted = [];
        Outbox[] waiting;
        lock (_blocked)
        {
            waiting = [.. _blocked.Keys];
            foreach (var (outbox, blocked) in _blocked)
            {
                var progress = outbox.Progress;
                (blocked.Ticks, blocked.Progress) = (progress == blocked.Progress ? blocked.Ticks + 1 : 0, progress);
            }

            var stalled = _blocked.Where(entry => entry.Value.IsStalled).OrderBy(entry => entry.Value.Ticks).Select(entry => entry.Key);
            evicted.UnionWith(
                stalled.Where((outbox, rank) => rank >= _stalledMax || (_budget.Presence.IsFull && outbox.HasPendingPresence))
            );

            // The blockers are large payloads in flight whose memory other clients are waiting for. A client that keeps reading is never
            // stalled, so it also has a deadline for such a payload as a whole.
            foreach (var copy in blockers)
            {
                if (copy.Owner is not Outbox outbox || !_blocked.TryGetValue(outbox, out var blocked))
                    continue;
                if (blocked.IsStalled || ++copy.BlockingTicks > TicksFor(copy.Bytes))
                    evicted.Add(outbox);
            }

            if (_blocked.Count == 0)
            {
                _isTicking = false;
                _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }

        // A payload that fits the system's buffer frees its memory before its deadline.
        foreach (var copy in blockers)
            (copy.Owner as Outbox)?.LiftUnsentLimit?.Invoke();
        foreach (var outbox in evicted)
            outbox.Evict();
        foreach (var outbox in waiting)
            outbox.CheckBacklog();
    }

    private sealed class Blocked
    {
        public int Writes { get; set; }

        public long? Progress { get; set; } // A counter that changes while the client reads; null if the transport has none.

        public long Ticks { get; set; } // Since the last progress or completed write.

        public long TicksMax { get; set; } = GraceTicks;

        public bool IsStalled => Ticks > TicksMax;
    }
}
