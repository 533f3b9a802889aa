using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Removals;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Remembers the ends of leases, and puts one into the log of commands once another copy of its lease proves to have missed it. That
/// happens if the copy's holder is unreachable, or if its track had not been replicated yet.
/// </summary>
/// <remarks>The shard also <em>witnesses</em> the ends that other holders replicate, so that an end outlives its holder.</remarks>
internal sealed class RepeatedEnds(PresenceSet set, ReplicationOptions options, RememberedRemovals removals)
{
    private const int LostPeersMax = 64;

    // A partition begins up to this long before a peer is marked down.
    private static readonly TimeSpan DetectionMax = TimeSpan.FromSeconds(30);

    // Gossip spreads an end within this time, unless there is a partition.
    private static readonly TimeSpan SpreadMax = TimeSpan.FromSeconds(5);

    // Separate tables, so that the ends of the whole cluster do not displace those for which this node is responsible.
    private readonly EndedLeases _ended = new(options.EndedLeasesMax, options.EndedLeasesKeptFor);
    private readonly EndedLeases _witnessed = new(options.EndedLeasesMax, options.EndedLeasesKeptFor);

    // The copies that have missed an end of this batch.
    private readonly List<Presence> _outdated = [];
    private readonly List<LeaseEnd> _missed = [];

    // When each peer that has not returned was marked down, by process id.
    private readonly SortedDictionary<ulong, MonotonicTime> _downAt = [];
    private int _forgotten;

    /// <summary>Whether a lost peer may have adopted this node's leases, and can return before they expire.</summary>
    public bool MayBePartitioned(MonotonicTime now) => _downAt.Count > 0 && now - _downAt.Values.Max() < options.EndedLeasesKeptFor;

    public void OnMembershipChanged(MembershipEffect effect, MonotonicTime now)
    {
        if (effect is MembershipEffect.NodeDown(var down))
        {
            if (_downAt.Count >= LostPeersMax)
                _downAt.Remove(_downAt.MinBy(peer => peer.Value).Key);
            _downAt[down.Incarnation.ProcessId] = now;
        }

        // A restart removes the crashed process at once, so a node that lacks its last ends is about to adopt those leases.
        if (effect is MembershipEffect.NodeRemoved(var crashed, LeaveReason.NodeDown))
            _missed.AddRange(_witnessed.AddedSince(now + -SpreadMax, holder => holder.Node == crashed));

        // The returning node should end its adopted copies before this node lists them. A live holder logs its ends itself.
        if (effect is MembershipEffect.NodeLive(var record) && _downAt.Remove(record.Node.Incarnation.ProcessId, out var downAt))
        {
            var since = downAt + -DetectionMax;
            _missed.AddRange(_ended.AddedSince(since));
            _missed.AddRange(_witnessed.AddedSince(since, holder => IsLost(holder, returning: record.Node)));
        }
    }

    /// <summary>Puts the end into the log of commands, although no copy is known to have missed it.</summary>
    public void Log(LeaseEnd end) => _missed.Add(end);

    /// <summary>The caller must send the end to the listed copies.</summary>
    public void Remember(LeaseEnd end, MonotonicTime now)
    {
        _ended.Max = EndsMax(now);
        if (_ended.Add(end, now))
            _forgotten++;
        _outdated.AddRange(set.Replicas.HiddenWith(end.Id));
    }

    /// <summary>Remembers an end that another node has applied to its own copy.</summary>
    public void Witness(LeaseEnd end, ReplicaId holder, MonotonicTime now)
    {
        _witnessed.Max = EndsMax(now);
        _witnessed.Add(end, now, holder);
    }

    /// <summary>Remembers the end of the local copy, and sends it to the older copies that are listed.</summary>
    public void RememberAndSend(LeaseEnd end, MonotonicTime now)
    {
        Remember(end, now);
        foreach (var copy in set.Listing.WithId(end.Id))
        {
            if (copy.Replica != set.Self)
                _outdated.Add(copy);
        }
    }

    /// <summary>Returns the lease's latest remembered end or removal, if that is later than the renewal.</summary>
    public LeaseEnd? After(PresenceId id, LeaseStamp renewal, MonotonicTime now) =>
        removals.EndOf(id, now) is var removed && removed > renewal
            ? EndAfter(id, removed, now) ?? new LeaseEnd(id, removed)
            : EndAfter(id, renewal, now);

    /// <summary>Returns the end that a lost node's copy has missed. The expiry of another copy with the same renewal counts.</summary>
    public LeaseEnd? OfOrphan(Presence copy, MonotonicTime now) =>
        After(copy.Id, copy.Stamps.Adopted.Renewal, now) ?? MissedEnd(copy.Id, copy.Stamps.Adopted.Renewal, now);

    /// <summary>Logs an end that a lost node's copy has missed, because its adopter may not know it.</summary>
    public void LogEndOf(Presence copy, MonotonicTime now)
    {
        if (MissedEnd(copy.Id, copy.Stamps.Adopted.Renewal, now) is { } end)
            Log(end);
    }

    // A removal is not repeated from here. Its record reaches every node.
    private LeaseEnd? EndAfter(PresenceId id, LeaseStamp renewal, MonotonicTime now) =>
        _ended.EndOf(id, now) is { } at && at > renewal ? new LeaseEnd(id, at) : null;

    // Like EndAfter, but an end that this node has only witnessed counts too.
    private LeaseEnd? MissedEnd(PresenceId id, LeaseStamp renewal, MonotonicTime now)
    {
        var latest = LeaseStamp.Max(_ended.EndOf(id, now) ?? default, _witnessed.EndOf(id, now) ?? default);
        return latest > renewal ? new LeaseEnd(id, latest) : null;
    }

    private int EndsMax(MonotonicTime now) => MayBePartitioned(now) ? options.EndedLeasesInPartitionMax : options.EndedLeasesMax;

    // The replicas of the returning node become live only after this class has handled the return.
    private bool IsLost(ReplicaId holder, NodeId returning) => holder.Node != returning && !set.Replicas.IsLive(holder);

    /// <summary>Logs the ends that copies have missed. Reports how many ends were forgotten for lack of room.</summary>
    public void BatchCompleted(ChangeBatch batch, MonotonicTime now, List<ReplicationEffect> effects)
    {
        if (!_ended.IsEmpty || !_witnessed.IsEmpty)
        {
            // A presence that replaces one of another node during its leave grace appears as an update.
            var appeared = batch
                .AllDiffs.SelectMany(diff => diff.Events)
                .Where(change => change.Kind != PresenceEventKind.Left && change.Previous?.Node != change.Presence.Node)
                .Select(change => change.Presence)
                .Concat(batch.AllDiffs.SelectMany(diff => diff.Moves).Select(move => move.To))
                .Where(presence => presence.Term > 0 && presence.Replica != set.Self);

            // A copy may have been renewed since its stamp was replicated, so its holder checks again.
            var ends = appeared.Concat(_outdated).Select(copy => MissedEnd(copy.Id, copy.Stamps.Renewal, now));
            if (ends.OfType<LeaseEnd>().Concat(_missed).Distinct().ToImmutableArray() is { IsEmpty: false } missed)
                effects.Add(new ReplicationEffect.LogLeaseEnds(missed));
        }

        _outdated.Clear();
        _missed.Clear();
        if (_forgotten > 0)
        {
            effects.Add(new ReplicationEffect.ReportLeaseEndsDropped(_forgotten));
            _forgotten = 0;
        }
    }
}
