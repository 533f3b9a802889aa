namespace PresenceTracker.Load;

/// <summary>
/// Resumes its callers one at a time, each behind all other work of the thread pool. They get the CPU time that is left, and the pool's
/// own queue stays short. It holds at most one caller for each connection and topic. Thread-safe.
/// </summary>
/// <param name="waitMax">Callers that have waited this long resume together.</param>
internal sealed class LowPriorityQueue(TimeProvider clock, IRuntimeSensor sensor, TimeSpan waitMax) : IThreadPoolWorkItem
{
    private readonly Queue<(TaskCompletionSource Caller, long Since)> _waiting = [];

    /// <summary>How long the first caller has waited.</summary>
    public TimeSpan Delay
    {
        get
        {
            lock (_waiting)
                return _waiting.TryPeek(out var first) ? clock.GetElapsedTime(first.Since) : TimeSpan.Zero;
        }
    }

    public Task YieldAsync()
    {
        var caller = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_waiting)
        {
            _waiting.Enqueue((caller, clock.GetTimestamp()));
            if (_waiting.Count == 1)
                sensor.Enqueue(this);
        }

        return caller.Task;
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_waiting)
        {
            do _waiting.Dequeue().Caller.SetResult();
            while (Delay >= waitMax);

            if (_waiting.Count > 0)
                sensor.Enqueue(this);
        }
    }
}
