namespace PresenceTracker.EndToEndTests.AkkaNet;

public sealed class OnlyTrackerTests
{
    [Fact]
    public async Task The_first_tracker_in_an_Akka_Cluster_does_not_wait_for_members_that_have_none()
    {
        var port = FreePorts.Take();
        var hocon = $$"""
            akka { actor.provider = cluster, loglevel = OFF, cluster.seed-nodes = ["akka.tcp://presence@127.0.0.1:{{port}}"] }
            """;
        var address = ConfigurationFactory.ParseString($"akka.remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = {port} }}");
        using var withoutTracker = ActorSystem.Create("presence", address.WithFallback(hocon));

        await using var node = PresenceNode.Start(new() { NodePort = 0, Hocon = hocon });

        await node.Tracker.Ready.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(2, Akka.Cluster.Cluster.Get(withoutTracker).State.Members.Count);
    }
}
