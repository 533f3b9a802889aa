namespace PresenceTracker.Handlers;

/// <summary>
/// Decides how long a shard waits for a call of a handler before it makes the next. Calls run one after the other, until a slow call or
/// failed ones have held the others up for too long. For a moment, no call then waits for another. Thread-safe.
/// </summary>
internal sealed class CallPace(TimeProvider time)
{
    /// <summary>With the pause between two batches, this keeps the delay of other keys below a second.</summary>
    public static readonly TimeSpan DelayMax = TimeSpan.FromMilliseconds(400);

    private readonly Lock _gate = new();
    private TimeSpan _lost;
    private TimeSpan _concurrentUntil = TimeSpan.MinValue;

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>Returns when the call has ended, or when the next one is due.</summary>
    public async ValueTask WaitAsync(Task call)
    {
        TimeSpan timeout;
        lock (_gate)
            timeout = Now < _concurrentUntil ? TimeSpan.Zero : DelayMax - _lost;
        if (timeout == TimeSpan.Zero)
            return;

        await call.WaitAsync(timeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!call.IsCompleted)
            AddLostTime(DelayMax);
    }

    /// <summary>Counts time that other events have waited for nothing.</summary>
    public void AddLostTime(TimeSpan lost)
    {
        lock (_gate)
        {
            _lost += lost;
            if (_lost < DelayMax)
                return;

            _lost = TimeSpan.Zero;
            _concurrentUntil = Now + DelayMax;
        }
    }
}
