namespace PresenceTracker.Tests.Timeouts;

/// <summary>Tells whether the thread pool has work. It is only useful while no other test runs.</summary>
internal static class ThreadPoolActivity
{
    // The test runner blocks some pool threads for the whole run. Their number is the lowest number of busy threads ever seen.
    private static int _blocked = Enumerable
        .Range(0, 100)
        .Min(_ =>
        {
            Thread.Sleep(1);
            return Busy;
        });

    // A thread counts as busy from before it takes a work item until after it has queued that item's continuations.
    public static bool IsIdle
    {
        get
        {
            var (wasEmpty, busy) = (ThreadPool.PendingWorkItemCount == 0, Busy);
            _blocked = Math.Min(_blocked, busy);
            return wasEmpty && busy == _blocked && ThreadPool.PendingWorkItemCount == 0;
        }
    }

    private static int Busy
    {
        get
        {
            ThreadPool.GetMaxThreads(out var max, out _);
            ThreadPool.GetAvailableThreads(out var available, out _);
            return max - available;
        }
    }
}
