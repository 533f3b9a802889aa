namespace PresenceTracker;

public sealed partial class Tracker
{
    /// <summary>
    /// Returns when a key was last present in any topic. Returns the current time if the key is online, and null if there is no record of
    /// it.
    /// </summary>
    /// <remarks>
    /// <para>All nodes converge on the same time, which comes from the clock of the user's node. They remember at least the last 100,000
    /// keys that left, in memory. Other keys are read from the store, after earlier lookups. If the store fails, or leaves a query
    /// unanswered for 5 seconds, such a key is reported as unknown.</para>
    /// <para>After a timeout, this is the last sign of life: a connection's last message, a lease's last renewal, or the time at which the
    /// user's node stopped responding. The leave grace is not included.</para>
    /// </remarks>
    public async Task<DateTimeOffset?> LastSeenAsync(string key, CancellationToken cancellationToken = default) =>
        (await LastSeenAsync([key], cancellationToken).ConfigureAwait(false))[key];

    /// <summary>Returns the last-seen time of each key, or null if it is unknown. Reads the store for keys not in memory.</summary>
    /// <inheritdoc cref="LastSeenAsync(string, CancellationToken)"/>
    public Task<IReadOnlyDictionary<string, DateTimeOffset?>> LastSeenAsync(
        IEnumerable<string> keys,
        CancellationToken cancellationToken = default
    ) => LookUpLastSeenAsync(keys, (seen, _) => seen, isForClient: false, cancellationToken);

    /// <summary>Forgets when a key was last seen, on all nodes and in the store. The key gets a new time when it next leaves.</summary>
    /// <remarks>It completes when this node and its store have forgotten the time. The change then replicates like a leave.</remarks>
    /// <exception cref="LimitExceededException"><paramref name="key"/> is empty or longer than the configured limit.</exception>
    /// <exception cref="NotStoredException">The store failed or did not answer within 5 seconds. Repeat the call.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public async Task ForgetLastSeenAsync(string key, CancellationToken cancellationToken = default)
    {
        const string NotStored = "The nodes have forgotten the last-seen time, but the store has not. Repeat the call later.";
        Settings.CheckKey(key);
        await _shards.GetShardsAsync(cancellationToken).ConfigureAwait(false);
        Lifecycle.ThrowIfTerminated();
        if (!_runtime.LastSeen.Erase(key))
            throw new NotStoredException(NotStored);
        if (_runtime.Store is { } store && await store.FlushLastSeenAsync(cancellationToken).ConfigureAwait(false) is { } failure)
            throw new NotStoredException(NotStored, failure);
    }

    /// <summary>Like <c>LastSeenAsync</c>, but reads only memory.</summary>
    internal DateTimeOffset? LastSeen(string key) => FindLastSeen(key, stored: 0, Clock.GetUtcNow());

    /// <summary>Returns the whole seconds since each key was last seen, as clients receive them.</summary>
    internal Task<IReadOnlyDictionary<string, long?>> SecondsSinceSeenAsync(
        IEnumerable<string> keys,
        CancellationToken cancellationToken
    ) => LookUpLastSeenAsync(keys, (seen, now) => (long?)(now - seen)?.TotalSeconds, isForClient: true, cancellationToken);

    /// <summary>Like <c>LastSeenAsync</c>, but throws an error that the client retries if the store is too busy.</summary>
    internal async Task<DateTimeOffset?> LastSeenForClientAsync(string key, CancellationToken cancellationToken) =>
        (await LookUpLastSeenAsync([key], (seen, _) => seen, isForClient: true, cancellationToken).ConfigureAwait(false))[key];

    private async Task<IReadOnlyDictionary<string, T>> LookUpLastSeenAsync<T>(
        IEnumerable<string> keys,
        Func<DateTimeOffset?, DateTimeOffset, T> select,
        bool isForClient,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(keys);
        var distinct = keys.Distinct(StringComparer.Ordinal).ToList();
        var stored = _runtime.Store is { IsAvailable: true } store
            ? await store
                .Lookups.LookUpAsync(distinct.FindAll(key => LastSeen(key) is null), isForClient, cancellationToken)
                .ConfigureAwait(false)
            : [];

        // Memory is read again, because a key may have joined or been forgotten in the meantime.
        var now = Clock.GetUtcNow();
        return distinct.ToDictionary(key => key, key => select(FindLastSeen(key, stored.GetValueOrDefault(key), now), now));
    }

    /// <param name="stored">The time from the store in UTC ticks, or 0 for none. Used only if memory has no record of the key.</param>
    private DateTimeOffset? FindLastSeen(string key, long stored, DateTimeOffset now)
    {
        if (IsOnline(key))
            return now;

        // The clock of another node may be ahead.
        var seen = _runtime.LastSeen.Find(key, stored);
        return seen > now ? now : seen;
    }
}
