using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Applies the writes to a shard's leases: presences that expire unless they are renewed. The node that wrote a lease is its
/// <em>holder</em>. Each write gets a stamp from the <see cref="LeaseClock"/>, and changes only the parts that have an earlier one.
/// </summary>
/// <remarks>
/// If several nodes hold a lease, the highest <em>term</em> (a counter) wins. A holder yields only to a copy that has all its writes.
/// Otherwise it <em>reclaims</em> the lease: it takes the other copy's later writes, and the next term.
/// </remarks>
internal sealed class OwnLeases(PresenceSet set, SilentOwners silentOwners, RepeatedEnds ends, LeaseClock clock) : ILeaseHolder
{
    // Keeps a lease that is tracked just before a withdrawal listed until its offer has arrived.
    private static readonly TimeSpan ProvisionalGrace = TimeSpan.FromSeconds(1);

    // An end that takes longer has missed its holder at first.
    private static readonly TimeSpan LateEnd = TimeSpan.FromSeconds(1);

    private static readonly TrackResult NotTracked = new(TrackStatus.NotTracked, null);

    private readonly LookupTable<PresenceId, HeldLease> _held = new();
    private readonly LookupTable<PresenceId, bool> _inherited = new();
    private readonly List<PresenceId> _contested = [];

    /// <summary>Null unless the node is stopping.</summary>
    public LeaseHandover? Handover { get; set; }

    /// <summary>The local leases that stopping nodes have handed over to this one.</summary>
    public IEnumerable<PresenceId> Inherited => _inherited.Count == 0 ? [] : set.LocalLeases.Where(_inherited.Contains);

    /// <returns>Null if this node does not hold the lease.</returns>
    public HeldLease? Find(PresenceId id) => _held.TryGet(id, out var held) ? held : null;

    public LeaseStamps StampsOf(PresenceId id) => Find(id)?.Stamps ?? default;

    public bool Keeps(Presence own, Presence newer, bool isNew)
    {
        var hasLaterWrite = Lacks(newer.Stamps, StampsOf(own.Id));

        // A stopping node does not reclaim a lease that is moving. Its offer carries the writes instead.
        if (Handover?.IsMoving(own.Id, isNew) == true)
            return hasLaterWrite || Handover.Keeps(own, newer);
        if (hasLaterWrite)
            _contested.Add(own.Id);
        return hasLaterWrite;
    }

    public void Forget(PresenceId id)
    {
        if (_held.Remove(id))
            _inherited.Remove(id);
    }

    /// <inheritdoc cref="PostponedWrites.TryAdd"/>
    public TrackResult? TryPostpone(WriteOperation operation, MonotonicTime now)
    {
        if (Handover is null || !HasEffect(operation))
            return null;

        // The write keeps its place in the order, however long it waits.
        var stamped = operation with { NotAfter = StampOf(operation) };
        var expected = Handover.Postponed.TryAdd(stamped, set.GetLocal(operation.Id));
        if (expected is not null && operation is WriteOperation.EndLease)
            ends.Remember(new LeaseEnd(operation.Id, stamped.NotAfter), now);
        return expected;
    }

    public TrackResult Track(WriteOperation.Track track, MonotonicTime now)
    {
        var stamp = StampOf(track);
        if (set.GetLocal(track.Id) is not null)
            return TrackAgain(track, stamp, now);

        // A takeover has waited for a silent holder, and an end that began in the meantime follows it.
        var endedAt = ends.After(track.Id, renewal: default, now)?.At ?? default;
        if (endedAt > stamp)
            return new TrackResult(TrackStatus.Tracked, track.Ref);

        // The default visibility is no write, so it must not show a user that an unknown copy hides.
        var (term, stamps) = (set.NextTerm(track.Id), new LeaseStamps(stamp, stamp, track.IsInvisible is null ? endedAt : stamp));
        if (track.Predecessor is { Copy: var copy } predecessor)
        {
            // A lease whose holder has missed its end passes nothing on, and a change of visibility does not bring it back.
            if (!copy.Stamps.IsKnown || copy.Stamps.Renewal >= endedAt)
                (track, stamps) = Inherit(track, stamps, copy, predecessor.SuppliesMeta);
            else if (predecessor.SuppliesMeta)
                return NotTracked;
        }

        if (Handover?.Covers(track.Id) == true)
            (track, term, stamps) = AsProvisional(track, term, stamps, now);
        _held[track.Id] = new HeldLease(now, track.Lease, stamps);
        return set.Track(track, term);
    }

    public TrackResult Renew(WriteOperation.Renew renew, MonotonicTime now)
    {
        if (set.GetLocal(renew.Id) is not { } own || !HasEffect(renew))
            return NotTracked;

        var (meta, isUpdate) = (renew.Meta ?? own.Meta, renew.Meta is not null);
        var track = new WriteOperation.Track(renew.Id, renew.Ref, meta, own.LeaveGrace, isUpdate, renew.Lease, renew.Since)
        {
            IsInvisible = renew.IsInvisible,
        };
        return TrackAgain(track, StampOf(renew), now);
    }

