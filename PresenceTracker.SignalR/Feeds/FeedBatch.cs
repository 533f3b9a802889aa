using System.Collections.Frozen;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// The changes of a topic in one batching window, shared by its subscribers. One that subscribed during the window has seen some of them in
/// its snapshot, so the batch holds one list of changes for each version that a subscriber can be at. Thread-safe.
/// </summary>
internal sealed class FeedBatch
{
    private readonly FeedChanges[] _changes;

    /// <param name="before">The topic after the previous batch.</param>
    /// <param name="snapshots">The versions newer than <c>before</c> that new subscribers have received as their first state.</param>
    public FeedBatch(TopicView before, List<TopicDiff> diffs, List<TopicView> snapshots, FeedMetrics metrics)
    {
        (After, Metrics) = (diffs[^1].After, metrics);
        _changes = new FeedChanges[1 + snapshots.Count];
        _changes[0] = new FeedChanges(this, before.Version, diffs);
        for (var i = 0; i < snapshots.Count; i++)
            _changes[i + 1] = new FeedChanges(this, snapshots[i].Version, DiffsSince(snapshots[i], diffs));
    }

    public TopicView After { get; }

    public FeedMetrics Metrics { get; }

    public IEnumerable<PresenceEvent> Events => _changes.SelectMany(changes => changes.Events);

    /// <summary>Extra fields from <c>IPresenceEnricher</c>, by key. Set before subscribers receive the batch.</summary>
    public IReadOnlyDictionary<string, Meta> Fields { get; set; } = FrozenDictionary<string, Meta>.Empty;

    /// <param name="seen">The subscriber's snapshot, or the result of the previous batch.</param>
    /// <returns>Null if the subscriber has seen everything in this batch.</returns>
    public FeedChanges? Since(TopicView seen)
    {
        if (seen.Version >= After.Version)
            return null;

        var index = 0;
        while (_changes[index].SinceVersion != seen.Version)
            index++;
        return _changes[index];
    }

    // A tracker subscription that fell behind skips several versions in one diff, which may start before the snapshot.
    private static List<TopicDiff> DiffsSince(TopicView seen, List<TopicDiff> diffs) =>
        [
            .. from diff in diffs
            where diff.After.Version > seen.Version
            select diff.Before.Version < seen.Version ? TopicDiff.Between(seen, diff.After) : diff,
        ];
}
