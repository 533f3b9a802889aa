using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Leases;

/// <summary>One node's view of <see cref="VirtualTime"/>: it has its own offsets, and its timers can be paused.</summary>
/// <param name="uptime">The offset of its monotonic clock, because no two machines have the same.</param>
internal sealed class NodeClock(VirtualTime time, TimeSpan uptime) : TimeProvider
{
    private readonly Lock _gate = new();
    private List<Action>? _overdue;

    public TimeSpan WallClockError { get; set; }

    public override long TimestampFrequency => time.TimestampFrequency;

    public override long GetTimestamp() => time.GetTimestamp() + uptime.Ticks;

    public override DateTimeOffset GetUtcNow() => time.GetUtcNow() + WallClockError;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Action fire = () => callback(state);
        return time.CreateTimer(_ => FireUnlessPaused(fire), null, dueTime, period);
    }

    public void Pause()
    {
        lock (_gate)
            _overdue ??= [];
    }

    /// <summary>Fires each timer that became due during the pause, once.</summary>
    public void Resume()
    {
        List<Action> overdue;
        lock (_gate)
            (overdue, _overdue) = (_overdue ?? [], null);
        foreach (var fire in overdue.Distinct())
            time.CreateTimer(_ => fire(), null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }

    private void FireUnlessPaused(Action fire)
    {
        lock (_gate)
        {
            if (_overdue is not null)
            {
                _overdue.Add(fire);
                return;
            }
        }

        fire();
    }
}
