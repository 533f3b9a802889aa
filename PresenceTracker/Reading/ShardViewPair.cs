using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Reading;

/// <summary>The visible and the invisible presences of one shard. Only the shard writes; any thread can read without a lock.</summary>
internal sealed class ShardViewPair(ShardView visible)
{
    // Set while a batch that changes both views is being published. A presence that changes its visibility is briefly in neither view.
    private volatile ChangeBatch? _mixedBatch;
    private int _mixedBatchCount;

    /// <summary>The invisible presences. Their leaves do not change last-seen times.</summary>
    public ShardView Invisible { get; } = new(lastSeen: null);

    /// <inheritdoc cref="ShardView.Published"/>
    public PublishedState Published => visible.Published with { InvisibleTopics = Invisible.Topics };

    /// <returns>The result of <see cref="ShardView.Publish(ChangeBatch)"/> for the visible presences.</returns>
    public IReadOnlyList<(string Key, bool IsPresent)> Publish(ChangeBatch batch)
    {
        if (batch.InvisibleDiffs.IsEmpty)
            return visible.Publish(batch);

        _mixedBatch = batch.Diffs.IsEmpty ? null : batch;
        Invisible.Publish(new ChangeBatch(batch.Version, batch.InvisibleDiffs));
        var keys = visible.Publish(batch);
        if (_mixedBatch is not null)
            Interlocked.Increment(ref _mixedBatchCount);
        _mixedBatch = null;
        return keys;
    }

    /// <summary>Returns a key's visible and invisible presences. It does not miss one whose visibility changes during the call.</summary>
    /// <param name="topic">Null for all topics of the shard.</param>
    public List<Presence> GetByKey(string? topic, string key)
    {
        while (true)
        {
            var countBefore = Volatile.Read(ref _mixedBatchCount);
            List<Presence> found = [];
            AddPresences(found, visible, topic, key);
            AddPresences(found, Invisible, topic, key);
            if (_mixedBatch is { } batch)
                ApplyBatch(found, batch, topic, key);
            // Retry if a batch that changes both views was completed during the reads.
            if (Volatile.Read(ref _mixedBatchCount) == countBefore)
                return found;
        }
    }

    private static void AddPresences(List<Presence> found, ShardView view, string? topic, string key)
    {
        if (view.TopicCount == 0)
            return;

        foreach (var name in topic is null ? view.Keys.TopicsOf(key, TopicsByKey.HashOf(key)) : [topic])
            found.AddRange(view.Topic(name).GetByKey(key));
    }

    private static void ApplyBatch(List<Presence> found, ChangeBatch batch, string? topic, string key)
    {
        foreach (var diff in batch.AllDiffs.Where(diff => topic is null || diff.Topic == topic))
        {
            found.RemoveAll(presence => diff.Before.GetByKey(key).Contains(presence) || diff.After.GetByKey(key).Contains(presence));
            found.AddRange(diff.After.GetByKey(key));
        }
    }
}
