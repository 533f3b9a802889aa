namespace PresenceTracker.Protocol.Broadcast;

/// <summary>A message between the broadcast cores of two nodes. Each subtype is part of the wire format.</summary>
/// <remarks>The protocol is Plumtree: an eager link carries payloads, and a lazy link only announces their ids.</remarks>
internal closed record BroadcastMessage
{
    private BroadcastMessage() { }

    /// <summary>A broadcast, on an eager link.</summary>
    /// <param name="Hops">How many hops it has made when it arrives.</param>
    /// <param name="Payload">The bytes as the origin encoded them. Nodes that pass it on do not look into it.</param>
    public sealed record Gossip(BroadcastId Id, int Hops, ImmutableArray<byte> Payload) : BroadcastMessage;

    /// <summary>Announces broadcasts that the sender has, but has not sent over this link.</summary>
    public sealed record IHave(ImmutableArray<Announcement> Announcements) : BroadcastMessage;

    /// <summary>Makes the link eager.</summary>
    /// <param name="Missing">The broadcast that the sender lacks and the receiver has announced; null if it lacks none.</param>
    public sealed record Graft(BroadcastId? Missing) : BroadcastMessage;

    /// <summary>Makes the link lazy, because the sender already gets the payloads over another link.</summary>
    public sealed record Prune : BroadcastMessage;
}

/// <summary>Names one broadcast.</summary>
/// <param name="Origin">The node that published it. A restarted node is another origin.</param>
/// <param name="Sequence">Counts the origin's broadcasts, from 1.</param>
internal readonly record struct BroadcastId(NodeId Origin, ulong Sequence) : IComparable<BroadcastId>
{
    public int CompareTo(BroadcastId other) => (Origin, Sequence).CompareTo((other.Origin, other.Sequence));

    public override string ToString() => $"{Origin}/{Sequence}";
}
