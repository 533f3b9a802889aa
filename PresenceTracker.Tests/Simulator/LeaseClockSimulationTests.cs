using PresenceTracker.Simulator;

namespace PresenceTracker.Tests.Simulator;

public sealed class LeaseClockSimulationTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void The_later_call_wins_through_clock_steps_and_the_handovers_after_them()
    {
        var seeds = Enumerable.Range(1, LongTests.AreOn ? 500 : 15).Select(number => (ulong)number * LeaseClockSimulation.SeedInterval);

        Assert.All(seeds, seed =>
        {
            var report = LeaseClockSimulation.Run(seed);
            var replay = $"dotnet run --project PresenceTracker.Simulator -- replay --seed {seed} --trace";
            Assert.True(report.HasPassed, $"{report.Failure}\n{replay}");
        });
    }
}
