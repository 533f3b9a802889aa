using PresenceTracker.Protocol.Membership.FailureDetection;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// Ends this node's presences when their owner is gone: an actor that stops, a lease that is not renewed, or a connection that breaks. The
/// shards store the presences and report each write here (<c>Changes</c>). From those, this state machine keeps a copy by owner, asks the
/// shards to end presences, and gives a crashed shard its presences back (<c>Replay</c>). The notice of a lost connection
/// (<c>OwnerGone</c>) passes through each shard, so it arrives after every track call of that connection. The shard then ends those
/// presences, or keeps them for a grace period. Presences that were tracked later are not affected.
/// </summary>
internal sealed class OwnersPart(int shardCount)
{
    // The most operations in one message to a shard. The shard handles them at once, so more would delay its other messages.
    private const int BatchMax = 1_000;

    private readonly ReadDelay _readDelay = new();
    private readonly OwnedPresences _owned = new(shardCount);
    private readonly LeaseDeadlines _leases = new();
    private MonotonicTime? _leaseDue;

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case OwnerMessage.Changes(var changes):
                Apply(changes, context);
                break;
            case OwnerMessage.ReplayRequested(var shard, var epoch):
                Replay(shard, epoch, context);
                break;
            case OwnerGone notice:
                OnOwnerGone(notice, context);
                break;
            case OwnerMessage.ActorStopped(var owner):
                End(_owned.Of(owner), id => new WriteOperation.Untrack(id, RemovalCause.OwnerDied), context);
                break;
            case OwnerMessage.LeaseDue(var at) when at == _leaseDue:
                _leaseDue = null;

