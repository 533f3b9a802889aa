namespace PresenceTracker.Simulator.Measurements;

/// <summary>A simulated cluster with default options that counts its nodes' messages and tracks their membership views.</summary>
internal sealed class MeasuredCluster : Checker
{
    private const int Seeds = 3;

    // One shard is enough for these measurements.
    private const int Shards = 1;

    private static readonly TimeSpan StartsWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly SimulatedCluster _cluster;
    private readonly SortedDictionary<ulong, SortedSet<string>> _visiblePeers = [];
    private readonly SortedSet<ulong> _unaware = [];

    // The total size of the sets in _visiblePeers, so that AreAllUp does not have to scan them.
    private int _visiblePeerCount;

    /// <summary>Starts the nodes, and runs until they all know each other.</summary>
    /// <param name="nodes">Must be large enough for an overlay, unless only the membership runs.</param>
    /// <param name="isMembershipOnly">See <see cref="SwarmOptions.IsMembershipOnly"/>.</param>
    public MeasuredCluster(ulong seed, int nodes, SwimOptions swim, bool refusesConnections = true, bool isMembershipOnly = false)
    {
        Prng = new Prng(seed);
        _cluster = new SimulatedCluster(
            SwarmOptions.Default(seed, nodes, Shards) with
            {
                SeedNodes = Seeds,
                RefusesConnections = refusesConnections,
                IsMembershipOnly = isMembershipOnly,
                Membership = new MembershipOptions
                {
                    ClusterName = "measured",
                    ShardCount = Shards,
                    Swim = swim,
                    AddressesMax = 2 * nodes,
                },
            },
            [this]
        );
        _cluster.Workload.Stop();
        for (var slot = 0; slot < nodes; slot++)
        {
            var at = slot;
            _cluster.Events.After(StartsWithin * Prng.NextDouble(), () => _cluster.StartNode(at));
        }

        if (isMembershipOnly)
        {
            AdvanceUntilAllUp();
        }
        else
        {
            AdvanceUntilOverlayFormed();
        }
    }

    public override string Rule => "none: only collects statistics";

    public Prng Prng { get; }

    public List<SimulatedNode> Nodes => [.. _cluster.Running];

    public SimulatedNetwork Network => _cluster.Network;

    public MonotonicTime Now => _cluster.Events.Now;

    public long MessagesSent { get; private set; }

    /// <summary>Estimated with <see cref="MessageSize"/>. To save time, it is not counted if only the membership runs.</summary>
    public long BytesSent { get; private set; }

    /// <summary>The number of broadcast payloads sent, including duplicates.</summary>
    public long PayloadsSent { get; private set; }

    /// <summary>The number of broadcast payloads delivered, without duplicates.</summary>
    public long PayloadsDelivered { get; private set; }

    /// <summary>
    /// The number of presence changes delivered. It includes direct pushes, which a node uses while it has no neighbours.
    /// </summary>
    public long ChangesDelivered { get; private set; }

    /// <summary>Called when a node sends a membership message to an address.</summary>
    public Action<SimulatedNode, string, MembershipMessage> Sent { get; set; } = (_, _, _) => { };

    /// <summary>Called for each effect of a node's membership core.</summary>
    public Action<SimulatedNode, MembershipEffect> Decided { get; set; } = (_, _) => { };

    private bool AreAllUp => _visiblePeerCount == _cluster.Options.Nodes * (_cluster.Options.Nodes - 1);

    public void Advance(TimeSpan span) => _cluster.Events.Advance(span);

    /// <returns>The time until every node saw all others as up.</returns>
    public TimeSpan AdvanceUntilAllUp(TimeSpan? atMost = null) =>
        _cluster.Events.RunUntil(() => AreAllUp, atMost ?? WaitTimeout, "all nodes know each other");

    /// <summary>Runs until every node sees all others as up and uses the overlay.</summary>
    public void AdvanceUntilOverlayFormed() =>
        _cluster.Events.RunUntil(
            () => AreAllUp && _cluster.Running.All(node => node.Overlay is { IsActive: true }),
            WaitTimeout,
            () => "all nodes know each other",
            Second
        );

    /// <summary>Tracks a presence on the node, without waiting for it to replicate.</summary>
    public void Change(SimulatedNode origin) => _cluster.Workload.Join(origin);

    /// <summary>Tracks a presence on the node.</summary>
    /// <returns>The time until all nodes listed it.</returns>
    public TimeSpan Spread(SimulatedNode origin)
    {
        _unaware.UnionWith(_cluster.Running.Select(node => node.ProcessId));
        Change(origin);
        return _cluster.Events.RunUntil(
            () => _unaware.Count == 0,
            WaitTimeout,
            () => $"a change reaches all nodes: {_unaware.Count} are not aware"
        );
    }

    /// <summary>Kills the processes at the same moment. Their machines close the connections to all other nodes.</summary>
    public void Kill(List<SimulatedNode> nodes)
    {
        nodes.ForEach(node => node.End("killed"));
        nodes.ForEach(_cluster.Network.CloseConnectionsOf);
    }

