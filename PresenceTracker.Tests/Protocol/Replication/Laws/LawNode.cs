namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// A node of a <see cref="LawWorld"/>: its presence set, a subscriber, its view of the other nodes, and the history of its writes. Each run
/// of its shard (an epoch) writes a separate data set (a replica), whose context is the number of its last operation.
/// </summary>
internal sealed class LawNode
{
    private readonly LawWorld _world;
    private readonly List<ReplicaId> _replicasSeen = [];
    private Presence? _inLeaveGrace;

    public LawNode(LawWorld world, string address, ulong counter)
    {
        _world = world;
        Address = address;
        Records.Add(new NodeRecord(new NodeId(address, new Incarnation(counter, counter)), 1, []));
        (Set, History, Reader) = Begin(version: 0);
    }

    public string Address { get; }

    /// <summary>All membership records that the node has announced. The last is the current one.</summary>
    public List<NodeRecord> Records { get; } = [];

    public NodeRecord Record => Records[^1];

    public PresenceSet Set { get; private set; }

    public ReplicaHistory History { get; private set; }

    public LawReader Reader { get; private set; }

    public SortedDictionary<string, LawPeer> Peers { get; } = new(StringComparer.Ordinal);

    public ulong PushedTo { get; set; }

    public void Track(PresenceId id, Meta meta)
    {
        var existing = Set.GetLocal(id);
        var term = LawWorld.IsLease(id) && existing is null ? Set.NextTerm(id) : 0;
        var result = Set.Track(new WriteOperation.Track(id, _world.NextRef(), meta, LawWorld.GraceOf(id), OrUpdate: false), term);
        if (existing is not null)
        {
            Assert.Equal(new TrackResult(TrackStatus.AlreadyTracked, existing.Ref), result);
            ClearLeaveGrace(existing);
            return;
        }

        Assert.Equal(TrackStatus.Tracked, result.Status);
        History.Write(Set.GetLocal(id)!);
        RecordAutomaticRemovals(RemovalCause.Replaced);
    }

    public void Update(PresenceId id, Meta meta)
    {
        var existing = Set.GetLocal(id);
        var result = Set.Update(id, _world.NextRef(), meta);
        if (existing is null)
        {
            Assert.Equal(TrackStatus.NotTracked, result.Status);
            return;
        }

        Assert.Equal(existing.Meta.StructurallyEquals(meta) ? TrackStatus.Unchanged : TrackStatus.Updated, result.Status);
        if (result.Status == TrackStatus.Updated)
        {
            History.Replace(existing, Set.GetLocal(id)!);
            _inLeaveGrace = _inLeaveGrace == existing ? Set.GetLocal(id) : _inLeaveGrace;
            _world.RecordCoverage(LawCoverage.Update);
        }
    }

    public void Untrack(PresenceId id)
    {
        var existing = Set.GetLocal(id);
        var result = Set.Untrack(id, RemovalCause.Untracked);
        Assert.Equal(existing is null ? TrackStatus.NotTracked : TrackStatus.Untracked, result.Status);
        if (existing is not null)
        {
            ClearLeaveGrace(existing);
            History.Remove(existing, RemovalCause.Untracked);
        }
    }

    // Only one presence is in its leave grace at a time, so that the history can tell which one the set has ended.
    public void Disconnect(PresenceId id)
    {
        if (_inLeaveGrace is null && Set.GetLocal(id) is { } existing && existing.LeaveGrace > TimeSpan.Zero)
        {
            Assert.Equal(TrackStatus.Tracked, Set.Disconnect(id, _world.Now).Status);
            _inLeaveGrace = existing;
            _world.RecordCoverage(LawCoverage.LeaveGrace);
        }
    }

    public void CompleteDelayedLeaves()
    {
        Set.Listing.CompleteDelayedLeaves(_world.Now);
        RecordAutomaticRemovals(RemovalCause.ConnectionLost);
    }

