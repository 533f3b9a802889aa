using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Applies a shard's writes to leases: presences that expire unless they are renewed. The node that wrote a lease is its <em>holder</em>. A
/// new holder gives the lease a higher <em>term</em> (a counter), and if several nodes hold it, the highest term wins. <c>_renewals</c>
/// covers the leases held here. <c>_ended</c> covers those that were ended through this node, whichever node holds them: an unreachable
/// holder misses the end, so it is resent when that holder or its lease reappears.
/// </summary>
internal sealed class OwnLeases(PresenceSet set, SilentOwners silentOwners, ReplicationOptions options)
{
    // Keeps a lease that is tracked just before a withdrawal listed until its offer has arrived.
    private static readonly TimeSpan ProvisionalGrace = TimeSpan.FromSeconds(1);

    // Two offers of one renewal can differ by a message's delay. A caller's next renewal follows an unrelayed write by at least 0.5 s.
    private static readonly TimeSpan OfferClockError = TimeSpan.FromMilliseconds(250);

    // The call that ends a lease catches up with the peers for up to 1 s, and then ends what it finds. If a resent end came first, that
    // call would report that there was no lease.
    private static readonly TimeSpan EndCallTime = TimeSpan.FromSeconds(1.5);

    private readonly LookupTable<PresenceId, (MonotonicTime At, TimeSpan Duration)> _renewals = new();
    private readonly EndedLeases _ended = new(options.EndedLeasesMax, options.EndedLeasesKeptFor);
    private readonly LookupTable<PresenceId, bool> _inherited = new();

    // Other nodes' copies of the leases that have expired in this batch.
    private readonly List<Presence> _outlived = [];
    private int _forgotten;

    /// <summary>The local leases that stopping nodes have handed over to this one.</summary>
    public IEnumerable<PresenceId> Inherited => _inherited.Count == 0 ? [] : set.LocalLeases.Where(_inherited.Contains);

    /// <summary>When the local lease was tracked or renewed last; 0 if there is none.</summary>
    public MonotonicTime RenewedAt(PresenceId id) => RenewalOf(id).At;

    /// <remarks>The time is negative if the lease was handed over, and last renewed before this node's clock began.</remarks>
    public (MonotonicTime At, TimeSpan Duration) RenewalOf(PresenceId id) => _renewals.TryGet(id, out var renewal) ? renewal : default;

    public void Forget(PresenceId id)
    {
        if (_renewals.Remove(id))
            _inherited.Remove(id);
    }

    /// <inheritdoc cref="PostponedWrites.TryAdd"/>
    public TrackResult? TryPostpone(WriteOperation operation, MonotonicTime now)
    {
        if (set.Listing.Handover is not { } handover || !HasEffect(operation, now))
            return null;

        // The end is remembered now, or it would seem later than the caller's next track.
        var end = operation as WriteOperation.EndLease;
        var expected = handover.Postponed.TryAdd(end is null ? operation : UntrackOf(end), set.GetLocal(operation.Id));
        if (expected is not null && end is not null)
            Remember(new LeaseEnd(end.Id, now));
        return expected;
    }

    public TrackResult Track(WriteOperation.Track track, MonotonicTime now)
    {
        _renewals[track.Id] = (now, track.Lease);
        if (set.GetLocal(track.Id) is null)
        {
            // If this lease was ended here earlier, keep remembering that: a partitioned node may still hold it under an older term.
            var term = set.NextTerm(track.Id);
            if (set.Listing.Handover?.Covers(track.Id) == true)
                (track, term) = AsProvisional(track, term, now);
            _ended.TrackedAgain(track.Id, term);
            return set.Track(track, term);
        }

        return set.Track(track);
    }

    public TrackResult Renew(WriteOperation.Renew renew, MonotonicTime now)
    {
        if (set.GetLocal(renew.Id) is not { } own || !HasEffect(renew, now))
            return new TrackResult(TrackStatus.NotTracked, null);

        var (meta, isUpdate) = (renew.Meta ?? own.Meta, renew.Meta is not null);
        var track = new WriteOperation.Track(renew.Id, renew.Ref, meta, own.LeaveGrace, isUpdate, renew.Lease, renew.Since)
        {
            IsInvisible = renew.IsInvisible,
        };
        return Track(track, now);
    }

