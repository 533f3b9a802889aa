using Akka.Cluster.Tools.PublishSubscribe;
using PresenceTracker.AkkaCluster;

namespace PresenceTracker.Tests.Cluster;

/// <summary>Tests what the members of an Akka.Cluster receive as <c>PresenceNews</c>.</summary>
public sealed class PresenceNewsTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task Actor_on_a_node_without_a_tracker_receives_changes()
    {
        var seed = FreePorts.Take();
        var settings = ClusterSettings(seed);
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

    [Fact]
    public async Task A_lease_handover_publishes_no_news()
    {
        var seed = FreePorts.Take();
        var settings = $"{ClusterSettings(seed)}\npresence.cluster.diffs = on\npresence.lease-handover = on";
        await using var publisher = PresenceNode.Start(new PresenceTrackerOptions { NodePort = seed, Hocon = settings });
        await publisher.Tracker.Ready.InTime();
        await using var holder = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Hocon = settings });
        await holder.Tracker.Ready.InTime();
        var inbox = Akka.Actor.Inbox.Create(publisher.System);
        inbox.Send(DistributedPubSub.Get(publisher.System).Mediator, new Subscribe(PresenceNews.NameOf(Room), inbox.Receiver));
        Assert.IsType<SubscribeAck>(await inbox.ReceiveAsync(Expect.WaitTimeout));
        await holder.Tracker.TrackAsync(Room, "bot", Owner.Lease(TimeSpan.FromHours(1)));
        Assert.Equal(PresenceEventKind.Joined, await NextAsync());

        await holder.Tracker.LeaveAsync().InTime();
        await publisher.Tracker.UntrackKeyAsync(Room, "bot");

        Assert.Equal(PresenceEventKind.Left, await NextAsync());

        async Task<PresenceEventKind> NextAsync() =>
            Assert.Single(Assert.IsType<PresenceNews>(await inbox.ReceiveAsync(Expect.WaitTimeout)).Events).Kind;
    }

    private static string ClusterSettings(int seed) =>
        $$"""
            akka {
              loglevel = OFF
              actor.provider = cluster
              remote.dot-netty.tcp.hostname = 127.0.0.1
              cluster { seed-nodes = ["akka.tcp://presence@127.0.0.1:{{seed}}"], periodic-tasks-initial-delay = 100 ms, leader-actions-interval = 100 ms }
              cluster.pub-sub.gossip-interval = 100 ms
            }
            """;
}