    /// <summary>
    /// Adds the removals that the set made on its own to the history. Call this after anything that may end a leave grace or a lease.
    /// </summary>
    public void RecordAutomaticRemovals(RemovalCause cause)
    {
        if (Set.Context == History.Version)
        {
            return;
        }

        var batch = Set.CompleteBatch();
        foreach (var id in batch.EndedAutomatically)
        {
            var ended = History.LiveAt(History.Version).Single(presence => presence.Id == id);
            Assert.Null(Set.GetLocal(id));
            if (ended == _inLeaveGrace)
            {
                History.Remove(ended, cause);
                _inLeaveGrace = null;
                continue;
            }

            Assert.True(ended.Term > 0, "The set ended a presence that is neither in its leave grace nor a lease.");
            History.Remove(ended, RemovalCause.Replaced);
            _world.RecordCoverage(LawCoverage.LeaseTakeover);
        }

        Assert.Equal(History.Version, Set.Context);
        Read(batch);
    }

    /// <summary>
    /// Simulates a shard crash and its restart in the next epoch. <paramref name="node"/> is the current node id or a newer one.
    /// </summary>
    public void StartEpoch(NodeId node)
    {
        CompleteBatch();
        var live = History.LiveAt(History.Version).ToList();
        var epoch = Set.Self.Epoch + 1;
        Records.Add(new NodeRecord(node, 1, [new ShardEpoch(LawWorld.Shard, epoch, (ulong)live.Count)]));
        (Set, History, Reader) = Begin(Set.CompleteBatch().Version);
        PushedTo = 0;
        _inLeaveGrace = null;
        foreach (var presence in live)
        {
            var id = new PresenceId(presence.Topic, presence.Key, presence.Owner);
            Set.Track(new WriteOperation.Track(id, presence.Ref, presence.Meta, presence.LeaveGrace, OrUpdate: false), presence.Term);
            History.Write(Set.GetLocal(id)!);
        }

        foreach (var (address, peer) in Peers)
        {
            var record = _world.NodeAt(address).Records[peer.RecordIndex];
            switch (peer.State)
            {
                case LawPeerState.Up or LawPeerState.Returning:
                    peer.State = LawPeerState.Up;
                    Set.Replicas.NodeUp(record);
                    break;
                default:
                    // A node that is down is unknown to the new epoch until it returns.
                    break;
            }
        }

        CompleteBatch();
    }

    /// <summary>Simulates a new process with empty state at the same address.</summary>
    public void Restart(NodeId node)
    {
        Records.Add(new NodeRecord(node, 1, []));
        (Set, History, Reader) = Begin(version: 0);
        PushedTo = 0;
        _inLeaveGrace = null;
        Peers.Clear();
        foreach (var other in _world.Nodes.Where(other => other != this))
        {
            AddPeer(other);
        }
    }

    public void AddPeer(LawNode other)
    {
        Peers[other.Address] = new LawPeer { RecordIndex = other.Records.Count - 1 };
        Set.Replicas.NodeUp(other.Record);
    }

    public void CompleteBatch() => Read(Set.CompleteBatch());

    private void Read(ChangeBatch batch)
    {
        Reader.Read(batch);
        if (Set.Replicas.TakeChanged().Count == 0)
        {
            return;
        }

        foreach (var gone in _replicasSeen.Except(Set.Replicas.Ids).ToList())
        {
            var known = Peers.TryGetValue(gone.Node.Address, out var peer)
                ? _world.NodeAt(gone.Node.Address).Records[peer.RecordIndex].ReplicaOf(LawWorld.Shard)
                : null;
            if (gone == known)
            {
                Reader.Forget(gone);
            }
            else
            {
                Reader.Supersede(gone);
            }
        }

        _replicasSeen.Clear();
        _replicasSeen.AddRange(Set.Replicas.Ids);
    }

    private void ClearLeaveGrace(Presence existing)
    {
        if (_inLeaveGrace?.Dot == existing.Dot)
        {
            _inLeaveGrace = null;
        }
    }

    private (PresenceSet Set, ReplicaHistory History, LawReader Reader) Begin(ulong version)
    {
        var replica = Record.ReplicaOf(LawWorld.Shard);
        var set = new PresenceSet(replica, _world.Options, version);
        _replicasSeen.Clear();
        return (set, _world.BeginHistory(replica), new LawReader(set, _world.HistoryOf));
    }
}

/// <summary>One node's view of another node.</summary>
internal sealed class LawPeer
{
    /// <summary>The index of the last of the peer's <see cref="LawNode.Records"/> that this node has received.</summary>
    public int RecordIndex { get; set; }

    public LawPeerState State { get; set; }
}

internal enum LawPeerState
{
    Up,
    Returning,
    Down,
    Removed,
}