    public TrackResult TakeOver(WriteOperation.TakeOver takeOver, MonotonicTime now)
    {
        var (id, lease) = (takeOver.Id, takeOver.Lease);
        var renewedAt = new MonotonicTime(Math.Min(lease.ExpiresAt.Ticks - lease.Duration.Ticks, now.Ticks));
        var earlier = set.GetLocal(id);

        // An expired lease still replaces the copy of an earlier offer, which would otherwise outlast the last renewal.
        var hasEnded = (lease.ExpiresAt <= now && earlier is null) || _ended.EndOf(id, lease.Term, now)?.At > renewedAt;
        var hasNewerHolder = set.Listing.NewestOf(id)?.Term > lease.Term;
        var isRenewedSince = earlier?.Term == lease.Term && RenewedAt(id) - renewedAt > OfferClockError;
        if (now > takeOver.Until || hasEnded || hasNewerHolder || isRenewedSince)
            return new TrackResult(TrackStatus.NotTracked, null);

        // The offer can arrive before the sender's presence, so this node may not know its term, and may still have an older presence.
        var term = (int)Math.Clamp(lease.Term + 1L + lease.Retries, set.NextTerm(id), int.MaxValue);
        _renewals[id] = (renewedAt, lease.Duration);
        _inherited[id] = true;
        UntrackMoved(id, CauseOfReplacement(lease.IsInvisible));
        silentOwners.OnEnded(id, now);
        _ended.TrackedAgain(id, term);

        // If readers have just seen a copy leave, its successor must not join with the same ref.
        var @ref = (earlier is null ? lease.Ref : null) ?? takeOver.Ref;
        var track = new WriteOperation.Track(id, @ref, lease.Meta, lease.LeaveGrace, OrUpdate: false, lease.Duration, lease.Since);
        return set.Track(track with { IsInvisible = lease.IsInvisible }, term);
    }

    /// <returns><c>AlreadyTracked</c> if the local presence stays.</returns>
    public TrackResult Release(WriteOperation.Release release)
    {
        if (set.Listing.NewestOf(release.Id) is { } newest && newest.Replica != set.Self)
            return UntrackMoved(release.Id, CauseOfReplacement(newest.IsInvisible));

        // A caller that does not list this copy, as after a withdrawal, ends the lease only at its receiver.
        return set.GetLocal(release.Id) is { } own && !release.HasReceiversState
            ? new TrackResult(TrackStatus.AlreadyTracked, own.Ref)
            : UntrackMoved(release.Id, RemovalCause.Untracked);
    }

    /// <summary>Ends an expired lease. Returns <c>AlreadyTracked</c> instead if it was renewed after the expiry timer was set.</summary>
    public TrackResult Expire(WriteOperation.Expire expire, MonotonicTime now)
    {
        if (set.GetLocal(expire.Id) is { } own && !HasEffect(expire, now))
            return new TrackResult(TrackStatus.AlreadyTracked, own.Ref);

        // A copy on another node can have missed the last renewal, and with it a shorter duration. It then ends too.
        var result = set.Untrack(expire.Id, RemovalCause.LeaseExpired);
        var copies = set.Replicas.ShownWith(expire.Id).ToList();
        if (result.Status == TrackStatus.Untracked && (copies.Count > 0 || set.Listing.Handover?.HasOffered(expire.Id) == true))
        {
            Remember(new LeaseEnd(expire.Id, expire.RenewedAt + -OfferClockError));
            _outlived.AddRange(copies);
        }

        return result;
    }

    public TrackResult End(WriteOperation.EndLease end, MonotonicTime now)
    {
        Remember(new LeaseEnd(end.Id, now));
        var (id, cause, text) = UntrackOf(end);
        return set.Untrack(id, cause, text);
    }

    /// <summary>Stops resending an end, because the lease has been tracked or renewed since.</summary>
    public void ForgetEnd(LeaseEnd end) => _ended.Forget(end);

    /// <summary>Applies an end that another node resent. Returns <c>AlreadyTracked</c> instead if the lease was renewed since.</summary>
    public TrackResult EndAgain(WriteOperation.EndLeaseAgain end, MonotonicTime now)
    {
        if (set.GetLocal(end.Id) is not { } own)
            return new TrackResult(TrackStatus.NotTracked, null);
        if (!HasEffect(end, now))
            return new TrackResult(TrackStatus.AlreadyTracked, own.Ref);

        // The user was last seen when the lease ended on the other node.
        silentOwners.Add(end.Id, end.UnrenewedSince);
        return set.Untrack(end.Id, RemovalCause.Untracked);
    }

    /// <summary>Lists a presence again after the shard has crashed and restarted. Only a lease has a term above 0.</summary>
    public void Replay(ReplayedPresence replayed)
    {
        var presence = replayed.Presence;
        var track = new WriteOperation.Track(presence.Id, presence.Ref, presence.Meta, presence.LeaveGrace, OrUpdate: false)
        {
            Since = presence.SinceUnixSeconds,
            IsInvisible = presence.IsInvisible,
            LoginStamp = presence.LoginStamp,
            Attempt = presence.Attempt,
        };
        set.Track(track, presence.Term);
        if (presence.Term > 0)
            _renewals[presence.Id] = (replayed.RenewedAt, replayed.Lease);
        if (replayed.IsInherited)
            _inherited[presence.Id] = true;
    }

    /// <summary>
    /// Handles a node that has returned or raised its incarnation. Resends the ends of the leases that it was last known to hold, so that
    /// they usually end before readers see them again. Earlier requests were dropped when the node went down.
    /// </summary>
    public void HolderReturned(NodeId holder, MonotonicTime now, List<ReplicationEffect> effects)
    {
        // The check avoids about 10 ms of JIT compilation for the query when the first peer joins.
        if (!_ended.IsEmpty)
            ResendEnds(holder, set.Replicas.PresencesAt(holder.Address, _ended.Ids(now)), ageMin: default, now, effects);
    }

