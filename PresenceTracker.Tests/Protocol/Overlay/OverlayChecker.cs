using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Tests.Protocol.Overlay;

/// <summary>
/// Checks the invariants of a simulated overlay, both during faults and after it has stabilized. The overlay (HyParView) links each node to
/// a few others. A node's active view holds its neighbors, and its passive view holds possible replacements, which nodes exchange in
/// periodic shuffles.
/// </summary>
internal sealed class OverlayChecker(OverlayMesh mesh, OverlayOptions options)
{
    private readonly SortedDictionary<NodeId, SortedSet<NodeId>> _reportedNeighbors = [];

    /// <summary>How often each message type or named situation has occurred.</summary>
    public SortedDictionary<string, int> Seen { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Call this for each effect. Checks that NeighborUp and NeighborDown alternate, and that messages are valid and bounded.
    /// </summary>
    public void Check(OverlayMeshNode node, OverlayEffect effect)
    {
        if (!_reportedNeighbors.TryGetValue(node.Id, out var reported))
            _reportedNeighbors.Add(node.Id, reported = []);

        switch (effect)
        {
            case OverlayEffect.NeighborUp up:
                Assert.True(reported.Add(up.Peer), $"{node.Id} reported NeighborUp twice for {up.Peer}.");
                break;
            case OverlayEffect.NeighborDown down:
                Assert.True(reported.Remove(down.Peer), $"{node.Id} reported NeighborDown for {down.Peer}, which was not a neighbor.");
                break;
            case OverlayEffect.SendMessage send:
                Assert.NotEqual(node.Id.Address, send.To.Address);
                Count(send.Message.GetType().Name);
                CheckSize(send.Message);
                break;
            case OverlayEffect.ReportViolation { Violation: OverlayViolation.Malformed } malformed:
                Assert.Fail($"{node.Id} rejected a message from {malformed.From} as malformed.");
                break;
        }
    }

    /// <summary>
    /// Call this between inputs. Checks that the views are bounded, disjoint and consistent with the reported neighbors.
    /// </summary>
    public void CheckViews()
    {
        foreach (var node in mesh.Living)
        {
            var (active, passive) = (node.Overlay.ActiveView, node.Overlay.PassiveView);
            Assert.InRange(active.Count, 0, options.ActiveMax);
            Assert.InRange(passive.Count, 0, options.PassiveMax);
            Assert.DoesNotContain(active.Concat(passive), peer => peer.Address == node.Id.Address);
            Assert.Distinct(active.Select(peer => peer.Address));
            Assert.Distinct(passive.Select(peer => peer.Address));
            Assert.Empty(active.Intersect(passive));
            Assert.Equal(_reportedNeighbors.GetValueOrDefault(node.Id, []), active.Order());
        }
    }

    /// <summary>
    /// Call this after several shuffle periods without faults. Checks that links are symmetric and that the overlay is connected.
    /// </summary>
    public void CheckStable()
    {
        var living = mesh.Living.ToList();
        foreach (var node in living)
        {
            foreach (var peer in node.Overlay.ActiveView)
            {
                Assert.True(mesh.Find(peer) is { IsAlive: true }, $"{node.Id} has the dead neighbor {peer}.\n{Describe()}");
                Assert.True(
                    mesh.Find(peer)!.Overlay.ActiveView.Contains(node.Id),
                    $"The link from {node.Id} to {peer} is one-sided.\n{Describe()}"
                );
            }
        }

        Assert.True(FindDisconnected() is null, $"{FindDisconnected()?.Id} is not reached from {living[0].Id}\n{Describe()}");
    }

    /// <summary>Returns a live node that has no path from the first node, or null if the overlay is connected.</summary>
    public OverlayMeshNode? FindDisconnected()
    {
        var first = mesh.Living.First();
        var reached = new SortedSet<NodeId> { first.Id };
        var open = new Queue<OverlayMeshNode>([first]);
        while (open.TryDequeue(out var node))
        {
            foreach (var peer in node.Overlay.ActiveView.Where(reached.Add))
            {
                if (mesh.Find(peer) is { } next)
                    open.Enqueue(next);
            }
        }

        return mesh.Living.FirstOrDefault(node => !reached.Contains(node.Id));
    }

    private void CheckSize(OverlayMessage message)
    {
        var nodes = message switch
        {
            OverlayMessage.Shuffle shuffle => shuffle.Nodes.Add(shuffle.Origin),
            OverlayMessage.ShuffleReply reply => reply.Nodes,
            _ => [],
        };
        Assert.InRange(nodes.Length, 0, options.ShuffleActive + options.ShufflePassive + 1);
        Assert.Distinct(nodes);
    }

    private void Count(string name) => Seen[name] = Seen.GetValueOrDefault(name) + 1;

    private string Describe() =>
        string.Join(
            '\n',
            mesh.Living.Select(node => $"{node.Id.Address}: {Names(node.Overlay.ActiveView)} | {Names(node.Overlay.PassiveView)}")
        );

    private static string Names(IEnumerable<NodeId> nodes) => string.Join(' ', nodes.Select(node => node.Address[4..^5]).Order());
}
