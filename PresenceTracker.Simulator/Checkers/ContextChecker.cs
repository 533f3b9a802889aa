namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks each node's context of a replica, which is the sequence up to which it has applied that replica's operations. It must not
/// decrease unless the replica's node is removed, and must not exceed what the replica has written.
/// </summary>
internal sealed class ContextChecker : Checker
{
    private readonly SortedDictionary<(ulong Process, int Shard), SortedDictionary<ReplicaId, ulong>> _contexts = [];
    private readonly SortedDictionary<ReplicaId, ulong> _versions = [];

    public override string Rule => "contexts never decrease";

    public override void EpochBegan(SimulatedNode node, ReplicaId replica) => _contexts[(node.ProcessId, replica.Shard)] = [];

    public override void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect)
    {
        if (effect is not MembershipEffect.NodeRemoved(var removed, _))
        {
            return;
        }

        var contexts = _contexts[(node.ProcessId, shard)];
        foreach (
            var replica in contexts.Keys.Where(replica => replica.Node.Incarnation.ProcessId == removed.Incarnation.ProcessId).ToList()
        )
        {
            contexts.Remove(replica);
        }
    }

    public override void ShardReported(SimulatedNode node, int shard, GossipInput input)
    {
        switch (input)
        {
            case GossipInput.ReplicaAdded(var replica, var position):
                CheckContext(node, shard, replica, position.Context);
                break;
            case GossipInput.ContextMoved(var replica, var position):
                CheckContext(node, shard, replica, position.Context);
                break;
            case GossipInput.LocalChange(var deltas):
                RecordVersion(node, deltas);
                break;
            case GossipInput.PullServed(_, _, _, var parts):
                RecordVersion(node, parts);
                break;
        }
    }

    public override void BackupSending(ReplicaChanges changes) => RecordVersion(changes.Replica, changes.AsOf);

    private void RecordVersion(SimulatedNode node, IEnumerable<ReplicaChanges> written)
    {
        foreach (var changes in written.Where(changes => changes.Replica.Node.Incarnation.ProcessId == node.ProcessId))
        {
            RecordVersion(changes.Replica, changes.AsOf);
        }
    }

    private void RecordVersion(ReplicaId replica, ulong version) =>
        _versions[replica] = Math.Max(version, _versions.GetValueOrDefault(replica));

    private void CheckContext(SimulatedNode node, int shard, ReplicaId replica, ulong context)
    {
        if (replica.Node.Incarnation.ProcessId == node.ProcessId)
        {
            RecordVersion(replica, context);
        }
        else if (context > _versions.GetValueOrDefault(replica))
        {
            throw Violation(
                $"{node} has {replica} at {context}, but that replica has written only {_versions.GetValueOrDefault(replica)} operations"
            );
        }

        var contexts = _contexts[(node.ProcessId, shard)];
        if (contexts.TryGetValue(replica, out var known) && context < known)
        {
            throw Violation($"{node} had {replica} at {known}, but now has it at {context}");
        }

        contexts[replica] = context;
    }
}
