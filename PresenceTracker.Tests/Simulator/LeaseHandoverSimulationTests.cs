using PresenceTracker.Simulator;

namespace PresenceTracker.Tests.Simulator;

public sealed class LeaseHandoverSimulationTests
{
    [Fact]
    [Trait(Suite.Name, Suite.Sampled)]
    public void Leases_survive_a_handover_under_concurrent_writes_and_faults()
    {
        var seeds = Enumerable
            .Range(1, LongTests.AreOn ? 1_000 : 30)
            .Select(number => (ulong)number * LeaseHandoverSimulation.SeedInterval);

        Assert.All(seeds, AssertPasses);
    }

    [Fact]
    public void A_hidden_lease_does_not_come_back_when_its_first_receiver_stops_too() => AssertPasses(seed: 930);

    [Fact]
    public void A_move_that_a_node_learns_from_a_restarted_shard_does_not_change_the_last_seen_time() => AssertPasses(seed: 1371);

    [Theory]
    [InlineData(1272)]
    [InlineData(1977)]
    public void A_renewal_that_is_relayed_over_a_silent_link_counts_from_its_arrival(ulong seed) => AssertPasses(seed);

    [Fact]
    public void An_update_finds_a_lease_that_moves_to_its_node_during_the_call() => AssertPasses(seed: 543);

    [Fact]
    public void A_lease_is_released_although_its_shard_crashes_on_the_answer_to_a_relayed_write() => AssertPasses(seed: 1599);

    [Fact]
    public void A_stopping_node_shows_no_gap_when_its_receiver_yields_to_a_third_node() => AssertPasses(seed: 2106);

    [Fact]
    public void A_lease_is_not_released_while_a_peer_has_pulled_only_the_first_page_of_its_receiver() => AssertPasses(seed: 30087);

    [Theory]
    [InlineData(5679)]
    [InlineData(7203)]
    [InlineData(10452)]
    public void An_invisible_lease_that_is_taken_over_leaves_no_gap_among_the_invisible_presences(ulong seed) => AssertPasses(seed);

    private static void AssertPasses(ulong seed)
    {
        var report = LeaseHandoverSimulation.Run(seed);
        Assert.True(report.HasPassed, $"{report.Failure}\ndotnet run --project PresenceTracker.Simulator -- replay --seed {seed} --trace");
    }
}
