namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs a node's gossip part on the simulated network, and reports its messages to the checkers.</summary>
internal sealed class SimulatedHeartbeat(SimulatedNode node, NodeId self, Prng prng) : SimulatedPart(node, Part.Heartbeat)
{
    private readonly HeartbeatPart _part = new(node.Options.Gossip, self, prng);

    // A generator of its own leaves the other draws of a seed as they are.
    private readonly Prng _load = new(node.Options.Seed ^ node.ProcessId);

    public override void Tell(Part part, object message)
    {
        if (message is GossipEffect.BecameSynced { Alone: false } && !Node.IsReady)
            Node.Cluster.Check(checker => checker.BecameSynced(Node));
        base.Tell(part, message);
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case GossipEffect.SendMessage(var to, var message):
                Node.Cluster.Check(checker => checker.GossipSent(Node, to, message));
                if (message is GossipMessage.PushFrame)
                    Node.Cluster.Coverage.Add("push frame");
                Node.Cluster.Network.Send(Node, to.Address, new GossipEnvelope(Node, _part.Self, message));
                break;
            case GossipEffect.ReportViolation(var violation, _):
                Node.Cluster.Coverage.Add($"violation {violation}");
                break;
            case GossipEffect.ReportPause:
                Node.Cluster.Coverage.Add("pause detected");
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Receive(object message)
    {
        message = message is GossipEnvelope envelope ? new GossipInput.MessageReceived(envelope.Sender, envelope.Message) : message;
        if (message is GossipInput.LocalChange change && _load.Chance(Node.Options.BacklogShare))
        {
            // A blocked thread pool never reports the end of its backlog.
            message = change with { HasBacklog = true };
            if (_load.Chance(0.5))
                Schedule(new GossipInput.BacklogHandled(), _load.Between(TimeSpan.Zero, 2 * PushSender.FrameInterval));
        }

        if (message is GossipInput input)
            Node.Cluster.Check(checker => checker.GossipReceiving(Node, input));
        _part.Receive(message, this);
    }
}
