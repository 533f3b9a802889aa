namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Records which nodes each shard considers visible, from the membership changes that it has received in its current epoch.
/// </summary>
internal sealed class NodeVisibility
{
    private readonly SortedDictionary<(ulong Process, int Shard), SortedDictionary<NodeId, Entry>> _byShard = [];

    public void EpochBegan(SimulatedNode node, int shard) => _byShard[(node.ProcessId, shard)] = [];

    public void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect)
    {
        var now = node.Cluster.Events.Now;
        switch (effect)
        {
            case MembershipEffect.NodeUp(var record):
                Set(node, shard, record.Node, isVisible: true, now);
                break;
            case MembershipEffect.NodeReturned(var record):
                Set(node, shard, record.Node, isVisible: true, now);
                break;
            case MembershipEffect.NodeRenamed(_, var record):
                Set(node, shard, record.Node, isVisible: true, now);
                break;
            case MembershipEffect.NodeSuspected(var other):
                Suspect(node, shard, other, isSuspect: true);
                break;
            case MembershipEffect.NodeTrusted(var other):
                Suspect(node, shard, other, isSuspect: false);
                break;
            case MembershipEffect.NodeDown(var other):
                Hide(node, shard, other, now);
                break;
            case MembershipEffect.NodeWithdrew(var other):
                Hide(node, shard, other, now);
                break;
            case MembershipEffect.NodeRemoved(var other, _):
                Hide(node, shard, other, now);
                break;
        }
    }

    /// <summary>Whether the shard may show the presences of the other node.</summary>
    public bool IsVisible(SimulatedNode node, int shard, NodeId other) => Find(node, shard, other) is { IsVisible: true };

    public bool IsSuspect(SimulatedNode node, int shard, NodeId other) => Find(node, shard, other) is { IsSuspect: true };

    /// <summary>Whether the other node is unknown to the shard, is hidden, or was hidden within the given time.</summary>
    public bool WasHiddenWithin(SimulatedNode node, int shard, NodeId other, TimeSpan span) =>
        Find(node, shard, other) is not { } entry
        || !entry.IsVisible
        || (entry.HiddenAt is not null && node.Cluster.Events.Now - entry.Since <= span);

    private Entry? Find(SimulatedNode node, int shard, NodeId other) =>
        _byShard.TryGetValue((node.ProcessId, shard), out var nodes) ? nodes.GetValueOrDefault(other) : null;

    private void Set(SimulatedNode node, int shard, NodeId other, bool isVisible, MonotonicTime now)
    {
        var nodes = _byShard[(node.ProcessId, shard)];

        // A process can raise its incarnation counter. The change also applies to presences from its earlier counters.
        foreach (var earlier in nodes.Keys.Where(known => IsSameProcess(known, other)).Append(other).Distinct().ToList())
        {
            var hiddenAt = isVisible ? nodes.GetValueOrDefault(earlier)?.HiddenAt : now;
            nodes[earlier] = new Entry(isVisible, now, hiddenAt);
        }
    }

    private void Suspect(SimulatedNode node, int shard, NodeId other, bool isSuspect)
    {
        var nodes = _byShard[(node.ProcessId, shard)];
        foreach (var known in nodes.Keys.Where(known => IsSameProcess(known, other)).ToList())
            nodes[known] = nodes[known] with { IsSuspect = isSuspect };
    }

    private void Hide(SimulatedNode node, int shard, NodeId other, MonotonicTime now) => Set(node, shard, other, isVisible: false, now);

    private static bool IsSameProcess(NodeId left, NodeId right) =>
        left.Address == right.Address && left.Incarnation.ProcessId == right.Incarnation.ProcessId;

    /// <param name="Since">When the visibility was last set.</param>
    /// <param name="HiddenAt">When the node was last hidden, or null if it never was.</param>
    private sealed record Entry(bool IsVisible, MonotonicTime Since, MonotonicTime? HiddenAt, bool IsSuspect = false);
}
