using PresenceTracker.Protocol.Removals;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Reading;

/// <summary>The visible and the invisible presences of one shard. Only the shard writes; any thread can read without a lock.</summary>
internal sealed class ShardViewPair(ShardView visible)
{
    private readonly Lock _publishLock = new();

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
        using var publishing = _publishLock.EnterScope();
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

    /// <summary>Blocks while a batch is being published. Its changes appear in the lists first, and then in the key index.</summary>
    public void WaitForPublish() => _publishLock.EnterScope().Dispose();

    /// <summary>
    /// Returns a key's visible and invisible presences without copying them, as one list for each topic and visibility that has any. It
    /// does not miss a presence whose visibility changes during the call.
    /// </summary>
    /// <param name="topic">Null for all topics of the shard.</param>
    public List<KeyPresences> ListsOf(string? topic, string key)
    {
        while (true)
        {
            var countBefore = Volatile.Read(ref _mixedBatchCount);
            List<KeyPresences> found = [];
            AddLists(found, visible, topic, key);
            AddLists(found, Invisible, topic, key);
            if (_mixedBatch is { } batch)
            {
                ApplyDiffs(found, batch.Diffs, isInvisible: false, topic, key);
                ApplyDiffs(found, batch.InvisibleDiffs, isInvisible: true, topic, key);
            }

            // Retry if a batch that changes both views was completed during the reads.
            if (Volatile.Read(ref _mixedBatchCount) == countBefore)
                return found;
        }
    }

    /// <summary>Returns a copy of the presences in <see cref="ListsOf"/>.</summary>
    /// <param name="owner">Null for all owners. With an owner, the cost does not depend on the key's other presences.</param>
    public List<Presence> GetByKey(string? topic, string key, string? owner = null)
    {
        List<Presence> found = [];
        foreach (var presences in ListsOf(topic, key))
            found.AddRange(owner is null ? presences : presences.OwnedBy(owner));
        return found;
    }

    /// <summary>Returns the visible and invisible presences that match. Without a topic or a key, this scans the shard.</summary>
    public IEnumerable<Presence> Find(RemovalFilter filter)
    {
        var candidates = filter switch
        {
            { Key: { } key } => GetByKey(filter.Topic, key, filter.Owner),
            { Topic: { } topic } => visible.Topic(topic).Concat(Invisible.Topic(topic)),
            _ => visible.Topics.Concat(Invisible.Topics).SelectMany(topic => topic),
        };
        return candidates.Where(filter.Matches);
    }

    private static void AddLists(List<KeyPresences> found, ShardView view, string? topic, string key)
    {
        if (view.TopicCount == 0)
            return;

        foreach (var name in topic is null ? view.Keys.TopicsOf(key, TopicsByKey.HashOf(key)) : [topic])
            AddIfAny(found, view.Topic(name).GetByKey(key));
    }

    private static void ApplyDiffs(List<KeyPresences> found, ImmutableArray<TopicDiff> diffs, bool isInvisible, string? topic, string key)
    {
        foreach (var diff in diffs.Where(diff => topic is null || diff.Topic == topic))
        {
            found.RemoveAll(presences => presences[0].Topic == diff.Topic && presences[0].IsInvisible == isInvisible);
            AddIfAny(found, diff.After.GetByKey(key));
        }
    }

    private static void AddIfAny(List<KeyPresences> found, KeyPresences presences)
    {
        if (presences.Count > 0)
            found.Add(presences);
    }
}
