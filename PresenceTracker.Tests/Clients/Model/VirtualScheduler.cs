namespace PresenceTracker.Tests.Clients.Model;

/// <summary>A single-threaded clock. Unlike <c>FakeTimeProvider</c>, it stops at the due time of each timer.</summary>
internal sealed class VirtualScheduler : TimeProvider
{
    private const int ActionsMax = 200_000;

    private readonly PriorityQueue<Action, (TimeSpan At, int Order)> _queue = new();
    private int _scheduled;

    public TimeSpan Now { get; private set; }

    public SynchronizationContext Context => new SchedulerContext(this);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Now.Ticks;

    public void After(TimeSpan delay, Action action) => _queue.Enqueue(action, (Now + delay, _scheduled++));

    public void Advance(double seconds)
    {
        var end = Now + TimeSpan.FromSeconds(seconds);
        while (_queue.TryPeek(out _, out var due) && due.At <= end)
        {
            Assert.True(_scheduled < ActionsMax, "The client is in a busy loop.");
            Now = due.At;
            _queue.Dequeue()();
        }

        Now = end;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new OneShotTimer(callback);
        After(dueTime, () => timer.Callback?.Invoke(state));
        return timer;
    }

    private sealed class SchedulerContext(VirtualScheduler scheduler) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => scheduler.After(TimeSpan.Zero, () => d(state));
    }

    private sealed class OneShotTimer(TimerCallback callback) : ITimer
    {
        public TimerCallback? Callback { get; private set; } = callback;

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => Callback = null;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
