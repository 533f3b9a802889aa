using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Load;

namespace PresenceTracker.Tests.SignalR.Feeds;

/// <summary>A thread pool on virtual time, in which work waits for as long as the test chooses.</summary>
internal sealed class VirtualThreadPool
{
    private readonly FakeTimeProvider _time = new();
    private IThreadPoolWorkItem? _queued;

    public ProcessLoad Load => field ??= new FakeRuntime(_time) { OnBusyProbe = probe => _queued = probe }.Load;

    public int Probes { get; private set; }

    public static VirtualThreadPool Busy()
    {
        var pool = new VirtualThreadPool();
        pool.Run(TimeSpan.FromSeconds(1), delayMs: () => 5);
        return pool;
    }

    /// <summary>Asks for the load about every millisecond, as a node with many active topics does.</summary>
    /// <param name="delayMs">Returns how long the next probe waits.</param>
    /// <returns>For how much of the duration the node was busy.</returns>
    public TimeSpan Run(TimeSpan duration, Func<double> delayMs)
    {
        var busy = TimeSpan.Zero;
        for (var end = _time.GetUtcNow() + duration; _time.GetUtcNow() < end; )
        {
            var isBusy = Load.IsBusy();
            var probe = Interlocked.Exchange(ref _queued, null);
            var step = TimeSpan.FromMilliseconds(probe is null ? 1 : delayMs());
            _time.Advance(step);
            busy += isBusy ? step : TimeSpan.Zero;
            Probes += probe is null ? 0 : 1;
            probe?.Execute();
        }

        return busy;
    }

    /// <summary>Lets time pass in which no feed asks, and no probe runs.</summary>
    public void Advance(TimeSpan duration) => _time.Advance(duration);

    /// <summary>Continues until a probe has finished, and no other has started.</summary>
    public void FinishProbe(double delayMs)
    {
        for (var before = Probes; Probes == before; )
            Run(TimeSpan.FromTicks(1), () => delayMs);
    }
}
