namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// Passes large writes to the thread pool in batches, each behind the pool's other work. One write can take milliseconds of CPU time, so a
/// message to thousands of clients would otherwise delay every request and health check by seconds. Thread-safe.
/// </summary>
internal static class LargeWriteQueue
{
    // After maxItemsPerTask tasks, the scheduler queues itself again at the end of the thread pool's queue.
    private static readonly TaskScheduler Batches = new ConcurrentExclusiveSchedulerPair(
        TaskScheduler.Default,
        maxConcurrencyLevel: 1,
        maxItemsPerTask: 8 * Environment.ProcessorCount
    ).ExclusiveScheduler;

    // The write does not run on the scheduler, because a callback of the application could block it.
    public static void Enqueue(IThreadPoolWorkItem write) =>
        _ = Task.Factory.StartNew(
            () => ThreadPool.UnsafeQueueUserWorkItem(write, preferLocal: false),
            CancellationToken.None,
            TaskCreationOptions.None,
            Batches
        );
}
