namespace PresenceTracker.Load;

/// <summary>
/// Detects whether the node is busy, from how long probes wait for a pool thread. Only <see cref="IsBusy"/> starts probes, so an idle node
/// does no work. See decision 20 in docs/internals/decisions.md. Thread-safe.
/// </summary>
internal sealed class BusyScore : IThreadPoolWorkItem
{
    // A quick probe lowers the score by one. A slow one raises it by its wait in probe intervals, but by so little that one garbage
    // collection is not enough.
    private const int ScoreMax = 16;
    private const int ProbeScoreMax = 4;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(5);

    // A probe wakes two threads, which costs as much as an update. So they are rare while the last ones were quick.
    private static readonly TimeSpan IdleProbeInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SlowDelay = TimeSpan.FromMilliseconds(1);

    // Batching shortens the delay. With one threshold, a node near saturation would keep switching it off again.
    private static readonly TimeSpan SlowDelayWhileBusy = TimeSpan.FromMilliseconds(0.25);
    private static readonly TimeSpan BusyMin = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _clock;
    private readonly long _createdAt;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private TimeSpan _queuedAt;
    private TimeSpan _finishedAt = -BusyMin;
    private TimeSpan _busyUntil;
    private bool _isProbing;
    private int _score;

    /// <param name="enqueue">Queues a probe behind the pool's other work.</param>
    public BusyScore(TimeProvider clock, Action<IThreadPoolWorkItem> enqueue)
    {
        (_clock, _createdAt) = (clock, clock.GetTimestamp());
        _timer = clock.CreateTimer(_ => Probe(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        void Probe()
        {
            lock (_gate)
                _queuedAt = Now;
            enqueue(this);
        }
    }

    private TimeSpan Now => _clock.GetElapsedTime(_createdAt);

    /// <summary>Returns whether work has kept waiting for a thread in the last second, and starts a probe if none is running.</summary>
    public bool IsBusy()
    {
        lock (_gate)
        {
            var now = Now;
            if (!_isProbing && (_score > 0 || now < _busyUntil || now - _finishedAt >= IdleProbeInterval))
            {
                // The caller is about to deliver a batch. On one core, a probe that was queued now would only measure that.
                _timer.Change(ProbeInterval, Timeout.InfiniteTimeSpan);
                (_isProbing, _score) = (true, now - _finishedAt < BusyMin ? _score : 0);
            }

            return _score == ScoreMax || now < _busyUntil;
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_gate)
        {
            var now = Now;
            var delay = now - _queuedAt;
            var isSlow = delay > (now < _busyUntil ? SlowDelayWhileBusy : SlowDelay);
            _score = Math.Clamp(_score + (isSlow ? (int)Math.Clamp(delay / ProbeInterval, 1, ProbeScoreMax) : -1), 0, ScoreMax);
            (_isProbing, _finishedAt) = (false, now);
            if (_score == ScoreMax)
                _busyUntil = now + BusyMin;
        }
    }
}
