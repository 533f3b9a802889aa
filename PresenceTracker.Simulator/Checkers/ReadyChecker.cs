namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Who calls itself ready lists what each ready peer had when the two began to talk: clients would see others go and come otherwise.
/// </summary>
internal sealed class ReadyChecker : Checker
{
    // A node that joins reads three peers. Where there are more, these may lag behind the others.
    private const int NodesMax = 4;

    // A shard that begins an epoch has not all at first, also for who joins then.
    private static readonly ImmutableArray<FaultKind> BeginsEpochs =
    [
        FaultKind.ShardCrash,
        FaultKind.SharedAddress,
        FaultKind.ClockSetBack,
        FaultKind.ClockStep,
    ];

    // Mailboxes pass on within this what the gossip says before.
    private static readonly TimeSpan TellsWithin = TimeSpan.FromMilliseconds(2);

    private readonly SortedDictionary<(ulong Node, ulong Peer), List<TruthEntry>> _before = [];
    private readonly SortedDictionary<ulong, SortedSet<ulong>> _peers = [];

    // How much of its own the gossip of each node knows: a digest names no more.
    private readonly SortedDictionary<ReplicaId, ulong> _known = [];

    public override string Rule => "a ready node lists the presences that existed when it joined";

    public override void EpochBegan(SimulatedNode node, ReplicaId replica)
    {
        if (!_peers.TryAdd(node.ProcessId, []))
            return;

        foreach (var peer in node.Cluster.Running.Where(peer => peer != node))
        {
            NoteWhatIs(peer, node.ProcessId);
        }
    }

    public override void GossipGiven(SimulatedNode node, GossipInput input)
    {
        if (input is GossipInput.PeerUp(var peer))
        {
            _peers[node.ProcessId].Add(peer.Incarnation.ProcessId);

            // Its first digest may be on its way before the other has begun, and says what is there now.
            NoteWhatIs(node, peer.Incarnation.ProcessId);
        }

        if (input is GossipInput.PeerGone(var gone))
            _peers[node.ProcessId].Remove(gone.Incarnation.ProcessId);
        if (input is GossipInput.ContextMoved(var replica, var position) && replica.Node.Incarnation.ProcessId == node.ProcessId)
            _known[replica] = position.Context;
    }

    // Its shards may hear of it before its gossip.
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

    public override void BecameSynced(SimulatedNode node)
    {
        if (node.Options.Nodes > NodesMax || node.Options.Faults.Any(BeginsEpochs.Contains))
            return;

        var read = _peers[node.ProcessId].ToList();
        node.Cluster.Events.After(TellsWithin, () => Require(node, read));
    }

    private void NoteWhatIs(SimulatedNode peer, ulong node)
    {
        if (_before.ContainsKey((node, peer.ProcessId)))
            return;

        var truth = peer.Cluster.Truth;
        _before[(node, peer.ProcessId)] = !peer.IsReady
            ? []
            :
            [
                .. from id in truth.IdsOf(peer)
                let entry = truth.Find(truth.RefOf(peer, id)!)
                where entry.Presence.Dot <= _known.GetValueOrDefault(entry.Presence.Replica)
                select entry,
            ];
    }

    private void Require(SimulatedNode node, List<ulong> read)
    {
        if (!node.IsAlive || node.IsPaused || node.Slowness > TimeSpan.Zero)
            return;

        foreach (
            var entry in read.Where(_peers[node.ProcessId].Contains)
                .SelectMany(peer => _before.GetValueOrDefault((node.ProcessId, peer), []))
        )
        {
            var id = entry.Presence.Id;
            if (entry.Latest is not { HasEnded: false, IsDisconnected: false } || entry.Presence.Term > 0)
                continue;

            node.Cluster.Marks.Add("listed when ready");
            if (!node.Shards.SelectMany(shard => shard.View.Topic(id.Topic)).Any(presence => presence.Id == id))
            {
                throw Breach($"{node} is ready, but does not list {entry.Latest.Presence} of {entry.Node}, which existed before it joined");
            }
        }
    }
}
