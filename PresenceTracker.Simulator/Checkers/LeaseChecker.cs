namespace PresenceTracker.Simulator.Checkers;

/// <summary>Checks that a node gives up a lease as soon as it lists a newer copy that has all its writes, and never without one.</summary>
internal sealed class LeaseChecker : Checker
{
    public override string Rule => "a holder yields to a newer one";

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var diff in batch.Diffs)
        {
            foreach (
                var yielded in diff.Events.Where(change =>
                    change is { Kind: PresenceEventKind.Left, Reason: LeaveReason.Replaced, Presence.Term: > 0 }
                    && IsOwn(node, change.Presence)
                )
            )
            {
                // Readers do not see the newer copy while an older one has its ref.
                var copies = node.ShardOf(diff.Topic).Core.Set.Listing.WithId(yielded.Presence.Id);
                if (
                    !diff
                        .Before.Concat(diff.After)
                        .Concat(copies.Where(copy => !copy.IsInvisible))
                        .Any(other => other.Id == yielded.Presence.Id && other.IsNewerThan(yielded.Presence))
                )
                {
                    throw Violation($"{node} gave up {yielded.Presence} of term {yielded.Presence.Term}, but lists no newer one");
                }
            }

            foreach (var own in diff.After)
            {
                if (own.Term > 0 && IsOwn(node, own))
                {
                    RequireNewest(node, own, diff.After.GetByKey(own.Key), isRelease);
                }
            }
        }
    }

    private void RequireNewest(SimulatedNode node, Presence own, KeyPresences present, bool isRelease)
    {
        var (set, leases) = (node.ShardOf(own.Topic).Core.Set, node.ShardOf(own.Topic).Core.Leases);

        // After a restart, the writes that have waited run in the same step, and may have ended the lease.
        if (isRelease && set.GetLocal(own.Id) is null)
            return;

        foreach (var other in present.Where(other => other.Node != own.Node && other.HasSameId(own) && other.IsNewerThan(own)))
        {
            // Otherwise the node is about to reclaim the lease.
            if (set.Listing.NewestOf(own.Id) == other && other.Stamps.Covers(leases.StampsOf(own.Id)))
            {
                throw Violation($"{node} lists {own} of term {own.Term}, though it lists {other} of term {other.Term}");
            }
        }
    }

    private static bool IsOwn(SimulatedNode node, Presence presence) => presence.Node.Incarnation.ProcessId == node.ProcessId;
}
