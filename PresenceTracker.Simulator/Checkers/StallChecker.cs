namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a stall, in which a node sends but does not receive, takes no running node down, shows or reports none of its users offline,
/// and loses no message.
/// </summary>
internal sealed class StallChecker : Checker
{
    private SimulatedNode? _failed;

    public override string Rule => "a slow node is not a dead one";

    /// <summary>The node was killed, or has been stalled for so long that it counts as partitioned from the others.</summary>
    public void Failed(SimulatedNode node) => _failed = node;

    public override void MembershipDecided(SimulatedNode node, MembershipEffect effect)
    {
        if (effect is MembershipEffect.NodeDown(var other) && AreRunning(node, other))
            throw Violation($"{node} marks {other} down");
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var diff in batch.Diffs)
        {
            foreach (var (presence, reason) in diff.Leaves)
            {
                if (!diff.After.Contains(presence.Key) && AreRunning(node, presence.Node))
                    throw Violation($"{node} shows {presence} offline ({reason})");
            }
        }
    }

    public override void Reported(SimulatedNode node, KeyEvent report)
    {
        if (report is { ChangesKey: true, IsLeave: true } && AreRunning(node, report.Presence.Node))
            throw Violation($"{node} reports {report.Presence} as gone");
    }

    public override void Delivered(SimulatedNode node, NodeId from, int number, int before)
    {
        if (number != before + 1 && AreRunning(node, from))
            throw Violation($"{node} receives message {number} of {from} after message {before}");
    }

    private bool AreRunning(SimulatedNode node, NodeId other) => node != _failed && other.Incarnation.ProcessId != _failed?.ProcessId;
}
