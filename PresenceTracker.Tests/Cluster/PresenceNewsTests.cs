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
        var settings = $"{ClusterSettings(seed)}\npresence.cluster.diffs = on";
        await using var publisher = PresenceNode.Start(new PresenceTrackerOptions { NodePort = seed, Hocon = settings });
        await publisher.Tracker.Ready.InTime();
        var received = new ConcurrentQueue<PresenceNews>();
        publisher.System.ActorOf(Props.Create(() => new Recorder(received)));

        // The oldest tracker publishes, and start times are whole seconds. Changes are lost until it has begun to publish.
        var (readyAt, changes) = (TimeProvider.System.GetUtcNow().ToUnixTimeSeconds(), 0);
        await Eventually.HoldsAsync("the first news", Expect.WaitTimeout, async () =>
        {
            await publisher.Tracker.TrackAsync(Room, $"user {changes++}", Owner.Connection("c1"));
            return received.IsEmpty || TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() <= readyAt ? $"{received.Count} news" : null;
        });
        await using var holder = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Hocon = settings });
        await holder.Tracker.Ready.InTime();
        await holder.Tracker.TrackAsync(Room, "bot", Owner.Lease(TimeSpan.FromHours(1)));
        await NewsOfBotAsync(PresenceEventKind.Joined);

        await holder.Tracker.LeaveAsync().InTime();
        await publisher.Tracker.UntrackKeyAsync(Room, "bot");
        await NewsOfBotAsync(PresenceEventKind.Left);

        Assert.All(received, news => Assert.NotEmpty(news.Events));

        Task NewsOfBotAsync(PresenceEventKind kind) => Eventually.HoldsAsync($"news that the bot has {kind}", Expect.WaitTimeout, () =>
            {
                var hasArrived = received
                    .SelectMany(news => news.Events)
                    .Any(change => (change.Presence.Key, change.Kind) == ("bot", kind));
                return Task.FromResult(hasArrived ? null : $"{received.Count} news");
            });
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

    private sealed class Recorder : ReceiveActor
    {
        public Recorder(ConcurrentQueue<PresenceNews> received)
        {
            Receive<PresenceNews>(received.Enqueue);
            PresenceNews.Subscribe(Context.System, Room, Self);
        }
    }
}
