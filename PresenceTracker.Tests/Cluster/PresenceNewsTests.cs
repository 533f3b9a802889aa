namespace PresenceTracker.Tests.Cluster;

/// <summary>Tests <c>PresenceNews</c> on an Akka.Cluster member that has no tracker.</summary>
public sealed class PresenceNewsTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task Actor_on_a_node_without_a_tracker_receives_changes()
    {
        var seed = FreePorts.Take();
        var settings = $$"""
            akka {
              loglevel = OFF
              actor.provider = cluster
              remote.dot-netty.tcp.hostname = 127.0.0.1
              cluster { seed-nodes = ["akka.tcp://presence@127.0.0.1:{{seed}}"], periodic-tasks-initial-delay = 100 ms, leader-actions-interval = 100 ms }
              cluster.pub-sub.gossip-interval = 100 ms
            }
            """;
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions { NodePort = seed, Hocon = $"{settings}\npresence.cluster.diffs = on" }
        );
        await node.Tracker.Ready.InTime();
        var other = ActorSystem.Create("presence", ConfigurationFactory.ParseString($"{settings}\nakka.remote.dot-netty.tcp.port = 0"));
        try
        {
            var received = new ConcurrentQueue<NodeReply.SeenEvent>();
            other.ActorOf(Props.Create(() => new NewsListener(Room, received)));

            // Keep making changes, because they are lost until the subscription has spread between the pub-sub mediators.
            var changes = 0;
            await Eventually.HoldsAsync("news at the node without a tracker", Expect.WaitTimeout, async () =>
            {
                await node.Tracker.TrackAsync(Room, $"user {changes++}", Owner.Connection("c1"));
                return received.IsEmpty ? $"nothing after {changes} changes" : null;
            });

            Assert.All(received, change => Assert.Equal((Room, "Joined"), (change.Topic, change.Kind)));
        }
        finally
        {
            await other.Terminate();
        }
    }
}
