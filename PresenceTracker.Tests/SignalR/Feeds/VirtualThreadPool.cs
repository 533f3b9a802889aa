using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>A thread pool on virtual time, in which work waits for as long as the test chooses.</summary>
internal sealed class VirtualThreadPool
{
    private readonly FakeTimeProvider _time = new();
    private readonly Queue<IThreadPoolWorkItem> _queued = new();

    public VirtualThreadPool() => Load = new ThreadPoolLoad(_time, _queued.Enqueue);

    public ThreadPoolLoad Load { get; }

    public int Probes { get; private set; }

    public static VirtualThreadPool Busy()
    {
        var pool = new VirtualThreadPool();
        pool.Run(TimeSpan.FromSeconds(1), delayMs: () => 5);
        return pool;
    }

    /// <summary>Asks for the load about every millisecond, as the feeds of active topics do.</summary>
    /// <param name="delayMs">Returns how long the next probe waits.</param>
    /// <returns>For how much of the duration the node was busy.</returns>
    public TimeSpan Run(TimeSpan duration, Func<double> delayMs)
    {
        var busy = TimeSpan.Zero;
        for (var end = _time.GetUtcNow() + duration; _time.GetUtcNow() < end; )
        {
            var isBusy = Load.IsBusy();
            var step = TimeSpan.FromMilliseconds(_queued.Count == 0 ? 1 : delayMs());
            _time.Advance(step);
            busy += isBusy ? step : TimeSpan.Zero;
            for (; _queued.TryDequeue(out var probe); Probes++)
                probe.Execute();
        }

        return busy;
    }

    public void Advance(TimeSpan duration) => _time.Advance(duration);
}
