using Akka.Event;
using PresenceTracker.Protocol.Broadcast;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Protocol.Overlay;
using PresenceTracker.Protocol.Rooms.Decisions;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Wire;

/// <summary>
/// A message between two nodes, with metadata about its route. The route is not part of the message: two envelopes with the same content
/// are equal.
/// </summary>
/// <remarks>
/// <c>From</c> is the sender in its current incarnation. Dead letters are suppressed because lost nodes are contacted repeatedly.
/// Akka need not verify serialization, because envelopes are known to be serializable.
/// </remarks>
internal closed record Envelope : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    /// <summary>
    /// The receiver's traffic counters. They travel with the envelope, because only the serializer knows the encoded length. The sender
    /// sets them, so an envelope must be sent only once.
    /// </summary>
    internal PeerTraffic? Traffic { get; set; }

    /// <summary>The encoded length of a received envelope.</summary>
    internal int Bytes { get; set; }

    /// <summary>
    /// When sending, whether to use the brief (abbreviated) encoding. When receiving, whether the sender has announced that it accepts
    /// that encoding.
    /// </summary>
    internal bool AcceptsBriefEncoding { get; init; }

    /// <summary>In a membership ack, the working set of the sender's process in MiB. Otherwise 0.</summary>
    internal int MemoryMib { get; init; }

    /// <summary>Whether the sender is overloaded. Only a membership ack carries it.</summary>
    internal bool IsOverloaded { get; init; }

    public virtual bool Equals(Envelope? other) => other is not null && EqualityContract == other.EqualityContract;

    public override int GetHashCode() => EqualityContract.GetHashCode();
}

/// <summary>A presence replication message.</summary>
internal sealed record GossipEnvelope(NodeId From, GossipMessage Message) : Envelope;

/// <summary>A handshake or failure detection message.</summary>
/// <param name="FromAddress">The address that the sender advertises, and to which answers go.</param>
internal sealed record MembershipEnvelope(string FromAddress, MembershipMessage Message) : Envelope;

/// <summary>A message that maintains the overlay network (HyParView).</summary>
internal sealed record OverlayEnvelope(NodeId From, OverlayMessage Message) : Envelope;

/// <summary>A broadcast message between overlay neighbors (Plumtree).</summary>
internal sealed record BroadcastEnvelope(NodeId From, BroadcastMessage Message) : Envelope;

/// <summary>A request to the node that holds a presence, or its response.</summary>
internal sealed record LeaseEnvelope(NodeId From, LeaseMessage Message) : Envelope;

/// <summary>A frame of application messages, or a control message for their delivery.</summary>
internal sealed record DeliveryEnvelope(NodeId From, DeliveryMessage Message) : Envelope;

/// <summary>A message between the copies of a replicated table on two nodes.</summary>
internal sealed record TableEnvelope(NodeId From, TableMessage Message) : Envelope;

/// <summary>A message that orders the decisions about a room.</summary>
internal sealed record RoomEnvelope(NodeId From, RoomMessage Message) : Envelope;

/// <summary>A message between a <see cref="PresenceClient"/> and a node's gateway, relayed by an Akka.Cluster receptionist.</summary>
internal sealed record ClientEnvelope(ClientMessage Message) : Envelope
{
    /// <summary>The client's proof of the cluster token. Only sent with calls and with the start of a subscription.</summary>
    public ImmutableArray<byte> Proof { get; init; }
}
