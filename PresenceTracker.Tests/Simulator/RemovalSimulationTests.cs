using PresenceTracker.Simulator;

namespace PresenceTracker.Tests.Simulator;

public sealed class RemovalSimulationTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void A_removal_ends_only_what_began_earlier_despite_pauses_partitions_shard_crashes_and_handovers()
    {
        var seeds = Enumerable.Range(1, LongTests.AreOn ? 1_000 : 30).Select(number => (ulong)number * RemovalSimulation.SeedInterval);

        Assert.All(seeds, seed =>
        {
            var report = RemovalSimulation.Run(seed);
            Assert.True(
                report.HasPassed,
                $"{report.Failure}\ndotnet run --project PresenceTracker.Simulator -- replay --seed {seed} --trace"
            );
        });
    }
}
