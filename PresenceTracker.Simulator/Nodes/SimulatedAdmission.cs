namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that orders the newcomers of rooms, and carries its messages to and from the other nodes.</summary>
internal sealed class SimulatedAdmission(SimulatedNode node) : SimulatedPart(node, Part.Admission)
{
    private readonly AdmissionPart _part = new(node.Directory, room =>
        node.Shards.Count == 0 ? TopicView.Empty(room) : node.ShardOf(room).View.Topic(room)
    );

    public override void Execute(object effect)
    {
        var (to, message) = (SendClaimMessage)effect;
        Node.Cluster.Network.Send(Node, to.Address, new ClaimEnvelope(Node, Node.Directory.Self, message));
    }

    protected override void Receive(object message) =>
        _part.Receive(message is ClaimEnvelope envelope ? new ClaimMessageReceived(envelope.Sender, envelope.Message) : message, this);

    private sealed record ClaimEnvelope(SimulatedNode From, NodeId Sender, ClaimMessage Message) : Envelope(From, Part.Admission);
}
