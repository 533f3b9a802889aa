namespace PresenceTracker.Threading;

/// <summary>
/// The system clock, with timers that run on a dedicated thread. A busy thread pool cannot delay them. The thread sleeps until a timer
/// is due, whereas Akka.NET's scheduler wakes a pool thread 100 times per second. That keeps the CPU use of an idle node low.
/// </summary>
internal sealed class TimerThread : TimeProvider, IDisposable
{
    // Due times are rounded up to 10 ms, as in Akka.NET's scheduler, so that nearby timers share one wake-up.
    private long Tick => TimestampFrequency / 100;

    private readonly SortedSet<DueTimer> _timers = new(
        Comparer<DueTimer>.Create((one, other) => (one.Due, one.Number).CompareTo((other.Due, other.Number)))
    );
    private long _lastNumber;
    private long _wakesAt;
    private bool _wasTimerSet;
    private bool _isDisposed;

    public TimerThread(string name = "presence-timers") => new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new DueTimer(this, () => callback(state), Interlocked.Increment(ref _lastNumber));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Cancels all timers and stops the thread.</summary>
    public void Dispose()
    {
        lock (_timers)
        {
            _isDisposed = true;
            _timers.Clear();
            Monitor.Pulse(_timers);
        }
    }

    private void Run()
    {
        while (WaitForDueTimer() is { } timer)
            timer.Callback();
    }

    private DueTimer? WaitForDueTimer()
    {
        lock (_timers)
        {
            while (!_isDisposed)
            {
                var first = _timers.Min;
                var now = GetTimestamp();
                if (first?.Due <= now)
                {
                    _timers.Remove(first!);
                    if (first!.Period > 0)
                        Add(first, Math.Max(first.Due + first.Period, now));
                    return first;
                }

                // While timers are being set frequently, wake at every tick, so that callers need not signal this thread.
                _wakesAt = _wasTimerSet ? ((now / Tick) + 1) * Tick : first?.Due ?? long.MaxValue;
                _wasTimerSet = false;

                // Round up, so that the thread does not wake too early.
                Monitor.Wait(_timers, (int)Math.Min(Math.Ceiling(GetElapsedTime(now, _wakesAt).TotalMilliseconds), int.MaxValue));
            }

            return null;
        }
    }

    private void Add(DueTimer timer, long due)
    {
        timer.Due = (due + Tick - 1) / Tick * Tick;
        _timers.Add(timer);
    }

    private bool Change(DueTimer timer, TimeSpan dueTime, TimeSpan period)
    {
        lock (_timers)
        {
            _timers.Remove(timer);
            timer.Period = Math.Max(0, TicksOf(period));
            if (_isDisposed || dueTime == Timeout.InfiniteTimeSpan)
                return !_isDisposed;

            Add(timer, GetTimestamp() + TicksOf(dueTime));
            _wasTimerSet = true;
            if (timer.Due < _wakesAt)
                Monitor.Pulse(_timers);
            return true;
        }
    }

    private long TicksOf(TimeSpan time) => (long)(time.TotalSeconds * TimestampFrequency);

    private sealed class DueTimer(TimerThread thread, Action callback, long number) : ITimer
    {
        public Action Callback { get; } = callback;

        public long Number { get; } = number;

        /// <summary>A timestamp. <see cref="Period"/> has the same unit, and is 0 for a one-time timer.</summary>
        public long Due { get; set; }

        public long Period { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => thread.Change(this, dueTime, period);

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
