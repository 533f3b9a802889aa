namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that each diff starts where the previous one ended, and that applying the diffs always produces the current list.
/// </summary>
internal sealed class DiffChecker : Checker
{
    public override string Rule => "applying the diffs produces the list";

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        if (batch.Version < before.State.Version)
        {
            throw Violation($"{node} published version {batch.Version} of shard {shard} after {before.State.Version}");
        }

        foreach (var diff in batch.Diffs)
        {
            var present = before.Topic(diff.Topic);
            if (!ReferenceEquals(diff.Before, present) && !diff.Before.SequenceEqual(present))
            {
                throw Violation($"on {node} a diff of {diff.Topic} begins at {Text(diff.Before)}, but the list is {Text(present)}");
            }

            if (diff.After.Count() != diff.After.MetaCount || diff.After.Keys.Count() != diff.After.KeyCount)
            {
                throw Violation(
                    $"{node} counts {diff.After.KeyCount} keys and {diff.After.MetaCount} metas in {diff.Topic}: {Text(diff.After)}"
                );
            }
        }
    }

    public override void SubscriberNotified(SimulatedNode node, Subscriber subscriber, TopicDiff diff)
    {
        var matchesList = diff.After.MetaCount == subscriber.Count;
        foreach (var presence in diff.After)
        {
            matchesList &= subscriber.Contains(presence);
        }

        if (!matchesList)
            throw Violation(
                $"a subscriber on {node} has {string.Join(", ", subscriber.Presences)}, but the list of {diff.Topic} is {Text(diff.After)}"
            );
    }

    private static string Text(TopicView view) => string.Join(", ", view);
}
