using PresenceTracker.Simulator;

namespace PresenceTracker.Tests.Simulator;

public sealed class StartupSimulationTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void Nodes_that_wait_for_peers_are_ready_only_after_the_fault()
    {
        var seeds = Enumerable.Range(1, LongTests.AreOn ? 300 : 12).Select(number => (ulong)number * StartupSimulation.SeedInterval);

        Assert.All(seeds, seed =>
        {
            var report = StartupSimulation.Run(seed);
            Assert.True(
                report.HasPassed,
                $"{report.Failure}\ndotnet run --project PresenceTracker.Simulator -- replay --seed {seed} --trace"
            );
        });
    }
}
