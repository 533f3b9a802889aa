using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Load;

/// <summary>
/// Decides whether a node receives so many updates that shedding saves CPU time. It is a leaky bucket. Any thread can count, but only
/// one may sample.
/// </summary>
internal sealed class UpdateRate
{
    private const int PerSecondMin = 200;

    // Shedding slows down the senders that wait for their replies, so a flood is remembered for about ten seconds.
    private const int ExcessMax = 10 * PerSecondMin;

    // A backlog is read over several samples.
    private const double BacklogDecay = 0.8;

    private int _count;
    private double _excess;
    private double _backlogSeconds;
    private MonotonicTime _sampledAt;
    private bool _isHigh;

    public void Count(int updates) => Interlocked.Add(ref _count, updates);

    /// <param name="delay">How long received data waits. The updates of that time arrive together, which is no flood.</param>
    /// <returns>Whether the rate is high.</returns>
    public bool Sample(TimeSpan delay, MonotonicTime now)
    {
        _backlogSeconds = Math.Max(delay.TotalSeconds, _backlogSeconds * BacklogDecay);
        var added = Interlocked.Exchange(ref _count, 0) - (PerSecondMin * (now - _sampledAt).TotalSeconds);
        (_excess, _sampledAt) = (Math.Clamp(_excess + added, -PerSecondMin * _backlogSeconds, ExcessMax), now);
        return _isHigh = _excess > (_isHigh ? 0 : PerSecondMin);
    }
}
