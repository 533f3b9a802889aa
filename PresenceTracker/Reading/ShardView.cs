using System.Collections.Concurrent;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Reading;

/// <summary>
/// The state of one shard as readers see it. Only the shard writes it; any thread can read it without a lock. It survives a crash of
/// the shard, so readers see no gap.
/// </summary>
/// <remarks>A replica is this shard on one node, until it restarts. See "Terms" in docs/internals/protocol.md.</remarks>
/// <param name="lastSeen">Records the leaves; null if last-seen times are not needed.</param>
internal sealed class ShardView(LastSeenTimes? lastSeen = null)
{
    // Rough sizes, without the text of keys and metas.
    private const int PresenceBytes = 300;
    private const int TopicBytes = 500;

    private readonly ConcurrentDictionary<string, TopicView> _topics = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<ReplicaId, ulong> _contexts = new();
    private readonly ConcurrentDictionary<string, int> _presencesOfNode = new(StringComparer.Ordinal);
    private (string? Address, int Change) _pendingCount;
    private long _presenceCount;
    private long _presenceBytes;
    private int _topicCount;
    private int _applicationTopicCount;
    private long _version;

    public ulong Version => (ulong)Volatile.Read(ref _version);

    /// <summary>Excludes the <see cref="ReservedTopics"/>, as do <see cref="Changes"/> and <see cref="PresencesOf"/>.</summary>
    public long PresenceCount => Volatile.Read(ref _presenceCount);

    public long EstimatedBytes => Volatile.Read(ref _presenceBytes) + ((long)ApplicationTopicCount * TopicBytes);

    // Counted separately, because ConcurrentDictionary.Count takes all of the dictionary's locks.
    public int TopicCount => Volatile.Read(ref _topicCount);

    /// <summary>The number of topics without the <see cref="ReservedTopics"/>.</summary>
    public int ApplicationTopicCount => Volatile.Read(ref _applicationTopicCount);

    /// <summary>The numbers of joins, updates and leaves since the node started.</summary>
    public ChangeCounts Changes { get; } = new();

    public TopicsByKey Keys { get; } = new();

    /// <summary>For each replica, how many of its operations this view reflects (its causal context).</summary>
    public IReadOnlyDictionary<ReplicaId, ulong> Contexts => _contexts;

    /// <summary>The state from which the shard recovers after a crash. Read it only while nothing is being published.</summary>
    public PublishedState Published => new(Version, Topics, _contexts);

    /// <summary>All non-empty topics. Each view is consistent, but the sequence is not a snapshot of the whole shard.</summary>
    public IEnumerable<TopicView> Topics => _topics.Select(entry => entry.Value);

    public TopicView Topic(string topic) => _topics.TryGetValue(topic, out var view) ? view : TopicView.Empty(topic, Version);

    /// <summary>Returns whether the key is present, with a version. The result reflects all batches up to that version.</summary>
    public (bool IsPresent, ulong Version) PresenceOf(string key)
    {
        // Publishing a batch raises the version last. If the version is unchanged, the read can only have overlapped the next batch.
        // That is harmless, because the caller gets the same value again when it applies that batch.
        var hash = TopicsByKey.HashOf(key);
        while (true)
        {
            var version = Version;
            var isPresent = Keys.Contains(key, hash);
            if (Version == version)
            {
                return (isPresent, version);
            }
        }
    }

    /// <returns>The keys that joined their first topic or left their last in this shard, each with whether it is now present.</returns>
    public IReadOnlyList<(string Key, bool IsPresent)> Publish(ChangeBatch batch)
    {
        foreach (var diff in batch.Diffs)
        {
            Publish(diff);
        }

        var keys = PublishKeys(batch);
        FlushPendingCount();
        Volatile.Write(ref _version, (long)batch.Version);
        return keys;
    }

    /// <summary>How many presences of the node at that address are listed.</summary>
    public int PresencesOf(string address) => _presencesOfNode.GetValueOrDefault(address);

