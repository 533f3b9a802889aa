using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Applies a shard's writes to leases: presences that expire unless they are renewed. The node that wrote a lease is its <em>holder</em>. A
/// new holder gives the lease a higher <em>term</em> (a counter), and if several nodes hold it, the highest term wins. <c>_renewedAt</c>
/// covers the leases held here. <c>_ended</c> covers those that were ended through this node, whichever node holds them: an unreachable
/// holder misses the end, so it is resent when that holder or its lease reappears.
/// </summary>
internal sealed class OwnLeases(PresenceSet set, ReplicationOptions options)
{
    private readonly LookupTable<PresenceId, MonotonicTime> _renewedAt = new();
    private readonly EndedLeases _ended = new(options.EndedLeasesMax, options.EndedLeasesKeptFor);
    private int _forgotten;

    /// <summary>When the local lease was tracked or renewed last; 0 if there is none.</summary>
    public MonotonicTime RenewedAt(PresenceId id) => _renewedAt.TryGet(id, out var at) ? at : default;

    public void Forget(PresenceId id) => _renewedAt.Remove(id);

    public TrackResult Track(WriteOperation.Track track, MonotonicTime now)
    {
        _renewedAt[track.Id] = now;
        if (set.GetLocal(track.Id) is null)
        {
            // If this lease was ended here earlier, keep remembering that: a partitioned node may still hold it under an older term.
            var term = set.NextTerm(track.Id);
            _ended.TrackedAgain(track.Id, term);
            return set.Track(track, term);
        }

        return set.Track(track);
    }

    public TrackResult Renew(WriteOperation.Renew renew, MonotonicTime now)
    {
        if (set.GetLocal(renew.Id) is not { } own || now > renew.Until)
            return new TrackResult(TrackStatus.NotTracked, null);

        var (meta, isUpdate) = (renew.Meta ?? own.Meta, renew.Meta is not null);
        var track = new WriteOperation.Track(renew.Id, renew.Ref, meta, own.LeaveGrace, isUpdate, renew.Lease, renew.Since)
        {
            IsInvisible = renew.IsInvisible,
        };
        return Track(track, now);
    }

    /// <summary>Ends an expired lease. Returns <c>AlreadyTracked</c> instead if it was renewed after the expiry timer was set.</summary>
    public TrackResult Expire(WriteOperation.Expire expire) =>
        set.GetLocal(expire.Id) is { } own && RenewedAt(expire.Id) > expire.RenewedAt
            ? new TrackResult(TrackStatus.AlreadyTracked, own.Ref)
            : set.Untrack(expire.Id, RemovalCause.LeaseExpired);

    public TrackResult End(WriteOperation.EndLease end, MonotonicTime now)
    {
        if (_ended.Add(new LeaseEnd(end.Id, now)))
        {
            _forgotten++;
        }

        return set.Untrack(end.Id, end.Text is null ? RemovalCause.Untracked : RemovalCause.Removed, end.Text);
    }

    /// <summary>Stops resending an end, because the lease has been tracked or renewed since.</summary>
    public void ForgetEnd(LeaseEnd end) => _ended.Forget(end);

    /// <summary>Applies an end that another node resent. Returns <c>AlreadyTracked</c> instead if the lease was renewed since.</summary>
    public TrackResult EndAgain(WriteOperation.EndLeaseAgain end) =>
        set.GetLocal(end.Id) is { } own && RenewedAt(end.Id) >= end.UnrenewedSince
            ? new TrackResult(TrackStatus.AlreadyTracked, own.Ref)
            : set.Untrack(end.Id, RemovalCause.Untracked);

    /// <summary>Lists a presence again after the shard has crashed and restarted. Only a lease has a term above 0.</summary>
    public void Replay(Presence presence, MonotonicTime renewedAt)
    {
        var track = new WriteOperation.Track(presence.Id, presence.Ref, presence.Meta, presence.LeaveGrace, OrUpdate: false)
        {
            Since = presence.SinceUnixSeconds,
            IsInvisible = presence.IsInvisible,
            LoginStamp = presence.LoginStamp,
            Attempt = presence.Attempt,
        };
        set.Track(track, presence.Term);
        if (presence.Term > 0)
        {
            _renewedAt[presence.Id] = renewedAt;
        }
    }

    /// <summary>
    /// Handles a node that has returned or raised its incarnation. Resends the ends of the leases that it was last known to hold, so that
    /// they usually end before readers see them again. Earlier requests were dropped when the node went down.
    /// </summary>
    public void HolderReturned(NodeId holder, MonotonicTime now, List<ReplicationEffect> effects)
    {
        // The check avoids about 10 ms of JIT compilation for the query when the first peer joins.
        if (!_ended.IsEmpty)
            ResendEnds(holder, set.Replicas.PresencesAt(holder.Address, _ended.Ids(now)), now, effects);
    }

    /// <summary>Resends the ends of leases that reappeared in this batch. Reports how many ends were forgotten for lack of room.</summary>
    public void BatchCompleted(ChangeBatch batch, MonotonicTime now, List<ReplicationEffect> effects)
    {
        if (!_ended.IsEmpty)
        {
            // A presence that replaces one of another node during its leave grace appears as an update.
            var listed = batch
                .AllDiffs.SelectMany(diff => diff.Events)
                .Where(change =>
                    change is { Kind: not PresenceEventKind.Left, Presence.Term: > 0 }
                    && change.Previous?.Node != change.Presence.Node
                    && change.Presence.Replica != set.Self
                )
                .Select(change => change.Presence);
            foreach (var ofHolder in listed.GroupBy(presence => presence.Node))
            {
                ResendEnds(ofHolder.Key, ofHolder, now, effects);
            }
        }

        if (_forgotten > 0)
        {
            effects.Add(new ReplicationEffect.ReportLeaseEndsDropped(_forgotten));
            _forgotten = 0;
        }
    }

    private void ResendEnds(NodeId holder, IEnumerable<Presence> held, MonotonicTime now, List<ReplicationEffect> effects)
    {
        ImmutableArray<LeaseEnd> ends =
        [
            .. held.Select(presence => _ended.EndOf(presence.Id, presence.Term, now)).OfType<LeaseEnd>().Distinct(),
        ];
        if (!ends.IsEmpty)
        {
            effects.Add(new ReplicationEffect.ResendLeaseEnds(holder, ends));
        }
    }
}
