using System.Runtime.InteropServices;

namespace PresenceTracker.Protocol.Replication;

/// <summary>Executes the operations of a write on a shard's own presences. <see cref="OwnLeases"/> handles those for leases.</summary>
/// <param name="startedAt">A stamp from the start of the node.</param>
internal sealed class LocalWrites(
    PresenceSet set,
    OwnLeases leases,
    SilentOwners silentOwners,
    PausedLeaveGraces pausedGraces,
    LeaseClock clock,
    LeaseStamp startedAt
)
{
    private TimeSpan? _batchTime; // Read once per batch, because all shards share the clock.

    public void BeginBatch() => _batchTime = null;

    /// <summary>Returns when a local presence began. Each renewal begins a lease again.</summary>
    public LeaseStamp BeginningOf(Presence own) => own.Term > 0 ? leases.StampsOf(own.Id).Renewal : startedAt + own.TrackedAt;

    public ImmutableArray<WriteResult> Execute(ReplicationInput.Write write, MonotonicTime now)
    {
        var results = new WriteResult[write.Operations.Length];
        for (var i = 0; i < results.Length; i++)
        {
            // Each result captures the presence now, because a later operation of the same batch may change or end it.
            var operation = write.Operations[i];
            results[i] = leases.TryPostpone(operation, now) is { } expected
                ? new WriteResult(expected, null) { IsPostponed = true }
                : ResultOf(operation, Execute(operation, now), now);
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(results);
    }

    private WriteResult ResultOf(WriteOperation operation, TrackResult result, MonotonicTime now)
    {
        // A presence that has just ended needs no lookup.
        var hasEnded = result.Status == TrackStatus.Untracked;
        var own = hasEnded ? null : set.GetLocal(operation.Id);
        if (own is null)
        {
            if (hasEnded && operation is WriteOperation.Expire expired)
                silentOwners.Add(expired.Id, expired.RenewedAt);
            silentOwners.OnEnded(operation.Id, now);
            leases.Forget(operation.Id);
            return new WriteResult(result, null);
        }

        // The renewal or offer came too late. The presence is still here, but its expiry timer must not restart.
        if (result.Status == TrackStatus.NotTracked)
            return new WriteResult(result, null);

        // Only a lease has a term.
        return own.Term == 0 ? new WriteResult(result, own) : leases.PublishTiming(operation.Id, own, result);
    }

    private TrackResult Execute(WriteOperation operation, MonotonicTime now) =>
        operation switch
        {
            WriteOperation.Track { IsLease: true } track => leases.Track(track, now),
            WriteOperation.Track track => Track(track),
            WriteOperation.Renew renew => leases.Renew(renew, now),
            WriteOperation.TakeOver takeOver => leases.TakeOver(takeOver, now),
            WriteOperation.Adopt adopt => leases.Adopt(adopt),
            WriteOperation.Republish => leases.Republish(operation.Id),
            WriteOperation.Release release => leases.Release(release),
            WriteOperation.Expire expire => leases.Expire(expire, now),
            WriteOperation.EndLease end => leases.End(end, now),
            WriteOperation.Reclaim reclaim => leases.Reclaim(reclaim),
            WriteOperation.Update update => leases.Update(update),
            WriteOperation.SetInvisible change => set.SetInvisible(change),
            WriteOperation.Refresh refresh => set.Refresh(refresh.Id, refresh.Ref),
            WriteOperation.Untrack untrack => Untrack(untrack, now),
            WriteOperation.Disconnect disconnect => Disconnect(disconnect, now),
        };

    private TrackResult Untrack(WriteOperation.Untrack untrack, MonotonicTime now)
    {
        // A delayed removal spares a presence that began after it.
        var own = untrack.NotAfter is null ? null : set.GetLocal(untrack.Id);
        if (own is not null && BeginningOf(own) >= untrack.NotAfter)
            return new TrackResult(TrackStatus.AlreadyTracked, own.Ref);

        var endsLeaseOwner = untrack.Cause == RemovalCause.Untracked && WriteOperation.IsLeaseOwner(untrack.Id.Owner);
        return endsLeaseOwner ? leases.EndWithOwner(untrack, now) : set.Untrack(untrack.Id, untrack.Cause, untrack.Text);
    }

    private TrackResult Disconnect(WriteOperation.Disconnect disconnect, MonotonicTime now)
    {
        silentOwners.Add(disconnect.Id, now + -disconnect.Silence);
        return pausedGraces.Disconnect(disconnect, now); // Starts the delay before the leave, unless a pause has used it up.
    }

    private TrackResult Track(WriteOperation.Track track)
    {
        silentOwners.OnTracked(track.Id);
        _batchTime ??= clock.Next() - startedAt;
        return set.Track(track, trackedAt: _batchTime.Value);
    }
}
