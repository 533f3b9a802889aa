namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Detects whether the node is busy, from how long probes wait for a pool thread. Only <see cref="IsBusy"/> queues probes, so an idle node
/// does no work. See decision 20 in docs/internals/decisions.md. Thread-safe.
/// </summary>
/// <param name="enqueue">Queues a probe behind the pool's other work.</param>
internal sealed class ThreadPoolLoad(TimeProvider clock, Action<IThreadPoolWorkItem> enqueue) : IThreadPoolWorkItem
{
    // Slow probes must outnumber quick ones by this many. A garbage collection delays only one, however long it takes.
    private const int SlowProbesMax = 16;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan SlowDelay = TimeSpan.FromMilliseconds(1);

    // Batching shortens the delay. With one threshold, a node near saturation would keep switching it off again.
    private static readonly TimeSpan SlowDelayWhileBusy = TimeSpan.FromMilliseconds(0.25);
    private static readonly TimeSpan BusyMin = TimeSpan.FromSeconds(1);

    private readonly long _createdAt = clock.GetTimestamp();
    private readonly Lock _gate = new();
    private TimeSpan _probedAt = -ProbeInterval;
    private TimeSpan _busyUntil;
    private bool _isProbing;
    private int _slowProbes;

    private TimeSpan Now => clock.GetElapsedTime(_createdAt);

    /// <summary>Returns whether work has kept waiting for a thread within the last second, and queues a probe if one is due.</summary>
    public bool IsBusy()
    {
        lock (_gate)
        {
            var now = Now;
            if (!_isProbing && now - _probedAt >= ProbeInterval)
            {
                (_isProbing, _probedAt) = (true, now);
                enqueue(this);
            }

            return now < _busyUntil;
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_gate)
        {
            var now = Now;
            var isSlow = now - _probedAt > (now < _busyUntil ? SlowDelayWhileBusy : SlowDelay);
            (_slowProbes, _isProbing) = (Math.Clamp(_slowProbes + (isSlow ? 1 : -1), 0, SlowProbesMax), false);
            if (_slowProbes == SlowProbesMax)
                _busyUntil = now + BusyMin;
        }
    }
}
