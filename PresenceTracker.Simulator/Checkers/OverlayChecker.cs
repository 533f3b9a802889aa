namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks the overlay. Views are bounded, and contain neither duplicates nor the node itself. A stale timer does not cancel a newer
/// request. In an idle cluster, links are symmetric, and broadcasts reach all connected nodes without constant repairs.
/// </summary>
internal sealed class OverlayChecker : Checker
{
    // A link is one-way while a Disconnect message is in flight.
    private static readonly TimeSpan OneWayMax = TimeSpan.FromSeconds(1.5);

    private readonly SortedDictionary<(ulong From, NodeId To), ulong> _lastRequests = [];
    private readonly SortedDictionary<(ulong From, NodeId To), MonotonicTime> _oneWaySince = [];
    private readonly SortedDictionary<ulong, List<bool>> _repairsByOrigin = [];
    private readonly SortedSet<ulong> _reached = [];
    private ulong? _processWithStaleTimer;
    private SimulatedNode? _testOrigin;
    private bool _isIdle;
    private bool _isRepaired;

    public override string Rule => "the overlay is symmetric, and its tree delivers broadcasts";

    public override void OverlayReceiving(SimulatedNode node, TopologyInput input)
    {
        if (
            input is TopologyInput.TimerFired(TopologyTimer.OfOverlay(var counter, OverlayTimer.RequestOverdue overdue))
            && counter == node.Overlay!.Self.Incarnation.Counter
            && _lastRequests.GetValueOrDefault((node.ProcessId, overdue.Peer)) != overdue.Token
        )
        {
            _processWithStaleTimer = node.ProcessId;
        }
    }

    public override void OverlaySent(SimulatedNode node, NodeId to, OverlayMessage message)
    {
        switch (message)
        {
            case OverlayMessage.Join join:
                _lastRequests[(node.ProcessId, to)] = join.Token;
                break;
            case OverlayMessage.NeighborRequest request:
                _lastRequests[(node.ProcessId, to)] = request.Token;
                break;
            case OverlayMessage.Disconnect when _processWithStaleTimer == node.ProcessId:
                throw Violation($"{node} gives up its request to {to} when the timer of an earlier one is due");
        }
    }

    public override void OverlayHandled(SimulatedNode node)
    {
        _processWithStaleTimer = null;
        var overlay = node.Overlay!;
        var options = node.Options.Topology.Overlay;
        if (overlay.ActiveView.Count > options.ActiveMax || overlay.PassiveView.Count > options.PassiveMax)
        {
            throw Violation($"{node} has {overlay.ActiveView.Count} neighbours and remembers {overlay.PassiveView.Count}");
        }

        RequireDistinctPeers(node, overlay.ActiveView);
        RequireDistinctPeers(node, overlay.PassiveView);

        // Compare ids instead of addresses, because a neighbour's next incarnation may already be in the passive view.
        if (overlay.ActiveView.Intersect(overlay.PassiveView).FirstOrDefault() is { } both)
            throw Violation($"{node} has its neighbour {both} in its passive view");
    }

    public override void BroadcastSent(SimulatedNode node, BroadcastMessage message) =>
        _isRepaired |= message is BroadcastMessage.Graft { Missing: not null };

    public override void BroadcastDelivered(SimulatedNode node, Envelope payload)
    {
        if (payload.From == _testOrigin)
            _reached.Add(node.ProcessId);
    }

    public override void IdleBegan(SimulatedCluster cluster) => _isIdle = true;

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (!_isIdle)
            return;

        var oneWay = new SortedSet<(ulong From, NodeId To)>();
        foreach (var node in cluster.Running)
        {
            foreach (var neighbor in node.Overlay?.ActiveView ?? [])
            {
                var isSymmetric = Find(cluster, neighbor)?.Overlay!.ActiveView.Contains(node.Overlay!.Self) == true;
                if (!isSymmetric)
                    oneWay.Add((node.ProcessId, neighbor));
            }
        }

        foreach (var gone in _oneWaySince.Keys.Where(link => !oneWay.Contains(link)).ToArray())
        {
            _oneWaySince.Remove(gone);
        }

        foreach (var link in oneWay)
        {
            if (!_oneWaySince.TryGetValue(link, out var since))
            {
                _oneWaySince[link] = cluster.Events.Now;
            }
            else if (cluster.Events.Now - since > OneWayMax)
            {
                throw Violation($"{link.From:x} has had a one-way link to {link.To} since {since}");
            }
        }
    }

    public override void TestBroadcastBegan(SimulatedNode origin)
    {
        _testOrigin = origin;
        _isRepaired = false;
        _reached.Clear();
        _reached.Add(origin.ProcessId);
    }

    public override void TestBroadcastEnded(SimulatedNode origin)
    {
        var linked = LinkedTo(origin);
        if (linked.Count < origin.Cluster.Running.Count())
            origin.Cluster.Coverage.Add("overlay partitioned");
        if (!linked.IsSubsetOf(_reached))
            throw Violation($"a broadcast of {origin} reached {_reached.Count} of the {linked.Count} connected nodes");

        if (!_repairsByOrigin.TryGetValue(origin.ProcessId, out var repaired))
            _repairsByOrigin[origin.ProcessId] = repaired = [];
        repaired.Add(_isRepaired);
    }

    /// <summary>Returns the ids of the processes that are reachable from the origin over overlay links, including its own.</summary>
    public static SortedSet<ulong> LinkedTo(SimulatedNode origin)
    {
        var linked = new SortedSet<ulong>();
        var open = new Queue<SimulatedNode>([origin]);
        while (open.TryDequeue(out var node))
        {
            if (!linked.Add(node.ProcessId))
                continue;

            foreach (var neighbor in node.Overlay!.ActiveView)
            {
                if (Find(origin.Cluster, neighbor) is { } other)
                    open.Enqueue(other);
            }
        }

        return linked;
    }

    public override void AllTestBroadcastsEnded()
    {
        // The first broadcast may still repair damage from the last fault.
        foreach (var (origin, repaired) in _repairsByOrigin)
        {
            if (repaired.Skip(1).All(isRepaired => isRepaired))
            {
                throw Violation(
                    $"each of the last {repaired.Count - 1} broadcasts of {origin:x} needed a repair, although no link had changed"
                );
            }
        }
    }

    private void RequireDistinctPeers(SimulatedNode node, IReadOnlyList<NodeId> view)
    {
        var addresses = new SortedSet<string>(StringComparer.Ordinal) { node.Address };
        foreach (var known in view)
        {
            if (!addresses.Add(known.Address))
                throw Violation($"{node} has {known} in a view twice, or has itself in a view");
        }
    }

    private static SimulatedNode? Find(SimulatedCluster cluster, NodeId id) =>
        cluster.Running.FirstOrDefault(node => node.Overlay?.Self == id);
}
