using PresenceTracker.Simulator;

namespace PresenceTracker.Tests.Simulator;

public sealed class LeaseOrderSimulationTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void The_later_call_wins_despite_delays_pauses_handovers_and_wrong_clocks()
    {
        var seeds = Enumerable.Range(1, LongTests.AreOn ? 1_000 : 30).Select(number => (ulong)number * LeaseOrderSimulation.SeedInterval);

        Assert.All(seeds, AssertPasses);
    }

    [Fact]
    public void An_end_that_follows_a_write_within_the_clock_error_can_be_ordered_before_it() => AssertPasses(seed: 982);

    [Fact]
    public void An_update_at_a_holder_that_has_missed_an_end_reaches_the_lease_that_was_tracked_again() => AssertPasses(seed: 284);

    private static void AssertPasses(ulong seed)
    {
        var report = LeaseOrderSimulation.Run(seed);
        Assert.True(report.HasPassed, $"{report.Failure}\ndotnet run --project PresenceTracker.Simulator -- replay --seed {seed} --trace");
    }
}
