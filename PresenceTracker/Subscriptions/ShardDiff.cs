namespace PresenceTracker.Subscriptions;

/// <summary>What changed in the topics of one shard.</summary>
/// <param name="At">When the changes became visible on this node, which can be long before the diff is read.</param>
internal sealed record ShardDiff(IReadOnlyList<TopicDiff> Topics, DateTimeOffset At);

/// <summary>All topics of a shard, by name.</summary>
/// <param name="At">When the snapshot was taken.</param>
internal sealed record ShardState(ImmutableDictionary<string, TopicView> Topics, DateTimeOffset At);
