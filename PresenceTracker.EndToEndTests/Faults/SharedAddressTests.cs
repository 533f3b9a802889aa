namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Two processes must not run with the same advertised address.</summary>
public sealed class SharedAddressTests(ITestOutputHelper output)
{
    private const string Topic = "room:1";

    [Fact]
    public async Task Duplicate_address_stops_one_process_and_the_cluster_keeps_working()
    {
        await using var cluster = await ProcessCluster.StartAsync(2);
        var (seed, first) = (cluster.Nodes[0], cluster.Nodes[1]);
        await using var second = NodeProcess.Launch(first.Options with { Host = "127.0.0.2" });
        await second.StartNodeAsync();
        var firstStops = first.AskAsync(it => it.AwaitStopped());
        var secondStops = second.AskAsync(it => it.AwaitStopped());

        var reason = await await Task.WhenAny(firstStops, secondStops);

        output.WriteLine($"{(firstStops.IsCompleted ? "first" : "second")}: {reason}");
        Assert.Equal(
            $"another process advertises {first.Address} "
                + "(options: akka.remote.dot-netty.tcp.public-hostname, akka.remote.dot-netty.tcp.public-port)",
            reason
        );
        var stopped = firstStops.IsCompleted ? first : second;
        var refused = await Assert.ThrowsAsync<NodeErrorException>(() => stopped.AskAsync(it => it.Track(Topic, "bob", "{}")));
        Assert.Equal("AddressTakenException", refused.Type);
        await seed.AskAsync(it => it.Track(Topic, "alice", "{}"));
        Assert.Single(await seed.AskAsync(it => it.List(Topic)));
    }
}
