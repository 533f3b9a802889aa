namespace PresenceTracker.Tests.Timeouts;

/// <summary>"Network partitions" in docs/reference/timeouts.md, and the time in which new nodes find each other.</summary>
public sealed class HealingTimeTests : VirtualNodesTest
{
    private static readonly Owner Tab = Owner.Connection("tab");

    private static readonly TimeSpan RetryGate = PresenceConfig
        .ForNewSystem(new RemotingAddress("127.0.0.1", 0))
        .GetTimeSpan("akka.remote.retry-gate-closed-for");

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 5)]
    public async Task All_lists_are_equal_in_time_after_a_partition_of_any_length(bool closesConnections, int seconds)
    {
        var nodes = await StartClusterAsync("presence.removed-after = 20 s");
        await TrackOnEachAsync(nodes, "before");

        // The nodes do not notice the first partition, and suspect each other in the second. Then they are down, and finally removed.
        foreach (var length in new[] { 0.3, 2.5, 12, 35 })
        {
            var took = RetryGate + await PartitionAndHealAsync(nodes, Seconds(length), closesConnections);
            Assert.True(took <= Seconds(seconds), $"A partition of {length} s took {took.TotalSeconds} s to heal.");
        }
    }

    /// <summary>The rest of the 2 s is needed for Akka.Remote's retry gate, and for a network that takes time.</summary>
    [Fact]
    public async Task Two_nodes_that_are_down_for_each_other_heal_within_1_s_whenever_the_partition_ends()
    {
        var nodes = await StartClusterAsync(count: 2);

        for (var tenths = 60; tenths < 84; tenths += 3)
            Assert.InRange(await PartitionAndHealAsync(nodes, Seconds(tenths / 10.0), closesConnections: true), TimeSpan.Zero, Seconds(1));
    }

    /// <summary>Akka.Remote stops reading the working connection in favor of the abandoned one.</summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public async Task An_abandoned_connection_attempt_interrupts_a_link_for_at_most_2_s(int from, int to)
    {
        var nodes = await StartClusterAsync(count: 4);
        var (sender, receiver) = (nodes[from].Tracker, nodes[to].Tracker);

        await InMemoryTransport.Of(sender).DeliverAbandonedAttemptAsync(InMemoryTransport.Of(receiver));

        Assert.InRange(RetryGate + await UntilReceivedAsync(sender, receiver), Seconds(1), Seconds(2));
    }

    [Fact]
    public async Task A_connection_that_replaces_a_closed_one_stays_open()
    {
        var nodes = await StartClusterAsync(count: 2);
        var transport = InMemoryTransport.Of(nodes[0].Tracker);

        transport.Disconnect(InMemoryTransport.Of(nodes[1].Tracker));
        await UntilReceivedAsync(nodes[1].Tracker, nodes[0].Tracker);
        var connections = transport.Connections;
        await Time.AdvanceAsync(Seconds(20));

        Assert.NotEmpty(connections);
        Assert.Equal(connections, transport.Connections);
    }

    [Fact]
    public async Task Nodes_that_start_together_form_one_cluster_within_10_s_of_becoming_discoverable()
    {
        string[] addresses = [];
        var nodes = Enumerable
            .Range(0, 4)
            .Select(_ => StartNode(options => options.DiscoveryCallback = (_, _) => Task.FromResult<IEnumerable<string>>(addresses)))
            .ToArray();
        await Time.AdvanceAsync(TimeSpan.Zero);

        addresses = [.. nodes.Select(node => node.Tracker.Self.Address)];

        Assert.InRange(await Time.UntilAsync(() => IsOneCluster(nodes)), TimeSpan.Zero, Seconds(10));
    }

    /// <summary>Isolates the first node, and tracks a presence on each node meanwhile.</summary>
    /// <returns>The time from the end of the partition until every node lists all presences.</returns>
    private async Task<TimeSpan> PartitionAndHealAsync(PresenceNode[] nodes, TimeSpan length, bool closesConnections)
    {
        await Time.AdvanceAsync(Seconds(3));
        var keys = nodes[0].Tracker.List(Room).KeyCount + nodes.Length;
        var transports = nodes.Select(node => InMemoryTransport.Of(node.Tracker)).ToArray();
        foreach (var other in transports[1..])
        {
            if (closesConnections)
                transports[0].Disconnect(other);
            transports[0].Partition(other);
        }

        await TrackOnEachAsync(nodes, $"during {length}");
        await Time.AdvanceAsync(length);
        Assert.DoesNotContain(nodes, node => node.Tracker.List(Room).KeyCount == keys);

        Array.ForEach(transports[1..], transports[0].Heal);
        return await Time.UntilAsync(() => nodes.All(node => node.Tracker.List(Room).KeyCount == keys));
    }

    /// <summary>Tracks a presence on the sender every 100 ms, so that it always has something to send.</summary>
    /// <returns>The time until the next message arrives directly from the sender.</returns>
    private async Task<TimeSpan> UntilReceivedAsync(Tracker sender, Tracker receiver)
    {
        long Received() => receiver.Nodes.Single(node => node.Node.Address == sender.Self.Address).Received.Messages;

        await Time.AdvanceAsync(TimeSpan.Zero);
        var (before, began) = (Received(), Time.GetTimestamp());
        for (var n = 0; Received() == before; n++)
        {
            Assert.True(n < 600, "No message arrived within a minute.");
            await sender.TrackAsync(Room, $"{n}", Tab).InTime();
            await Time.AdvanceAsync(Seconds(0.1));
        }

        return Time.GetElapsedTime(began);
    }

    private static Task TrackOnEachAsync(PresenceNode[] nodes, string name) =>
        Task.WhenAll(nodes.Select((node, index) => node.Tracker.TrackAsync(Room, $"{name} on {index}", Tab))).InTime();
}