    /// <param name="isSilent">Whether the machine fails too, so that its connections are not closed.</param>
    /// <returns>The time until all nodes had marked the node down.</returns>
    public TimeSpan Kill(SimulatedNode node, bool isSilent = false)
    {
        if (isSilent)
        {
            node.End("silent");
        }
        else
        {
            Kill([node]);
        }

        var showing = _visiblePeers.Values.Where(shown => shown.Contains(node.Address));
        return _cluster.Events.RunUntil(
            () => !showing.Any(),
            WaitTimeout,
            () => $"{node} is gone everywhere: {showing.Count()} nodes show it"
        );
    }

    /// <summary>Stops the nodes at the same moment, without closing their connections.</summary>
    /// <returns>The time until all survivors had marked them down, rounded up to 0.1 s.</returns>
    public TimeSpan PowerOff(List<SimulatedNode> nodes)
    {
        var silent = nodes.Select(node => node.Address).ToList();
        nodes.ForEach(node => node.End("silent"));
        return _cluster.Events.RunUntil(
            () => !_visiblePeers.Values.Any(shown => shown.Overlaps(silent)),
            WaitTimeout,
            () => "the silent nodes are down on all other nodes",
            Second / 10
        );
    }

    /// <summary>Kills the process if it is running, and starts a new one at its address.</summary>
    /// <param name="clockStep">How far the machine's wall clock jumps before the start.</param>
    public SimulatedNode Restart(SimulatedNode node, TimeSpan clockStep = default)
    {
        node.End("restarted");
        _cluster.SetWallClock(node.Slot, clockStep);
        return _cluster.StartNode(node.Slot);
    }

    /// <summary>Delays all messages to and from the nodes for the given time. Their timers keep running.</summary>
    public void Isolate(List<SimulatedNode> nodes, TimeSpan span)
    {
        foreach (var node in nodes)
        {
            for (var other = 0; other < _cluster.Options.Nodes; other++)
            {
                _cluster.Network.Hold(node.Slot, other, Now + span, FaultKind.Clog);
                _cluster.Network.Hold(other, node.Slot, Now + span, FaultKind.Clog);
            }
        }
    }

    public override void Ended(SimulatedNode node)
    {
        _visiblePeerCount -= _visiblePeers.GetValueOrDefault(node.ProcessId)?.Count ?? 0;
        _visiblePeers.Remove(node.ProcessId);
        _unaware.Remove(node.ProcessId);
    }

    public override void MembershipSent(SimulatedNode node, string address, MembershipMessage message)
    {
        Count(node.Options.IsMembershipOnly ? 0 : MessageSize.Of(node.Address, message));
        Sent(node, address, message);
    }

    public override void GossipSent(SimulatedNode node, NodeId to, GossipMessage message)
    {
        if (message is GossipMessage.Push && _visiblePeers.ContainsKey(to.Incarnation.ProcessId))
            ChangesDelivered++;
        Count(MessageSize.Of(node.StartedAs, message));
    }

    public override void OverlaySent(SimulatedNode node, NodeId to, OverlayMessage message) =>
        Count(MessageSize.Of(node.StartedAs, message));

    public override void BroadcastSent(SimulatedNode node, BroadcastMessage message)
    {
        if (message is BroadcastMessage.Gossip)
            PayloadsSent++;
        Count(MessageSize.Of(node.StartedAs, message));
    }

    public override void BroadcastDelivered(SimulatedNode node, Envelope payload)
    {
        PayloadsDelivered++;
        if (payload is GossipEnvelope)
            ChangesDelivered++;
    }

    public override void MembershipDecided(SimulatedNode node, MembershipEffect effect)
    {
        if (!_visiblePeers.TryGetValue(node.ProcessId, out var shown))
        {
            _visiblePeers[node.ProcessId] = shown = new SortedSet<string>(StringComparer.Ordinal);
        }

        _visiblePeerCount -= shown.Count;
        switch (effect)
        {
            case MembershipEffect.NodeUp(var record):
                shown.Add(record.Node.Address);
                break;
            case MembershipEffect.NodeReturned(var record):
                shown.Add(record.Node.Address);
                break;
            case MembershipEffect.NodeDown(var other):
                shown.Remove(other.Address);
                break;
            case MembershipEffect.NodeRemoved(var other, _):
                shown.Remove(other.Address);
                break;
            case MembershipEffect.StopNode(var cause) when node.Options.IsMembershipOnly:
                // Without a coordinator, the node would keep running and distort the results.
                throw new InvalidOperationException($"{node} stops: {cause}");
        }

        _visiblePeerCount += shown.Count;
        Decided(node, effect);
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        if (!batch.IsEmpty)
            _unaware.Remove(node.ProcessId);
    }

    private void Count(int bytes)
    {
        MessagesSent++;
        BytesSent += bytes;
    }
}
