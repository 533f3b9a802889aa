using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Tracks, renews and ends the leases that one epoch of a shard holds. Remembers which leases of others were ended through this node, so that a holder which could not hear
/// of it does so when it is back.
/// </summary>
internal sealed class OwnLeases(PresenceSet set, ReplicationOptions options)
{
    private readonly LookupTable<PresenceId, MonotonicTime> _renewedAt = new();
    private readonly EndedLeases _ended = new(options.EndedLeasesMax, options.EndedLeasesKeptFor);
    private int _forgotten;

    /// <summary>When the own lease was tracked or renewed last; 0 if there is none.</summary>
    public MonotonicTime RenewedAt(PresenceId id) => _renewedAt.TryGet(id, out var at) ? at : default;

    /// <summary>The presence is not here any more.</summary>
    public void Forget(PresenceId id) => _renewedAt.Remove(id);

    /// <summary>Tracks or renews. A renewal keeps the term; a lease that is new here is above every term that is known of it.</summary>
    public TrackResult Track(WriteOperation.Track track, MonotonicTime now)
    {
        _renewedAt[track.Id] = now;
        if (set.Own(track.Id) is null)
        {
            // An end that is remembered still counts for a holder that is cut off, whose presence is older than this one.
            var term = set.NextTerm(track.Id);
            _ended.TrackedAnew(track.Id, term);
            return set.Track(track.Id, track.Ref, track.Meta, track.LeaveGrace, term, track.Since);
        }

        var result = set.Track(track.Id, track.Ref, track.Meta, track.LeaveGrace);
        return track.OrUpdate ? set.Update(track.Id, track.Ref, track.Meta, leaveGrace: track.LeaveGrace) : result;
    }

    public TrackResult Renew(WriteOperation.Renew renew, MonotonicTime now) => set.Own(renew.Id) is { } own && !(now > renew.Until)
        ? Track(
            new WriteOperation.Track(renew.Id, renew.Ref, renew.Meta ?? own.Meta, own.LeaveGrace, OrUpdate: renew.Meta is not null, renew.Lease),
            now)
        : new TrackResult(TrackStatus.NotTracked, null);

    public TrackResult Expire(WriteOperation.Expire expire) => set.Own(expire.Id) is { } own && RenewedAt(expire.Id) > expire.RenewedAt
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

    /// <summary>The lease lives again, with whatever holder; of two, the term decides.</summary>
    public void ForgetEnd(LeaseEnd end) => _ended.Forget(end);

    public TrackResult EndAgain(WriteOperation.EndLeaseAgain end) =>
        set.Own(end.Id) is { } own && RenewedAt(end.Id) >= end.UnrenewedSince
            ? new TrackResult(TrackStatus.AlreadyTracked, own.Ref)
            : set.Untrack(end.Id, RemovalCause.Untracked);

    /// <summary>Lists a presence of the epoch before again.</summary>
    public void Replay(Presence presence, MonotonicTime renewedAt)
    {
        set.Track(presence.Id, presence.Ref, presence.Meta, presence.LeaveGrace, presence.Term, presence.SinceUnixSeconds);
        if (presence.Term > 0)
        {
            _renewedAt[presence.Id] = renewedAt;
        }
    }

    /// <summary>
    /// A node is back, or has another name: what was ended and it still held when it was last heard is ended there before anybody sees it, if all goes
    /// well. What it was being told of is forgotten with its going.
    /// </summary>
    public void HolderReturned(NodeId holder, MonotonicTime now, List<ReplicationEffect> effects) =>
        Repeat(holder, set.HeldAt(holder.Address, _ended.Ids(now)), now, effects);

    /// <summary>If this turn has listed a lease that was ended here, has its holder end it, unless it was renewed since, or tracked anew.</summary>
    public void TurnCompleted(Turn turn, MonotonicTime now, List<ReplicationEffect> effects)
    {
        if (!_ended.IsEmpty)
        {
            // A presence that takes the place of another holder's held one comes as an update.
            var listed = turn.Diffs.SelectMany(diff => diff.Events)
                .Where(change => change is { Kind: not PresenceEventKind.Left, Presence.Term: > 0 } && change.Previous?.Node != change.Presence.Node && change.Presence.Replica != set.Self)
                .Select(change => change.Presence);
            foreach (var ofHolder in listed.GroupBy(presence => presence.Node))
            {
                Repeat(ofHolder.Key, ofHolder, now, effects);
            }
        }

        if (_forgotten > 0)
        {
            effects.Add(new ReplicationEffect.ReportEndsForgotten(_forgotten));
            _forgotten = 0;
        }
    }

    private void Repeat(NodeId holder, IEnumerable<Presence> held, MonotonicTime now, List<ReplicationEffect> effects)
    {
        ImmutableArray<LeaseEnd> ends = [.. held.Select(presence => _ended.EndOf(presence.Id, presence.Term, now)).OfType<LeaseEnd>().Distinct()];
        if (!ends.IsEmpty)
        {
            effects.Add(new ReplicationEffect.RepeatEnds(holder, ends));
        }
    }
}