    public void PublishProgress(ReplicaId replica, ulong context) => _contexts[replica] = context;

    public void ForgetProgress(ReplicaId replica) => _contexts.TryRemove(replica, out _);

    private void Publish(TopicDiff diff)
    {
        if (diff.After.MetaCount == 0)
        {
            _topics.TryRemove(diff.Topic, out _);
        }
        else
        {
            _topics[diff.Topic] = diff.After;
        }

        var addedTopics = (diff.After.MetaCount > 0 ? 1 : 0) - (diff.Before.MetaCount > 0 ? 1 : 0);
        Volatile.Write(ref _topicCount, _topicCount + addedTopics);
        if (diff.Topic is ReservedTopics.Bans or ReservedTopics.Handlers)
            return;

        Volatile.Write(ref _applicationTopicCount, _applicationTopicCount + addedTopics);
        Volatile.Write(ref _presenceCount, _presenceCount + diff.After.MetaCount - diff.Before.MetaCount);
        foreach (var change in diff.Events)
        {
            Changes.Count(change);

            // Count by address, because a node that takes a new id replaces its presences without an event.
            Count(change.Presence, change.Kind == PresenceEventKind.Left ? -1 : 1);
            if (change.Previous is { } previous)
            {
                Count(previous, -1);
            }
        }

        foreach (var (from, to) in diff.Moves)
        {
            Count(from, -1);
            Count(to, 1);
        }
    }

    /// <summary>Updates the key index. Additions come first, so a key that moves to another topic never appears offline.</summary>
    private List<(string Key, bool IsPresent)> PublishKeys(ChangeBatch batch)
    {
        List<(string Key, bool IsPresent)> changed = [];
        List<Presence> gone = [];
        foreach (var diff in batch.Diffs)
        {
            foreach (var change in diff.Events)
            {
                var isLeave = change.Kind == PresenceEventKind.Left;

                // After a diff with a single join or update, the presence is known to be listed without a lookup.
                var listed = diff.Events.Length == 1 && !isLeave ? change.Presence : FirstOf(change.Presence.Key, diff.After);
                if (listed is null && isLeave)
                    gone.Add(change.Presence);
                else if (listed is not null && Keys.Put(listed))
                    changed.Add((listed.Key, true));
            }

            // These replaced equal presences without an event, as after a shard restart.
            foreach (var presence in diff.Exchanged)
            {
                if (FirstOf(presence.Key, diff.After) is { } listed && Keys.Put(listed))
                    changed.Add((listed.Key, true));
            }
        }

        // Record the times before removing the keys, so that no reader finds a key offline without a last-seen time.
        lastSeen?.Record(batch);
        foreach (var presence in gone)
        {
            if (Keys.Remove(presence))
                changed.Add((presence.Key, false));
        }

        return changed;
    }

    private static Presence? FirstOf(string key, TopicView topic) => topic.GetByKey(key) is [var first, ..] ? first : null;

    /// <summary>Adjusts a node's presence count. Consecutive changes for one node, the common case, are combined into one write.</summary>
    private void Count(Presence presence, int change)
    {
        var address = presence.Node.Address;
        if (!ReferenceEquals(address, _pendingCount.Address))
        {
            FlushPendingCount();
            _pendingCount.Address = address;
        }

        _pendingCount.Change += change;
        var bytes = PresenceBytes + (presence.Key.Length * sizeof(char)) + presence.MetaUtf8.Length;
        Volatile.Write(ref _presenceBytes, _presenceBytes + (change * bytes));
    }

    private void FlushPendingCount()
    {
        var (address, change) = _pendingCount;
        _pendingCount = default;
        if (address is null || change == 0)
        {
            return;
        }

        var count = PresencesOf(address) + change;
        if (count == 0)
        {
            _presencesOfNode.TryRemove(address, out _);
        }
        else
        {
            _presencesOfNode[address] = count;
        }
    }
}
