using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>Tracks the presences of clients on every endpoint, within the per-user and per-room limits. Thread-safe.</summary>
/// <remarks>
/// A single node never exceeds a limit. Joins on different nodes within the few milliseconds that replication takes can exceed it by the
/// number of such joins. Serializing them would require consensus among the nodes, which a partitioned cluster cannot reach.
/// </remarks>
internal sealed class ConnectionTracker(Tracker tracker, PresenceHubOptions options, OpenConnections connections)
{
    // When a user navigates, the new page can join just before the server notices that the old one has closed.
    private static readonly TimeSpan CloseDetectionTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    // Joins wait for each other only if they can compete for a limit: for the same key, then for the same topic. The locks are striped.
    private readonly SemaphoreSlim[] _keyLocks = NewLocks();
    private readonly SemaphoreSlim[] _topicLocks = NewLocks();

    private bool ClosesOldest => options.ConnectionsPerKeyPolicy == ConnectionsPerKeyPolicy.CloseOldest;

    /// <summary>The number of connections of a key at which another one is rejected.</summary>
    private int? RejectAtConnections => ClosesOldest ? null : options.ConnectionsPerKeyMax;

    private bool HasLimits => (RejectAtConnections ?? options.TopicsPerKeyMax ?? options.KeysPerTopicMax) is not null;

    /// <returns>The ref of the presence.</returns>
    /// <exception cref="LimitExceededException">A limit has been reached; no presence is tracked.</exception>
    /// <exception cref="PresenceRefusedException">The key is banned, or the session was replaced; no presence is tracked.</exception>
    public async Task<string> TrackAsync(ClientSession session, TrackRequest request, CancellationToken cancellationToken)
    {
        var (topic, key, owner, _, _) = request;
        if (ClosesOldest)
        {
            // A login is certain to be newer only than the sessions that this node has seen.
            await tracker.Synced.WaitAsync(cancellationToken).ConfigureAwait(false);
            session.LogIn(tracker, key, owner, options.ConnectionsPerKeyMax!.Value);
        }

        string tracked;
        try
        {
            // The limits are for clients that choose their own topics. A Blazor page runs the application's code.
            tracked =
                HasLimits && session.Kind != ClientKind.Blazor
                    ? await TrackWithinLimitsAsync(request, cancellationToken).ConfigureAwait(false)
                    : (await tracker.TrackOrUpdateAsync(request).ConfigureAwait(false)).Ref!;
        }
        catch (LoginReplacedException replaced)
        {
            // Close before replying, or a Phoenix client would retry the join on its next connection.
            session.Close(Refusal.Of(replaced));
            throw Refusal.Of(replaced).ToException();
        }

        if (Bans.RefusalOf(tracker, topic, key) is not { } banned)
            return tracked;

        // A ban that arrived during the join found no presence to remove.
        await tracker.UntrackAsync(topic, key, owner).ConfigureAwait(false);
        throw banned.ToException();
    }

    /// <exception cref="PresenceRefusedException">The presence would become visible in a full room; it stays invisible.</exception>
    public async Task<TrackResult> SetInvisibleAsync(
        string topic,
        string key,
        Owner owner,
        bool isInvisible,
        CancellationToken cancellationToken
    )
    {
        using (await LockAsync(_topicLocks, topic, cancellationToken))
        {
            if (!isInvisible && FindExceededRoomLimit(topic, key) is { } exceeded)
                throw Refusal.Of(exceeded.ToException()).ToException();
            return await tracker.SetInvisibleAsync(topic, key, owner, isInvisible, CancellationToken.None);
        }
    }

    private async Task<string> TrackWithinLimitsAsync(TrackRequest request, CancellationToken cancellationToken)
    {
        var (topic, key) = (request.Topic, request.Key);
        var closed = new HashSet<string>(StringComparer.Ordinal);
        for (var waited = TimeSpan.Zero; ; waited += RetryInterval)
        {
            ExceededLimit? exceeded;
            using (await LockAsync(_keyLocks, key, cancellationToken))
            using (await LockAsync(_topicLocks, topic, cancellationToken))
            {
                exceeded = FindExceededLimit(request, closed);
                if (exceeded is null)
                    return (await tracker.TrackOrUpdateAsync(request)).Ref!;
            }

            closed.UnionWith((await connections.ClosedAsync(exceeded.Others, cancellationToken)).Select(presence => presence.Owner));
            if (FindExceededLimit(request, closed) is null)
                continue;

            if (!exceeded.Others.Any(OpenConnections.HasConnection) || waited >= CloseDetectionTimeout)
            {
                throw exceeded.ToException();
            }

            await Task.Delay(RetryInterval, cancellationToken);
        }
    }

