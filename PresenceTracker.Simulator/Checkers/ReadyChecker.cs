namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a ready node lists the presences that its ready peers had at first contact. Otherwise clients that reconnect to it would see
/// other users leave and rejoin.
/// </summary>
internal sealed class ReadyChecker : Checker
{
    // A joining node synchronizes with three peers. In a larger cluster, those three may lag behind the others.
    private const int NodesMax = 4;

    // A restarted shard is incomplete at first, and so is the state that a joining node copies from it.
    private static readonly ImmutableArray<FaultKind> ShardRestartFaults =
    [
        FaultKind.ShardCrash,
        FaultKind.SharedAddress,
        FaultKind.ClockSetBack,
        FaultKind.ClockStep,
    ];

    // The time for the shards to receive what the gossip part sent them before it reported the synchronization.
    private static readonly TimeSpan MailboxDelayMax = TimeSpan.FromMilliseconds(2);

    private readonly SortedDictionary<(ulong Node, ulong Peer), List<TruthEntry>> _presencesAtFirstContact = [];
    private readonly SortedDictionary<ulong, SortedSet<ulong>> _peers = [];

    // The latest local sequence that each node's gossip part knows. Its digests cover nothing newer.
    private readonly SortedDictionary<ReplicaId, ulong> _gossipedContexts = [];

    public override string Rule => "a ready node lists the presences that existed when it joined";

    public override void EpochBegan(SimulatedNode node, ReplicaId replica)
    {
        if (!_peers.TryAdd(node.ProcessId, []))
            return;

        foreach (var peer in node.Cluster.Running.Where(peer => peer != node))
        {
            RecordPresencesOf(peer, node.ProcessId);
        }
    }

    public override void GossipReceiving(SimulatedNode node, GossipInput input)
    {
        if (input is GossipInput.PeerUp(var peer))
        {
            _peers[node.ProcessId].Add(peer.Incarnation.ProcessId);

            // This node may send its first digest before the peer's shards start, so the peer can only be expected to get the current
            // state.
            RecordPresencesOf(node, peer.Incarnation.ProcessId);
        }

        if (input is GossipInput.PeerGone(var gone))
            _peers[node.ProcessId].Remove(gone.Incarnation.ProcessId);
        if (input is GossipInput.ContextMoved(var replica, var position) && replica.Node.Incarnation.ProcessId == node.ProcessId)
            _gossipedContexts[replica] = position.Context;
    }

    // The shards may learn of a lost peer before the gossip part does.
    public override void MembershipDecided(SimulatedNode node, MembershipEffect effect)
    {
        var gone = effect switch
        {
            MembershipEffect.NodeDown(var lost) => lost,
            MembershipEffect.NodeRemoved(var lost, _) => lost,
            _ => null,
        };
        if (gone is not null && _peers.TryGetValue(node.ProcessId, out var peers))
            peers.Remove(gone.Incarnation.ProcessId);
    }

    // A peer can fail during the join. HoldChecker then requires arrivals to replace its presences, and LostChecker checks each such leave.
    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var change in batch.AllDiffs.SelectMany(diff => diff.Events))
        {
            if (change is { Kind: PresenceEventKind.Left, Reason: LeaveReason.Replaced, Presence: var replaced } && !isRelease)
            {
                _presencesAtFirstContact
                    .GetValueOrDefault((node.ProcessId, replaced.Node.Incarnation.ProcessId))
                    ?.RemoveAll(entry => entry.Presence.Id == replaced.Id);
            }
        }
    }

    public override void BecameSynced(SimulatedNode node)
    {
        if (node.Options.Nodes > NodesMax || node.Options.Faults.Any(ShardRestartFaults.Contains))
            return;

        var sources = _peers[node.ProcessId].ToList();
        node.Cluster.Events.After(MailboxDelayMax, () => Require(node, sources));
    }

    private void RecordPresencesOf(SimulatedNode peer, ulong node)
    {
        if (_presencesAtFirstContact.ContainsKey((node, peer.ProcessId)))
            return;

        var truth = peer.Cluster.Truth;
        _presencesAtFirstContact[(node, peer.ProcessId)] = !peer.IsReady
            ? []
            :
            [
                .. from id in truth.IdsOf(peer)
                let entry = truth.Find(truth.RefOf(peer, id)!)
                where entry.Presence.Dot <= _gossipedContexts.GetValueOrDefault(entry.Presence.Replica)
                select entry,
            ];
    }

    private void Require(SimulatedNode node, List<ulong> sources)
    {
        if (!node.IsAlive || node.IsPaused || node.Slowness > TimeSpan.Zero)
            return;

        foreach (
            var entry in sources
                .Where(_peers[node.ProcessId].Contains)
                .SelectMany(peer => _presencesAtFirstContact.GetValueOrDefault((node.ProcessId, peer), []))
        )
        {
            var id = entry.Presence.Id;
            if (entry.Latest is not { HasEnded: false, IsDisconnected: false } || entry.Presence.Term > 0)
                continue;

            node.Cluster.Coverage.Add("listed when ready");
            if (!node.Shards.SelectMany(shard => shard.View.GetAllByKey(id.Topic, id.Key)).Any(presence => presence.Id == id))
            {
                throw Violation(
                    $"{node} is ready, but does not list {entry.Latest.Presence} of {entry.Node}, which existed before it joined"
                );
            }
        }
    }
}
