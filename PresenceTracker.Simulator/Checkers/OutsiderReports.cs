namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Recognizes the only wrong report that no running node can know of: its sender has ended, and was never a member of the running cluster
/// since that cluster's last reset. docs/internals/reporting.md explains why.
/// </summary>
internal sealed class OutsiderReports : Checker
{
    private readonly SortedDictionary<ulong, SimulatedNode> _nodes = [];

    // In Unix milliseconds; null while the node still has that member.
    private readonly SortedDictionary<(ulong Node, ulong Member), long?> _removedAt = [];

    public override string Rule => "only a node outside the cluster may leave the receiver wrong";

    public override void Started(SimulatedNode node) => _nodes[node.ProcessId] = node;

    public override void MembershipDecided(SimulatedNode node, MembershipEffect effect)
    {
        var (member, removedAt) = effect switch
        {
            MembershipEffect.NodeUp(var record) => (record.Node, null),
            MembershipEffect.NodeReturned(var record) => (record.Node, null),
            MembershipEffect.NodeRemoved(var removed, _) => (removed, node.Cluster.UnixMilliseconds),
            _ => ((NodeId?)null, (long?)null),
        };
        if (member is not null)
            _removedAt[(node.ProcessId, member.Incarnation.ProcessId)] = removedAt;
    }

    public override void Ended(SimulatedNode node)
    {
        foreach (var pair in _removedAt.Keys.Where(pair => pair.Node == node.ProcessId).ToList())
            _removedAt[pair] ??= node.Cluster.UnixMilliseconds;
    }

    public bool Contains(LastReport report)
    {
        // A reset does not cover its own millisecond.
        var (members, resetAt) = ClusterSinceLastReset(report.From.Cluster);
        return !members.Contains(report.From.ProcessId) && resetAt - 1 <= report.StoredAt;
    }

    /// <summary>
    /// Goes back in time from the running nodes to their members, and to those nodes' members, until one has sent a reset.
    /// </summary>
    /// <returns>The processes, and when the reset was sent; null if none was.</returns>
    private (SortedSet<ulong> Processes, long? ResetAt) ClusterSinceLastReset(SimulatedCluster cluster)
    {
        var processes = new SortedSet<ulong>(cluster.Running.Select(node => node.ProcessId));
        while (true)
        {
            var resetAt = processes.Max(process => _nodes[process].Reporter!.ResetAt);
            var members = _removedAt
                .Where(entry => processes.Contains(entry.Key.Node) && !processes.Contains(entry.Key.Member) && !(entry.Value < resetAt))
                .ToList();
            if (members.Count == 0)
                return (processes, resetAt);

            processes.Add(members.MaxBy(entry => entry.Value ?? long.MaxValue).Key.Member);
        }
    }
}
