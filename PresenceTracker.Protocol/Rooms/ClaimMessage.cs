namespace PresenceTracker.Protocol.Rooms;

/// <summary>A message between the <see cref="AdmissionPart"/> of two nodes. Each subtype is part of the wire format.</summary>
/// <param name="Room">The room's topic; empty in a probe of a silent node.</param>
/// <param name="Stamp">The Lamport timestamp of the claim.</param>
internal abstract record ClaimMessage(string Room, ulong Stamp)
{
    /// <summary>Leaves room for the clock to advance after any stamp that a peer sends.</summary>
    public const ulong StampMax = long.MaxValue;

    /// <summary>The sender wants to decide on a newcomer.</summary>
    public sealed record Claim(string Room, ulong Stamp) : ClaimMessage(Room, Stamp);

    /// <summary>The sender has an earlier claim, and grants this one afterwards.</summary>
    public sealed record ClaimDeferred(string Room, ulong Stamp) : ClaimMessage(Room, Stamp);

    /// <summary>The sender admits nobody to the room until the claim is released.</summary>
    /// <param name="Digest">The <see cref="MembersDigest"/> of the sender's own presences in the room.</param>
    public sealed record ClaimGranted(string Room, ulong Stamp, ulong Digest) : ClaimMessage(Room, Stamp);
}

/// <summary>The input for a message that has arrived from another node.</summary>
internal sealed record ClaimMessageReceived(NodeId From, ClaimMessage Message);

/// <summary>The effect that sends a message to another node. The message may be lost.</summary>
internal sealed record SendClaimMessage(NodeId To, ClaimMessage Message);
