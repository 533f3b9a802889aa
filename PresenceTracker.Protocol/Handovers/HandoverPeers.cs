using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>The other nodes, by their roles in a handover.</summary>
internal sealed class HandoverPeers(Func<IEnumerable<(NodeRecord Record, MemberState State)>> nodes)
{
    private readonly SortedSet<NodeId> _stopping = [];

    /// <summary>
    /// The nodes that can take leases, best first. One that hands leases over itself is a server, whereas another may be a short job. A
    /// rolling restart stops the newest node last, if at all.
    /// </summary>
    public IEnumerable<NodeId> Receivers =>
        from node in nodes()
        where node.State != MemberState.Down && !node.Record.HasWithdrawn && !_stopping.Contains(node.Record.Node)
        orderby node.State == MemberState.Up descending, node.Record.HandsLeasesOver descending, node.Record.Node.Incarnation descending
        select node.Record.Node;

    /// <summary>The nodes whose readers must see no gap.</summary>
    public IEnumerable<NodeRecord> Up => nodes().Where(node => node.State == MemberState.Up).Select(node => node.Record);

    public static void Send(NodeId to, HandoverMessage message, IPartContext context) =>
        context.Tell(Part.Leases, new SendHandoverMessage(to, message));

    public bool IsLive(NodeId node) => nodes().Any(known => known.State != MemberState.Down && known.Record.Node == node);

    public bool HandsLeasesOver(NodeId node) => nodes().Any(known => known.Record.HandsLeasesOver && known.Record.Node == node);

    public void MarkStopping(NodeId node) => _stopping.Add(node);
}

/// <summary>Asks <see cref="LeasesPart"/> to send a shard's message.</summary>
internal sealed record SendHandoverMessage(NodeId To, HandoverMessage Message);

/// <summary>A peer's message that <see cref="LeasesPart"/> has validated.</summary>
internal sealed record HandoverMessageReceived(NodeId From, HandoverMessage Message);
