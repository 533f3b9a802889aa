using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Threading;

namespace PresenceTracker.Hosting;

/// <summary>
/// An Akka.NET scheduler that runs on a <see cref="TimeProvider"/>. In the actor systems that we create, it drives all timers of the
/// tracker. HOCON refers to it by <see cref="HoconTypeNames.Scheduler"/>.
/// </summary>
internal sealed class TimeProviderScheduler : SchedulerBase, IDateTimeOffsetNowTimeProvider, IDisposable
{
    // Passes the clock to the constructor. Akka.NET creates the scheduler by its type name, on the thread that creates the system.
    [ThreadStatic]
    private static TimeProvider? _nextClock;

    private readonly TimeProvider _clock;
    private readonly long _start;
    private readonly ConcurrentDictionary<object, Action> _pending = new(ReferenceEqualityComparer.Instance);
    private volatile bool _isDisposed;

    public TimeProviderScheduler(Config config, ILoggingAdapter log)
        : base(config, log)
    {
        _clock = _nextClock ?? new TimerThread();
        _start = _clock.GetTimestamp();
    }

    public override TimeSpan MonotonicClock => _clock.GetElapsedTime(_start);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => _clock.GetUtcNow();

    /// <summary>Creates an actor system with this clock.</summary>
    public static ActorSystem CreateSystem(TimeProvider clock, Func<Config, ActorSystem> create)
    {
        _nextClock = clock;
        try
        {
            return create(new ConfigBuilder().Set("akka.scheduler.implementation", HoconTypeNames.Scheduler).Build());
        }
        finally
        {
            _nextClock = null;
        }
    }

    /// <summary>Whether this scheduler has the clock's timestamps. A test's clock does not; one that shifts the date does.</summary>
    public bool Follows(TimeProvider clock)
    {
        var (before, own) = (clock.GetTimestamp(), _clock.GetTimestamp());
        return before <= own && own <= clock.GetTimestamp();
    }

    /// <summary>
    /// Runs all pending one-time actions now, as Akka.NET's scheduler does. Dispatchers rely on that to stop their threads.
    /// </summary>
    public void Dispose()
    {
        _isDisposed = true;
        foreach (var id in _pending.Keys)
            RunPending(id);

        (_clock as TimerThread)?.Dispose();
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay,
        ICanTell receiver,
        object message,
        IActorRef sender,
        ICancelable cancelable
    ) => Schedule(delay, Timeout.InfiniteTimeSpan, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay,
        TimeSpan interval,
        ICanTell receiver,
        object message,
        IActorRef sender,
        ICancelable cancelable
    ) => Schedule(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        ScheduleOnce(delay, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        ScheduleOnce(delay, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Schedule(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay,
        TimeSpan interval,
        IRunnable action,
        ICancelable cancelable
    ) => Schedule(initialDelay, interval, action.Run, cancelable);

    private void ScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable)
    {
        var id = new object();
        _pending[id] = action;
        cancelable?.Token.Register(() => _pending.TryRemove(id, out _));
        Schedule(delay, Timeout.InfiniteTimeSpan, () => RunPending(id), cancelable);
    }

    // Runs the action at most once, whether its timer or Dispose comes first.
    private void RunPending(object id)
    {
        if (_pending.TryRemove(id, out var action))
            Run(action);
    }

    private void Schedule(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        // Akka.NET components that stop after the scheduler catch this exception, and act immediately instead.
        if (_isDisposed)
            throw new SchedulerException("The scheduler has stopped.");

        // Timers support at most 49 days. Longer delays, such as Akka.Remote's ten-year quarantine timeout, never fire.
        if (delay.TotalMilliseconds > uint.MaxValue - 1)
            return;

        // The callback captures the timer, which keeps it from being garbage collected.
        ITimer? timer = null;
        timer = _clock.CreateTimer(OnDue, state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        cancelable?.Token.Register(timer.Dispose);
        timer.Change(delay, interval);

        void OnDue(object? _)
        {
            if (interval == Timeout.InfiniteTimeSpan || _isDisposed)
            {
                timer!.Dispose();
            }

            if (!_isDisposed && cancelable is not { IsCancellationRequested: true })
            {
                Run(action);
            }
        }
    }

    private void Run(Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception)
        {
            // Log and continue, as Akka.NET's scheduler does. An unhandled exception on this thread would end the process.
            Log.AsLogger().ScheduledActionFailed(exception);
        }
    }
}

/// <summary>Exposes the time of an actor system's scheduler, so that the tracker follows a test's virtual clock.</summary>
internal sealed class SchedulerClock(ActorSystem system) : TimeProvider
{
    private readonly IScheduler _scheduler = system.Scheduler;
    private readonly TimeProvider _timers = ClockSetup.SystemClockOf(system);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => _scheduler.Now;

    public override long GetTimestamp() => _scheduler.MonotonicClock.Ticks;

    // Not the scheduler's timers, which end with the actor system.
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _timers.CreateTimer(callback, state, dueTime, period);
}
