namespace PresenceTracker.Load;

/// <summary>
/// Notices when the thread pool has run out of work. One work item queues itself behind the others until none are left. All nodes of a
/// process share it, because two such items would keep each other waiting. Thread-safe.
/// </summary>
internal sealed class BacklogWatch(IRuntimeSensor sensor) : IThreadPoolWorkItem
{
    // A saturated pool never runs out of work. And if the rest is in the local queue of a blocked thread, this item would spin ahead of it.
    private const int PassesMax = 32;

    private readonly Lock _gate = new();
    private Action? _callbacks;
    private int _passes;

    /// <param name="callback">Runs once, on the pool, when that has no other work or has run its queue 32 times. Must not throw.</param>
    public void WhenHandled(Action callback)
    {
        lock (_gate)
        {
            var isWatching = _callbacks is not null;
            _callbacks += callback;
            if (isWatching)
                return;

            _passes = 0;
        }

        sensor.Enqueue(this);
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (sensor.QueuedWork > 0 && ++_passes < PassesMax)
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
