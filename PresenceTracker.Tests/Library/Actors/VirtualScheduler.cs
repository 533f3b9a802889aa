using Akka.Actor.Setup;
using Akka.Event;
using Akka.TestKit;
using Akka.TestKit.Xunit2;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>
/// Akka.NET's test scheduler with a virtual monotonic clock. The original controls only timers and the wall clock, but the tracker uses
/// monotonic time.
/// </summary>
public sealed class VirtualScheduler(Config config, ILoggingAdapter log) : TestScheduler(config, log), IScheduler
{
    private DateTimeOffset? _start;

    TimeSpan ITimeProvider.MonotonicClock => Elapsed;

    TimeSpan ITimeProvider.HighResMonotonicClock => Elapsed;

    private TimeSpan Elapsed => Now - (_start ??= Now);
}

/// <summary>A base for tests with an actor system that has no remoting, and whose clock advances only when the test says so.</summary>
public abstract class VirtualClockTest(string hocon = "", TimeProvider? systemClock = null)
    : TestKit(
        ActorSystemSetup.Create(
            new ClockSetup(systemClock ?? TimeProvider.System),
            BootstrapSetup
                .Create()
                .WithConfig(
                    ConfigurationFactory.ParseString(
                        $"""
                        akka.scheduler.implementation = "PresenceTracker.Tests.Library.Actors.VirtualScheduler, PresenceTracker.Tests"
                        akka.loglevel = OFF
                        akka.stdout-loglevel = OFF
                        akka.test.single-expect-default = {Expect.WaitTimeout.TotalSeconds} s
                        {hocon}
                        """
                    )
                )
        )
    )
{
    protected VirtualScheduler Clock => (VirtualScheduler)Sys.Scheduler;

    /// <summary>Advances the clock, and lets the actor process its mailbox before and after.</summary>
    internal async Task AdvanceAsync(IActorRef actor, TimeSpan time)
    {
        await SettleAsync(actor);
        Clock.Advance(time);
        await SettleAsync(actor);
    }

    /// <summary>Waits until the actor has processed all earlier messages.</summary>
    internal static Task SettleAsync(IActorRef actor) => actor.Ask<ActorIdentity>(new Identify(messageId: null)).InTime();
}
