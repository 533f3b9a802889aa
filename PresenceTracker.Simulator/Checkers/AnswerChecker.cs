namespace PresenceTracker.Simulator.Checkers;

/// <summary>Checks that the results and errors returned to callers are true, and that a leaving node notifies its peers.</summary>
internal sealed class AnswerChecker : Checker
{
    private readonly SortedSet<ulong> _leaving = [];

    public override string Rule => "callers receive only true answers";

    public override void MembershipSent(SimulatedNode node, string address, MembershipMessage message)
    {
        if (message is MembershipMessage.Leaving)
            _leaving.Add(node.ProcessId);
    }

    public override void Left(SimulatedNode node)
    {
        if (!_leaving.Contains(node.ProcessId) && node.Directory.Nodes.Any(known => known.State == MemberState.Up))
        {
            throw Violation($"{node} stopped before it notified any node of its leave");
        }
    }

    public override void RequestFailed(SimulatedNode node, RequestFault fault)
    {
        if (fault is RequestFault.StaysDown || (fault is RequestFault.Crashed(var shard, _) && !node.Shards[shard].HasCrashed))
        {
            throw Violation($"{node} wrongly returned {fault} to a caller");
        }
    }

    public override void OwnerUntracked(SimulatedNode node, string owner, int shard)
    {
        var left = node
            .Cluster.Truth.IdsOf(node)
            .Where(id => id.Owner == owner && StableHash.ShardOf(id.Topic, node.Options.Shards) == shard)
            .ToList();
        if (left.Count > 0)
            throw Violation($"{node} reported that it removed all presences of {owner}, but still holds {left[0]}");
    }

    public override void OwnersDisconnected(SimulatedNode node, ImmutableArray<PresenceId> ids)
    {
        // The presences must end first. Otherwise the connection would be notified of its own leave.
        if (ids.Any(id => node.Cluster.Truth.RefOf(node, id) is not null))
            throw Violation($"{node} disconnects the owner of {ids[0]}, which has not ended");
    }
}
