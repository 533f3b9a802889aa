namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that one node's membership changes are valid state transitions. While its removal is remembered, an incarnation can return only
/// with a higher refutation number, and never once it is superseded.
/// </summary>
internal sealed class MembershipOrder(MembershipOptions options)
{
    private readonly SortedDictionary<string, (NodeId Node, MemberState State, ulong Refutation)> _nodes = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, MonotonicTime> _removals = new(StringComparer.Ordinal);
    private readonly SortedDictionary<(string Address, ulong Process, int Shard), int> _epochs = [];
    private bool _isIdentityConfirmed;
    private bool _isStopped;

    public void Check(MembershipEffect effect, MonotonicTime now)
    {
        Require(!_isStopped, $"{effect} after the stop");
        switch (effect)
        {
            case MembershipEffect.NodeUp(var record):
                CheckUp(record, now);
                break;
            case MembershipEffect.NodeSuspected(var node):
                CheckTransition(node, MemberState.Suspect, MemberState.Up);
                break;
            case MembershipEffect.NodeTrusted(var node):
                CheckTransition(node, MemberState.Up, MemberState.Suspect);
                break;
            case MembershipEffect.NodeDown(var node):
                CheckTransition(node, MemberState.Down, MemberState.Up, MemberState.Suspect);
                break;
            case MembershipEffect.NodeReturned(var record):
                CheckTransition(record.Node, MemberState.Up, MemberState.Down);
                break;
            case MembershipEffect.NodeRemoved(var node, _):
                CheckTransition(node, MemberState.Removed, MemberState.Up, MemberState.Suspect, MemberState.Down);
                _removals[node.Address] = now;
                break;
            case MembershipEffect.NodeRenamed(var old, var record):
                Require(
                    record.Node.Supersedes(old) && record.Node.Incarnation.ProcessId == old.Incarnation.ProcessId,
                    $"{old} continues as {record.Node}"
                );
                Require(
                    _nodes.TryGetValue(old.Address, out var known) && known.Node == old && known.State != MemberState.Removed,
                    $"{old} continues after {known}"
                );
                _nodes[old.Address] = (record.Node, known.State, record.Refutation);
                break;
            case MembershipEffect.EpochRaised(var node, var epoch):
                CheckEpoch(node, epoch);
                break;
            case MembershipEffect.IdentityConfirmed:
                Require(!_isIdentityConfirmed, "announceable twice");
                _isIdentityConfirmed = true;
                break;
            case MembershipEffect.IncarnationRaised(var old, var node):
                Require(
                    _isIdentityConfirmed && node.Supersedes(old),
                    $"{old} is raised to {node}{(_isIdentityConfirmed ? "" : " before it was announceable")}"
                );
                break;
            case MembershipEffect.StopNode:
                _isStopped = true;
                break;
        }
    }

    private static void Require(bool condition, string message)
    {
        if (!condition)
            throw new CheckFailedException(nameof(MembershipOrder), "membership changes of a node occur in a valid order", message);
    }

    private void CheckUp(NodeRecord record, MonotonicTime now)
    {
        if (_nodes.TryGetValue(record.Node.Address, out var known))
        {
            // If the limit on removal records is small, a record may be evicted before it expires.
            var mayRejoin =
                now - _removals.GetValueOrDefault(record.Node.Address) >= options.RemovalRecordLifetime
                || options.RemovalRecordsMax < _nodes.Count
                || record.Node.Supersedes(known.Node)
                || (record.Node == known.Node && record.Refutation > known.Refutation);
            Require(
                known.State == MemberState.Removed && mayRejoin,
                $"{record.Node} is up at refutation {record.Refutation} after {known}"
            );
        }

        _nodes[record.Node.Address] = (record.Node, MemberState.Up, record.Refutation);
    }

    private void CheckEpoch(NodeId node, ShardEpoch epoch)
    {
        Require(_nodes.TryGetValue(node.Address, out var known) && known.Node == node, $"{epoch} of {node}, which is {known}");
        var key = (node.Address, node.Incarnation.ProcessId, epoch.Shard);
        Require(epoch.Epoch > _epochs.GetValueOrDefault(key), $"{epoch} of {node} after epoch {_epochs.GetValueOrDefault(key)}");
        _epochs[key] = epoch.Epoch;
    }

    private void CheckTransition(NodeId node, MemberState to, params MemberState[] from)
    {
        Require(
            _nodes.TryGetValue(node.Address, out var known) && known.Node == node && from.Contains(known.State),
            $"{node} becomes {to} after {known}"
        );
        _nodes[node.Address] = known with { State = to };
    }
}
