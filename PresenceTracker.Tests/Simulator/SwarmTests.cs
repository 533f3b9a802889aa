using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Reports;

namespace PresenceTracker.Tests.Simulator;

/// <summary>Runs seeds of the simulator's <c>swarm</c> command, which injects random faults into whole clusters.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class SwarmTests
{
    private static readonly int HighSeeds = LongTests.AreOn ? 50 : 3;

    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void Seeds_near_the_top_of_the_range_pass() => Run(from: 9_000_000_000_000_000_000, HighSeeds);

    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void Users_of_a_departed_node_stay_listed_while_they_return() =>
        Run(
            SwarmSummary.OfSimulations(),
            number => DepartureSimulation.Run(number * DepartureSimulation.SeedInterval),
            from: 1,
            seeds: LongTests.AreOn ? 500 : 12
        );

    [Fact]
    public void Messages_arrive_after_many_nodes_have_joined_and_left() => Run(from: 12105, seeds: 1);

    // In this seed, a shard restarts while a node is down. That node returns with a user who has a second tab on a suspect node.
    // Also, a user arrives elsewhere while the presence of a returned node is still held.
    [Fact]
    public void Presence_of_a_returning_node_is_no_arrival_for_a_restarted_shard() => Run(from: 521, seeds: 1);

    // A full webhook backlog merges a topic's events into one net change. In this seed, that omitted a key which another node had reported.
    [Fact]
    public void Node_corrects_a_key_it_reported_to_a_webhook_when_another_nodes_merged_events_omit_it() => Run(from: 41000244, seeds: 1);

    // A webhook skips event ids that it has seen. In this seed, a node found no other node sending events, and sent a leave under an id
    // that a stopped node had already used. The user therefore stayed online at the webhook.
    [Fact]
    public void Node_that_restarts_webhook_reporting_does_not_reuse_an_earlier_nodes_leave_event_ids() => Run(from: 42002191, seeds: 1);

    [Fact]
    public void Node_becomes_ready_after_an_arrival_has_replaced_a_presence_of_a_failed_peer() => Run(from: 47000340, seeds: 1);

    private static void Run(ulong from, int seeds) =>
        Run(SwarmSummary.OfSimulations(), seed => PresenceTracker.Simulator.Simulation.Run(seed), from, seeds);

    /// <summary>Runs the seeds, and fails with the replay command of each failed seed.</summary>
    internal static SwarmSummary Run(SwarmSummary summary, Func<ulong, RunReport> run, ulong from, int seeds)
    {
        var failures = new List<string>();
        PresenceTracker.Simulator.Swarm.Run(run, from, seeds, report =>
        {
            summary.Add(report);
            if (!report.HasPassed)
            {
                failures.Add($"{report.Options}\n{report.Failure}\n{report.ReplayLine}");
            }
        });

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
        return summary;
    }
}
