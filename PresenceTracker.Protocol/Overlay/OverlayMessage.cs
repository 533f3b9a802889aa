namespace PresenceTracker.Protocol.Overlay;

/// <summary>A message that maintains the overlay, the sparse graph of links that broadcasts follow. Part of the wire format.</summary>
/// <remarks>
/// The protocol is HyParView: a node's active view holds its neighbors (the nodes it has links to), and its passive view holds possible
/// replacements. A reply repeats the <c>Token</c> of its request.
/// </remarks>
internal closed record OverlayMessage
{
    private OverlayMessage() { }

    /// <summary>A new node asks a known one for a link. If that one is in the overlay, it always grants it.</summary>
    public sealed record Join(ulong Token) : OverlayMessage;

    /// <summary>A random walk that finds another neighbor for the newcomer.</summary>
    /// <param name="HopsLeft">At zero the walk ends.</param>
    public sealed record ForwardJoin(NodeId Newcomer, int HopsLeft) : OverlayMessage;

    /// <summary>Asks the receiver to become a neighbor.</summary>
    public sealed record NeighborRequest(ulong Token, NeighborPriority Priority) : OverlayMessage;

    /// <summary>Answers <see cref="NeighborRequest"/> or <see cref="Join"/>. A sender that grants the link has already added it.</summary>
    public sealed record NeighborReply(ulong Token, bool IsGranted) : OverlayMessage;

    /// <summary>The receiver is not, or no longer, in the sender's active view.</summary>
    public sealed record Disconnect : OverlayMessage;

    /// <summary>
    /// Checks a link. A node sends it to its neighbors, and to its passive view when it has just lost most of its neighbors. If the
    /// sender is not a neighbor of the receiver, the receiver answers with <see cref="Disconnect"/> and checks its own links.
    /// </summary>
    public sealed record KeepLink : OverlayMessage;

    /// <summary>A random walk that exchanges parts of passive views with the node at its end.</summary>
    /// <param name="Token">Repeated in the <see cref="ShuffleReply"/>, which goes to the origin directly.</param>
    /// <param name="HopsLeft">At zero the walk ends.</param>
    /// <param name="Nodes">Nodes that the origin knows, without the origin itself.</param>
    public sealed record Shuffle(NodeId Origin, ulong Token, int HopsLeft, ImmutableArray<NodeId> Nodes) : OverlayMessage;

    /// <summary>The response from the last node of the walk, with nodes from its passive view.</summary>
    public sealed record ShuffleReply(ulong Token, ImmutableArray<NodeId> Nodes) : OverlayMessage;
}

/// <summary>How urgently the requester needs a neighbor.</summary>
internal enum NeighborPriority
{
    /// <summary>The requester has other neighbors. The receiver accepts it only if there is room.</summary>
    Low = 0,

    /// <summary>The requester has no neighbors. The receiver makes room for it.</summary>
    High = 1,
}
