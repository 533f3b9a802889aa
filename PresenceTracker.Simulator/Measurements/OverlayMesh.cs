namespace PresenceTracker.Simulator.Measurements;

/// <summary>
/// Overlay cores, with or without broadcast cores, on a simple network that keeps each link in order. It measures them at sizes for which
/// whole nodes would be too slow. A message to a dead node comes back as a refused connection. The mesh omits the part that normally runs
/// these cores, because that part lists every member, and ten thousand lists of ten thousand members do not fit into memory.
/// </summary>
internal sealed class OverlayMesh(ulong seed, OverlayOptions overlay, BroadcastOptions? broadcast)
{
    // An arbitrary recent time, in Unix seconds.
    private const ulong FirstCounter = 1_700_000_000;

    private const int ContactDraws = 100;

    // Enough message delays for a join, its random walks, and the reactions of the nodes that dropped a neighbour to make room.
    private const int JoinDelays = 20;

    private readonly LookupTable<(int From, int To), long> _lastArrival = new();
    private readonly List<OverlayMeshNode> _nodes = [];
    private List<Action> _arrivals = [];
    private long _arrivalsAt = -1;
    private ulong _incarnations;

    public EventQueue Events { get; } = new();

    public Prng Prng { get; } = new(seed);

    /// <summary>The latest incarnation at each address.</summary>
    public IReadOnlyList<OverlayMeshNode> Nodes => _nodes;

    public IEnumerable<OverlayMeshNode> Living => _nodes.Where(node => node.IsAlive);

    /// <summary>The latency of each message.</summary>
    public TimeSpan Delay { get; init; } = TimeSpan.FromMilliseconds(1);

    /// <summary>The largest fraction by which a delay may be longer or shorter.</summary>
    public double Jitter { get; init; }

    /// <summary>The fraction of messages that are lost.</summary>
    public double Loss { get; set; }

    /// <summary>Whether a dead node refuses connections; otherwise it is just silent.</summary>
    public bool DeadNodesRefuseConnections { get; set; } = true;

    /// <summary>Whether timers that begin a cycle are held back.</summary>
    public bool HoldsCycles { get; set; }

    /// <summary>Called when a node sends a message of the broadcast protocol.</summary>
    public Action<NodeId, BroadcastMessage> Sent { get; set; } = (_, _) => { };

    /// <summary>Called for each effect of a node's overlay core.</summary>
    public Action<OverlayMeshNode, OverlayEffect> EffectProduced { get; set; } = (_, _) => { };

    /// <summary>Called when a node delivers a broadcast.</summary>
    public Action<OverlayMeshNode, BroadcastEffect.Deliver> Delivered { get; set; } = (_, _) => { };

    /// <summary>
    /// Joins the nodes one after the other without cycles, and then runs the cycles, as in the experiments of the papers.
    /// </summary>
    public void Grow(int nodes, int cycles)
    {
        HoldsCycles = true;
        for (var slot = 0; slot < nodes; slot++)
        {
            Start();
            Advance(Delay * JoinDelays);
        }

        HoldsCycles = false;
        _nodes.ForEach(node => node.Release(overlay.ShufflePeriod));
        AdvanceCycles(cycles);
    }

    public void AdvanceCycles(int cycles) => Advance(overlay.ShufflePeriod * cycles);

    /// <summary>Starts a node at a new slot.</summary>
    public OverlayMeshNode Start()
    {
        var node = Create(_nodes.Count);
        _nodes.Add(node);
        node.Handle(new OverlayInput.Started());
        return node;
    }

    /// <summary>Kills the process at that slot, if it is alive, and starts a new one.</summary>
    public OverlayMeshNode Restart(int slot)
    {
        _nodes[slot].IsAlive = false;
        _nodes[slot] = Create(slot);
        _nodes[slot].Handle(new OverlayInput.Started());
        return _nodes[slot];
    }

    /// <summary>
    /// Schedules the action. Without jitter the span is rounded up to a multiple of the delay, so that arrivals can share one event.
    /// </summary>
    public void After(TimeSpan span, Action action)
    {
        var ticks = Jitter > 0 ? span.Ticks : (span.Ticks + Delay.Ticks - 1) / Delay.Ticks * Delay.Ticks;
        Events.After(new TimeSpan(ticks), action);
    }

    public void Advance(TimeSpan span) => Events.Advance(span);

    public OverlayMeshNode? Find(NodeId id)
    {
        var node = _nodes[SimulatedCluster.SlotOf(id.Address)];
        return node.Id == id ? node : null;
    }

    public void Send(OverlayMeshNode from, NodeId to, OverlayMessage message) =>
        Transmit(from, to, () => Find(to)?.Handle(new OverlayInput.MessageReceived(from.Id, message)));

    public void Send(OverlayMeshNode from, NodeId to, BroadcastMessage message)
    {
        Sent(from.Id, message);
        Transmit(from, to, () => Find(to)?.Handle(new BroadcastInput.MessageReceived(from.Id, message)));
    }

    /// <summary>
    /// Gives a node that lacks peers a random contact. The contact may be dead, as when membership has not yet noticed a failure.
    /// </summary>
    public void GiveContact(OverlayMeshNode node)
    {
        // A few draws are faster than listing all candidates. They fail only if nearly all nodes are neighbours already.
        for (var draw = 0; draw < ContactDraws; draw++)
        {
            var contact = Prng.Pick(_nodes);
            if (contact.Slot != node.Slot && !node.Overlay.ActiveView.Contains(contact.Id))
            {
                node.Handle(new OverlayInput.JoinVia(contact.Id));
                return;
            }
        }
    }

    private void Transmit(OverlayMeshNode from, NodeId to, Action arrive)
    {
        if (Loss > 0 && Prng.Chance(Loss))
            return;

        if (Jitter > 0)
        {
            // Jitter could reorder the messages of a link, so no message may arrive before the previous one.
            var link = (from.Slot, SimulatedCluster.SlotOf(to.Address));
            var last = _lastArrival.TryGet(link, out var known) ? known : 0;
            var ticks = Math.Max(last, (Events.Now + (Delay * Prng.Between(1 - Jitter, 1 + Jitter))).Ticks);
            _lastArrival[link] = ticks;
            Events.At(new(ticks), () => Arrive(from, to, arrive));
            return;
        }

        var arrival = Events.Now + Delay;
        if (arrival.Ticks != _arrivalsAt)
        {
            List<Action> arrivals = [];
            (_arrivals, _arrivalsAt) = (arrivals, arrival.Ticks);
            Events.At(arrival, () => arrivals.ForEach(each => each()));
        }

        _arrivals.Add(() => Arrive(from, to, arrive));
    }

    private void Arrive(OverlayMeshNode from, NodeId to, Action arrive)
    {
        if (Find(to) is { IsAlive: true })
        {
            arrive();
        }
        else if (DeadNodesRefuseConnections)
        {
            After(Delay, () => from.Handle(new OverlayInput.PeerUnreachable(to.Address)));
        }
    }

    private OverlayMeshNode Create(int slot)
    {
        var id = new NodeId(SimulatedCluster.AddressOf(slot), new Incarnation(FirstCounter + ++_incarnations, Prng.NextUInt64()));
        return new OverlayMeshNode(
            this,
            slot,
            id,
            new OverlayCore(overlay, id, Prng.Fork()),
            broadcast is null ? null : new BroadcastCore(broadcast, id)
        );
    }
}
