namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// A small simulated cluster of presence sets for property tests, driven by the steps of a scenario. It checks every message, every diff
/// and every caught-up replica against <see cref="ReplicaHistory"/>, the reference model. A replica is the data that one shard of one node
/// writes.
/// </summary>
internal sealed class LawWorld
{
    public const int Shard = 0;
    public const int EntryBytes = 125;
    public const int RemovalBytes = 26;

    /// <summary>As long as the term, the stamps and the timing of a lease, so that all entries have the same size.</summary>
    public const string Padding = "------------------------------------------------------------";

    private const string OwnerWithGrace = "g1" + Padding;
    private const string Lease = "l1";

    public static readonly Meta[] Metas = [.. Enumerable.Range(0, 10).Select(i => Meta.TryParse($$"""{"v":{{i}}}""", out _)!)];

    // An owner with a leave grace, a plain owner, and a lease.
    private static readonly string[] Owners = [OwnerWithGrace, "p1" + Padding, Lease];

    private readonly SortedDictionary<ReplicaId, ReplicaHistory> _histories = [];
    private readonly LawNetwork _network;
    private readonly LawMembership _membership;
    private readonly LawScenario _scenario;
    private int _refs;
    private ulong _counter;
    private bool _isCoverageStopped;

    public LawWorld(LawScenario scenario)
    {
        _scenario = scenario;
        _network = new LawNetwork(this);
        _membership = new LawMembership(this);
        Options = new PresenceSetOptions
        {
            OperationLogBytesMax = scenario.LogRemovals * OperationLog.BytesPerRemoval,
            MessageBytesMax = scenario.MessageBytes,
            VisibilityChangesPerBatch = scenario.VisibilityBatchSize,
        };
        for (var i = 0; i < scenario.Nodes; i++)
        {
            Nodes.Add(new LawNode(this, $"n{i}", ++_counter));
        }

        foreach (var node in Nodes)
        {
            foreach (var other in Nodes.Where(other => other != node))
            {
                node.AddPeer(other);
            }
        }
    }

    public PresenceSetOptions Options { get; }

    public List<LawNode> Nodes { get; } = [];

    public MonotonicTime Now { get; private set; }

    public LawCoverage Seen { get; private set; }

    public static TimeSpan GraceOf(PresenceId id) => id.Owner == OwnerWithGrace ? TimeSpan.FromSeconds(3) : TimeSpan.Zero;

    public static bool IsLease(PresenceId id) => id.Owner == Lease;

    public void RecordCoverage(LawCoverage seen) => Seen |= _isCoverageStopped ? LawCoverage.None : seen;

    public string NextRef() => $"r{_refs++:d3}";

    public LawNode NodeAt(string address) => Nodes.Single(node => node.Address == address);

    public ReplicaHistory HistoryOf(ReplicaId replica) => _histories[replica];

    public ReplicaHistory BeginHistory(ReplicaId replica) => _histories[replica] = new ReplicaHistory(replica);

    /// <param name="afterBatch">Called after a node has completed a batch.</param>
    public void Run(Action<LawNode, LawStep>? afterBatch = null)
    {
        foreach (var step in _scenario.Steps)
        {
            Run(step, afterBatch);
        }

        if (_histories.Values.Count(history => history.Version > 0) >= 3)
            RecordCoverage(LawCoverage.ThreeReplicas);
    }

    /// <summary>
    /// Heals the network, brings all nodes up, and lets them converge. Nothing that happens from here on counts as coverage.
    /// </summary>
    public void Quiesce()
    {
        _isCoverageStopped = true;
        PassTime();
        foreach (var (node, other) in Pairs())
        {
            while (node.Peers[other.Address] is var peer && (peer.RecordIndex < other.Records.Count - 1 || peer.State >= LawPeerState.Down))
            {
                _membership.DeliverRecord(node, other, isLast: false, choice: 1);
            }
        }

        CatchUp();
        foreach (var (node, other) in Pairs())
        {
            _membership.Show(node, other, choice: 1);
        }

        foreach (var node in Nodes)
        {
            for (var slice = 0; node.Set.Replicas.HasVisibilityChanges; slice++)
            {
                Assert.True(slice < 100, "Showing or hiding a node did not complete.");
                _membership.AdvanceVisibilityChanges(node);
            }
        }

        // Showing a node may have replaced presences in their leave grace, and those removals must replicate too.
        PassTime();
        CatchUp();
        _network.DeliverLeftovers();
    }

    /// <summary>Asserts that every node lists exactly the live presences, lists no lease twice, and stores no obsolete replica.</summary>
    public void CheckAgreement()
    {
        var live = Nodes.SelectMany(node => node.History.LiveAt(node.History.Version)).ToList();
        var leases = live.Where(presence => IsLease(presence.Id)).ToList();
        Assert.Equal(leases.DistinctBy(presence => presence.Id), leases);
        Assert.All(leases, presence => Assert.True(presence.Term > 0, "A lease has lost its term."));
        var expected = string.Join(", ", live.Select(LawReader.TextOf).Order(StringComparer.Ordinal));
        var replicas = Nodes.Select(node => node.Set.Self).Order().ToList();
        foreach (var node in Nodes)
        {
            Assert.Equal(expected, node.Reader.Text);
            Assert.Equal(replicas, node.Set.Replicas.Ids);
            Assert.All(replicas, replica => _network.CheckContents(node, replica));
        }
    }

