namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the coordinator, and starts and stops parts as the coordinator decides.</summary>
internal sealed class SimulatedCoordinator(SimulatedNode node) : SimulatedPart(node, Part.Coordinator)
{
    private readonly CoordinatorPart _part = new(node.Directory, node.Options.Shards);

    public void ShardCrashed(int shard) => _part.ShardCrashed(shard, this);

    public override void Tell(Part part, object message)
    {
        if (part is Part.Bans or Part.LastSeen && !Node.Options.HasTables)
            return;
        if (part == Part.Rooms && !Node.Options.HasRooms)
            return;

        // Without topics there are no application messages, so skip the delivery part's handshakes to save time.
        if (part != Part.Delivery || Node.Options.Topics > 0)
            base.Tell(part, message);
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case CoordinatorEffect.StartParts start:
                Node.StartParts(start);
                break;
            case CoordinatorEffect.RestartShard(var shard, var cause):
                Node.Shards[shard].Restart(cause);
                break;
            case GossipEffect.BecameSynced synced:
                Node.Synced = synced;
                Node.Reporter?.Start();
                break;
            case CoordinatorMessage.LeaveSent:
                Node.Cluster.Check(checker => checker.Left(Node));
                Node.Reporter?.Drain();
                Node.Stop("it left");
                break;
            case MembershipEffect.StopNode(var cause):
                Node.Cluster.Coverage.Add("replaced by another process");
                Node.Stop($"{cause}");
                break;
            case MembershipEffect.IncarnationRaised:
                Node.Cluster.Coverage.Add("raised its counter while running");
                break;
            case MembershipEffect:
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Receive(object message) => _part.Receive(message, this);
}
