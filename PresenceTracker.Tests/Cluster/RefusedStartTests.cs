namespace PresenceTracker.Tests.Cluster;

/// <summary>A node whose settings do not match the cluster stops with an explanation, and the cluster is not affected.</summary>
public sealed class RefusedStartTests
{
    private const string Topic = "room:1";

    [Theory]
    [InlineData("presence.shards = 4", "shard count", "8", "4", "presence.shards")]
    [InlineData("presence.token = \"a secret of another cluster\"", "token", "not set", "set", "presence.token")]
    [InlineData("presence.cluster-name = blue", "cluster name", "presence", "blue", "presence.cluster-name")]
    public async Task A_joiner_whose_settings_differ_stops_and_names_both_values_and_the_option(
        string hocon,
        string setting,
        string clusterValue,
        string joinerValue,
        string option
    )
    {
        await using var node = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        await using var joiner = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = 0,
                Seeds = { node.Tracker.Self.Address },
                Hocon = hocon,
            }
        );

        var reason = await joiner.Tracker.Stopped.InTime();

        Assert.Equal(
            $"rejected by {node.Tracker.Self.Address}: the {setting} is {clusterValue} in the cluster, but {joinerValue} on this node (option: {option})",
            reason.Split(". ")[0]
        );
        Assert.Equal(setting == "token", reason.Contains("AllowNodesWithoutToken", StringComparison.Ordinal));
        Assert.Equal(reason, (await Assert.ThrowsAsync<ClusterMismatchException>(() => joiner.Tracker.Ready.InTime())).Reason);
        Assert.Single(node.Tracker.Nodes);
    }

    [Fact]
    public async Task Joiner_with_mismatched_settings_stops_when_its_seed_starts_late()
    {
        await using var joiner = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = 0,
                Seeds = { $"127.0.0.1:{FreePorts.Take()}" },
                Hocon = "presence.shards = 4",
            }
        );
        var seed = joiner.Tracker.Settings.Seeds[0];
        await joiner.Tracker.TrackAsync(Topic, "alice", Owner.Connection("c1")).InTime();
        await using var late = PresenceNode.Start(new PresenceTrackerOptions { NodePort = new Uri($"tcp://{seed}").Port });

        var reason = await joiner.Tracker.Stopped.InTime();

        foreach (
            var call in new Task[] { joiner.Tracker.SubscribeAsync(Topic), joiner.Tracker.TrackAsync(Topic, "bob", Owner.Connection("c1")) }
        )
        {
            var refused = await Assert.ThrowsAsync<ClusterMismatchException>(() => call.InTime());
            Assert.Equal(
                ("shard count", "8", "4", "presence.shards", seed),
                (refused.Setting, refused.Expected, refused.Actual, refused.Option, refused.Peer)
            );
            Assert.Equal(reason, refused.Reason);
        }

        Assert.Single(late.Tracker.Nodes);
    }
}
