using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>The other nodes, by their roles in a handover.</summary>
internal sealed class HandoverPeers(Func<IEnumerable<(NodeRecord Record, MemberState State)>> nodes)
{
    private readonly SortedSet<NodeId> _declining = [];

    /// <summary>The nodes that are not known to stop or to decline leases, including unreachable ones.</summary>
    public IEnumerable<(NodeRecord Record, MemberState State)> Staying =>
        nodes().Where(node => !node.Record.HasWithdrawn && !_declining.Contains(node.Record.Node));

    /// <summary>The nodes to offer leases to, best first. A rolling restart stops the newest node last, if at all.</summary>
    public IEnumerable<NodeId> Receivers =>
        from node in Staying
        where node.State != MemberState.Down
        orderby node.State == MemberState.Up descending, node.Record.HandsLeasesOver descending, node.Record.Node.Incarnation descending
        select node.Record.Node;

    /// <summary>The nodes whose readers must see no gap.</summary>
    public IEnumerable<NodeRecord> Up => nodes().Where(node => node.State == MemberState.Up).Select(node => node.Record);

    public static void Send(NodeId to, HandoverMessage message, IPartContext context) =>
        context.Tell(Part.Leases, new SendHandoverMessage(to, message));

    public bool IsLive(NodeId node) => nodes().Any(known => known.State != MemberState.Down && known.Record.Node == node);

    public void MarkDeclining(NodeId node) => _declining.Add(node);
}

/// <summary>Asks <see cref="LeasesPart"/> to send a shard's message.</summary>
internal sealed record SendHandoverMessage(NodeId To, HandoverMessage Message);

/// <summary>A peer's message that <see cref="LeasesPart"/> has validated.</summary>
internal sealed record HandoverMessageReceived(NodeId From, HandoverMessage Message);
