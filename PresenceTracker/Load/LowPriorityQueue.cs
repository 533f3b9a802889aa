namespace PresenceTracker.Load;

/// <summary>
/// Resumes its callers one at a time, each behind all other work of the thread pool. They get the CPU time that is left, and the pool's
/// own queue stays short. It holds at most one caller for each connection and topic. Thread-safe.
/// </summary>
internal sealed class LowPriorityQueue(TimeProvider clock, IRuntimeSensor sensor) : IThreadPoolWorkItem
{
    // Other work may leave no CPU time, and a caller's next message may be a leave.
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(4);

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
            while (Delay >= WaitMax);

            if (_waiting.Count > 0)
                sensor.Enqueue(this);
        }
    }
}
