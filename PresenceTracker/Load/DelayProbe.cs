namespace PresenceTracker.Load;

/// <summary>Measures how long received data waits for the thread pool, also while it is still waiting. Not thread-safe.</summary>
internal sealed class DelayProbe(TimeProvider clock, IRuntimeSensor sensor)
{
    private const long Running = long.MaxValue;

    // A longer gap between two samples is a pause of the whole process, which says nothing about its load.
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(2);

    private long? _startedAt;
    private long _finishedAt;
    private long _sampledAt;

    /// <summary>Returns the wait of the current probe. If that has finished and work is queued, starts another.</summary>
    public TimeSpan Sample()
    {
        var (now, finishedAt) = (clock.GetTimestamp(), Volatile.Read(ref _finishedAt));
        if (clock.GetElapsedTime(_sampledAt, now) > PauseMin)
            _startedAt += now - _sampledAt;
        _sampledAt = now;

        var delay = _startedAt is { } start ? clock.GetElapsedTime(start, Math.Clamp(finishedAt, start, now)) : TimeSpan.Zero;
        if (finishedAt == Running)
            return delay;

        // A probe would wake a thread of an idle process.
        _startedAt = sensor.HasQueuedWork ? now : null;
        if (_startedAt is not null)
        {
            Volatile.Write(ref _finishedAt, Running);
            sensor.ProbeSocketRead(() => Volatile.Write(ref _finishedAt, clock.GetTimestamp()));
        }

        return delay;
    }
}
