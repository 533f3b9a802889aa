namespace PresenceTracker.Protocol.Time;

/// <summary>
/// Orders the calls for a lease across nodes. It starts at the wall clock's time, runs with the monotonic clock, and moves forward to any
/// later reading from a peer. Two nodes therefore differ by at most the delay of a message, and not at all if their wall clocks agreed.
/// </summary>
/// <remarks>
/// These are the physical clocks of Lamport (1978). Deviation: a node that has not used its clock yet also moves it back, so that a
/// newcomer with a wrong wall clock does not move the cluster's. Thread-safe.
/// </remarks>
/// <param name="start">The wall clock's time.</param>
/// <param name="elapsed">Returns the monotonic time since <paramref name="start"/>.</param>
internal sealed class LeaseClock(MonotonicTime start, Func<TimeSpan> elapsed)
{
    /// <summary>
    /// A call counts from its arrival at the holder, so that no clock decides between calls that meet there. A call that is delayed counts
    /// from this long after it began, so that it cannot undo a later one. It must exceed the error between two nodes' clocks.
    /// </summary>
    public static readonly TimeSpan CallDelayMax = TimeSpan.FromMilliseconds(100);

    /// <summary>The latest reading that a clock follows. It is thousands of years away, and as far from <see cref="StampMax"/>.</summary>
    public static readonly MonotonicTime ReadingMax = new(long.MaxValue / 4);

    public static readonly MonotonicTime StampMax = new(long.MaxValue / 2);

    // A longer step is no correction of drift: the node has met a cluster that started from another wall clock.
    private static readonly TimeSpan CorrectionMax = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private MonotonicTime _start = start;
    private MonotonicTime _latest;
    private (MonotonicTime From, TimeSpan By) _step;

    /// <summary>Creates a clock that only counts, for a part that runs without a node.</summary>
    public LeaseClock()
        : this(default, () => TimeSpan.Zero) { }

    /// <summary>Whether the clock has issued or observed a reading. From then on, it never goes back.</summary>
    public bool IsInUse
    {
        get
        {
            lock (_gate)
                return _latest != default;
        }
    }

    /// <summary>Returns a time after every reading that this clock has issued or observed.</summary>
    public MonotonicTime Next()
    {
        lock (_gate)
            return _latest = MonotonicTime.Max(_start + elapsed(), _latest + TimeSpan.FromTicks(1));
    }

    /// <summary>Takes a reading from a peer's message. An absent or impossible one changes nothing.</summary>
    public void Observe(MonotonicTime reading)
    {
        if (reading.Ticks <= 0 || reading > ReadingMax)
            return;

        lock (_gate)
        {
            var running = elapsed();
            var own = _start + running;

            // No message can have been in flight for longer than this node has run.
            var isProvenAhead = _latest == default && own - reading > running;
            if (reading > own || isProvenAhead)
                _start += reading - own;
            if (reading - own > CorrectionMax && _latest != default)
                _step = (own, reading - own);
            _latest = MonotonicTime.Max(_latest, reading);
        }
    }

    /// <summary>Converts a reading from before the clock's last long step to the present scale. Others are returned as they are.</summary>
    public MonotonicTime Rebase(MonotonicTime reading)
    {
        lock (_gate)
            return reading <= _step.From ? reading + _step.By : reading;
    }
}
