namespace PresenceTracker.Load;

/// <summary>
/// Notices when the thread pool has run out of work. One work item queues itself behind the others until none are left. All nodes of a
/// process share it, because two such items would keep each other waiting. Thread-safe.
/// </summary>
internal sealed class BacklogWatch(TimeProvider clock, IRuntimeSensor sensor) : IThreadPoolWorkItem
{
    // A saturated pool never runs out of work.
    private static readonly TimeSpan WatchMax = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Action? _callbacks;
    private long _startedAt;

    /// <param name="callback">Runs once, on the thread pool, when that has no other work or a second has passed. Must not throw.</param>
    public void WhenHandled(Action callback)
    {
        lock (_gate)
        {
            var isWatching = _callbacks is not null;
            _callbacks += callback;
            if (isWatching)
                return;

            _startedAt = clock.GetTimestamp();
        }

        sensor.Enqueue(this);
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (sensor.QueuedWork > 0 && clock.GetElapsedTime(_startedAt) < WatchMax)
        {
            sensor.Enqueue(this);
            return;
        }

        Action callbacks;
        lock (_gate)
            (callbacks, _callbacks) = (_callbacks!, null);
        callbacks();
    }
}
