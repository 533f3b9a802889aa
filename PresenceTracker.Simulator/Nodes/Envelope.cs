using PresenceTracker.Protocol.Handovers;

namespace PresenceTracker.Simulator.Nodes;

/// <summary>A message in flight from a component of one node, such as its gossip, to the same component of another.</summary>
internal closed record Envelope(SimulatedNode From, Part To)
{
    /// <summary>Returns the message as the receiver would decode it: equal, but with copies of the sender's presences.</summary>
    public virtual Envelope Copy() => this;
}

internal sealed record MembershipEnvelope(SimulatedNode From, MembershipMessage Message) : Envelope(From, Part.Monitor);

/// <param name="Sender">
/// The sender's identity when it sent the message; it may have raised its counter since. The same holds for the envelopes below.
/// </param>
internal sealed record LeaseEnvelope(SimulatedNode From, NodeId Sender, LeaseMessage Message) : Envelope(From, Part.Leases)
{
    public override Envelope Copy() =>
        Message is HandoverMessage.ProgressRequest { Changes: { } changes } request
            ? this with
            {
                Message = request with { Changes = GossipEnvelope.Copy(changes) },
            }
            : this;
}

internal sealed record DeliveryEnvelope(SimulatedNode From, NodeId Sender, DeliveryMessage Message) : Envelope(From, Part.Delivery);

internal sealed record OverlayEnvelope(SimulatedNode From, NodeId Sender, OverlayMessage Message) : Envelope(From, Part.Overlay);

internal sealed record BroadcastEnvelope(SimulatedNode From, NodeId Sender, BroadcastMessage Message) : Envelope(From, Part.Overlay);

internal sealed record GossipEnvelope(SimulatedNode From, NodeId Sender, GossipMessage Message) : Envelope(From, Part.Heartbeat)
{
    public override Envelope Copy() =>
        Message switch
        {
            GossipMessage.Push push => this with { Message = Copy(push) },
            GossipMessage.PushFrame frame => this with { Message = new GossipMessage.PushFrame([.. frame.Pushes.Select(Copy)]) },
            GossipMessage.PullReply { Changes: { } changes } reply => this with { Message = reply with { Changes = Copy(changes) } },
            _ => this,
        };

    public static ReplicaChanges Copy(ReplicaChanges changes) => changes with { Entries = [.. changes.Entries.Select(Copy)] };

    private static GossipMessage.Push Copy(GossipMessage.Push push) => push with { Changes = Copy(push.Changes) };

    private static Presence Copy(Presence entry) =>
        new(entry.Replica, entry.Dot, entry.Id, entry.Ref, entry.Meta, entry.LeaveGrace, entry.Term)
        {
            SinceUnixSeconds = entry.SinceUnixSeconds,
            IsInvisible = entry.IsInvisible,
            LoginStamp = entry.LoginStamp,
            Attempt = entry.Attempt,
            Place = entry.Place,
            Stamps = entry.Stamps,
            Timing = entry.Timing,
        };
}
