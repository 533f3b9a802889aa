using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Removals;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Remembers the ends of leases, and repeats one when an older copy of its lease appears. That happens if the copy's holder was
/// unreachable, or if its track had not been replicated yet.
/// </summary>
internal sealed class RepeatedEnds(PresenceSet set, ReplicationOptions options, RememberedRemovals removals)
{
    private readonly EndedLeases _ended = new(options.EndedLeasesMax, options.EndedLeasesKeptFor);

    // Listed copies that get a repeated end with this batch, although they did not appear in it.
    private readonly List<Presence> _outdated = [];
    private int _forgotten;

    public void Remember(LeaseEnd end, MonotonicTime now)
    {
        if (_ended.Add(end, now))
            _forgotten++;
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

    // A removal is not repeated from here. Its record reaches every node.
    private LeaseEnd? EndAfter(PresenceId id, LeaseStamp renewal, MonotonicTime now) =>
        _ended.EndOf(id, now) is { } at && at > renewal ? new LeaseEnd(id, at) : null;

    /// <summary>
    /// Handles a node that responds again, has returned or has raised its incarnation. Resends the ends of the leases that it was last
    /// known to hold, so that they usually end before readers see them again. Earlier requests were dropped when the node was silent.
    /// </summary>
    public void HolderReturned(NodeId holder, MonotonicTime now, List<ReplicationEffect> effects)
    {
        // The check avoids about 10 ms of JIT compilation for the query when the first peer joins.
        if (!_ended.IsEmpty)
            Resend(holder, set.Replicas.PresencesAt(holder.Address, _ended.Ids(now)), now, effects);
    }

    /// <summary>Resends the ends of leases that appeared in this batch. Reports how many ends were forgotten for lack of room.</summary>
    public void BatchCompleted(ChangeBatch batch, MonotonicTime now, List<ReplicationEffect> effects)
    {
        if (!_ended.IsEmpty)
        {
            // A presence that replaces one of another node during its leave grace appears as an update.
            var appeared = batch
                .AllDiffs.SelectMany(diff => diff.Events)
                .Where(change => change.Kind != PresenceEventKind.Left && change.Previous?.Node != change.Presence.Node)
                .Select(change => change.Presence)
                .Concat(batch.AllDiffs.SelectMany(diff => diff.Moves).Select(move => move.To))
                .Where(presence => presence.Term > 0 && presence.Replica != set.Self);
            foreach (var ofHolder in appeared.Concat(_outdated).GroupBy(presence => presence.Node))
                Resend(ofHolder.Key, ofHolder, now, effects);
        }

        _outdated.Clear();
        if (_forgotten > 0)
        {
            effects.Add(new ReplicationEffect.ReportLeaseEndsDropped(_forgotten));
            _forgotten = 0;
        }
    }

    // A copy may have been renewed since its stamp was replicated, so its holder checks again.
    private void Resend(NodeId holder, IEnumerable<Presence> copies, MonotonicTime now, List<ReplicationEffect> effects)
    {
        var ends = copies.Select(copy => EndAfter(copy.Id, copy.Stamps.Renewal, now)).OfType<LeaseEnd>().Distinct().ToImmutableArray();
        if (!ends.IsEmpty)
            effects.Add(new ReplicationEffect.ResendLeaseEnds(holder, ends));
    }
}
