using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Load;

/// <summary>
/// Measures how long received data waits, also while it is still waiting. It waits for the thread pool, and during a pause of the whole
/// process, such as a garbage collection. Not thread-safe.
/// </summary>
/// <param name="interval">The time between two samples of a process that does not pause.</param>
internal sealed class DelayProbe(TimeProvider clock, IRuntimeSensor sensor, TimeSpan interval)
{
    /// <summary>The longest pause that counts as load. By default, peers can mark a node down after a longer one.</summary>
    public static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(5);

    private const long Running = long.MaxValue;

    private long? _startedAt;
    private long _finishedAt;
    private long _sampledAt;

    /// <summary>The last sample's wait plus its pause, however short. A CPU limit stretches each garbage collection into a pause.</summary>
    public TimeSpan WaitAndPause { get; private set; }

    /// <summary>Starts or resumes sampling. The time since the previous sample counts neither as a pause nor as a wait.</summary>
    public void Start()
    {
        var now = clock.GetTimestamp();
        (_startedAt, _sampledAt) = (_startedAt + now - _sampledAt, now);
    }

    /// <summary>Returns the pause since the previous sample, or the wait of the current probe if that is longer.</summary>
    public TimeSpan Sample()
    {
        var now = clock.GetTimestamp();
        var pause = clock.GetElapsedTime(_sampledAt, now) - interval;
        if (pause > PauseMax)
            (_startedAt, pause) = (_startedAt + now - _sampledAt, TimeSpan.Zero);
        _sampledAt = now;

        var wait = ProbeThreadPool(now);
        WaitAndPause = pause > TimeSpan.Zero ? wait + pause : wait;

        // Short pauses are ordinary garbage collections, which must not make an idle node shed updates.
        return pause >= ReadDelay.Min && pause > wait ? pause : wait;
    }

    private TimeSpan ProbeThreadPool(long now)
    {
        var finishedAt = Volatile.Read(ref _finishedAt);
        var delay = _startedAt is { } start ? clock.GetElapsedTime(start, Math.Clamp(finishedAt, start, now)) : TimeSpan.Zero;
        if (finishedAt == Running)
            return delay;

        // A probe would wake a thread of an idle process.
        _startedAt = sensor.QueuedWork > 0 ? now : null;
        if (_startedAt is not null)
        {
            Volatile.Write(ref _finishedAt, Running);
            sensor.ProbeSocketRead(() => Volatile.Write(ref _finishedAt, clock.GetTimestamp()));
        }

        return delay;
    }
}