    /// <summary>Sets the last-seen times of the local leases that another node has taken over in this batch.</summary>
    public void RecordLastRenewals(ChangeBatch batch)
    {
        foreach (var id in batch.EndedAutomatically)
            RecordLastRenewal(id);
    }

    /// <summary>Resends the ends of leases that reappeared in this batch. Reports how many ends were forgotten for lack of room.</summary>
    public void BatchCompleted(ChangeBatch batch, MonotonicTime now, List<ReplicationEffect> effects)
    {
        if (!_ended.IsEmpty)
        {
            // A presence that replaces one of another node during its leave grace appears as an update.
            var listed = batch
                .AllDiffs.SelectMany(diff => diff.Events)
                .Where(change => change.Kind != PresenceEventKind.Left && change.Previous?.Node != change.Presence.Node)
                .Select(change => change.Presence)
                .Concat(batch.AllDiffs.SelectMany(diff => diff.Moves).Select(move => move.To))
                .Where(presence => presence.Term > 0 && presence.Replica != set.Self);
            foreach (var ofHolder in listed.GroupBy(presence => presence.Node))
                ResendEnds(ofHolder.Key, ofHolder, EndCallTime, now, effects);
            foreach (var ofHolder in _outlived.GroupBy(presence => presence.Node))
                ResendEnds(ofHolder.Key, ofHolder, ageMin: default, now, effects);
        }

        _outlived.Clear();
        if (_forgotten > 0)
        {
            effects.Add(new ReplicationEffect.ReportLeaseEndsDropped(_forgotten));
            _forgotten = 0;
        }
    }

    // The reason must not reveal an invisible successor.
    private static RemovalCause CauseOfReplacement(bool isInvisible) => isInvisible ? RemovalCause.Untracked : RemovalCause.Replaced;

    private static WriteOperation.Untrack UntrackOf(WriteOperation.EndLease end) =>
        new(end.Id, end.Text is null ? RemovalCause.Untracked : RemovalCause.Removed, end.Text);

    /// <summary>False for a renewal that comes too late, and for an expiry or a repeated end that a renewal has overtaken.</summary>
    private bool HasEffect(WriteOperation operation, MonotonicTime now) =>
        operation switch
        {
            WriteOperation.Renew renew => !(now > renew.Until),
            WriteOperation.Expire expire => RenewedAt(expire.Id) <= expire.RenewedAt,
            WriteOperation.EndLeaseAgain end => end.UnrenewedSince != default && RenewedAt(end.Id) < end.UnrenewedSince,
            _ => true,
        };

    private void Remember(LeaseEnd end)
    {
        if (_ended.Add(end))
            _forgotten++;
    }

    private TrackResult UntrackMoved(PresenceId id, RemovalCause cause)
    {
        var result = set.Untrack(id, cause);
        if (result.Status == TrackStatus.Untracked)
            RecordLastRenewal(id);
        return result;
    }

    // A takeover is no sign of life, so the replaced presence was last seen at its last renewal.
    private void RecordLastRenewal(PresenceId id)
    {
        if (_renewals.TryGet(id, out var renewal))
            silentOwners.Add(id, renewal.At);
    }

    // A stopping node's new presence lasts only until a peer has the lease, and the node may withdraw at any moment.
    private (WriteOperation.Track, int Term) AsProvisional(WriteOperation.Track track, int term, MonotonicTime now)
    {
        track = track.LeaveGrace < ProvisionalGrace ? track with { LeaveGrace = ProvisionalGrace } : track;
        if (set.Listing.NewestOf(track.Id) is not { } listed || _ended.EndOf(track.Id, listed.Term, now) is not null)
            return (track, term);

        // This is a renewal: the holder was silent, or the caller chose this node just before it released the lease.
        track = track with { Meta = track.OrUpdate ? track.Meta : listed.Meta, IsInvisible = track.IsInvisible ?? listed.IsInvisible };
        if (track.IsInvisible != listed.IsInvisible)
            return (track, term);

        // With a lower term, the holder keeps the lease, and the renewal is relayed to it.
        var staysThere = listed.Term > 1 && !set.Listing.IsInLeaveGrace(listed);
        return (track with { Since = listed.SinceUnixSeconds }, staysThere ? listed.Term - 1 : term);
    }

    /// <param name="ageMin">A more recent end is resent when it has reached this age.</param>
    private void ResendEnds(NodeId holder, IEnumerable<Presence> held, TimeSpan ageMin, MonotonicTime now, List<ReplicationEffect> effects)
    {
        var ends = held.Select(presence => _ended.EndOf(presence.Id, presence.Term, now)).OfType<LeaseEnd>().Distinct();
        foreach (var alike in ends.GroupBy(end => now - end.At < ageMin))
        {
            var after = alike.Key ? alike.Max(end => end.At) + ageMin - now : TimeSpan.Zero;
            effects.Add(new ReplicationEffect.ResendLeaseEnds(holder, [.. alike]) { After = after });
        }
    }
}