                // On a stalled node, a renewal may have arrived in time and still be unread.
                var readUntil = _readDelay.ReadUntil(context.Now);
                End(_leases.TakeExpired(readUntil), id => new WriteOperation.Expire(id, _owned.Get(id).Lease!.RenewedAt), context);
                ScheduleLeases(context);
                break;
            case OwnerMessage.Stalled(var delay):
                _readDelay.Record(delay, context.Now);
                break;
            case OwnerMessage.LeaseDue:
                // A stale timer.
                break;
            default:
                throw InvariantViolationException.UnknownMessage(this, message);
        }
    }

    private void Apply(IReadOnlyList<OwnerChange> changes, IPartContext context)
    {
        // All leases of a batch start at the same time, so that leases of equal duration expire together.
        var now = context.Now;
        foreach (var (operations, results) in changes)
        {
            for (var i = 0; i < results.Length; i++)
            {
                Apply(operations[i], results[i], now, context);
            }
        }

        ScheduleLeases(context);
    }

    private void Apply(WriteOperation operation, WriteResult result, MonotonicTime now, IPartContext context)
    {
        // The presence must stay listed until the write is applied, also if the shard restarts meanwhile.
        if (result.IsPostponed)
        {
            _owned.Find(operation.Id)?.IsEnding = false;
            return;
        }

        switch (operation)
        {
            // Handle a track call even if the presence did not change, because the call may have renewed a lease.
            case WriteOperation.Track { Actor: { } actor } when result.Presence is { } presence:
                // Watch on every track call: if the actor has already stopped, ActorStopped arrives again and ends this presence too.
                context.Watch(actor);
                _owned.Put(presence, actor);
                break;
            case WriteOperation.Track or WriteOperation.Renew when result is { Presence: { } presence, Lease: { } lease }:
                Renew(presence, lease, startsAt: now);
                break;
            case WriteOperation.TakeOver
            or WriteOperation.Adopt
            or WriteOperation.Reclaim when result is { Presence: { } presence, Lease: { } lease }:
                Renew(presence, lease, startsAt: lease.RenewedAt);
                break;
            case WriteOperation.Track when result.Presence is { } presence:
                // A track call proves that the connection is open, so clear any earlier disconnected state.
                _owned.Put(presence);
                break;
            case WriteOperation.Update or WriteOperation.Refresh or WriteOperation.SetInvisible or WriteOperation.Republish:
                // A write that changes nothing still has a later stamp.
                if (result is { Presence: { } current } and ({ Result.Status: TrackStatus.Updated } or { Lease: not null }))
                    _owned.Update(current, result.Lease);
                break;
            case WriteOperation.Untrack: // It always ends the presence. The next four can leave it listed.
            case WriteOperation.Disconnect
            or WriteOperation.Expire
            or WriteOperation.EndLease
            or WriteOperation.Release when result.Presence is null:
                Remove(operation.Id, context);
                break;
        }
    }

    /// <param name="startsAt">When the lease's duration begins, unless the shard has a later renewal than this write.</param>
    private void Renew(Presence presence, HeldLease lease, MonotonicTime startsAt)
    {
        var owned = _owned.Put(presence, actor: null);
        var isRenewed = owned.Lease?.Stamps.Renewal != lease.Stamps.Renewal;
        if (isRenewed || owned.Lease!.Duration != lease.Duration)
        {
            // This class may have asked to end the lease before it learned of the renewal. The shard knows of it, and ignores that request.
            owned.IsEnding = false;
            _leases.Set(owned, isRenewed ? startsAt + lease.Duration : lease.ExpiresAt);
        }

        owned.Lease = lease;
    }

    private void Remove(PresenceId id, IPartContext context)
    {
        if (_owned.Remove(id) is not { } owned)
        {
            return;
        }

        _leases.Remove(owned);
        if (owned.Actor is { } actor && !_owned.Has(id.Owner))
        {
            context.Unwatch(actor);
        }
    }

    private void Replay(int shard, int epoch, IPartContext context)
    {
        var byIsEnding = _owned.OfShard(shard).ToLookup(owned => owned.IsEnding);
        foreach (var ending in byIsEnding[true])
        {
            // The shard was asked to end this presence before it crashed, so the restarted shard must not list it again.
            Remove(ending.Presence.Id, context);
        }

        foreach (var (batch, isLast) in Batches(byIsEnding[false]))
        {
            var presences = batch.Select(owned => new ReplayedPresence(owned.Presence, owned.IsDisconnected) { Lease = owned.Lease });
            context.Tell(Part.Shard0 + shard, new ReplicationInput.Replayed(epoch, [.. presences], isLast));
        }
    }

    private void OnOwnerGone(OwnerGone notice, IPartContext context)
    {
        // Reply to the shard even if there is nothing to end. After a crash, callers may still see presences there that have ended here.
        var ids = _owned.Of(notice.Owner, notice.Shard).FindAll(notice.AppliesTo);
        foreach (var (batch, isLast) in Batches(ids))
        {
            if (notice.IsConnectionLost)
                Array.ForEach(batch, id => _owned.Get(id).IsDisconnected = true);
            context.Tell(Part.Shard0 + notice.Shard, new OwnerCleanup(notice, [.. batch.Select(notice.EndOf)], isLast ? ids.Count : null));
        }
    }

    /// <summary>Asks the shards to end these presences, because their owners are gone.</summary>
    private void End(List<PresenceId> ids, Func<PresenceId, WriteOperation> end, IPartContext context)
    {
        ids.ForEach(id => _owned.Get(id).IsEnding = true); // Our copies stay until the shard reports the writes.
        foreach (var ofShard in ids.GroupBy(id => StableHash.ShardOf(id.Topic, shardCount)))
        {
            foreach (var batch in ofShard.Chunk(BatchMax))
            {
                context.Tell(Part.Shard0 + ofShard.Key, new ShardRequest([.. batch.Select(end)]));
            }
        }
    }

    /// <summary>Returns at least one batch, because the shard waits for a response.</summary>
    private static IEnumerable<(T[] Batch, bool IsLast)> Batches<T>(IEnumerable<T> all)
    {
        var batches = all.Chunk(BatchMax).DefaultIfEmpty([]).ToList();
        return batches.Select((batch, index) => (batch, index == batches.Count - 1));
    }

    private void ScheduleLeases(IPartContext context)
    {
        if (_leases.Next is { } next && (_leaseDue is null || next < _leaseDue))
        {
            _leaseDue = next;
            context.Schedule(new OwnerMessage.LeaseDue(next), _readDelay.UntilCheck(next, context.Now));
        }
    }
}
