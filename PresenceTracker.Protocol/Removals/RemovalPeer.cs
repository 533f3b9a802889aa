using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Removals;

/// <summary>What <see cref="RemovalsPart"/> knows about another process, until membership removes it.</summary>
internal sealed class RemovalPeer(NodeRecord record, LeaseStamp metAt)
{
    public NodeId Node { get; set; } = record.Node;

    public uint Release { get; } = record.Release;

    public LeaseStamp MetAt => metAt;

    /// <summary>Also true once it has been removed.</summary>
    public bool IsDown { get; set; }

    /// <summary>The id under which a removal has marked it as unresponsive; null if it has answered since.</summary>
    public NodeId? SilentAs { get; set; }

    /// <summary>The number of this node's last removal that the peer has applied.</summary>
    public ulong Acknowledged { get; set; }

    /// <summary>Identifies the retry timer of the request in flight; null if there is none.</summary>
    public ulong? InFlight { get; set; }

    /// <summary>The number of the peer's last removal that this node has applied, or is applying.</summary>
    public ulong Received { get; set; }

    public bool IsBeingServed { get; set; }

    /// <summary>Supplies the counts for a repeated request.</summary>
    public RemovalMessage.RemovalAnswer? LastAnswer { get; set; }
}
