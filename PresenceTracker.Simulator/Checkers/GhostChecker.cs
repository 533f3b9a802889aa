namespace PresenceTracker.Simulator.Checkers;

/// <summary>Checks that every listed presence was really tracked, with the same content, and belongs to a node that is not down.</summary>
internal sealed class GhostChecker : Checker
{
    private readonly NodeVisibility _visibility = new();

    public override string Rule => "no ghost is shown";

    public override void EpochBegan(SimulatedNode node, ReplicaId replica) => _visibility.EpochBegan(node, replica.Shard);

    public override void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect) =>
        _visibility.ShardNotified(node, shard, effect);

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var change in batch.AllDiffs.SelectMany(diff => diff.Events))
        {
            if (change.Kind == PresenceEventKind.Left)
            {
                continue;
            }

            var presence = change.Presence;
            if (node.Cluster.Truth.Find(presence) is not { } entry)
            {
                throw Violation($"{node} shows {presence}, which was never tracked");
            }

            if (
                entry.Presence.Id != presence.Id
                || entry.Presence.LeaveGrace != presence.LeaveGrace
                || entry.Presence.Term != presence.Term
                || entry.Presence.LoginStamp != presence.LoginStamp
                || entry.Presence.Attempt != presence.Attempt
                || !entry.Presence.Meta.Utf8.Span.SequenceEqual(presence.Meta.Utf8.Span)
                || entry.Node.ProcessId != presence.Node.Incarnation.ProcessId
            )
            {
                throw Violation($"{node} shows {presence} {presence.Meta}, which was tracked as {entry.Presence} {entry.Presence.Meta}");
            }

            // The first batch after a shard restart may include presences that are in their leave grace, or are about to be hidden.
            if (
                change.Kind == PresenceEventKind.Joined
                && !isRelease
                && entry.Node != node
                && !_visibility.IsVisible(node, shard, presence.Node)
            )
            {
                throw Violation($"{presence} joined on {node}, where its node is not marked up");
            }
        }
    }
}
