namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that carries requests about leases between nodes.</summary>
internal sealed class SimulatedLeases(SimulatedNode node) : SimulatedPart(node, Part.Leases)
{
    private readonly LeasesPart _part = new(new LeaseOptions(), node.StartedAs, node.Options.Shards, node.NextRef)
    {
        Clock = node.LeaseClock,
        Removals = new RemovalsPart(
            new LeaseOptions(),
            node.StartedAs,
            node.Options.Shards,
            node.LeaseClock,
            node.Removals,
            node.Unresponsive
        ),
    };

    /// <summary>The users whose sign-outs this node has applied.</summary>
    public SortedSet<string> SignedOut { get; } = new(StringComparer.Ordinal);

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case LeaseEffect.SendMessage(var to, var message):
                Node.Cluster.Network.Send(Node, to.Address, new LeaseEnvelope(Node, Node.Directory.Self, message));
                break;
            case LeaseEffect.ServeHolder(_, _, var call):
                Node.Cluster.Coverage.Add($"requested by another node: {call.Action}");
                break;
            case OwnersDisconnected(var call):
                Node.Cluster.Check(checker => checker.OwnersDisconnected(Node, call.Ids));
                break;
            case RemovalApplied applied:
                Node.Cluster.Coverage.Add(applied.From is null ? "own removal applied" : "removal of another node applied");
                Node.Cluster.Check(checker => checker.OwnersDisconnected(Node, applied.Ended));
                break;
            case SignOutDue signOut:
                SignedOut.Add(signOut.User);
                break;
            case LeaseEffect.RequestCompleted(_, var outcome, _):
                Node.Cluster.Coverage.Add($"lease request: {outcome}");
                break;
            case LeaseEffect.ReportLeaseEndsDropped:
                Node.Cluster.Coverage.Add("ends of leases forgotten");
                break;
            case LeaseEffect.ReportViolation(var violation, _):
                Node.Cluster.Coverage.Add($"violation {violation}");
                break;
            case HolderRequestFailed:
                Node.Cluster.Coverage.Add("lease request lost in a crash");
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Receive(object message)
    {
        if (message is LeaseEnvelope { Message: LeaseMessage.LeaseRequest request })
            Node.Cluster.Check(checker => checker.LeaseRequestReceiving(Node, request));

        _part.Receive(
            message is LeaseEnvelope envelope ? new LeaseInput.MessageReceived(envelope.Sender, envelope.Message) : message,
            this
        );
    }
}