    /// <summary>Updates a presence of any owner.</summary>
    public TrackResult Update(WriteOperation.Update update)
    {
        if (_held.Count > 0 && set.GetLocal(update.Id) is { Term: > 0 } own && (update.ExpectedRef ?? own.Ref) == own.Ref)
        {
            var (held, stamp) = (Find(update.Id)!, StampOf(update));
            if (stamp < held.Stamps.Meta)
                return new TrackResult(TrackStatus.Unchanged, own.Ref);
            _held[update.Id] = held with { Stamps = held.Stamps with { Meta = stamp } };
        }

        return set.Update(update.Id, update.Ref, update.Meta, update.ExpectedRef);
    }

    /// <summary>Rewrites the local copy with the next term and the other copies' later writes. Their holders then decide again.</summary>
    public TrackResult Reclaim(WriteOperation.Reclaim reclaim)
    {
        var id = reclaim.Id;
        if (set.GetLocal(id) is not { } own || set.Listing.NewestOf(id) == own || Handover?.IsMoving(id, isNew: false) == true)
            return NotTracked;

        var content = LeaseContent.Of(own, StampsOf(id));
        foreach (var copy in set.Listing.WithId(id))
            content = content.Merge(LeaseContent.Of(copy, copy.Stamps));
        _held[id] = Find(id)! with { Stamps = content.Stamps };
        return set.Rewrite(own, content.LooksLike(own) ? own.Ref : reclaim.Ref, content, set.NextTerm(id));
    }

    public TrackResult TakeOver(WriteOperation.TakeOver takeOver, MonotonicTime now)
    {
        var (id, lease) = (takeOver.Id, takeOver.Lease);
        var renewedAt = new MonotonicTime(Math.Min(lease.ExpiresAt.Ticks - lease.Duration.Ticks, now.Ticks));
        clock.Observe(lease.Stamps.Latest);
        var stamps = lease.Stamps.IsKnown ? lease.Stamps : LeaseStamps.All(clock.Next() + (renewedAt - now));
        var (earlier, newest) = (set.GetLocal(id), set.Listing.NewestOf(id));

        // An expired lease still replaces the copy of an earlier offer, which would otherwise outlast the last renewal.
        var hasEnded = (lease.ExpiresAt <= now && earlier is null) || ends.After(id, clock.Rebase(stamps.Renewal), now) is not null;
        var hasNewerHolder = newest?.Term > lease.Term && !Lacks(newest == earlier ? StampsOf(id) : newest.Stamps, lease.Stamps);
        if (now > takeOver.Until || hasEnded || hasNewerHolder)
            return NotTracked;

        var (content, held) = (new LeaseContent(lease.Meta, lease.IsInvisible, lease.Since, stamps), Find(id));
        if (earlier is not null)
            content = content.Merge(LeaseContent.Of(earlier, held!.Stamps));

        // The offer can arrive before the sender's presence, so this node may not know its term, and may still have an older presence.
        var term = (int)Math.Clamp(lease.Term + 1L + lease.Retries, set.NextTerm(id), int.MaxValue);
        _held[id] =
            earlier is not null && held!.Stamps.Renewal >= stamps.Renewal
                ? held with
                {
                    Stamps = content.Stamps with { Renewal = held.Stamps.Renewal },
                }
                : new HeldLease(renewedAt, lease.Duration, content.Stamps);
        _inherited[id] = true;
        UntrackMoved(id, CauseOfReplacement(content.IsInvisible));
        silentOwners.OnEnded(id, now);

        // If readers have just seen a copy leave, its successor must not join with the same ref.
        var @ref = (earlier is null ? lease.Ref : null) ?? takeOver.Ref;
        var track = new WriteOperation.Track(id, @ref, content.Meta, lease.LeaveGrace, OrUpdate: false, lease.Duration, content.Since);
        return set.Track(track with { IsInvisible = content.IsInvisible }, term);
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
        var id = expire.Id;
        if (set.GetLocal(id) is { } own && !HasEffect(expire))
            return new TrackResult(TrackStatus.AlreadyTracked, own.Ref);

        // A copy on another node can have missed the last renewal, and with it a shorter duration. It then ends too. The copy of a ban
        // must not, because its end would count as an unban.
        var result = set.Untrack(id, RemovalCause.LeaseExpired);
        var hasCopy = set.Replicas.HighestTermOf(id) > 0 || Handover?.HasOffered(id) == true;
        if (result.Status == TrackStatus.Untracked && hasCopy && id.Topic != BanLease.Topic)
            ends.RememberAndSend(new LeaseEnd(id, StampsOf(id).Renewal), now);
        return result;
    }

