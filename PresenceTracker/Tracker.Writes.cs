using PresenceTracker.Actors;
using PresenceTracker.Diagnostics;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker;

// Tracking, updating and untracking presences.
public sealed partial class Tracker
{
    private static readonly TrackResult NotTracked = new(TrackStatus.NotTracked, null);

    /// <summary>Tracks a key in a topic for the lifetime of its owner.</summary>
    /// <remarks>
    /// An owner is a connection, an actor or a lease, which expires unless it is tracked again, through any node, within its duration.
    /// If another node holds the lease, the lease is renewed there. If that node is not up or does not respond within 1 second, this node
    /// takes over the lease. That causes no event, unless the call also changes the presence. Subscribers then see the new presence join,
    /// and the old one leave as <see cref="LeaveReason.Replaced"/> or together with its node.
    /// </remarks>
    /// <param name="leaveGrace">
    /// How long the presence stays listed after its connection or its node is lost. At most 24 hours. Default: <c>presence.leave-grace</c>
    /// for connections, and zero for other owners. A lease that another node holds keeps its current grace.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the wait, but not the request. The presence may still be tracked, and is then removed with its owner.
    /// </param>
    /// <returns>
    /// <see cref="TrackStatus.Tracked"/>, or <see cref="TrackStatus.AlreadyTracked"/> if the owner already tracks the key in the topic. In
    /// both cases, a lease is renewed. <see cref="TrackStatus.NotTracked"/> if a <see cref="DisposableOwner"/> has ended.
    /// </returns>
    /// <exception cref="LimitExceededException">
    /// The topic, key, owner or meta is too long; the grace is out of range; this node has reached its presence limit; or too many calls
    /// are waiting for this node or for others.
    /// </exception>
    /// <exception cref="ArgumentException">The owner came from <see cref="Owner.Of"/> and is not a connection.</exception>
    /// <exception cref="ShardUnavailableException">The topic's shard crashed during the call, or is permanently down.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public Task<TrackResult> TrackAsync(
        string topic,
        string key,
        Owner owner,
        Meta? meta = null,
        TimeSpan? leaveGrace = null,
        CancellationToken cancellationToken = default
    ) => TrackAsync(topic, key, owner, meta ?? Meta.Empty, leaveGrace, orUpdate: false, cancellationToken);

    /// <summary>Tracks a key in a topic for the lifetime of its owner, with a meta that is serialized to JSON.</summary>
    /// <exception cref="InvalidMetaException">The value does not serialize to a JSON object that is a valid meta.</exception>
    public Task<TrackResult> TrackAsync<TMeta>(
        string topic,
        string key,
        Owner owner,
        TMeta meta,
        TimeSpan? leaveGrace = null,
        CancellationToken cancellationToken = default
    ) => TrackAsync(topic, key, owner, meta, leaveGrace, orUpdate: false, cancellationToken);

    /// <summary>Tracks a key in a topic, or updates the meta if the owner already tracks it.</summary>
    /// <param name="leaveGrace">
    /// See <see cref="TrackAsync(string, string, Owner, Meta?, TimeSpan?, CancellationToken)"/>. An existing presence of a connection or an
    /// actor keeps its original grace.
    /// </param>
    /// <returns>
    /// <see cref="TrackStatus.Tracked"/>, <see cref="TrackStatus.Updated"/> or <see cref="TrackStatus.Unchanged"/>. In all cases, a lease
    /// is renewed. <see cref="TrackStatus.NotTracked"/> if a <see cref="DisposableOwner"/> has ended.
    /// </returns>
    /// <inheritdoc cref="TrackAsync(string, string, Owner, Meta?, TimeSpan?, CancellationToken)"/>
    public Task<TrackResult> TrackOrUpdateAsync(
        string topic,
        string key,
        Owner owner,
        Meta? meta = null,
        TimeSpan? leaveGrace = null,
        CancellationToken cancellationToken = default
    ) => TrackAsync(topic, key, owner, meta ?? Meta.Empty, leaveGrace, orUpdate: true, cancellationToken);

    /// <inheritdoc cref="TrackOrUpdateAsync(string, string, Owner, Meta?, TimeSpan?, CancellationToken)"/>
    /// <exception cref="InvalidMetaException">The value does not serialize to a JSON object that is a valid meta.</exception>
    public Task<TrackResult> TrackOrUpdateAsync<TMeta>(
        string topic,
        string key,
        Owner owner,
        TMeta meta,
        TimeSpan? leaveGrace = null,
        CancellationToken cancellationToken = default
    ) => TrackAsync(topic, key, owner, meta, leaveGrace, orUpdate: true, cancellationToken);

    /// <summary>
    /// Tracks a batch of presences. Those in the same topic appear in one diff. If any request is invalid, nothing is tracked. A presence
    /// whose lease is held by another node is renewed there. It moves to this node only if that node is not up or does not respond.
    /// </summary>
    /// <returns>The results, in the order of the requests.</returns>
    /// <exception cref="LimitExceededException">
    /// A topic, key, owner or meta is too long, a grace is out of range, or this node has reached its presence limit. Also thrown if too
    /// many calls are waiting for this node or for others; in that case, part of the batch may have been applied.
    /// </exception>
    /// <exception cref="ArgumentException">An owner came from <see cref="Owner.Of"/> and is not a connection.</exception>
    /// <exception cref="ShardUnavailableException">
    /// A shard crashed or is permanently down. Presences in other shards may have been tracked.
    /// </exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public Task<IReadOnlyList<TrackResult>> TrackManyAsync(
        IReadOnlyCollection<TrackRequest> requests,
        CancellationToken cancellationToken = default
    ) => TrackManyAsync(requests, orUpdate: false, cancellationToken);

    /// <summary>
    /// Tracks a batch of presences, and updates the metas of those that are already tracked. Changes to the same topic appear in one diff.
    /// If any request is invalid, nothing changes.
    /// </summary>
    /// <inheritdoc cref="TrackManyAsync(IReadOnlyCollection{TrackRequest}, CancellationToken)"/>
    public Task<IReadOnlyList<TrackResult>> TrackOrUpdateManyAsync(
        IReadOnlyCollection<TrackRequest> requests,
        CancellationToken cancellationToken = default
    ) => TrackManyAsync(requests, orUpdate: true, cancellationToken);

    /// <summary>
    /// Replaces the meta of a presence, without renewing its lease. If the new meta is structurally equal to the current one, nothing
    /// changes and subscribers are not notified.
    /// </summary>
    /// <remarks>
    /// A lease is updated on whichever node holds it, even if its track call has only just returned there. Other presences can only be
    /// updated on their own node.
    /// </remarks>
    /// <returns>
    /// <see cref="TrackStatus.Updated"/>, <see cref="TrackStatus.Unchanged"/>, <see cref="TrackStatus.NotTracked"/>, or
    /// <see cref="TrackStatus.Unanswered"/> if the node that holds the lease did not respond within 1 second.
    /// </returns>
    /// <exception cref="LimitExceededException">
    /// The topic, key, owner or meta is too long, or too many calls are waiting for this node or for others.
    /// </exception>
    /// <exception cref="ShardUnavailableException">The topic's shard crashed during the call, or is permanently down.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public async Task<TrackResult> UpdateAsync(
        string topic,
        string key,
        Owner owner,
        Meta meta,
        CancellationToken cancellationToken = default
    )
    {
        var id = _check.Id(topic, key, owner);
        Settings.CheckMeta(meta);
        var duration = (owner as Owner.LeaseOwner)?.Duration ?? TimeSpan.Zero;
        var update = new WriteOperation.Update(id, _runtime.Refs.Next(), meta, ExpectedRef: null, duration);
        return await WriteAsync(owner, update, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc cref="UpdateAsync(string, string, Owner, Meta, CancellationToken)"/>
    /// <exception cref="InvalidMetaException">The value does not serialize to a JSON object that is a valid meta.</exception>
    public Task<TrackResult> UpdateAsync<TMeta>(
        string topic,
        string key,
        Owner owner,
        TMeta meta,
        CancellationToken cancellationToken = default
    )
    {
        try
        {
            return UpdateAsync(topic, key, owner, CreateMeta(meta), cancellationToken);
        }
        catch (InvalidMetaException invalid)
        {
            return Task.FromException<TrackResult>(invalid);
        }
    }

    /// <summary>
    /// Updates a presence on this node by applying a function to its current meta. If an earlier or concurrent write changes the
    /// presence, the function runs after it, possibly for a second time and on another thread.
    /// </summary>
    /// <remarks>
    /// Returns <see cref="TrackStatus.NotTracked"/> for any presence that another node holds, including a lease, because only that node can
    /// detect concurrent changes. Later writes to the key, and batches that include it, wait about 5 seconds for the function to return.
    /// </remarks>
    /// <returns><see cref="TrackStatus.Updated"/>, <see cref="TrackStatus.Unchanged"/> or <see cref="TrackStatus.NotTracked"/>.</returns>
    /// <exception cref="LimitExceededException">
    /// The topic, key, owner or meta is too long, or too many calls are waiting for this node.
    /// </exception>
    /// <exception cref="ShardUnavailableException">The topic's shard crashed during the call, or is permanently down.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public async Task<TrackResult> UpdateAsync(
        string topic,
        string key,
        Owner owner,
        Func<Meta, Meta> update,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(update);
        return await _shards.UpdateAsync(_check.Id(topic, key, owner), update, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Removes a presence immediately, without the delay (leave grace) that applies when a connection is lost.</summary>
    /// <remarks>
    /// A lease is removed on whichever node holds it, even if its track call has only just returned there. If this node does not list the
    /// lease, it asks the other nodes, and waits up to 1 second for one that is not known to be unreachable.
    /// </remarks>
    /// <returns>
    /// <see cref="TrackStatus.Untracked"/>, <see cref="TrackStatus.NotTracked"/>, or <see cref="TrackStatus.Unanswered"/> if the node
    /// that holds the lease did not respond within 1 second. The end is then repeated until that node responds.
    /// </returns>
    /// <exception cref="LimitExceededException">
    /// The topic, key or owner is too long, or too many calls are waiting for this node or for others.
    /// </exception>
    /// <exception cref="ShardUnavailableException">The topic's shard crashed during the call, or is permanently down.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public Task<TrackResult> UntrackAsync(string topic, string key, Owner owner, CancellationToken cancellationToken = default)
    {
        // Not async, to save an allocation. Validation errors must still fail the task instead of being thrown.
        PresenceId id;
        try
        {
            id = _check.Id(topic, key, owner);
        }
        catch (Exception invalid)
        {
            return Task.FromException<TrackResult>(invalid);
        }

        var activity = PresenceActivities.Begin("presence.untrack", topic);
        var untracked = Events.AfterUntrackAsync(WriteAsync(owner, WriteOperation.EndOf(id), cancellationToken), owner, topic);
        return activity is null ? untracked : PresenceActivities.EndAsync(activity, untracked);
    }

    /// <summary>
    /// Removes all of an owner's presences on this node. Canceling a track call does not stop its request, so this method also removes the
    /// presences that such requests are about to add. Leases with the same name on other nodes are not affected.
    /// </summary>
    /// <remarks>The cost depends only on the number of the owner's presences, plus one message to each shard.</remarks>
    /// <returns>The number of presences removed.</returns>
    /// <exception cref="LimitExceededException">Too many calls are waiting for this node to start.</exception>
    /// <exception cref="ShardUnavailableException">
    /// A shard is permanently down. The owner's presences in other shards were removed.
    /// </exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public async Task<int> UntrackAsync(Owner owner, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(owner);
        owner.Lifetime?.Unwatch(_connectionLost);
        try
        {
            return await Events
                .AfterUntrackAsync(_shards.UntrackOwnerAsync(owner, cancellationToken), owner, topic: null)
                .ConfigureAwait(false);
        }
        catch
        {
            // Presences may remain, and must still end with the token.
            owner.Lifetime?.Watch(_connectionLost);
            throw;
        }
    }

    /// <summary>Removes a batch of presences. Those in the same topic leave in one diff.</summary>
    /// <returns>The results, in the order of <paramref name="presences"/>.</returns>
    /// <inheritdoc cref="UntrackAsync(string, string, Owner, CancellationToken)"/>
    public async Task<IReadOnlyList<TrackResult>> UntrackManyAsync(
        IReadOnlyCollection<(string Topic, string Key, Owner Owner)> presences,
        CancellationToken cancellationToken = default
    )
    {
        // The owners can be mixed. This path splits the writes, and runs those that are not leases locally.
        var ends = presences.Select(presence => WriteOperation.EndOf(_check.Id(presence.Topic, presence.Key, presence.Owner)));
        return await _leases.WriteAsync([.. ends], cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Reports that a connection was lost. Its presences stay listed for their leave grace, which gives the user time to reconnect, and are
    /// then removed. If the same key rejoins sooner, the new presence replaces the old one. While clients wait for admission to this node's
    /// hubs or sockets, the grace is extended by up to 60 seconds. Returns without waiting for the change to be applied.
    /// </summary>
    /// <remarks>
    /// <para>It also applies to the presences of earlier calls that are still pending or were canceled. A track call made afterwards is
    /// treated as coming from a live connection. If that can happen, as after a slow login, use <see cref="Owner.UntilDisposed"/>.</para>
    /// <para>Calling this method again has no effect. The grace runs from the first call.</para>
    /// </remarks>
    public void ConnectionLost(string connectionId) => ConnectionTimedOut(connectionId, TimeSpan.Zero);

    /// <summary>
    /// Like <see cref="ConnectionLost"/>, for a client that stopped responding some time ago. <c>LastSeenAsync</c> then returns the time
    /// of its last sign of life. The leave grace still starts now.
    /// </summary>
    /// <param name="connectionId">The id that was passed to <see cref="Owner.Connection"/>.</param>
    /// <param name="silence">The time since the last message from the client.</param>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="silence"/> is negative.</exception>
    public void ConnectionTimedOut(string connectionId, TimeSpan silence)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(silence, TimeSpan.Zero);
        Background.Observe("connection-lost", StartLeaveGraceAsync(connectionId, silence, CancellationToken.None));
    }

    /// <summary>
    /// Like <see cref="ConnectionLost"/>, but waits until this node has applied the change. When the task completes, the delay before
    /// removal (leave grace) has started for each of the connection's presences. Those with a delay of zero are no longer listed on this
    /// node.
    /// </summary>
    /// <param name="connectionId">The id that was passed to <see cref="Owner.Connection"/>.</param>
    /// <param name="cancellationToken">Cancels only the wait.</param>
    /// <exception cref="ShardUnavailableException">A shard is permanently down. Other nodes no longer list its presences.</exception>
    /// <exception cref="TrackerStoppedException">The tracker is stopping, which removes all of its presences.</exception>
    public Task ConnectionLostAsync(string connectionId, CancellationToken cancellationToken = default) =>
        StartLeaveGraceAsync(connectionId, TimeSpan.Zero, cancellationToken);

    /// <summary>
    /// Updates a connection's presence, and its place in a room if <paramref name="place"/> is set. The meta must be valid.
    /// </summary>
    internal Task<TrackResult> UpdateWithPlaceAsync(string topic, string key, Owner.ConnectionOwner owner, Meta meta, RoomPlace place) =>
        WriteAsync(owner, new WriteOperation.Update(_check.Id(topic, key, owner), _runtime.Refs.Next(), meta) { Place = place }, default);

    private Task StartLeaveGraceAsync(string connectionId, TimeSpan silence, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        Logins.OnConnectionLost(connectionId);

        // A stopping node's presences end together when it leaves the cluster. Otherwise some nodes would see a client leave before they
        // see it rejoin elsewhere. So the grace is extended while the node moves its clients away (drains), and is not started after that.
        return Lifecycle.IsClosing
            ? Task.CompletedTask
            : _shards.ConnectionLostAsync(connectionId, silence, Lifecycle.IsDraining ? UntilNodeLeaves : TimeSpan.Zero, cancellationToken);
    }

    private Task<TrackResult> TrackAsync<TMeta>(
        string topic,
        string key,
        Owner owner,
        TMeta meta,
        TimeSpan? leaveGrace,
        bool orUpdate,
        CancellationToken cancellationToken,
        bool? isInvisible = null,
        ClientAttempt attempt = default,
        bool canFailOver = false,
        RoomPlace place = default
    )
    {
        // Not async, to save an allocation and a continuation. Validation errors must still fail the task instead of being thrown.
        WriteOperation track;
        try
        {
            var request = _check.ValidateAndApplyDefaults(
                new TrackRequest(topic, key, owner, CreateMeta(meta), leaveGrace)
                {
                    IsInvisible = isInvisible,
                    Attempt = attempt,
                    CanFailOver = canFailOver,
                    Place = place,
                }
            );
            if (owner.HasEnded)
                return Task.FromResult(NotTracked);
            if (Settings.PresencesMax > 0)
                CheckCapacity([request]);
            track = _shards.TrackOf(request, orUpdate);
        }
        catch (Exception invalid)
        {
            return Task.FromException<TrackResult>(invalid);
        }

        var activity = PresenceActivities.Begin("presence.track", topic);
        var tracked = WriteAsync(owner, track, cancellationToken);
        owner.Lifetime?.Watch(_connectionLost);
        return activity is null ? tracked : PresenceActivities.EndAsync(activity, tracked);
    }

    /// <summary>Routes a write. A lease may be held by another node; all other owners are local.</summary>
    private Task<TrackResult> WriteAsync(Owner owner, WriteOperation operation, CancellationToken cancellationToken) =>
        owner is Owner.LeaseOwner ? _leases.WriteAsync(operation, cancellationToken) : _shards.WriteAsync(operation, cancellationToken);

    private async Task<IReadOnlyList<TrackResult>> TrackManyAsync(
        IReadOnlyCollection<TrackRequest> requests,
        bool orUpdate,
        CancellationToken cancellationToken
    )
    {
        var complete = requests.Select(_check.ValidateAndApplyDefaults).ToList();
        var hasEnded = complete.ConvertAll(request => request.Owner.HasEnded);
        if (!hasEnded.Contains(true))
            return await TrackBatchAsync(complete, orUpdate, cancellationToken).ConfigureAwait(false);

        var live = complete.Where((_, index) => !hasEnded[index]).ToList();
        var results = new Queue<TrackResult>(await TrackBatchAsync(live, orUpdate, cancellationToken).ConfigureAwait(false));
        return hasEnded.ConvertAll(isSkipped => isSkipped ? NotTracked : results.Dequeue());
    }

    private async Task<IReadOnlyList<TrackResult>> TrackBatchAsync(
        List<TrackRequest> requests,
        bool orUpdate,
        CancellationToken cancellationToken
    )
    {
        if (Settings.PresencesMax > 0)
            CheckCapacity(requests);
        var operations = requests.ConvertAll(request => _shards.TrackOf(request, orUpdate));

        // Only leases can be held by other nodes.
        var hasLeases = requests.Exists(request => request.Owner is Owner.LeaseOwner);
        var tracked = hasLeases ? _leases.WriteAsync(operations, cancellationToken) : _shards.WriteAsync(operations, cancellationToken);
        WatchOwners();
        try
        {
            return await tracked.ConfigureAwait(false);
        }
        finally
        {
            // If the batch had to wait for other nodes, it may have been sent after the loss of an owner.
            if (hasLeases)
                WatchOwners();
        }

        void WatchOwners()
        {
            foreach (var lifetime in requests.Select(request => request.Owner.Lifetime).OfType<ConnectionLifetime>().Distinct())
                lifetime.Watch(_connectionLost);
        }
    }

    /// <summary>
    /// Enforces the presence limit. Concurrent calls may each exceed it by the number of presences they track. Bans and event handlers are
    /// exempt, because they must not depend on how many presences there are.
    /// </summary>
    private void CheckCapacity(IReadOnlyCollection<TrackRequest> requests)
    {
        var held = NodeStatuses.OwnPresenceCount(_runtime);
        if (held + requests.Count <= Settings.PresencesMax)
        {
            return;
        }

        var added = requests.Count(request =>
            request.Topic != HandlersTopic && GetAllByKey(request.Topic, request.Key, request.Owner.Id) is []
        );
        if (added > 0 && held + added > Settings.PresencesMax)
        {
            var (value, allowed) = ($"{held + added} on this node", $"at most {Settings.PresencesMax}");
            throw new LimitExceededException("presences", value, allowed, "presence.limits.presences") { IsTemporary = true };
        }
    }
}
