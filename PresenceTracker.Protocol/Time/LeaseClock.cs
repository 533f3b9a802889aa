namespace PresenceTracker.Protocol.Time;

/// <summary>
/// Orders the calls for a lease across nodes. It starts at the wall clock's time, runs with the monotonic clock, and moves forward to any
/// later reading from a peer. Two nodes therefore differ by at most the delay of a message, and not at all if their wall clocks agreed.
/// </summary>
/// <remarks>
/// These are the physical clocks of Lamport (1978). Deviation: a newcomer takes its first peer's time, also an earlier one, so that a wrong
/// wall clock does not move the cluster's time. The stamps that it has issued move with it: see <see cref="LeaseStamp"/>. Thread-safe.
/// </remarks>
/// <param name="start">The wall clock's time.</param>
/// <param name="elapsed">Returns the monotonic time since <paramref name="start"/>.</param>
internal sealed class LeaseClock(LeaseStamp start, Func<TimeSpan> elapsed)
{
    /// <summary>
    /// A call counts from its arrival at the holder, so that no clock decides between calls that meet there. A call that is delayed counts
    /// from this long after it began, so that it cannot undo a later one. It must exceed the error between two nodes' clocks.
    /// </summary>
    public static readonly TimeSpan CallDelayMax = TimeSpan.FromMilliseconds(100);

    /// <summary>The latest reading that a clock follows. It is thousands of years away, and as far from <see cref="StampMax"/>.</summary>
    public static readonly LeaseStamp ReadingMax = new(long.MaxValue / 4);

    public static readonly LeaseStamp StampMax = new(long.MaxValue / 2);

    // A newcomer attributes a smaller lead over its first peer to the delay of the message, which is long while a process starts.
    private static readonly TimeSpan HandshakeDelayMax = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly ClockSteps _history = new();
    private long _start = start.Ticks;
    private long _latest;

    // Null once the stamps are final.
    private ClockCorrection? _correction = new();

    /// <summary>Creates a clock that only counts, for a part that runs without a node.</summary>
    public LeaseClock()
        : this(default, () => TimeSpan.Zero) => Share();

    /// <summary>Whether a peer may know this clock's time. From then on, it never goes back.</summary>
    public bool IsAnnounced
    {
        get
        {
            lock (_gate)
                return _correction is not { MayBeNegative: true };
        }
    }

    /// <summary>Returns a stamp after every one that this clock has issued or observed.</summary>
    public LeaseStamp Next()
    {
        lock (_gate)
            return new(_latest = Math.Max(_start + elapsed().Ticks, _latest + 1), _correction);
    }

    /// <summary>Returns a reading for a peer. If two newcomers exchange those at once, the one that is behind is still corrected.</summary>
    public LeaseStamp Announce()
    {
        lock (_gate)
        {
            _correction?.MayBeNegative = false;
            return new(Next().Ticks);
        }
    }

    /// <summary>Makes the stamps final. Call it before one leaves the node.</summary>
    public void Share()
    {
        lock (_gate)
        {
            _correction?.MayBeNegative = false;
            _correction = null;
        }
    }

    /// <summary>Takes a stamp from a peer's message. An absent or impossible one changes nothing.</summary>
    public void Observe(LeaseStamp stamp) => Follow(stamp, isReading: false);

    /// <summary>Like <see cref="Observe"/>, for the time at which a peer sent a handshake or a probe.</summary>
    public void Synchronize(LeaseStamp reading) => Follow(reading, isReading: true);

    /// <summary>Returns what this clock read when a peer issued the stamp. That is less if it has caught up with the peer since.</summary>
    /// <param name="alignedBy">The reading by which it had caught up. The peer has made all later steps too.</param>
    public LeaseStamp ReadingAt(LeaseStamp stamp, LeaseStamp alignedBy)
    {
        lock (_gate)
            return _history.Undo(stamp, alignedBy);
    }

    private void Follow(LeaseStamp stamp, bool isReading)
    {
        if (stamp.Ticks <= 0 || stamp > ReadingMax)
            return;

        lock (_gate)
        {
            var running = elapsed().Ticks;
            var step = stamp.Ticks - (_start + running);

            // No message can have been in flight for longer than this node has run.
            var isAhead = isReading && !IsAnnounced && -step > Math.Min(running, HandshakeDelayMax.Ticks);
            if (step > 0 || isAhead)
            {
                _start += step;
                if (_correction is not null)
                    (_correction.Ticks, _latest) = (step, _latest + step);
                else
                    _history.Add(stamp, new TimeSpan(step));
            }

            _latest = Math.Max(_latest, stamp.Ticks);
            Share();
        }
    }
}