    /// <returns><c>AlreadyTracked</c> if the lease was renewed after the end.</returns>
    public TrackResult End(WriteOperation.EndLease end, MonotonicTime now)
    {
        var own = set.GetLocal(end.Id);
        if (own is not null && !HasEffect(end))
            return new TrackResult(TrackStatus.AlreadyTracked, own.Ref);

        var arrival = clock.Next();
        var ended = new LeaseEnd(end.Id, MonotonicTime.Min(arrival, end.NotAfter));
        if (own is not null)
            ends.RememberAndSend(ended, now);
        else if (!end.IsFirstAttempt && end.NotAfter != default)
            ends.Remember(ended, now);

        // The user was last seen when the lease ended on the other node.
        if (own is not null && arrival - end.NotAfter > LateEnd)
            silentOwners.Add(end.Id, now + (end.NotAfter - arrival));
        return set.Untrack(end.Id, end.Text is null ? RemovalCause.Untracked : RemovalCause.Removed, end.Text);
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
        if (replayed.Lease is { } held)
            _held[presence.Id] = held;
        if (replayed.IsInherited)
            _inherited[presence.Id] = true;
        set.Track(track, presence.Term);
    }

    /// <summary>After a batch, sets the last-seen times of the leases that yielded, and reclaims the others.</summary>
    public void ResolveConflicts(ChangeBatch batch, List<ReplicationEffect> effects)
    {
        foreach (var id in batch.EndedAutomatically)
            RecordLastRenewal(id);
        if (_contested.Count > 0)
            effects.Add(new ReplicationEffect.ReclaimLeases([.. _contested.Distinct()]));
        _contested.Clear();
    }

    // The reason must not reveal an invisible successor.
    private static RemovalCause CauseOfReplacement(bool isInvisible) => isInvisible ? RemovalCause.Untracked : RemovalCause.Replaced;

    // Without stamps, only the terms decide.
    private static bool Lacks(LeaseStamps copy, LeaseStamps writes) => copy.IsKnown && !copy.Covers(writes);

    // An inherited part keeps its stamp, so that it cannot win over a later write on a third node.
    private static (WriteOperation.Track, LeaseStamps) Inherit(
        WriteOperation.Track track,
        LeaseStamps stamps,
        Presence copy,
        bool takesMeta
    )
    {
        if (takesMeta)
            (track, stamps) = (track with { Meta = copy.Meta }, stamps with { Meta = copy.Stamps.Meta });
        if (track.IsInvisible is null)
            (track, stamps) = (track with { IsInvisible = copy.IsInvisible }, stamps with { Visibility = copy.Stamps.Visibility });
        return (track, stamps);
    }

    private MonotonicTime StampOf(WriteOperation operation) => MonotonicTime.Min(clock.Next(), operation.NotAfter);

    /// <summary>False for a renewal that comes too late, and for an expiry or an end that a renewal has overtaken.</summary>
    private bool HasEffect(WriteOperation operation) =>
        operation switch
        {
            WriteOperation.Renew renew => !renew.IsOverdue(clock),
            WriteOperation.Expire expire => !(Find(expire.Id)?.RenewedAt > expire.RenewedAt),
            WriteOperation.EndLease end => clock.Rebase(StampsOf(end.Id).Renewal) < end.NotAfter,
            _ => true,
        };

    private TrackResult TrackAgain(WriteOperation.Track track, MonotonicTime stamp, MonotonicTime now)
    {
        var held = Find(track.Id)!;
        var (renewal, meta, visibility) = held.Stamps;
        var (setsMeta, setsVisibility) = (track.OrUpdate && stamp > meta, track.IsInvisible is not null && stamp > visibility);
        var stamps = new LeaseStamps(MonotonicTime.Max(stamp, renewal), setsMeta ? stamp : meta, setsVisibility ? stamp : visibility);
        _held[track.Id] = stamp > renewal ? new HeldLease(now, track.Lease, stamps) : held with { Stamps = stamps };

        var result = set.Track(track with { OrUpdate = setsMeta, IsInvisible = setsVisibility ? track.IsInvisible : null });
        return track.OrUpdate && result.Status == TrackStatus.AlreadyTracked ? result with { Status = TrackStatus.Unchanged } : result;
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
        if (Find(id) is { } held)
            silentOwners.Add(id, held.RenewedAt);
    }

    // A stopping node's new presence lasts only until a peer has the lease, and the node may withdraw at any moment.
    private (WriteOperation.Track, int Term, LeaseStamps) AsProvisional(
        WriteOperation.Track track,
        int term,
        LeaseStamps stamps,
        MonotonicTime now
    )
    {
        track = track.LeaveGrace < ProvisionalGrace ? track with { LeaveGrace = ProvisionalGrace } : track;
        var ended = track.Predecessor is { HasEnded: true } predecessor ? predecessor.Copy.Node : null;
        if (
            set.Listing.NewestOf(track.Id) is not { } listed
            || listed.Node == ended
            || ends.After(track.Id, listed.Stamps.Renewal, now) is not null
        )
            return (track, term, stamps);

        // This is a renewal: the holder was silent, or the caller chose this node just before it released the lease.
        (track, stamps) = Inherit(track, stamps, listed, takesMeta: !track.OrUpdate);
        if (track.IsInvisible != listed.IsInvisible)
            return (track, term, stamps);

        // With a lower term, the holder keeps the lease, and the renewal is relayed to it.
        var staysThere = listed.Term > 1 && !set.Listing.IsInLeaveGrace(listed);
        return (track with { Since = listed.SinceUnixSeconds }, staysThere ? listed.Term - 1 : term, stamps);
    }
}
