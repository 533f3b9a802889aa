namespace PresenceTracker.Load;

/// <summary>What <see cref="ProcessLoad"/> needs from the .NET runtime. No member waits for the thread pool.</summary>
internal interface IRuntimeSensor
{
    /// <summary>The number of work items that wait for a pool thread.</summary>
    long QueuedWork { get; }

    /// <summary>Whether the JIT compiler instruments hot methods. A process that is short of CPU runs that slow code for minutes.</summary>
    bool UsesDynamicPgo { get; }

    /// <summary>The most heaps that the garbage collector uses: one, or with server GC one for each CPU.</summary>
    int HeapCount { get; }

    /// <summary>The size that the heap cannot exceed, in bytes.</summary>
    long HeapLimit { get; }

    /// <summary>The bytes that the latest garbage collection has left. Unless it was a full one, they include old garbage.</summary>
    long RetainedBytes { get; }

    /// <summary>Rises when a full garbage collection has ended.</summary>
    long LastFullCollection { get; }

    /// <summary>Queues the item behind the thread pool's other work.</summary>
    void Enqueue(IThreadPoolWorkItem item);

    /// <summary>Calls back when data that reaches a socket now would be read. Only one call may be in progress.</summary>
    void ProbeSocketRead(Action completed);

    void StartFullCollection();
}
