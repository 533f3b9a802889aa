using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// The peers that have not answered a catch-up or a removal, although they count as up. That happens if only the link to this node is
/// broken, or while Redis is down. All parts share it, so that a node waits for such a peer once. Thread-safe.
/// </summary>
internal sealed class UnresponsivePeers(NodeDirectory directory)
{
    private ImmutableSortedSet<NodeId> _peers = [];

    /// <summary>The peers that may have acknowledged a write that this node can list, and that are expected to answer.</summary>
    public IEnumerable<NodeId> Others => directory.Staying.Select(node => node.Record.Node).Where(node => !IsUnreachable(node));

    public bool IsUp(NodeId node) => directory.IsUp(node) && !directory.HasWithdrawn(node);

    /// <summary>Whether the node is unresponsive, suspect or down.</summary>
    public bool IsUnreachable(NodeId node) => !directory.IsUp(node) || Volatile.Read(ref _peers).Contains(node);

    public void Add(NodeId node) => ImmutableInterlocked.Update(ref _peers, peers => peers.Add(node));

    public void Remove(NodeId node) => ImmutableInterlocked.Update(ref _peers, peers => peers.Remove(node));
}
