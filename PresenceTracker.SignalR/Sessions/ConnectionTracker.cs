using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Writes clients' presences to the tracker, within the limits per key (user) and per topic (room). An <see cref="Attempt"/> is one join or
/// update: a client's call or, if its <c>Call</c> is null, a recheck of the client's access. A <c>ClientAttempt</c> is unrelated: it
/// identifies one connection of a client (device) that has sent an ID, and its <c>Client</c> is 0 otherwise. Thread-safe.
/// </summary>
/// <remarks>
/// A single node never exceeds a limit. Joins on different nodes within the few milliseconds that replication takes can exceed it by the
/// number of such joins. Serializing them would require consensus among the nodes, which a partitioned cluster cannot reach.
/// </remarks>
internal sealed class ConnectionTracker(Tracker tracker, PresenceHubOptions options, OpenConnections connections)
{
    // When a user navigates, the new page can join just before the server notices that the old one has closed.
    private static readonly TimeSpan CloseDetectionTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    // Striped locks, taken in this order. Joins wait for each other only if they share a connection (session), key or topic.
    private readonly SemaphoreSlim[] _sessionLocks = NewLocks();
    private readonly SemaphoreSlim[] _keyLocks = NewLocks();
    private readonly SemaphoreSlim[] _topicLocks = NewLocks();

    public OpenConnections Open => connections;

    private bool ClosesOldest => options.ConnectionsPerKeyPolicy == ConnectionsPerKeyPolicy.CloseOldest;

    private int? RejectAtConnections => ClosesOldest ? null : options.ConnectionsPerKeyMax;

    private bool HasLimits => (RejectAtConnections ?? options.TopicsPerKeyMax ?? options.KeysPerTopicMax) is not null;

