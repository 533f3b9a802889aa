using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.Tests.Library.Api;

[Trait(Suite.Name, Suite.Slow)]
public sealed class ReauthorizeTests : WebServerTest
{
    [Fact]
    public async Task Requests_made_during_a_partition_reach_the_other_node_after_it_heals()
    {
        var network = DisposeAfterTest(new ProxyNetwork());
        var (callerPort, otherPort) = (FreePorts.Take(), FreePorts.Take());
        var caller = DisposeAfterTest(await HubApp.StartAsync(network.Serve(callerPort), add: WebServer.UseDefaultForwardingTimeout));
        var other = DisposeAfterTest(await HubApp.StartAsync(network.Serve(otherPort), caller));
        ConcurrentQueue<string> received = [];
        other.Tracker.ReauthorizationRequested += received.Enqueue;
        await Expect.UntilAsync(() => caller.Tracker.Nodes.Count == 2, "the nodes to know each other");

        // Ann's request gets no response, and the caller stops waiting for Cat's. Bob's is not sent, because the node is known to be down.
        network.Partition(otherPort, [callerPort], PartitionKind.Reset);
        var unanswered = caller.Tracker.ReauthorizeAsync("ann");
        using var cancellation = new CancellationTokenSource();
        var canceled = caller.Tracker.ReauthorizeAsync("cat", cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        await Expect.UntilAsync(() => caller.Tracker.Nodes.Any(node => node.State == NodeState.Down), "failure detection");
        await unanswered;
        await caller.Tracker.ReauthorizeAsync("bob");
        Assert.DoesNotContain("bob", received);
        network.Heal();

        await Expect.UntilAsync(() => received.ToHashSet().SetEquals(["ann", "bob", "cat"]), "all requests to arrive");
    }
}
