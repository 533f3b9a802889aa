namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a shard that has seen a node go down neither shows nor passes on the presences that the node ended before its return.
/// </summary>
internal sealed class ReturnChecker : Checker
{
    private readonly LookupTable<string, (int Epoch, ulong Context)> _endedAt = new();

    // How far each shard has flushed its own operations. No peer can know of later ones.
    private readonly SortedDictionary<(ulong Process, int Shard), (int Epoch, ulong Context)> _flushed = [];

    // For each observing shard, how far each other process had flushed when it last returned; null while it is down.
    private readonly SortedDictionary<(ulong Process, int Shard), SortedDictionary<ulong, (int Epoch, ulong Context)?>> _returns = [];

    public override string Rule => "a returning node's ended presences do not join";

    public override void EpochBegan(SimulatedNode node, ReplicaId replica) => _returns[(node.ProcessId, replica.Shard)] = [];

    public override void GossipReceiving(SimulatedNode node, GossipInput input)
    {
        if (input is GossipInput.ContextMoved(var replica, var position) && replica.Node.Incarnation.ProcessId == node.ProcessId)
            _flushed[(node.ProcessId, replica.Shard)] = (replica.Epoch, position.Context);
    }

    public override void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect)
    {
        (NodeId? Other, bool IsUp) change = effect switch
        {
            MembershipEffect.NodeDown(var down) => (down, false),
            MembershipEffect.NodeRemoved(var removed, LeaveReason.NodeDown) => (removed, false),
            MembershipEffect.NodeUp(var record) => (record.Node, true),
            MembershipEffect.NodeReturned(var record) => (record.Node, true),
            MembershipEffect.NodeRenamed(_, var record) => (record.Node, true),
            _ => (null, false),
        };
        if (change.Other?.Incarnation.ProcessId is not { } process)
            return;

        var returns = _returns[(node.ProcessId, shard)];
        if (!change.IsUp)
            returns[process] = null;
        else if (returns.TryGetValue(process, out var atReturn) && atReturn is null)
            returns[process] = _flushed.GetValueOrDefault((process, shard));
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var change in batch.AllDiffs.SelectMany(diff => diff.Events))
        {
            var presence = change.Previous ?? change.Presence;
            var process = presence.Node.Incarnation.ProcessId;
            if (change.Kind != PresenceEventKind.Joined)
            {
                var core = node.Shards[shard].Core;
                if (process == node.ProcessId && node.Cluster.Truth.Find(presence) is { HasEnded: true })
                    _endedAt[NameOf(presence)] = (core.Self.Epoch, core.Set.PositionOf(core.Self)!.Value.Context);
            }
            else
            {
                RequireCurrent(node, shard, presence, "joined on");
            }
        }
    }

    public override void ShardReported(SimulatedNode node, int shard, GossipInput input)
    {
        if (input is not GossipInput.PullServed served)
            return;

        foreach (var presence in served.Parts.SelectMany(part => part.Entries))
            RequireCurrent(node, shard, presence, "was served by");
    }

    // A lease keeps its ref when it moves.
    private static string NameOf(Presence presence) => $"{presence.Ref} {presence.Term} {presence.Node.Incarnation.ProcessId}";

    private void RequireCurrent(SimulatedNode node, int shard, Presence presence, string what)
    {
        if (_returns[(node.ProcessId, shard)].GetValueOrDefault(presence.Node.Incarnation.ProcessId) is not { } atReturn)
            return;

        node.Cluster.Coverage.Add("presence of a returned node checked");
        if (_endedAt.TryGet(NameOf(presence), out var endedAt) && endedAt.CompareTo(atReturn) <= 0)
            throw Violation($"{presence} {what} {node}, but it ended at {endedAt}, and its node returned at {atReturn}");
    }
}
