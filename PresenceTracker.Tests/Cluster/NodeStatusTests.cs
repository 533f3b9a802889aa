namespace PresenceTracker.Tests.Cluster;

public sealed class NodeStatusTests() : SeveralNodesTest(count: 2, usesSockets: true)
{
    [Fact]
    public async Task Node_status_reports_the_presences_and_traffic_of_each_node()
    {
        var owner = Owner.Connection("c1");

        await A.TrackManyAsync([
            .. Enumerable.Range(0, 300).Select(i => new TrackRequest($"room:{i % 30}", $"user {i}", owner, Meta.Empty)),
        ]);
        await B.TrackAsync("room:1", "bob", owner);
        await A.UntrackAsync("room:1", "user 1", owner);
        await A.UpdateAsync("room:2", "user 2", owner, new { n = 1 });

        foreach (var tracker in (Tracker[])[A, B])
        {
            await Expect.UntilAsync(
                () => CountsOf(tracker, A) == (299, 300 + 2, 0) && CountsOf(tracker, B) == (1, 1, 0),
                $"299 presences of A after 302 operations and one of B at {tracker.Self.Address}",
                () => string.Join('\n', tracker.Nodes)
            );
            Assert.Equal((default, default), (tracker.Nodes[0].Sent, tracker.Nodes[0].Received));
        }

        var (fromA, fromB) = (StatusOf(A, B), StatusOf(B, A));
        Assert.All((NodeTraffic[])[fromA.Sent, fromA.Received, fromB.Sent, fromB.Received], traffic =>
            Assert.InRange(traffic.Bytes, traffic.Messages, traffic.Messages * 65_536)
        );
        Assert.True(fromA.Sent.Bytes > 300 * 10, $"{fromA}");
        Assert.True(fromB.Received.Bytes > 300 * 10, $"{fromB}");

        await A.LeaveAsync().InTime();
        await Expect.UntilAsync(() => B.Nodes.Count == 1, "B to be alone");
        Assert.Equal((B.Self, 1L), (B.Nodes[0].Node, B.Nodes[0].PresenceCount));
    }

    private static NodeStatus StatusOf(Tracker tracker, Tracker node) => tracker.Nodes.Single(status => status.Node == node.Self);

    private static (long Presences, ulong Operations, ulong Lag) CountsOf(Tracker tracker, Tracker node)
    {
        var status = StatusOf(tracker, node);

        // Contexts holds, for each shard, how many of that node's operations the tracker has applied.
        return (status.PresenceCount, status.Contexts.Aggregate(0UL, (sum, context) => sum + context), status.Lag);
    }
}