    private static SemaphoreSlim[] NewLocks() => [.. Enumerable.Range(0, 64).Select(_ => new SemaphoreSlim(1, 1))];

    private static async Task<Releaser> LockAsync(SemaphoreSlim[] locks, string name, CancellationToken cancellationToken)
    {
        var gate = locks[(uint)name.GetHashCode(StringComparison.Ordinal) % locks.Length];
        await gate.WaitAsync(cancellationToken);
        return new Releaser(gate);
    }

    /// <param name="closed">Owners that are listed and do not count.</param>
    /// <returns>The limit that the connection would exceed, or null.</returns>
    private ExceededLimit? FindExceededLimit(TrackRequest request, HashSet<string> closed)
    {
        var (topic, key, owner, _, _) = request;
        if ((RejectAtConnections ?? options.TopicsPerKeyMax) is not null && FindExceededKeyLimit(topic, key, owner, closed) is { } exceeded)
            return exceeded;

        return request.IsInvisible == true && tracker.ListInvisible(topic).Contains(key) ? null : FindExceededRoomLimit(topic, key);
    }

    // Invisible keys do not count, because a room that is full with fewer listed keys than its limit would reveal them.
    private ExceededLimit? FindExceededRoomLimit(string topic, string key)
    {
        var room = tracker.List(topic);
        return options.KeysPerTopicMax is { } keysMax && room.KeyCount >= keysMax && !room.Contains(key)
            ? new ExceededLimit("keys in a topic", keysMax, nameof(PresenceHubOptions.KeysPerTopicMax), [])
            : null;
    }

    private ExceededLimit? FindExceededKeyLimit(string topic, string key, Owner owner, HashSet<string> closed)
    {
        var present = tracker.GetAllByKey(key);
        var others = present.Where(presence => !presence.IsOwnedBy(owner.Id) && !closed.Contains(presence.Owner)).ToList();
        if (ClosesOldest)
            RemoveSessionsToBeReplaced(others);
        if (
            RejectAtConnections is { } connectionsMax
            && others.Where(OpenConnections.HasConnection).Select(presence => presence.Owner).Distinct(StringComparer.Ordinal).Count()
                >= connectionsMax
        )
        {
            return new ExceededLimit("connections of a key", connectionsMax, nameof(PresenceHubOptions.ConnectionsPerKeyMax), others);
        }

        var own = present.Where(presence => presence.IsOwnedBy(owner.Id));
        var topics = others
            .Concat(own)
            .Select(presence => presence.Topic)
            .Distinct(StringComparer.Ordinal)
            .Where(other => other != topic)
            .Count();
        return options.TopicsPerKeyMax is { } topicsMax && topics >= topicsMax
            ? new ExceededLimit("topics of a key", topicsMax, nameof(PresenceHubOptions.TopicsPerKeyMax), others)
            : null;
    }

    /// <summary>A new login must not be rejected because of the topics of the sessions that it replaces.</summary>
    private void RemoveSessionsToBeReplaced(List<Presence> others)
    {
        var logins = others.Select(LoginId.Of).Where(login => login.Stamp != 0).Distinct().OrderByDescending(login => login.Stamp);
        var replaced = logins.Skip(options.ConnectionsPerKeyMax!.Value - 1).ToHashSet();
        others.RemoveAll(presence => replaced.Contains(LoginId.Of(presence)));
    }

    private readonly struct Releaser(SemaphoreSlim gate) : IDisposable
    {
        public void Dispose() => gate.Release();
    }

    /// <param name="Others">The presences that count toward the limit.</param>
    private sealed record ExceededLimit(string Limit, int Max, string Option, IReadOnlyList<Presence> Others)
    {
        public LimitExceededException ToException() =>
            new(Limit, $"{Max + 1}", $"at most {Max}", Option) { Code = PresenceErrorCode.LimitExceeded };
    }
}
