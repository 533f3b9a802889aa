namespace PresenceTracker.Protocol.Membership;

/// <summary>The nodes as the membership core last reported them. Only one thread may write, and any thread may read.</summary>
internal sealed class NodeDirectory(NodeId self)
{
    private const int RecentFailuresMax = 100;

    private volatile ImmutableSortedDictionary<NodeId, Entry> _nodes = ImmutableSortedDictionary<NodeId, Entry>.Empty;
    private volatile (long Number, NodeId Node)[] _failures = [];
    private volatile NodeId _self = self;

    public NodeId Self => _self;

    /// <summary>Every other node that is known and not removed, with its latest record.</summary>
    public IEnumerable<(NodeRecord Record, MemberState State)> Nodes => _nodes.Values.Select(entry => (entry.Record, entry.State));

    /// <summary>The <see cref="Nodes"/> that have not withdrawn. Only they can take over clients or duties.</summary>
    public IEnumerable<(NodeRecord Record, MemberState State)> Staying => Nodes.Where(node => !node.Record.HasWithdrawn);

    /// <summary>
    /// The effects that introduce the known nodes to a shard that starts or restarts: one for each node that is up or suspect.
    /// </summary>
    public IEnumerable<MembershipEffect.NodeUp> LiveNodeEffects =>
        Nodes.Where(node => node.State != MemberState.Down).Select(node => new MembershipEffect.NodeUp(node.Record));

    /// <summary>
    /// The most recent nodes that were removed after a failure, numbered from 1. Polling <see cref="Nodes"/> would miss a node that joins
    /// and fails between two polls.
    /// </summary>
    internal IReadOnlyList<(long Number, NodeId Node)> RecentFailures => _failures;

    public bool Knows(NodeId node) => _nodes.ContainsKey(node);

    internal bool IsUp(NodeId node) => _nodes.TryGetValue(node, out var entry) && entry.State == MemberState.Up;

    internal bool HasWithdrawn(NodeId node) => _nodes.TryGetValue(node, out var entry) && entry.Record.HasWithdrawn;

    public bool Knows(string address) => Nodes.Any(node => node.Record.Node.Address == address);

    /// <summary>Whether the node's process is this one, or is up or suspect under any incarnation.</summary>
    public bool IsLive(NodeId node) =>
        LiveNodeEffects.Select(up => up.Node.Node).Append(Self).Any(live => live.Incarnation.ProcessId == node.Incarnation.ProcessId);

    public void Apply(MembershipEffect effect)
    {
        switch (effect)
        {
            case MembershipEffect.NodeLive(var record):
                Put(record, MemberState.Up);
                break;
            case MembershipEffect.NodeSuspected(var node):
                Change(node, MemberState.Suspect);
                break;
            case MembershipEffect.NodeTrusted(var node):
                Change(node, MemberState.Up);
                break;
            case MembershipEffect.NodeDown(var node):
                Change(node, MemberState.Down);
                break;
            case MembershipEffect.NodeRemoved(var node, var reason):
                _nodes = _nodes.Remove(node);
                if (reason == LeaveReason.NodeDown)
                    _failures = [.. _failures.TakeLast(RecentFailuresMax - 1), (_failures.LastOrDefault().Number + 1, node)];
                break;
            case MembershipEffect.NodeRenamed(var old, var record):
                _nodes = _nodes.Remove(old).SetItem(record.Node, new Entry(record, MemberState.Up));
                break;
            case MembershipEffect.EpochRaised(var node, var epoch) when _nodes.TryGetValue(node, out var entry):
                Put(entry.Record.With(epoch) ?? entry.Record, entry.State);
                break;
            case MembershipEffect.NodeWithdrew(var node) when _nodes.TryGetValue(node, out var entry):
                Put(entry.Record with { HasWithdrawn = true }, entry.State);
                break;
            case MembershipEffect.IdentityConfirmed(var node):
                _self = node;
                break;
            case MembershipEffect.IncarnationRaised(_, var node):
                _self = node;
                break;
        }
    }

    private void Put(NodeRecord record, MemberState state) => _nodes = _nodes.SetItem(record.Node, new Entry(record, state));

    private void Change(NodeId node, MemberState state)
    {
        if (_nodes.TryGetValue(node, out var entry))
        {
            Put(entry.Record, state);
        }
    }

    private sealed record Entry(NodeRecord Record, MemberState State);
}
