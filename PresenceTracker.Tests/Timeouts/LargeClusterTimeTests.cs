using PresenceTracker.Actors;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>"Lost servers" in docs/reference/timeouts.md for larger clusters, simulated with the default settings.</summary>
public sealed class LargeClusterTimeTests
{
    private static readonly PresenceSettings Defaults = PresenceSettings.From(ConfigurationFactory.Empty);
    private static readonly SwimOptions Swim = ReplicaMonitorActor.OptionsOf(Defaults).Swim;

    [Theory]
    [InlineData(false, 15)]
    [InlineData(true, 16)]
    public void The_connections_of_one_of_50_nodes_end_in_time(bool isSilent, int seconds)
    {
        var cluster = new MeasuredCluster(seed: 1, nodes: 50, Swim, refusesConnections: !isSilent, isMembershipOnly: true);
        for (var failure = 0; failure < 3; failure++)
        {
            cluster.Advance(TimeSpan.FromSeconds(5));
            var lost = cluster.Nodes[cluster.Prng.Next(50)];

            Assert.InRange(cluster.Kill(lost, isSilent) + Defaults.LeaveGrace, TimeSpan.Zero, TimeSpan.FromSeconds(seconds));

            cluster.Restart(lost);
            cluster.AdvanceUntilAllUp();
        }
    }

    [Fact]
    public void Five_of_20_nodes_that_are_killed_together_are_down_within_15_s()
    {
        var cluster = new MeasuredCluster(seed: 1, nodes: 20, Swim, isMembershipOnly: true);
        cluster.Advance(TimeSpan.FromSeconds(5));
        var killed = cluster.Nodes[^5..];

        cluster.Kill(killed);

        Assert.InRange(cluster.PowerOff(killed), TimeSpan.Zero, TimeSpan.FromSeconds(15));
    }
}
