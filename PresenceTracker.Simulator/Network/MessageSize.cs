using System.Text;

namespace PresenceTracker.Simulator.Network;

/// <summary>
/// Upper bounds for the wire size of messages. The simulator does not serialize, so a test compares these with the real encoding.
/// </summary>
internal static class MessageSize
{
    // The counter and the process id, plus all Protobuf tags and lengths of a node id.
    private const int IncarnationBytes = 26;

    private const int NumberBytes = 11;
    private const int FieldBytes = 4;
    private const int FlagBytes = 2;
    private const int HashBytes = 8;
    private const int ClockBytes = 9;
    private const int BucketBytes = 3;
    private const int SmallMessageBytes = 100;

    /// <summary>Shard, epoch and context as varints; a node is written once, but counted with each of its contexts.</summary>
    private const int ContextBytes = 30;

    // A shard's epoch consists of three numbers, plus a Protobuf tag and length.
    private const int EpochBytes = 30;

    /// <summary>Returns the size of a message on a slow link. A kind without a defined bound counts as a small message.</summary>
    public static int Estimate(Envelope envelope) =>
        envelope switch
        {
            GossipEnvelope gossip => Of(gossip.Sender, gossip.Message),
            OverlayEnvelope overlay => Of(overlay.Sender, overlay.Message),
            BroadcastEnvelope broadcast => Of(broadcast.Sender, broadcast.Message),
            MembershipEnvelope membership => Of(membership.From.Address, membership.Message),
            _ => SmallMessageBytes,
        };

    public static int Of(NodeId sender, GossipMessage message) =>
        NodeBytes(sender)
        + message switch
        {
            GossipMessage.Push push => NumberBytes + ChangesSize.Of(push.Changes),
            GossipMessage.PushFrame frame => frame.Pushes.Sum(push => FieldBytes + NumberBytes + ChangesSize.Of(push.Changes)),
            GossipMessage.PushAck => NumberBytes,
            GossipMessage.DigestRoot => HashBytes + 1 + NumberBytes + (2 * FlagBytes),
            GossipMessage.DigestEqual equal => (3 * FlagBytes) + (equal.Root == 0 ? 0 : HashBytes + 1),
            GossipMessage.DigestBuckets buckets => (2 * NumberBytes) + FlagBytes + (HashBytes * buckets.Hashes.Length),
            GossipMessage.DigestContexts contexts => (3 * NumberBytes)
                + (2 * FlagBytes)
                + (contexts.Subject is { } subject ? ReplicaBytes(subject) : 0)
                + (BucketBytes * contexts.Buckets.Length)
                + contexts.Contexts.Sum(context => ContextBytes + NodeBytes(context.Replica.Node)),
            GossipMessage.Pull pull => (4 * NumberBytes) + ReplicaBytes(pull.Replica),
            GossipMessage.PullReply reply => NumberBytes
                + FlagBytes
                + (reply.Changes is { } changes ? ChangesSize.Of(changes) : ReplicaBytes(reply.Replica)),
        };

    public static int Of(NodeId sender, OverlayMessage message) =>
        NodeBytes(sender)
        + message switch
        {
            OverlayMessage.ForwardJoin walk => NodeBytes(walk.Newcomer) + NumberBytes,
            OverlayMessage.Shuffle shuffle => NodeBytes(shuffle.Origin) + (2 * NumberBytes) + shuffle.Nodes.Sum(NodeBytes),
            OverlayMessage.ShuffleReply reply => NumberBytes + reply.Nodes.Sum(NodeBytes),
            _ => 2 * NumberBytes,
        };

    public static int Of(NodeId sender, BroadcastMessage message) =>
        NodeBytes(sender)
        + message switch
        {
            BroadcastMessage.Gossip gossip => IdBytes(gossip.Id) + (2 * NumberBytes) + gossip.Payload.Length,
            BroadcastMessage.IHave have => have.Announcements.Sum(announced => IdBytes(announced.Id) + (2 * NumberBytes)),
            BroadcastMessage.Graft { Missing: { } id } => IdBytes(id),
            _ => 0,
        };

    /// <param name="sender">The sender's address.</param>
    public static int Of(string sender, MembershipMessage message) =>
        TextBytes(sender)
        + (message.Clock == default ? 0 : ClockBytes)
        + message switch
        {
            MembershipMessage.Hello hello => RecordBytes(hello.Self)
                + TextBytes(hello.Target)
                + TextBytes(hello.ClusterName)
                + (3 * NumberBytes)
                + ProofBytes(hello.Proof),
            MembershipMessage.Welcome welcome => RecordBytes(welcome.Self)
                + TextBytes(welcome.Target)
                + welcome.Members.Sum(NodeBytes)
                + NumberBytes
                + ProofBytes(welcome.Proof),
            MembershipMessage.Refused refused => TextBytes(refused.Setting) + TextBytes(refused.Expected) + TextBytes(refused.Received),
            MembershipMessage.Ping ping => ProbeBytes(ping.Self, ping.Updates),
            MembershipMessage.PingRequest request => ProbeBytes(request.Self, request.Updates) + NodeBytes(request.Target),
            MembershipMessage.Ack ack => ProbeBytes(ack.Self, ack.Updates) + (ack.Neighbors.IsDefault ? 0 : ack.Neighbors.Sum(TextBytes)),
            MembershipMessage.Nack nack => ProbeBytes(nack.Self, nack.Updates),
            MembershipMessage.Announcement announcement => ProbeBytes(announcement.Self, announcement.Updates),
            MembershipMessage.Leaving leaving => NodeBytes(leaving.Node),
            MembershipMessage.RemovalNotice notice => NodeBytes(notice.Node) + NumberBytes,
        };

    // The two numbers are the probe's token and the digest's root hash.
    private static int ProbeBytes(NodeRecord self, ImmutableArray<MemberUpdate> updates) =>
        RecordBytes(self)
        + (2 * NumberBytes)
        + updates.Sum(update => FieldBytes + NodeBytes(update.Node) + NumberBytes + FlagBytes + TextBytes(update.Accuser ?? ""));

    private static int RecordBytes(NodeRecord record) =>
        FieldBytes + NodeBytes(record.Node) + NumberBytes + (EpochBytes * record.Epochs.Length);

    private static int ProofBytes(ImmutableArray<byte> proof) => FieldBytes + (proof.IsDefault ? 0 : proof.Length);

    private static int TextBytes(string text) => FieldBytes + Encoding.UTF8.GetByteCount(text);

    private static int IdBytes(BroadcastId id) => FieldBytes + NodeBytes(id.Origin) + NumberBytes;

    private static int NodeBytes(NodeId node) => IncarnationBytes + Encoding.UTF8.GetByteCount(node.Address);

    private static int ReplicaBytes(ReplicaId replica) => (2 * NumberBytes) + NodeBytes(replica.Node);
}
