namespace PresenceTracker.Simulator.Checkers;

/// <summary>Checks that each presence is listed with the visibility that its owner requested last.</summary>
internal sealed class InvisibilityChecker : Checker
{
    public override string Rule => "ordinary readers never see an invisible presence";

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        RequireVisibility(node, batch.Diffs, isInvisible: false);
        RequireVisibility(node, batch.InvisibleDiffs, isInvisible: true);
        if (!batch.InvisibleDiffs.IsEmpty)
            node.Cluster.Coverage.Add("invisible presences changed");
    }

    private void RequireVisibility(SimulatedNode node, ImmutableArray<TopicDiff> diffs, bool isInvisible)
    {
        foreach (var change in diffs.SelectMany(diff => diff.Events))
        {
            if (node.Cluster.Truth.Find(change.Presence.Ref) is { } entry && entry.IsInvisible != isInvisible)
                throw Violation(
                    $"{node} lists {change.Presence} as {(isInvisible ? "invisible" : "visible")}, against its owner's request"
                );
        }
    }
}