    private void Run(LawStep step, Action<LawNode, LawStep>? afterBatch)
    {
        Now += TimeSpan.FromMilliseconds(1);
        var node = Nodes[step.Node % Nodes.Count];
        var peer = PeerOf(node, step);
        var id = new PresenceId($"t{step.Choice & 1}", $"k{(step.Choice >> 1) & 1}", Owners[(step.Choice >> 2) % Owners.Length]);
        var meta = Metas[step.Peer % 3];
        switch (step.Action)
        {
            case LawAction.Track:
                node.Track(id, meta);
                break;
            case LawAction.Update:
                node.Update(AnyOwn(node, step.Choice, id), meta);
                break;
            case LawAction.Untrack:
                node.Untrack(AnyOwn(node, step.Choice, id));
                break;
            case LawAction.Burst:
                Burst(node, step.Choice, id);
                break;
            case LawAction.Disconnect:
                node.Disconnect(id with { Owner = OwnerWithGrace });
                break;
            case LawAction.Expire:
                Expire(node);
                break;
            case LawAction.Push:
                _network.Push(node);
                break;
            case LawAction.Deliver or LawAction.Duplicate or LawAction.Lose:
                _network.Transfer(step.Action, step.Choice, step.Peer);
                break;
            case LawAction.Pull:
                _network.Pull(node, peer, step.Choice);
                break;
            case LawAction.PullFromRandomPosition:
                _network.PullFromRandomPosition(node, peer, step.Choice);
                break;
            case LawAction.PullAllReplicas:
                _network.Exchange(node, peer);
                break;
            case LawAction.Down or LawAction.Remove:
                _membership.Hide(node, peer, step.Action == LawAction.Remove, step.Choice);
                break;
            case LawAction.DeliverRecord:
                _membership.DeliverRecord(node, peer, isLast: (step.Choice & 1) == 0, step.Choice);
                break;
            case LawAction.Show:
                _membership.Show(node, peer, step.Choice);
                break;
            case LawAction.AdvanceVisibilityChanges:
                _membership.AdvanceVisibilityChanges(node);
                break;
            case LawAction.Crash:
                node.StartEpoch(node.Record.Node);
                break;
            case LawAction.RaiseIncarnation:
                node.StartEpoch(NextIncarnation(node, node.Record.Node.Incarnation.ProcessId));
                break;
            default:
                node.Restart(NextIncarnation(node, _counter + 1));
                break;
        }

        // Three in four steps complete the batch. The others leave it open, so that a batch can span several steps.
        if (step.Node < 192)
        {
            node.CompleteBatch();
            afterBatch?.Invoke(node, step);
        }
    }

    /// <summary>Picks another node, preferably one for which the step's action has an effect.</summary>
    private LawNode PeerOf(LawNode node, LawStep step)
    {
        bool IsWorthwhile(LawNode other)
        {
            var peer = node.Peers[other.Address];
            return step.Action switch
            {
                LawAction.DeliverRecord => peer.State >= LawPeerState.Down || peer.RecordIndex < other.Records.Count - 1,
                LawAction.Show => peer.State == LawPeerState.Returning,
                LawAction.Down or LawAction.Remove => node.Reader.ListedOf(other.Record.Node).Any(),
                _ => true,
            };
        }

        var others = Nodes.Where(other => other != node).ToList();
        var worthwhile = others.Where(IsWorthwhile).ToList();
        return worthwhile.Count == 0 || step.Peer % 16 == 0 ? others[step.Peer % others.Count] : worthwhile[step.Peer % worthwhile.Count];
    }

    private static bool IsBehind(LawNode node, LawNode other) => node.Set.PositionOf(other.Set.Self)?.Context != other.Set.Context;

    // Usually picks an existing presence, so that most operations have an effect.
    private static PresenceId AnyOwn(LawNode node, int choice, PresenceId otherwise)
    {
        var own = node.History.LiveAt(node.History.Version).ToList();
        if (own.Count == 0 || choice % 16 == 0)
        {
            return otherwise;
        }

        var presence = own[choice / 16 % own.Count];
        return new PresenceId(presence.Topic, presence.Key, presence.Owner);
    }

    private static void Burst(LawNode node, int choice, PresenceId first)
    {
        node.Track(first, Metas[0]);
        for (var i = 0; i < 2 + (choice % 4); i++)
        {
            node.Update(AnyOwn(node, (choice + i) * 17, first), Metas[(choice + i) % Metas.Length]);
        }

        if (choice % 3 == 0)
        {
            node.Untrack(AnyOwn(node, choice, first));
        }
    }

    private void Expire(LawNode node)
    {
        if (node.Set.Listing.NextDelayedLeave is { } deadline)
        {
            Now = deadline > Now ? deadline : Now;
            node.CompleteDelayedLeaves();
        }
    }

    private void CatchUp()
    {
        for (var round = 0; Pairs().Where(pair => IsBehind(pair.Node, pair.Other)).ToList() is { Count: > 0 } behind; round++)
        {
            Assert.True(round < 100, "the nodes do not converge");
            foreach (var (node, other) in behind)
            {
                // Alternate between the origin and a third node, which may have nothing newer.
                _network.Exchange(node, round % 2 == 0 ? other : Nodes[round / 2 % Nodes.Count], other.Set.Self);
            }

            Nodes.ForEach(node => node.CompleteBatch());
        }
    }

    private void PassTime()
    {
        Now += TimeSpan.FromMinutes(1);
        foreach (var node in Nodes)
        {
            node.CompleteDelayedLeaves();
            node.CompleteBatch();
        }
    }

    private NodeId NextIncarnation(LawNode node, ulong process) => new(node.Address, new Incarnation(++_counter, process));

    private IEnumerable<(LawNode Node, LawNode Other)> Pairs() =>
        from node in Nodes
        from other in Nodes
        where node != other
        select (node, other);
}
