namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs a node's overlay part on the simulated network, and reports its messages to the checkers.</summary>
internal sealed class SimulatedOverlay : SimulatedPart
{
    private readonly OverlayPart _part;

    public SimulatedOverlay(SimulatedNode node, NodeId self, Prng prng)
        : base(node, Part.Overlay)
    {
        _part = new OverlayPart(node.Options.Topology, self, prng, Encode, Decode);
    }

    public NodeId Self => _part.Core.Self;

    public IReadOnlyList<NodeId> ActiveView => _part.Core.Overlay.ActiveView;

    public IReadOnlyList<NodeId> PassiveView => _part.Core.Overlay.PassiveView;

    /// <summary>Whether the node sends only to its overlay neighbours, instead of to all nodes.</summary>
    public bool IsActive { get; private set; }

    protected override void Receive(object message)
    {
        message = message switch
        {
            OverlayEnvelope envelope => new TopologyInput.OverlayReceived(envelope.Sender, envelope.Message),
            BroadcastEnvelope envelope => new TopologyInput.BroadcastReceived(envelope.Sender, envelope.Message),
            _ => message,
        };
        if (message is TopologyInput input)
            Node.Cluster.Check(checker => checker.OverlayReceiving(Node, input));
        _part.Receive(message, this);
        Node.Cluster.Check(checker => checker.OverlayHandled(Node));
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case TopologyEffect.SendOverlay(var to, var message):
                Node.Cluster.Check(checker => checker.OverlaySent(Node, to, message));
                Node.Cluster.Network.Send(Node, to.Address, new OverlayEnvelope(Node, Self, message));
                break;
            case TopologyEffect.SendBroadcast(var to, var message):
                Node.Cluster.Check(checker => checker.BroadcastSent(Node, message));
                Node.Cluster.Network.Send(Node, to.Address, new BroadcastEnvelope(Node, Self, message));
                break;
            case TopologyEffect.NeighborsChanged(var neighbors):
                IsActive = neighbors is not null;
                Node.Cluster.Coverage.Add(IsActive ? "switched to the overlay" : "switched back to a full mesh");
                Node.Cluster.Trace.Write(Node, $"sends to {(neighbors is { } some ? string.Join(", ", some) : "all")}");
                break;
            case TopologyEffect.ReportOverlay(var violation, _):
                Node.Cluster.Coverage.Add($"violation {violation}");
                break;
            case TopologyEffect.ReportBroadcast(var violation, _):
                Node.Cluster.Coverage.Add($"violation {violation}");
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    private ImmutableArray<byte> Encode(object message)
    {
        Envelope envelope = message is ReplicaChanges changes
            ? new GossipEnvelope(Node, Self, new GossipMessage.Push(0, changes))
            : new MembershipEnvelope(Node, (MembershipMessage.Announcement)message);
        Node.Cluster.Coverage.Add($"broadcast to {envelope.To}");
        return Node.Cluster.Payloads.Put(envelope);
    }

    private object Decode(TopologyEffect.Deliver deliver)
    {
        var payload = Node.Cluster.Payloads.Get(deliver.Payload);
        Node.Cluster.Check(checker => checker.BroadcastDelivered(Node, payload));
        return payload is GossipEnvelope { Message: GossipMessage.Push push } ? push.Changes : payload;
    }
}
