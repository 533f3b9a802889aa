using PresenceTracker.Simulator;

namespace PresenceTracker.Tests.Simulator;

public sealed class StallTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void A_stalled_node_stays_a_member_until_the_limit()
    {
        var seeds = Enumerable.Range(1, LongTests.AreOn ? 300 : 12).Select(number => (ulong)number * StallSimulation.SeedInterval);

        Assert.All(seeds, seed =>
        {
            var report = StallSimulation.Run(seed);
            Assert.True(
                report.HasPassed,
                $"{report.Failure}\ndotnet run --project PresenceTracker.Simulator -- replay --seed {seed} --trace"
            );
        });
    }
}
