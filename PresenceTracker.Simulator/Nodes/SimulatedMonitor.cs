namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs a node's membership part on the simulated network, and reports its messages and effects to the checkers.</summary>
internal sealed class SimulatedMonitor(SimulatedNode node, MembershipOptions options, Prng prng) : SimulatedPart(node, Part.Monitor)
{
    private readonly MonitorPart _part = new(options, node.StartedAs, prng) { Clock = node.LeaseClock };

    public IReadOnlyList<MemberView> Members => _part.Core.Members;

    public NodeRecord Self => _part.Core.Self;

    public void Start() => Receive(new MembershipInput.Started());

    public override void Tell(Part part, object message)
    {
        if (message is MembershipEffect decided)
        {
            Node.Cluster.Trace.Write(Node, decided);
            Node.Cluster.Coverage.Add($"membership: {decided.GetType().Name}");
            Node.Cluster.Check(checker => checker.MembershipDecided(Node, decided));
        }

        if (!Node.Options.IsMembershipOnly)
            base.Tell(part, message);
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case MembershipEffect.SendMessage(var address, var message):
                Node.Cluster.Check(checker => checker.MembershipSent(Node, address, message));
                Node.Cluster.Network.Send(Node, address, new MembershipEnvelope(Node, message));
                break;
            case MembershipEffect.ReportViolation(var violation):
                Node.Cluster.Coverage.Add($"violation {violation.Kind}");
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Receive(object message)
    {
        if (Node.Options.IsMembershipInjected)
            return;

        if (message is MembershipEnvelope envelope)
        {
            Node.Cluster.Check(checker => checker.MembershipReceiving(Node, envelope.From, envelope.Message));
            message = new MembershipInput.MessageReceived(envelope.From.Address, envelope.Message);
        }

        _part.Receive((MembershipInput)message, this);
    }
}
