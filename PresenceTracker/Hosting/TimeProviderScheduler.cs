using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Hosting;

/// <summary>
/// The scheduler of our actor systems, whose clock can be any <see cref="TimeProvider"/>: all that the tracker waits for, it waits for by
/// this one.
/// </summary>
internal sealed class TimeProviderScheduler : SchedulerBase, IDateTimeOffsetNowTimeProvider, IDisposable
{
    // Akka makes schedulers itself, from the name of their type, on the thread that creates the system.
    [ThreadStatic]
    private static TimeProvider? _next;

    private readonly TimeProvider _clock;
    private readonly long _start;
    private readonly ConcurrentDictionary<object, Action> _putOff = new(ReferenceEqualityComparer.Instance);
    private volatile bool _hasEnded;

    public TimeProviderScheduler(Config config, ILoggingAdapter log)
        : base(config, log)
    {
        _clock = _next ?? new TimerThread();
        _start = _clock.GetTimestamp();
    }

    public override TimeSpan MonotonicClock => _clock.GetElapsedTime(_start);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => _clock.GetUtcNow();

    /// <summary>Creates an actor system with this clock.</summary>
    public static ActorSystem CreateSystem(TimeProvider clock, Func<Config, ActorSystem> create)
    {
        _next = clock;
        try
        {
            return create(new ConfigBuilder().Set("akka.scheduler.implementation", HoconTypeNames.Scheduler).Build());
        }
        finally
        {
            _next = null;
        }
    }

    /// <summary>Does at once what was put off, as Akka's own scheduler does: threads of dispatchers end by that.</summary>
    public void Dispose()
    {
        _hasEnded = true;
        foreach (var one in _putOff.Keys)
            Do(one);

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
        var one = new object();
        _putOff[one] = action;
        cancelable?.Token.Register(() => _putOff.TryRemove(one, out _));
        Schedule(delay, Timeout.InfiniteTimeSpan, () => Do(one), cancelable);
    }

    // Once, by its timer or at the end.
    private void Do(object one)
    {
        if (_putOff.TryRemove(one, out var action))
            Run(action);
    }

    private void Schedule(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        // Whoever ends after the scheduler knows by that to put nothing off.
        if (_hasEnded)
            throw new SchedulerException("The scheduler has stopped.");

        // No timer takes more than 49 days. What Akka.Remote puts off for ten years never comes.
        if (delay.TotalMilliseconds > uint.MaxValue - 1)
            return;

        ITimer? timer = null;

        // That it names its timer keeps the timer from being collected.
        timer = _clock.CreateTimer(
            _ =>
            {
                if (interval == Timeout.InfiniteTimeSpan || _hasEnded)
                {
                    timer!.Dispose();
                }

                if (!_hasEnded && cancelable is not { IsCancellationRequested: true })
                {
                    Run(action);
                }
            },
            state: null,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        cancelable?.Token.Register(timer.Dispose);
        timer.Change(delay, interval);
    }

    private void Run(Action action)
    {
        try
        {
            action();
        }
        catch (Exception fault)
        {
            // As in Akka's own scheduler: on this thread nobody else would take it.
            Log.AsLogger().ScheduledActionFailed(fault);
        }
    }
}

/// <summary>The clock of an actor system, by which all of the tracker's times run: a test's own, where it has one.</summary>
internal sealed class SchedulerClock(IScheduler scheduler) : TimeProvider
{
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => scheduler.Now;

    public override long GetTimestamp() => scheduler.MonotonicClock.Ticks;
}
