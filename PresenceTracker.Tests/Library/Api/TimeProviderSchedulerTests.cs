using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Hosting;

namespace PresenceTracker.Tests.Library.Api;

public sealed class TimeProviderSchedulerTests
{
    /// <summary>Akka.NET stops a dispatcher's threads with a delayed action. If that never ran, the threads would leak.</summary>
    [Fact]
    public async Task Termination_runs_pending_actions_once_and_rejects_new_ones()
    {
        var clock = new FakeTimeProvider();
        var system = TimeProviderScheduler.CreateSystem(clock, config => ActorSystem.Create("scheduler", config));
        var scheduler = system.Scheduler.Advanced;
        List<string> done = [];
        scheduler.ScheduleOnce(TimeSpan.FromHours(1), () => done.Add("threads"));
        using var cancelled = new Cancelable(scheduler);
        scheduler.ScheduleOnce(TimeSpan.FromHours(1), () => done.Add("cancelled"), cancelled);
        cancelled.Cancel();

        await system.Terminate().InTime();
        clock.Advance(TimeSpan.FromHours(2));

        Assert.Equal(["threads"], done);
        Assert.Throws<SchedulerException>(() => scheduler.ScheduleOnce(TimeSpan.FromHours(1), () => done.Add("late")));
    }
}
