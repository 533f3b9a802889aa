using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Reports;

namespace PresenceTracker.Tests.Simulator;

/// <summary>Runs the first seeds of the simulator's <c>clients</c> command, which checks only what clients see.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class ClientsTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void The_first_seeds_pass_every_checker_and_inject_every_kind_of_fault()
    {
        var summary = Run(seeds: LongTests.AreOn ? 20 : 5);

        Assert.Equal([], summary.Missed);
        Assert.InRange(CheckedFraction("seconds for which a node had to list a key"), 0.7, 1);
        Assert.InRange(CheckedFraction("seconds for which a node must not list an ended presence"), 0.6, 1);

        double CheckedFraction(string time) => (double)summary.CountOf($"{time}, judged") / summary.CountOf(time);
    }

    [Fact]
    public void Same_seed_produces_the_same_trace() =>
        Assert.Equal(ClientSimulation.Run(1, isTraced: true).TraceHash, ClientSimulation.Run(1, isTraced: true).TraceHash);

    private static SwarmSummary Run(int seeds) =>
        SwarmTests.Run(SwarmSummary.OfClientSimulations(), seed => ClientSimulation.Run(seed), from: 1, seeds);
}
