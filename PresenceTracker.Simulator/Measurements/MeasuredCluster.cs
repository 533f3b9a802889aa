namespace PresenceTracker.Simulator.Measurements;

/// <summary>Simulated nodes with default options; counts what they send, show and decide.</summary>
internal sealed class MeasuredCluster : Checker
{
    private const int Seeds = 3;

    // Enough to count what nodes do.
    private const int Shards = 1;

    private static readonly TimeSpan StartsWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly SimulatedCluster _cluster;
    private readonly SortedDictionary<ulong, SortedSet<string>> _shown = [];
    private readonly SortedSet<ulong> _unaware = [];

    // The sum over all nodes.
    private int _shownByAll;

    /// <summary>All nodes know each other after that.</summary>
    /// <param name="nodes">So many that each speaks to its neighbours only, unless the membership is alone.</param>
    /// <param name="isMembershipAlone">As <see cref="SwarmOptions.IsMembershipAlone"/>.</param>
    public MeasuredCluster(ulong seed, int nodes, SwimOptions swim, bool refusesConnections = true, bool isMembershipAlone = false)
    {
        Prng = new Prng(seed);
        _cluster = new SimulatedCluster(
            SwarmOptions.Default(seed, nodes, Shards) with
            {
                SeedNodes = Seeds,
                RefusesConnections = refusesConnections,
                IsMembershipAlone = isMembershipAlone,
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

        if (isMembershipAlone)
        {
            PassUntilComplete();
        }
        else
        {
            PassUntilLinked();
        }
    }

    public override string Rule => "none: this one counts";

    public Prng Prng { get; }

    public List<SimulatedNode> Nodes => [.. _cluster.Running];

    public SimulatedNetwork Network => _cluster.Network;

    public MonotonicTime Now => _cluster.Events.Now;

    public long MessagesSent { get; private set; }

    /// <summary>As bounded by <see cref="MessageSize"/>; not counted where the membership is alone, to save time.</summary>
    public long BytesSent { get; private set; }

    /// <summary>How often a broadcast was sent with its payload.</summary>
    public long PayloadsSent { get; private set; }

    /// <summary>How often one came to a node for the first time.</summary>
    public long PayloadsDelivered { get; private set; }

    /// <summary>
    /// Those of them that were changes of presences, and what came right from its origin: who has lost all its neighbours speaks to
    /// everybody until it has others.
    /// </summary>
    public long ChangesDelivered { get; private set; }

    /// <summary>The membership of a node has sent that to whoever is at that address.</summary>
    public Action<SimulatedNode, string, MembershipMessage> Sent { get; set; } = (_, _, _) => { };

    /// <summary>The membership of a node has decided that.</summary>
    public Action<SimulatedNode, MembershipEffect> Decided { get; set; } = (_, _) => { };

    private bool IsComplete => _shownByAll == _cluster.Options.Nodes * (_cluster.Options.Nodes - 1);

    public void Pass(TimeSpan span) => _cluster.Events.Pass(span);

    /// <returns>How long it took until each node showed all others.</returns>
    public TimeSpan PassUntilComplete(TimeSpan? atMost = null) =>
        _cluster.Events.RunUntil(() => IsComplete, atMost ?? WaitTimeout, "all nodes know each other");

    /// <summary>Until each node shows all others, and has neighbours to speak to.</summary>
    public void PassUntilLinked() =>
        _cluster.Events.RunUntil(
            () => IsComplete && _cluster.Running.All(node => node.Overlay is { IsPartial: true }),
            WaitTimeout,
            () => "all nodes know each other",
            Second
        );

    /// <summary>Somebody joins at that node, and nobody waits until that is known.</summary>
    public void Change(SimulatedNode origin) => _cluster.Workload.Join(origin);

    /// <summary>Somebody joins at that node.</summary>
    /// <returns>How long it took until all nodes showed that.</returns>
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

    /// <summary>
    /// The processes of these nodes are killed at one moment; their machines close and refuse connections. All nodes once were connected
    /// with each other.
    /// </summary>
    public void Kill(List<SimulatedNode> nodes)
    {
        nodes.ForEach(node => node.End("killed"));
        nodes.ForEach(_cluster.Network.CloseConnectionsOf);
    }

    /// <param name="isSilent">Whether the machine is lost too, so that nothing closes its connections.</param>
    /// <returns>How long it took until no node showed it any more.</returns>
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

        var showing = _shown.Values.Where(shown => shown.Contains(node.Address));
        return _cluster.Events.RunUntil(
            () => !showing.Any(),
            WaitTimeout,
            () => $"{node} is gone everywhere: {showing.Count()} nodes show it"
        );
    }

    /// <summary>These nodes lose their power at one moment: nothing closes their connections.</summary>
    /// <returns>How long it took until no node showed any of them, to the next tenth of a second.</returns>
    public TimeSpan Silence(List<SimulatedNode> nodes)
    {
        var silent = nodes.Select(node => node.Address).ToList();
        nodes.ForEach(node => node.End("silent"));
        return _cluster.Events.RunUntil(
            () => !_shown.Values.Any(shown => shown.Overlaps(silent)),
            WaitTimeout,
            () => "the silent nodes are down on all other nodes",
            Second / 10
        );
    }

    /// <summary>Another process begins in the place of that one, which is killed if it lives.</summary>
    /// <param name="clockStep">By how much the wall clock of the machine is set before.</param>
    public SimulatedNode Restart(SimulatedNode node, TimeSpan clockStep = default)
    {
        node.End("restarted");
        _cluster.SetWallClock(node.Slot, clockStep);
        return _cluster.StartNode(node.Slot);
    }

    /// <summary>For that long whatever these nodes send and are sent is held back, but their timers go on.</summary>
    public void CutOff(List<SimulatedNode> nodes, TimeSpan span)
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
        _shownByAll -= _shown.GetValueOrDefault(node.ProcessId)?.Count ?? 0;
        _shown.Remove(node.ProcessId);
        _unaware.Remove(node.ProcessId);
    }

    public override void MembershipSent(SimulatedNode node, string address, MembershipMessage message)
    {
        Count(node.Options.IsMembershipAlone ? 0 : MessageSize.Of(node.Address, message));
        Sent(node, address, message);
    }

    public override void GossipSent(SimulatedNode node, NodeId to, GossipMessage message)
    {
        if (message is GossipMessage.Push && _shown.ContainsKey(to.Incarnation.ProcessId))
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
        if (!_shown.TryGetValue(node.ProcessId, out var shown))
        {
            _shown[node.ProcessId] = shown = new SortedSet<string>(StringComparer.Ordinal);
        }

        _shownByAll -= shown.Count;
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
            case MembershipEffect.StopNode(var cause) when node.Options.IsMembershipAlone:
                // Nothing else stops it, and it would count as one that runs.
                throw new InvalidOperationException($"{node} stops: {cause}");
        }

        _shownByAll += shown.Count;
        Decided(node, effect);
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, Turn batch, bool isRelease)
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
