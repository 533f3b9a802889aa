namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a presence leaves a list only for a valid reason: its owner ended it or is gone, another node took it over, its node was
/// marked down, or its user has arrived on another node while its own is suspect, or before the catch-up after its return. An update
/// must not appear as a leave. A restarted shard may temporarily drop presences of other nodes; the final convergence check verifies that
/// they return.
/// </summary>
internal sealed class LostChecker : Checker
{
    // A returning node's presences are shown only after catching up. Their leave grace may expire in the meantime.
    private static readonly TimeSpan ShowWithin = TimeSpan.FromSeconds(2.5);
    private static readonly TimeSpan ShowSlowlyWithin = TimeSpan.FromSeconds(40);

    private readonly NodeVisibility _visibility = new();

    // How far the other process had written when the shard learned of its return.
    private readonly SortedDictionary<(ulong Process, int Shard, ulong Other), (ReplicaId Replica, ulong Context)> _atReturn = [];

    // A process that was removed after a failure returns with NodeUp, instead of NodeReturned.
    private readonly SortedSet<(ulong Process, int Shard, ulong Other)> _removed = [];

    public override string Rule => "no presence is lost";

    public override void EpochBegan(SimulatedNode node, ReplicaId replica) => _visibility.EpochBegan(node, replica.Shard);

    public override void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect)
    {
        _visibility.ShardNotified(node, shard, effect);
        if (effect is MembershipEffect.NodeRemoved(var removed, LeaveReason.NodeDown))
            _removed.Add((node.ProcessId, shard, removed.Incarnation.ProcessId));
        if (effect is not MembershipEffect.NodeLive({ Node.Incarnation.ProcessId: var process }))
            return;
        if (!_removed.Remove((node.ProcessId, shard, process)) && effect is not MembershipEffect.NodeReturned)
            return;

        if (node.Cluster.Running.FirstOrDefault(other => other.ProcessId == process)?.Shards.ElementAtOrDefault(shard)?.Core is { } core)
            _atReturn[(node.ProcessId, shard, process)] = (core.Self, core.Set.Context);
    }

    public override void Yielded(SimulatedNode node, PresenceId id)
    {
        if (!node.Cluster.Truth.MayEnd(node, id))
            throw Violation($"{node} removed {id}, although its owner is alive and no other node has taken it over");
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var change in batch.AllDiffs.SelectMany(diff => diff.Events))
        {
            if (isRelease && !IsOwn(node, change))
            {
                continue;
            }

            if (change.Kind == PresenceEventKind.Left && !IsTakenOver(change.Presence, batch) && !HasArrived(node, shard, change, batch))
            {
                var isUpdated = StaysListed(node, change, before, batch);
                RequireValidReason(node, shard, change.Presence, isUpdated, $"left {node} ({change.Reason})");
            }
            else if (change.Kind == PresenceEventKind.Updated)
            {
                RequireValidReason(node, shard, change.Previous!, isUpdated: true, $"became {change.Presence} on {node}");
            }
        }
    }

    // An adopter's copy can bring a lease's update before its holder does. The outdated version then leaves, instead of being updated.
    private static bool StaysListed(SimulatedNode node, PresenceEvent left, PublishedView before, ChangeBatch batch)
    {
        if (left.Reason != LeaveReason.Replaced || left.Presence.Term == 0)
            return false;

        if (node.Cluster.Truth.Find(left.Presence)?.Latest.Presence is not { } latest)
            return false;

        var after = batch.AllDiffs.Where(diff => diff.Topic == latest.Topic).SelectMany(diff => diff.After.GetByKey(latest.Key));
        return before.GetAllById(latest.Id).Any(latest.HasSameRef) && after.Any(latest.HasSameRef);
    }

    private static bool IsTakenOver(Presence left, ChangeBatch batch) =>
        left.Attempt.Client != 0
        && batch.AllDiffs.Any(diff =>
            diff.Topic == left.Topic
            && diff.Events.Any(change =>
                change.Kind == PresenceEventKind.Joined && AttemptChecker.IsLater(change.Presence.Attempt, left.Attempt)
            )
        );

    private bool HasArrived(SimulatedNode node, int shard, PresenceEvent left, ChangeBatch batch) =>
        left is { Reason: LeaveReason.Replaced, Presence: { Term: 0, LeaveGrace.Ticks: > 0 } presence }
        && (_visibility.IsSuspect(node, shard, presence.Node) || IsCatchingUp(node, shard, presence.Node))
        && batch.AllDiffs.Any(diff =>
            diff.Topic == presence.Topic
            && diff.After.GetByKey(presence.Key).Concat(diff.Joins).Any(other => other.Key == presence.Key && other.Node != presence.Node)
        );

    // Until then, the presences of a returned node are still held from when it was down, possibly far beyond their leave grace.
    private bool IsCatchingUp(SimulatedNode node, int shard, NodeId other) =>
        _atReturn.TryGetValue((node.ProcessId, shard, other.Incarnation.ProcessId), out var target)
        && node.Shards[shard].Core.Set.PositionOf(target.Replica)?.Context < target.Context;

    private static bool IsOwn(SimulatedNode node, PresenceEvent change) =>
        node.Cluster.Truth.Find(change.Previous ?? change.Presence)?.Node == node;

    private void RequireValidReason(SimulatedNode node, int shard, Presence presence, bool isUpdated, string what)
    {
        if (node.Cluster.Truth.Find(presence) is not { } entry || (isUpdated ? entry : entry.Latest).HasEnded)
        {
            return;
        }

        var isSlow = node.Options.Faults.Contains(FaultKind.SlowNode) || node.Options.Faults.Contains(FaultKind.Pause);
        var within = isSlow ? ShowSlowlyWithin : ShowWithin;

        // A lease is no orphan any more once its holder's replica is shown again.
        var isShown = node.Shards[shard].Core.Set.Replicas.Get(presence.Replica) is { Visibility.IsAllShown: true };
        var hold = isShown ? presence.LeaveGrace : HoldChecker.HoldOfLost(presence);
        if (entry.Node == node || !_visibility.WasHiddenWithin(node, shard, presence.Node, within + hold))
        {
            throw Violation($"{presence} {what}, but its owner has not ended it, and its node was not reported as down");
        }
    }
}
