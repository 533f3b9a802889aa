namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// The time of the current input. Its wall-clock time follows the fastest clock among the reporters (the nodes that send events to one
/// webhook or handler), because the receiver orders their events by time.
/// </summary>
/// <remarks>
/// Each reporter publishes a reading of this clock with its status, and one that receives a later time sets its own clock forward (Lamport,
/// "Time, Clocks, and the Ordering of Events in a Distributed System", 1978, rule IR2'). Deviation: the lead over the system clock is
/// limited and decays, so that one wrong clock does not affect the cluster forever.
/// </remarks>
internal sealed class ReportingClock
{
    /// <summary>
    /// Clocks that differ by less count as synchronized. A cluster takes longer than this to restart, so such a difference cannot make an
    /// event from before a restart look newer than one from after it.
    /// </summary>
    public const long ToleranceMilliseconds = 500;

    private const long LeadMaxMilliseconds = 5 * 60_000;

    private static readonly TimeSpan StepMax = 2 * ReportingOptions.TickInterval;

    private MonotonicTime? _lastInputAt;
    private long _systemTime;
    private long _lead;

    /// <summary>How long the reporter has been running, without process pauses, so that a pause does not use up its timeouts.</summary>
    public MonotonicTime Now { get; private set; }

    /// <summary>The time that events get, in Unix milliseconds.</summary>
    public long UnixNow { get; private set; }

    /// <param name="systemTime">This machine's wall clock in Unix milliseconds.</param>
    public void Advance(MonotonicTime now, long systemTime)
    {
        var elapsed = now - _lastInputAt ?? TimeSpan.Zero;

        // When the system clock is set, the lead absorbs the step, so that event times neither jump ahead nor go back.
        var step = systemTime - _systemTime - (long)elapsed.TotalMilliseconds;
        var lead = Math.Max(step > ToleranceMilliseconds ? _lead - step : _lead, UnixNow - systemTime);
        _lead = lead is > 0 and <= LeadMaxMilliseconds ? lead : 0;
        Now += elapsed < StepMax ? elapsed : StepMax;
        (_lastInputAt, _systemTime, UnixNow) = (now, systemTime, systemTime + _lead);
    }

    /// <param name="time">Another reporter's <see cref="UnixNow"/>.</param>
    /// <returns>By how many milliseconds the clock was set forward.</returns>
    public long Observe(long time)
    {
        if (time <= UnixNow || time - _systemTime > LeadMaxMilliseconds)
            return 0;

        var jump = time - UnixNow;
        (_lead, UnixNow) = (time - _systemTime, time);
        return jump;
    }

    /// <summary>
    /// Reduces the lead over the system clock by a millisecond. Call it once per tick, but only while the reporters exchange clock
    /// readings: if another clock is still ahead, its next reading restores the lead.
    /// </summary>
    public void Decay() => _lead = Math.Max(0, _lead - 1);

    /// <summary>Returns how long ago a time in Unix milliseconds was.</summary>
    public TimeSpan? Age(long? unixTime) => unixTime is { } time ? TimeSpan.FromMilliseconds(UnixNow - time) : null;
}
