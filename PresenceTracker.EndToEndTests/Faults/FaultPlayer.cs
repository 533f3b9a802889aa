using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Injects the faults of a schedule into a cluster of Hosts, and records them.</summary>
/// <param name="clock">The clock for the history's timestamps.</param>
internal sealed class FaultPlayer(HostCluster cluster, ILinkFaults links, History history, Stopwatch clock)
{
    // How long the backends run before the first fault.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);

    // With the schedule's own quiet periods, the checked share of a run would be within timing noise of its minimum.
    private const double ExtraQuietShare = 0.25;

    /// <summary>
    /// Alternates faults and quiet periods for the given time. It ends with a quiet period, in which writes repair the last fault's effects
    /// and unanswered requests either take effect or are lost for good.
    /// </summary>
    public async Task PlayAsync(DisturbanceSchedule schedule, TimeSpan length)
    {
        var end = clock.Elapsed + length;
        await Pace.DelayAsync(WarmUp);
        do
        {
            var (faults, began) = (schedule.Next(), clock.Elapsed);
            await Task.WhenAll(faults.Select(PlayAsync));

            // A restart is not checked, and takes longer on a slow machine. Checked time is added for it, without displacing a fault.
            var overrun = clock.Elapsed - began - faults.Max(fault => fault.Duration);
            var quiet = schedule.NextQuietPeriod();
            var added = overrun + (quiet * ExtraQuietShare);
            end += added;
            await Pace.DelayAsync(quiet + added);
        } while (clock.Elapsed < end);
    }

    private async Task PlayAsync(PlannedDisturbance fault)
    {
        var began = clock.Elapsed;
        await InjectAsync(fault);
        foreach (var node in fault.Kind == DisturbanceKind.Failover ? Enumerable.Range(0, cluster.Hosts.Count) : [fault.Node])
            history.Add(new Disturbance(fault.Kind, node, fault.Other, new Span(began, clock.Elapsed)));
    }

    private async Task InjectAsync(PlannedDisturbance fault)
    {
        var host = cluster.Hosts[fault.Node];
        switch (fault.Kind)
        {
            case DisturbanceKind.KillAndRestart or DisturbanceKind.KillAndRestartLate:
                await host.KillAsync();
                await Pace.DelayAsync(fault.Duration);
                await (await cluster.RestartAsync(host)).ReadyAsync();
                break;
            case DisturbanceKind.TerminateAndRestart:
                host.Terminate();
                await host.ExitedAsync();
                await (await cluster.RestartAsync(host)).ReadyAsync();
                break;
            case DisturbanceKind.Suspend:
                host.Pause();
                await Pace.DelayAsync(fault.Duration);
                host.Resume();
                break;
            default:
                await links.BreakAsync(fault);
                break;
        }
    }
}
