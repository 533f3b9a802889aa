using PresenceTracker.Load;

namespace PresenceTracker.Tests.Support;

/// <summary>A thread pool and a heap whose load the test chooses. Both are idle at first.</summary>
internal sealed class FakeRuntime(TimeProvider clock) : IRuntimeSensor
{
    // A fake clock's timer never fires if it is garbage collected first.
    private ITimer? _probe;

    public ProcessLoad Load => field ??= new(clock, clock, this);

    /// <summary>How long the next read of a socket waits.</summary>
    public TimeSpan ReadDelay { get; set; }

    public Action<IThreadPoolWorkItem>? OnEnqueued { get; set; }

    /// <summary>Receives the work items that measure whether the node is busy. By default they do not wait.</summary>
    public Action<IThreadPoolWorkItem> OnBusyProbe { get; set; } = probe => probe.Execute();

    public bool UsesDynamicPgo { get; set; }

    public int HeapCount { get; set; } = 1;

    public long LiveBytes { get; set; }

    public long GarbageBytes { get; set; }

    public long HeapLimit { get; set; } = 100 << 20;

    public long LastFullCollection { get; private set; }

    public long QueuedWork
    {
        get => Math.Max(field, ReadDelay > TimeSpan.Zero ? 1 : 0);
        set;
    }

    public long RetainedBytes => LiveBytes + GarbageBytes;

    /// <summary>Starts nodes that have this load. No other test may run meanwhile.</summary>
    public async Task<T> UseAsync<T>(Func<Task<T>> start)
    {
        var idle = ProcessLoad.Shared;
        ProcessLoad.Shared = Load;
        try
        {
            return await start();
        }
        finally
        {
            ProcessLoad.Shared = idle;
        }
    }

    public void Enqueue(IThreadPoolWorkItem item) => (item is BusyScore ? OnBusyProbe : OnEnqueued)?.Invoke(item);

    public void ProbeSocketRead(Action completed)
    {
        _probe?.Dispose();
        _probe = clock.CreateTimer(_ => completed(), state: null, ReadDelay, Timeout.InfiniteTimeSpan);
    }

    public void StartFullCollection() => (GarbageBytes, LastFullCollection) = (0, LastFullCollection + 1);
}