    /// <summary>Checks the limits for a presence that is new or turns visible. Waits briefly for other connections to close.</summary>
    /// <returns>Locks that keep competing joins waiting; null if there are no limits. Dispose it after <see cref="WriteAsync"/>.</returns>
    /// <exception cref="LimitExceededException">A limit has been reached.</exception>
    /// <exception cref="PresenceRefusedException">The node is near its memory limit.</exception>
    public async ValueTask<IDisposable?> AdmitAsync(ClientSession session, Attempt attempt, CancellationToken cancellationToken)
    {
        // An admitted connection can always have one presence, or its client would stay on this node unlisted. A Blazor
        // circuit is the application's own connection, and was admitted without a memory check.
        if (
            attempt.Before?.Spec.Owner is null
            && !await tracker.Protection.TryAdmitAsync().ConfigureAwait(false)
            && (session.HasPresence || session.Kind == ClientKind.Blazor)
        )
            Refusal.Full.Throw();

        // The limits are for clients that choose their own topics. A Blazor page runs the application's code.
        var hasLimits = HasLimits && session.Kind != ClientKind.Blazor;
        if (!hasLimits && !ClosesOldest)
            return null;

        // CloseOldest orders a key's connections by a timestamp (login stamp), which must exceed the others. So first catch up with peers.
        if (ClosesOldest)
            await tracker.Lifecycle.Synced.WaitAsync(cancellationToken).ConfigureAwait(false);

        var (request, closed) = (RequestOf(session, attempt), new HashSet<string>(StringComparer.Ordinal));
        if (hasLimits && session.HasClientId)
            request = request with { Attempt = session.Logins.ClaimFor(request.Key).Attempt };

        SemaphoreSlim[] locks = hasLimits ? [LockOf(_keyLocks, request.Key), LockOf(_topicLocks, request.Topic)] : [];
        var admission = new Admission(ClosesOldest ? [LockOf(_sessionLocks, session.Id), .. locks] : locks);
        for (var waited = TimeSpan.Zero; ; waited += RetryInterval)
        {
            await admission.EnterAsync().ConfigureAwait(false);
            if (!hasLimits)
                return admission;

            // Without a call, the client is already in the topic, and only turns visible.
            var exceeded = attempt.Call is null ? FindExceededRoomLimit(request.Topic, request.Key) : FindExceededLimit(request, closed);
            if (exceeded is null)
                return admission;

            admission.Dispose();
            // A closed connection stays listed for a while (the leave grace) but must not count, so ask its node before rejecting the join.
            var ended = await connections.ClosedAsync(exceeded.Others, cancellationToken).ConfigureAwait(false);
            closed.UnionWith(ended.Select(presence => presence.Owner));
            if (FindExceededLimit(request, closed) is null)
                continue;

            // Waiting helps only if a client connection, which may be about to close, owns one of the presences that count.
            if (!exceeded.Others.Any(OpenConnections.HasConnection) || waited >= CloseDetectionTimeout)
            {
                throw exceeded.ToException();
            }

            await Task.Delay(RetryInterval, tracker.SystemClock, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Tracks the presence, or updates its visibility and meta (metadata). Returns its ref (version id).</summary>
    public async ValueTask<string?> WriteAsync(ClientSession session, Attempt attempt)
    {
        if (attempt.Change.Write == PresenceWrite.Track)
            return await TrackAsync(session, RequestOf(session, attempt) with { Place = PlaceToWrite(attempt) }).ConfigureAwait(false);

        // The visibility changes first, so that a user who turns invisible shows no new meta.
        var (spec, answer, @ref) = (attempt.Change.Next!, attempt.Answer, attempt.Before!.Ref);
        if (attempt.ChangesVisibility)
            @ref = (await tracker.SetInvisibleAsync(spec.Topic!, spec.Key!, spec.Owner!, answer.IsInvisible).ConfigureAwait(false)).Ref
                ?? @ref;
        if (attempt.Call is null && !attempt.ChangesMeta && spec.Room is null)
            return @ref;

        var updated = await tracker
            .UpdateWithPlaceAsync(spec.Topic!, spec.Key!, spec.Owner!, answer.Meta, PlaceToWrite(attempt))
            .ConfigureAwait(false);
        return updated.Status == TrackStatus.NotTracked && attempt.Call is not null
            ? throw TopicCall.NotJoined(spec.Topic!)
            : updated.Ref ?? @ref;
    }

    public async Task UntrackAsync(ClientSession session, SubscriptionSpec spec)
    {
        try
        {
            await tracker.UntrackAsync(spec.Topic!, spec.Key!, spec.Owner!).ConfigureAwait(false);
        }
        catch (PresenceException)
        {
            // Clients consider a leave done whatever the reply, so the presence has to end with its owner.
            tracker.ConnectionLost(spec.Owner!.ConnectionId);
            (session.Client as IPresenceClient)?.Abort();
            throw;
        }
    }

    // session.Logins adds the login stamp and ClientAttempt, by which a newer connection replaces an older one of the key or client.
    private async Task<string?> TrackAsync(ClientSession session, TrackRequest request)
    {
        try
        {
            return ClosesOldest || session.HasClientId
                ? await session.Logins.TrackAsync(request, ClosesOldest ? options.ConnectionsPerKeyMax : null).ConfigureAwait(false)
                : (await tracker.TrackOrUpdateAsync(request).ConfigureAwait(false)).Ref;
        }
        catch (LoginReplacedException)
        {
            // Close before replying, or a Phoenix client would retry the join on its next connection.
            session.Close(SessionLogins.Replaced);
            throw SessionLogins.Replaced.ToException();
        }
    }

    private static TrackRequest RequestOf(ClientSession session, Attempt attempt)
    {
        var spec = attempt.Change.Next!;
        var leaveGrace = spec.Room?.LeaveGraceOf(session, spec)
            ?? (session.Client as IPresenceClient)?.LeaveGraceOf(spec.Topic!, spec.Key!);
        return new(spec.Topic!, spec.Key!, spec.Owner!, attempt.Answer.Meta, leaveGrace) { IsInvisible = attempt.Answer.IsInvisible };
    }

    private static RoomPlace PlaceToWrite(Attempt attempt) => attempt.Change.Next!.Room?.OnWriting(attempt) ?? default;

    private static SemaphoreSlim[] NewLocks() => [.. Enumerable.Range(0, 64).Select(_ => new SemaphoreSlim(1, 1))];

    private static SemaphoreSlim LockOf(SemaphoreSlim[] locks, string name) =>
        locks[(uint)name.GetHashCode(StringComparison.Ordinal) % locks.Length];

    /// <param name="closed">The owner ids of connections that have closed. Their presences are still listed, but do not count.</param>
    private ExceededLimit? FindExceededLimit(TrackRequest request, HashSet<string> closed)
    {
        var (topic, key, _, _, _) = request;
        if ((RejectAtConnections ?? options.TopicsPerKeyMax) is not null && FindExceededKeyLimit(request, closed) is { } exceeded)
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

    private ExceededLimit? FindExceededKeyLimit(TrackRequest request, HashSet<string> closed)
    {
        var (topic, key, owner, _, _) = request;
        var present = PresencesNearLimit(key, topic);
        var others = present.Where(presence => !presence.IsOwnedBy(owner.Id) && !closed.Contains(presence.Owner)).ToList();

        // A presence that the application tracks directly for a connection has no client ID, so take it from the connection's others.
        var attempts = others
            .Where(presence => presence.Attempt.Client != 0)
            .ToLookup(presence => presence.Owner, presence => presence.Attempt);
        ClientAttempt AttemptOf(Presence presence) => attempts[presence.Owner].FirstOrDefault();
        string DeviceOf(Presence presence) => AttemptOf(presence).Client is not 0 and var client ? $"{client}" : presence.Owner;

        // This connection replaces the client's earlier one to the same hub (CompetesWith). Those to other hubs stay, as the same device.
        others.RemoveAll(presence => AttemptOf(presence).CompetesWith(request.Attempt));
        var otherDevices = others.FindAll(presence => !AttemptOf(presence).HasSameClient(request.Attempt));
        if (ClosesOldest)
            others.RemoveAll(PresencesToBeReplaced(otherDevices).Contains);
        if (
            RejectAtConnections is { } connectionsMax
            && otherDevices.Where(OpenConnections.HasConnection).DistinctBy(DeviceOf).Count() >= connectionsMax
        )
        {
            return new ExceededLimit("connections of a key", connectionsMax, nameof(PresenceHubOptions.ConnectionsPerKeyMax), others);
        }

        var own = present.Where(presence => presence.IsOwnedBy(owner.Id));
        var topics = others.Concat(own).Select(presence => presence.Topic).Distinct(StringComparer.Ordinal).Count(other => other != topic);
        return options.TopicsPerKeyMax is { } topicsMax && topics >= topicsMax
            ? new ExceededLimit("topics of a key", topicsMax, nameof(PresenceHubOptions.TopicsPerKeyMax), others)
            : null;
    }

    /// <summary>The key's presences that can count toward a limit that it may have reached. A shared key has thousands of others.</summary>
    private List<Presence> PresencesNearLimit(string key, string topic)
    {
        var lists = tracker.ListsOf(key);
        if (lists.Select(list => list[0].Topic).Distinct(StringComparer.Ordinal).Count(other => other != topic) >= options.TopicsPerKeyMax)
            return [.. lists.SelectMany(WithOneLease)];

        return lists.Sum(list => list.Count) >= RejectAtConnections
            ? [.. lists.SelectMany(list => list.OwnedByKind(Owner.ConnectionOwner.Prefix))]
            : [];
    }

    // A lease is neither closed nor replaced by a join, so one is enough to make its topic count.
    private static IEnumerable<Presence> WithOneLease(KeyPresences list) =>
        [
            .. list.OwnedByKind(Owner.ConnectionOwner.Prefix),
            .. list.OwnedByKind(Owner.ActorOwner.Prefix),
            .. list.OwnedByKind(WriteOperation.LeasePrefix).Take(1),
        ];

    /// <summary>The presences of the oldest devices, which CloseOldest will close for the new one. Their topics must not count.</summary>
    private HashSet<Presence> PresencesToBeReplaced(List<Presence> others)
    {
        var logins = others.Where(presence => presence.LoginStamp != 0).OrderByDescending(presence => presence.LoginStamp);
        var sessions = logins.GroupBy(presence => LoginId.Of(presence).Session);
        return [.. sessions.Skip(options.ConnectionsPerKeyMax!.Value - 1).SelectMany(presences => presences)];
    }

    private sealed class Admission(SemaphoreSlim[] locks) : IDisposable
    {
        public async Task EnterAsync()
        {
            foreach (var gate in locks)
                await gate.WaitAsync().ConfigureAwait(false);
        }

        public void Dispose() => Array.ForEach(locks, gate => gate.Release());
    }

    /// <param name="Others">The presences that count toward the limit.</param>
    private sealed record ExceededLimit(string Limit, int Max, string Option, IReadOnlyList<Presence> Others)
    {
        public LimitExceededException ToException() =>
            new(Limit, $"{Max + 1}", $"at most {Max}", Option) { Code = PresenceErrorCode.LimitExceeded };
    }
}
