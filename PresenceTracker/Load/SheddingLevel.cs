using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Load;

/// <summary>
/// Decides how rarely a frequently changing meta is published. It seeks the shortest interval that the node can sustain: each sample
/// changes the interval in proportion to how far the waits are from their targets. See decision 34. Not thread-safe.
/// </summary>
internal sealed class SheddingLevel
{
    // One sample changes the interval by at most these factors, so that a long garbage collection does not raise it to seconds.
    private const double ShrinkMax = 5.0 / 6;
    private const double GrowthMax = 1.5;
    private const double Gain = 0.25;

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

    // Longer than the shedding after a short burst, such as the start of the process.
    private static readonly TimeSpan SustainedAfter = TimeSpan.FromSeconds(10);

    private double _pressure;
    private double _wantedMs = IntervalsMs[0];
    private int _idleSamples;
    private MonotonicTime _notSheddingAt;

    /// <summary>Zero, or 250 ms to 4 s.</summary>
    public TimeSpan Interval { get; private set; }

    /// <summary>Whether work has still waited too long ten seconds after the interval rose. Ends when that is zero again.</summary>
    public bool IsSustained { get; private set; }

    /// <param name="delay">How long any work waits for the thread pool.</param>
    /// <param name="paused">How long the connections whose updates are shed wait to be read.</param>
    public void Record(TimeSpan delay, TimeSpan paused, MonotonicTime now)
    {
        if (Interval == TimeSpan.Zero)
            _notSheddingAt = now;

        var longest = paused > delay ? paused : delay;
        var isSlow = longest > SlowDelay;
        _idleSamples = longest < IdleDelay ? Math.Min(_idleSamples + 1, IdleSamplesMin) : 0;
        var load = Math.Max(delay / SlowDelay, paused / PausedTarget);
        _wantedMs = Math.Clamp(_wantedMs * Math.Clamp(1 + (Gain * (load - 1)), ShrinkMax, GrowthMax), IntervalsMs[0], IntervalsMs[^1]);

        // Short waits at a long interval only show that shedding works.
        if (isSlow)
            _pressure = Math.Min(_pressure + 1, PressureMax);
        else if (_wantedMs <= IntervalsMs[0])
            _pressure = Math.Max(_pressure - (_idleSamples == IdleSamplesMin ? ReliefWhileIdle : Relief), 0);

        Interval = _pressure > 1 ? TimeSpan.FromMilliseconds(IntervalsMs.MinBy(ms => Math.Abs(ms - _wantedMs))) : TimeSpan.Zero;
        IsSustained = Interval > TimeSpan.Zero && (IsSustained || (isSlow && now - _notSheddingAt >= SustainedAfter));
    }
}
