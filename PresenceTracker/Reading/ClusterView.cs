namespace PresenceTracker.Reading;

/// <summary>The published state of all shards, for queries that do not name a topic. Thread-safe.</summary>
internal sealed class ClusterView(ImmutableArray<ShardView> shards)
{
    /// <summary>Returns the first topics with the prefix that sort after <c>after</c> (null for the start), in ordinal order.</summary>
    public IReadOnlyList<TopicView> Topics(string prefix, string? after, int limit)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        return
        [
            .. shards
                .SelectMany(shard => shard.Topics)
                .Where(topic => topic.Topic.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(topic.Topic, after) > 0)
                .OrderBy(topic => topic.Topic, StringComparer.Ordinal)
                .Take(limit),
        ];
    }

    /// <summary>Returns the topics in which the key is present, in ordinal order.</summary>
    public IReadOnlyList<string> TopicsOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        // Most keys are in only one shard. Its list is then returned without a copy.
        IReadOnlyList<string> topics = [];
        List<string>? merged = null;
        var hash = TopicsByKey.HashOf(key);
        foreach (var shard in shards)
        {
            var shardTopics = shard.Keys.TopicsOf(key, hash);
            if (topics.Count == 0)
                topics = shardTopics;
            else if (shardTopics.Count > 0)
                (merged ??= [.. topics]).AddRange(shardTopics);
        }

        merged?.Sort(StringComparer.Ordinal);
        return merged ?? topics;
    }

    /// <summary>Whether the key is in any topic.</summary>
    public bool IsPresent(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var hash = TopicsByKey.HashOf(key);
        foreach (var shard in shards)
        {
            if (shard.Keys.Contains(key, hash))
                return true;
        }

        return false;
    }
}
