using PresenceTracker.Reading;

namespace PresenceTracker.Subscriptions;

/// <summary>The keys that have watchers. A shard's batch costs one lookup per changed key, however many keys are watched.</summary>
internal sealed class WatchedKeys(IReadOnlyList<ShardView> views)
{
    private readonly Dictionary<string, WatchedKey> _keys = new(StringComparer.Ordinal);
    private readonly HashSet<KeySubscription> _subscriptions = [];

    public IReadOnlyCollection<KeySubscription> Subscriptions => _subscriptions;

    /// <returns>The subscription's keys that are online now. <see cref="Apply"/> reports the changes from this state.</returns>
    public ImmutableSortedSet<string> Add(KeySubscription subscription)
    {
        _subscriptions.Add(subscription);
        return subscription.Keys.Where(key => Watch(key, subscription).IsOnline).ToImmutableSortedSet(StringComparer.Ordinal);
    }

    /// <summary>Does nothing if the subscription was already removed.</summary>
    public void Remove(KeySubscription subscription)
    {
        if (!_subscriptions.Remove(subscription))
        {
            return;
        }

        foreach (var key in subscription.Keys)
        {
            var watchers = _keys[key].Watchers;
            watchers.Remove(subscription);
            if (watchers.Count == 0)
            {
                _keys.Remove(key);
            }
        }
    }

    /// <summary>Applies one batch of a shard, and returns a diff for each affected subscription.</summary>
    /// <param name="version">The shard's version after the batch.</param>
    /// <param name="keys">The keys that have joined or left the shard.</param>
    public IEnumerable<(KeySubscription Subscription, KeyDiff Diff)> Apply(
        int shard,
        ulong version,
        IEnumerable<(string Key, bool IsPresent)> keys
    )
    {
        Dictionary<KeySubscription, (List<string> Online, List<string> Offline)> changes = [];
        foreach (var (key, isPresent) in keys)
        {
            // Most keys are not watched, so this path must not allocate.
            if (!_keys.TryGetValue(key, out var watched) || !watched.Set(shard, isPresent, version))
            {
                continue;
            }

            foreach (var watcher in watched.Watchers)
            {
                if (!changes.TryGetValue(watcher, out var change))
                    changes[watcher] = change = ([], []);
                (watched.IsOnline ? change.Online : change.Offline).Add(key);
            }
        }

        return changes.Select(change => (change.Key, new KeyDiff([.. change.Value.Online], [.. change.Value.Offline])));
    }

    private WatchedKey Watch(string key, KeySubscription watcher)
    {
        if (!_keys.TryGetValue(key, out var watched))
        {
            _keys[key] = watched = new WatchedKey(views.Count);
            for (var shard = 0; shard < views.Count; shard++)
            {
                // A view may already reflect batches that are still queued for this class. The version lets Set ignore them later.
                var (isPresent, version) = views[shard].PresenceOf(key);
                watched.Set(shard, isPresent, version);
            }
        }

        watched.Watchers.Add(watcher);
        return watched;
    }
}

/// <summary>The shards in which a watched key is present, and the subscriptions that watch it.</summary>
internal sealed class WatchedKey(int shardCount)
{
    private readonly bool[] _isPresent = new bool[shardCount];
    private readonly ulong[] _versions = new ulong[shardCount];

    public HashSet<KeySubscription> Watchers { get; } = [];

    public bool IsOnline => _isPresent.Contains(true);

    /// <summary>Records whether the key is present in a shard as of the given version. Stale versions are ignored.</summary>
    /// <returns>Whether the key came online or went offline.</returns>
    public bool Set(int shard, bool isPresent, ulong version)
    {
        if (version <= _versions[shard])
        {
            return false;
        }

        var wasOnline = IsOnline;
        (_isPresent[shard], _versions[shard]) = (isPresent, version);
        return IsOnline != wasOnline;
    }
}
