using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Load;

/// <summary>
/// Decides how rarely a frequently changing meta is published. It seeks the shortest interval that the node can sustain: each sample
/// changes the interval in proportion to how far the waits are from their targets. See decision 34. Not thread-safe.
/// </summary>
internal sealed class SheddingLevel
{
    // One sample raises the interval by at most this factor, so that a long garbage collection does not raise it to seconds.
    private const double GrowthMax = 1.5;

    // A new interval takes effect only when the current one ends. With a higher gain, it swings between its limits.
    private const double Gain = 0.1;

    // The target for the wait of other work grows with the interval, from 34 to 59 ms, because each increase saves less CPU time.
    private const double TargetMsAtOneSecond = 45;
    private const double TargetExponent = 0.2;

    // Shedding begins with the second slow sample, so that one garbage collection does not start it. It ends after 8 s at the shortest
    // interval without one, or sooner on an idle node, because the load returns as soon as it ends.
    private const double PressureMax = 2;
    private const double Relief = 1.0 / 32;
    private const double ReliefWhileIdle = 1.0 / 4;
    private const int IdleSamplesMin = 8;

    // The interval has few values, so that it rarely changes, and nodes under the same load publish a topic's updates together.
    private static readonly int[] IntervalsMs = [250, 375, 500, 750, 1_000, 1_500, 2_000, 3_000, 4_000];

    private static readonly TimeSpan SlowDelay = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan IdleDelay = TimeSpan.FromMilliseconds(20);

    // Only the busy clients themselves notice this wait, and it lets the node merge their calls.
    private static readonly TimeSpan PausedTarget = TimeSpan.FromMilliseconds(300);

    // The application's own work may cause the waits. The target therefore grows after the last slow one, until shedding ends.
    private static readonly TimeSpan TargetDoublesEvery = TimeSpan.FromSeconds(5);

    // Longer than the shedding after a short burst, such as the start of the process.
    private static readonly TimeSpan SustainedAfter = TimeSpan.FromSeconds(10);

    private double _pressure;
    private double _wantedMs = IntervalsMs[0];
    private int _idleSamples;
    private MonotonicTime _notSheddingAt;
    private MonotonicTime _slowAt;

    /// <summary>Zero, or 250 ms to 4 s.</summary>
    public TimeSpan Interval { get; private set; }

    /// <summary>Whether work has still waited too long ten seconds after the interval rose. Ends when that is zero again.</summary>
    public bool IsSustained { get; private set; }

    /// <param name="delay">How long any work waits for the thread pool.</param>
    /// <param name="waits">Null if the node has not been shedding. The next interval is then the shortest.</param>
    public void Record(TimeSpan delay, SheddingWaits? waits, MonotonicTime now)
    {
        if (Interval == TimeSpan.Zero)
            _notSheddingAt = now;

        var longest = waits?.ShedConnections > delay ? waits.Value.ShedConnections : delay;
        var isSlow = longest > SlowDelay;
        if (isSlow)
            _slowAt = now;

        var isIdle = longest < IdleDelay && (waits is null || waits.Value.OtherWork < IdleDelay);
        _idleSamples = isIdle ? Math.Min(_idleSamples + 1, IdleSamplesMin) : 0;
        var change = waits is { } measured ? Math.Min(1 + (Gain * (RatioToTarget(measured, now) - 1)), GrowthMax) : 0;
        _wantedMs = Math.Clamp(_wantedMs * change, IntervalsMs[0], IntervalsMs[^1]);

        // Short waits at a long interval only show that shedding works.
        if (isSlow)
            _pressure = Math.Min(_pressure + 1, PressureMax);
        else if (_wantedMs <= IntervalsMs[0])
            _pressure = Math.Max(_pressure - (_idleSamples == IdleSamplesMin ? ReliefWhileIdle : Relief), 0);

        Interval = _pressure > 1 ? TimeSpan.FromMilliseconds(IntervalsMs.MinBy(ms => Math.Abs(ms - _wantedMs))) : TimeSpan.Zero;
        IsSustained = Interval > TimeSpan.Zero && (IsSustained || (isSlow && now - _notSheddingAt >= SustainedAfter));
    }

    private double RatioToTarget(SheddingWaits waits, MonotonicTime now)
    {
        var targetMs =
            TargetMsAtOneSecond * Math.Pow(_wantedMs / 1_000, TargetExponent) * Math.Pow(2, (now - _slowAt) / TargetDoublesEvery);
        return Math.Max(waits.OtherWork.TotalMilliseconds / targetMs, waits.ShedConnections / PausedTarget);
    }
}

/// <summary>The waits that a shedding node controls through its interval.</summary>
/// <param name="OtherWork">How long other work waits for the thread pool, and during a pause of the process.</param>
/// <param name="ShedConnections">How long the connections whose updates are shed wait to be read.</param>
internal readonly record struct SheddingWaits(TimeSpan OtherWork, TimeSpan ShedConnections);
