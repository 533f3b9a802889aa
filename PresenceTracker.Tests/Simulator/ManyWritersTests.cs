using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Tests.Simulator;

/// <summary>
/// A small form of <c>measure many-writers</c>. Nodes batch their changes into deltas, and the budget is the target number of deltas per
/// second. In the overlay, each node sends deltas to a few neighbors, which forward them.
/// </summary>
public sealed class ManyWritersTests
{
    [Fact]
    public void Busy_nodes_on_a_lossy_overlay_converge_and_stay_near_their_budget_of_deltas()
    {
        // Broadcast deltas get two fifths of the configured budget.
        const int Budget = 400;
        var options = SwarmOptions.Default(seed: 1, nodes: 12, shards: 4);
        var cluster = new BusyCluster(
            options with
            {
                Topology = options.Topology with { FullMeshLimit = 5 },
                Replication = options.Replication with { DeltasPerSecondMax = Budget * 5 / 2 },
            },
            loss: 0.01
        );
        cluster.Write(changesPerSecond: 2_400, TimeSpan.FromSeconds(0.5));

        var load = cluster.Write(changesPerSecond: 2_400, TimeSpan.FromSeconds(1));

        Assert.NotNull(cluster.Settle());
        Assert.True(cluster.ListsAreCorrect());
        Assert.InRange(load.SentByNode.Average(), Budget / 2, Budget * 1.5);
        Assert.InRange(new Sample(load.PropagationMs).Quantile(0.99), 0, 500);
    }
}
