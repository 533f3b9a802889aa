namespace PresenceTracker.Simulator.Measurements;

/// <summary>
/// Minimal nodes on a simple network, for measuring how many rounds a change needs to reach a thousand nodes. Each node has a gossip core
/// and one shard, and sees all others as up. Whole nodes, as in <see cref="MeasuredGossip"/>, need 4 GB and several more minutes for that.
/// </summary>
internal sealed class GossipMesh
{
    // An arbitrary recent time, in Unix seconds.
    private const ulong FirstCounter = 1_700_000_000;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);

    private readonly Prng _prng;
    private readonly TimeSpan _delay;
    private readonly List<GossipMeshNode> _nodes = [];
    private bool _isMuted;

    /// <param name="delay">The latency of each message.</param>
    public GossipMesh(ulong seed, int nodes, TimeSpan delay, GossipOptions gossip)
    {
        _prng = new Prng(seed);
        _delay = delay;
        Gossip = gossip;
        for (var slot = 0; slot < nodes; slot++)
        {
            _nodes.Add(CreateNode(slot));
        }
    }

    public GossipOptions Gossip { get; }

    public EventQueue Events { get; } = new();

    public IReadOnlyList<GossipMeshNode> Nodes => _nodes;

    /// <summary>The fraction of messages that are lost.</summary>
    public double Loss { get; set; }

    /// <summary>The fraction of digest exchanges that fail because their opening message is lost.</summary>
    public double ContactLoss { get; set; }

    /// <summary>Called when a node publishes a newer context of a replica.</summary>
    public Action<ReplicaId> ContextShown { get; set; } = _ => { };

    /// <summary>
    /// Starts all nodes and introduces them to each other. Nodes that write nothing are peers like the others, but the shards do not hold
    /// their empty replicas. That saves memory and changes no message, because no digest contains a context of zero.
    /// </summary>
    public void Start(int writers)
    {
        // Drop the initial digests between all pairs of nodes. They would finish before the measurement begins.
        _isMuted = true;
        _nodes.ForEach(node => node.Start());

        for (var slot = 0; slot < _nodes.Count; slot++)
        {
            for (var other = 0; other < _nodes.Count; other++)
            {
                if (other != slot)
                    _nodes[slot].AddPeer(_nodes[other].Id, isWriter: other < writers);
            }
        }

        _isMuted = false;
    }

    /// <summary>Tracks a new presence at that node.</summary>
    /// <returns>How long it took until all nodes showed the presence.</returns>
    public TimeSpan Spread(GossipMeshNode origin)
    {
        var unaware = _nodes.Count;
        ContextShown = replica => unaware -= replica.Node == origin.Id ? 1 : 0;
        origin.Track();
        var took = Events.RunUntil(
            () => unaware == 0,
            WaitTimeout,
            () => $"a change reaches all nodes: {unaware} of {_nodes.Count} lack it"
        );
        ContextShown = _ => { };
        return took;
    }

    public void Send(GossipMeshNode from, NodeId to, GossipMessage message)
    {
        if (_isMuted)
        {
            return;
        }

        var loss = message is GossipMessage.DigestRoot ? Math.Max(Loss, ContactLoss) : Loss;
        if (loss > 0 && _prng.Chance(loss))
        {
            return;
        }

        // Each link keeps its order, because all messages have the same delay.
        Events.After(_delay, () => _nodes[SimulatedCluster.SlotOf(to.Address)].Receive(from.Id, message));
    }

    public void Advance(TimeSpan span) => Events.Advance(span);

    private GossipMeshNode CreateNode(int slot) =>
        new(
            this,
            new NodeId(SimulatedCluster.AddressOf(slot), new Incarnation(FirstCounter + (ulong)slot, _prng.NextUInt64())),
            _prng.Fork()
        );
}
