using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Nodes;
using PresenceTracker.Tests.Simulator;

namespace PresenceTracker.Tests.Storage;

/// <summary>The protocol's share of storage, without a database.</summary>
public sealed class StoreSimulationTests(ITestOutputHelper output)
{
    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    [Trait(Suite.Name, Suite.Sampled)]
    public void Clusters_with_failing_stores_pass_every_checker() =>
        SeededRuns.Play(
            output,
            "STORE",
            nameof(StoreSimulationTests),
            [],
            seed =>
            {
                var store = seed % 3 == 0 ? StoreKind.PerNode : StoreKind.Shared;
                var report = PresenceTracker.Simulator.Simulation.RunWith(SwarmOptions.Draw(seed) with { Store = store });
                Assert.True(report.Failure is null, report.Failure);
                return [$"{store}"];
            },
            runsByDefault: 15
        );

    [Fact]
    public void A_full_backlog_drops_new_times_but_keeps_the_leave_of_a_key_that_is_stored_as_online()
    {
        var backlog = new LastSeenBacklog(keysMax: 2, isShared: true);
        backlog.AddPresence("ann", known: default);
        Assert.True(Assert.Single(backlog.Take(10, now: 1)).IsOnline);
        backlog.Complete(isStored: true);

        for (var user = 0; user < 100; user++)
            backlog.OnChanged($"{user}", new LastSeenValue(2, 2), isFromStore: false);
        backlog.OnChanged("ann", new LastSeenValue(3, 3), isFromStore: false);
        backlog.RemovePresence("ann", hasMoved: false, now: 3);

        Assert.Equal(98, backlog.DroppedCount);
        Assert.Equal([new("0", new(2, 2), false), new("1", new(2, 2), false), new("ann", new(3, 3), false)], backlog.Take(10, now: 4));
    }

    [Fact]
    public void An_online_key_is_written_again_only_after_a_leave_elsewhere_or_after_an_hour()
    {
        const long Hour = TimeSpan.TicksPerHour;
        var backlog = new LastSeenBacklog(keysMax: 2, isShared: true);
        backlog.AddPresence("ann", known: default);

        Assert.Equal([1], RanksOfMarks(now: 1));
        Assert.Empty(RanksOfMarks(now: Hour));
        Assert.Equal([Hour + 1], RanksOfMarks(now: Hour + 1));
        backlog.OnChanged("ann", new LastSeenValue(Hour + 9, Hour + 9), isFromStore: false);
        Assert.Equal([Hour + 10], RanksOfMarks(now: Hour + 2));

        List<long> RanksOfMarks(long now)
        {
            var writes = backlog.Take(10, now);
            backlog.Complete(isStored: true);
            Assert.All(writes, write => Assert.True(write.IsOnline));
            return writes.ConvertAll(write => write.Value.Rank);
        }
    }

    [Fact]
    public void An_erased_time_does_not_return_under_the_rank_of_its_erasure()
    {
        var (table, erased) = (new LastSeenTable(keysMin: 10), new LastSeenValue(Rank: 900_000, At: 0));

        foreach (var value in new[] { new LastSeenValue(5, 5), erased, erased with { At = 5 } })
            table.Merge("ann", value, source: 1, now: erased.Rank);

        Assert.Equal(erased, table["ann"]);
    }
}
