using System.Collections.Concurrent;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Reading;

/// <summary>
/// What one shard has published for readers: written by the shard alone, read by any thread without a lock. Outlives a crash of the
/// shard, so that readers see no gap.
/// </summary>
/// <param name="lastSeen">Records the leaves; null if last-seen times are not needed.</param>
internal sealed class ShardView(LastSeenTimes? lastSeen = null)
{
    private readonly ConcurrentDictionary<string, TopicView> _topics = new(StringComparer.Ordinal);
    private readonly TopicsByKey _keys = new();
    private readonly ConcurrentDictionary<ReplicaId, ulong> _contexts = new();
    private readonly ConcurrentDictionary<string, int> _presencesOfNode = new(StringComparer.Ordinal);
    private (string? Address, int Change) _counted;
    private long _presenceCount;
    private int _topicCount;
    private long _version;

    public ulong Version => (ulong)Volatile.Read(ref _version);

    public long PresenceCount => Volatile.Read(ref _presenceCount);

    // That of the dictionary takes all of its locks.
    public int TopicCount => Volatile.Read(ref _topicCount);

    /// <summary>What has happened since the start.</summary>
    public ChangeCounts Changes { get; } = new();

    /// <summary>The contexts that readers see, by replica.</summary>
    public IReadOnlyDictionary<ReplicaId, ulong> Contexts => _contexts;

    /// <summary>The complete published state, for a new epoch. Read it only while nothing is being published.</summary>
    public PublishedState Published => new(Version, Topics, _contexts);

    /// <summary>All topics with at least one presence, each as it is when it is come to.</summary>
    public IEnumerable<TopicView> Topics => _topics.Select(entry => entry.Value);

    public TopicView Topic(string topic) => _topics.TryGetValue(topic, out var view) ? view : TopicView.Empty(topic, Version);

    /// <summary>The topics in which a key is, in ordinal order.</summary>
    /// <param name="hash"><see cref="TopicsByKey.HashOf"/> the key.</param>
    public IReadOnlyList<string> TopicsOf(string key, int hash) => _keys.TopicsOf(key, hash);

    /// <param name="hash"><see cref="TopicsByKey.HashOf"/> the key.</param>
    public bool IsPresent(string key, int hash) => _keys.Contains(key, hash);

    /// <summary>Whether the key is present, as of a version: no turn up to it says anything newer.</summary>
    public (bool IsPresent, ulong Version) PresenceOf(string key)
    {
        // A turn raises the version last. Between two equal versions at most one turn was being published, the one after them; and what
        // that one says of the key is the same whether it is read here or taken from the turn.
        var hash = TopicsByKey.HashOf(key);
        while (true)
        {
            var version = Version;
            var isPresent = IsPresent(key, hash);
            if (Version == version)
            {
                return (isPresent, version);
            }
        }
    }

    /// <returns>The keys that have come, or gone from all topics, each with whether it is there after the turn.</returns>
    public IReadOnlyList<(string Key, bool IsPresent)> Publish(Turn batch)
    {
        foreach (var diff in batch.Diffs)
        {
            Publish(diff);
        }

        var keys = PublishKeys(batch);
        CountPending();
        Volatile.Write(ref _version, (long)batch.Version);
        return keys;
    }

    /// <summary>How many presences of the node at that address are listed.</summary>
    public int PresencesOf(string address) => _presencesOfNode.GetValueOrDefault(address);

    public void PublishContext(ReplicaId replica, ulong context) => _contexts[replica] = context;

    public void ForgetContext(ReplicaId replica) => _contexts.TryRemove(replica, out _);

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

        Volatile.Write(ref _topicCount, _topicCount + (diff.After.MetaCount > 0 ? 1 : 0) - (diff.Before.MetaCount > 0 ? 1 : 0));
        Volatile.Write(ref _presenceCount, _presenceCount + diff.After.MetaCount - diff.Before.MetaCount);
        foreach (var change in diff.Events)
        {
            Changes.Count(change);

            // By address: a node that goes on under another incarnation exchanges its presences without an event.
            Count(change.Presence.Node.Address, change.Kind == PresenceEventKind.Left ? -1 : 1);
            if (change.Previous is { } previous)
            {
                Count(previous.Node.Address, -1);
            }
        }
    }

    /// <summary>First what is listed, then what is gone: who moves to another topic is in both for a moment, and never in none.</summary>
    private List<(string Key, bool IsPresent)> PublishKeys(Turn batch)
    {
        // Mostly each topic that changes has somebody come or go.
        var changed = new List<(string Key, bool IsPresent)>(batch.Diffs.Length);
        List<Presence> gone = [];
        List<PresenceEvent>? leaves = null;
        foreach (var diff in batch.Diffs)
        {
            foreach (var change in diff.Events)
            {
                if (change.Kind == PresenceEventKind.Left)
                    (leaves ??= []).Add(change);
                if (diff.Events.Length == 1 && change.Kind != PresenceEventKind.Left)
                {
                    // No later event has ended it, so the topic needs no look-up.
                    Put(change.Presence, changed);
                }
                else if (!Put(change.Presence, diff.After, changed) && change.Kind == PresenceEventKind.Left)
                {
                    gone.Add(change.Presence);
                }
            }

            foreach (var presence in diff.Exchanged)
            {
                Put(presence, diff.After, changed);
            }
        }

        // First, so that nobody is neither there nor known to have been.
        if (leaves is not null)
            lastSeen?.Record(leaves, batch.TimedOut);
        foreach (var presence in gone)
        {
            if (_keys.Remove(presence))
                changed.Add((presence.Key, false));
        }

        return changed;
    }

    /// <returns>Whether the key is in the topic.</returns>
    private bool Put(Presence presence, TopicView topic, List<(string Key, bool IsPresent)> changed)
    {
        if (topic.GetByKey(presence.Key) is not { Count: > 0 } listed)
            return false;

        Put(listed[0], changed);
        return true;
    }

    private void Put(Presence listed, List<(string Key, bool IsPresent)> changed)
    {
        if (_keys.Put(listed))
            changed.Add((listed.Key, true));
    }

    /// <summary>Most of what a turn changes is of one node: that is counted once.</summary>
    private void Count(string address, int change)
    {
        if (!ReferenceEquals(address, _counted.Address))
        {
            CountPending();
            _counted.Address = address;
        }

        _counted.Change += change;
    }

    private void CountPending()
    {
        var (address, change) = _counted;
        _counted = default;
        if (address is null || change == 0)
        {
            return;
        }

        var count = _presencesOfNode.GetValueOrDefault(address) + change;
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
