using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Load;

/// <summary>
/// Decides how rarely a frequently changing meta is published. The interval doubles while work waits too long, and shrinks far more
/// slowly, because the load returns with it. Not thread-safe.
/// </summary>
internal sealed class SheddingLevel
{
    // Level 2 is the first that sheds, so that one garbage collection does not. Level 6 is an interval of 4 s.
    private const int LevelMin = 2;
    private const int LevelMax = 6;
    private const double StepDown = 1.0 / 32;
    private const double StepDownWhileIdle = 1.0 / 4;
    private const int IdleSamplesMin = 8;

    private static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SlowDelay = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan IdleDelay = TimeSpan.FromMilliseconds(20);

    // Longer than the shedding after a short burst, such as the start of the process.
    private static readonly TimeSpan SustainedAfter = TimeSpan.FromSeconds(10);

    private double _level;
    private int _idleSamples;
    private MonotonicTime _notSheddingAt;

    /// <summary>Zero, or 250 ms times a power of two, so that the intervals of different nodes end together.</summary>
    public TimeSpan Interval => (int)Math.Ceiling(_level) - LevelMin is >= 0 and var doublings ? IntervalMin * (1 << doublings) : default;

    /// <summary>Whether work has still waited too long ten seconds after the interval rose. Ends when that is zero again.</summary>
    public bool IsSustained { get; private set; }

    public void Record(TimeSpan delay, MonotonicTime now)
    {
        if (Interval == TimeSpan.Zero)
            _notSheddingAt = now;

        var isSlow = delay > SlowDelay;
        _idleSamples = delay < IdleDelay ? Math.Min(_idleSamples + 1, IdleSamplesMin) : 0;
        var stepDown = _idleSamples == IdleSamplesMin ? StepDownWhileIdle : StepDown;
        _level = Math.Clamp(_level + (isSlow ? 1 : -stepDown), 0, LevelMax);
        IsSustained = Interval > TimeSpan.Zero && (IsSustained || (isSlow && now - _notSheddingAt >= SustainedAfter));
    }
}
