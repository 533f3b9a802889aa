namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks what the remaining nodes show and report of a departed node's users. One who returns in time is never offline. If no more than a
/// trickle returns, the others are gone after the leave grace. A kick ends a held presence everywhere.
/// </summary>
internal sealed class DepartureChecker(IReadOnlyList<DepartedUser> crowd, Comeback comeback) : Checker
{
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(200);

    private readonly SortedSet<string> _inTime = new(crowd.Where(user => user.IsInTime).Select(user => user.Key), StringComparer.Ordinal);
    private readonly SortedDictionary<ulong, MonotonicTime> _hiddenAt = [];
    private SimulatedNode? _departed;
    private (string Owner, MonotonicTime At)? _kick;

    public override string Rule => "users who return stay listed, and the others do not";

    /// <summary>Whether a node has the departed node as down, withdrawn or removed.</summary>
    public bool IsHiddenOn(SimulatedNode node) => _hiddenAt.ContainsKey(node.ProcessId);

    public void Departed(SimulatedNode node) => _departed = node;

    public void Kicked(string owner, MonotonicTime at) => _kick = (owner, at);

    public override void MembershipDecided(SimulatedNode node, MembershipEffect effect)
    {
        switch (effect)
        {
            case MembershipEffect.NodeDown(var other) when IsDeparted(other):
                _hiddenAt.TryAdd(node.ProcessId, node.Cluster.Events.Now);
                break;
            case MembershipEffect.NodeWithdrew(var other) when IsDeparted(other):
                _hiddenAt.TryAdd(node.ProcessId, node.Cluster.Events.Now);
                break;
            case MembershipEffect.NodeRemoved(var other, _) when IsDeparted(other):
                _hiddenAt.TryAdd(node.ProcessId, node.Cluster.Events.Now);
                break;
            case MembershipEffect.NodeReturned(var record) when IsDeparted(record.Node):
                _hiddenAt.Remove(node.ProcessId);
                break;
        }
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var diff in batch.Diffs.Where(_ => node != _departed))
        {
            foreach (var (presence, reason) in diff.Leaves)
            {
                if (_inTime.Contains(presence.Key) && !diff.After.Contains(presence.Key))
                    throw Violation($"{node} shows {presence} offline ({reason})");
            }
        }
    }

    public override void Reported(SimulatedNode node, KeyEvent report)
    {
        if (report is { ChangesKey: true, IsLeave: true } && _inTime.Contains(report.Presence.Key))
            throw Violation($"{node} reports {report.Presence} as gone");
    }

    public override void TimePassed(SimulatedCluster cluster)
    {
        var now = cluster.Events.Now;
        foreach (var node in cluster.Running.Where(IsHiddenOn))
        {
            var hiddenFor = now - _hiddenAt[node.ProcessId];
            var listed = node.Shards.SelectMany(shard => shard.View.Topics).SelectMany(topic => topic);
            foreach (var presence in listed.Where(presence => IsDeparted(presence.Node)))
            {
                if (comeback is Comeback.Never or Comeback.Trickle && hiddenFor > presence.LeaveGrace + Tolerance)
                    throw Violation($"{node} still lists {presence} after {hiddenFor}, although hardly any user has returned");
                if (_kick is var (owner, at) && presence.IsOwnedBy(owner) && now - at > Tolerance)
                    throw Violation($"{node} still lists {presence}, which was kicked at {at}");
            }
        }
    }

    private bool IsDeparted(NodeId node) => node.Incarnation.ProcessId == _departed?.ProcessId;
}
