namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Merges a received message into the stored state of a replica (the presences that one shard of one node writes), in O(message), and
/// updates the listing that readers see. The message describes the dots (operation numbers) in (From, To] as of version AsOf. A delta has
/// entries and removals, and a snapshot chunk only entries. An update removes the presence's entry, and adds one with a new dot. A removed
/// entry waits in <c>Departures</c>, where readers still see it, until it is known whether the presence was updated or has left.
/// </summary>
/// <remarks>
/// After "An Optimized Conflict-free Replicated Set" (Bieniusa et al., 2012) and "Delta State Replicated Data Types" (Almeida, Shoker and
/// Baquero, 2016). The merge is commutative, associative and idempotent, because only the replica numbers its operations. Deviation: a
/// message does not list what its sender has seen (the papers' causal context). The receiver keeps the ranges of dots that it knows, each
/// with the version as of which it is known. <c>Context</c> is the dot up to which this node has applied every operation.
/// </remarks>
/// <param name="now">With null, a replaced presence leaves at once, instead of staying listed until its replacement arrives.</param>
internal readonly struct ChangesMerge(ReplicaState replica, Listing listing, MonotonicTime? now)
{
    public void Apply(ReplicaChanges changes)
    {
        var outdatedRanges = replica.Known.OlderThan(changes.From, changes.To, changes.AsOf);
        replica.LatestVersion = Math.Max(replica.LatestVersion, Math.Max(changes.LatestVersion, changes.AsOf));
        var contextBefore = replica.Context;
        if (!changes.IsDelta)
        {
            DropMissing(changes, outdatedRanges);
        }

        ApplyInOrder(changes, outdatedRanges);
        replica.Known.MarkKnown(changes.From, changes.To, changes.AsOf, changes.IsDelta);
        AdvanceLog(changes, contextBefore);
        if (replica.IsSettled)
        {
            Settle();
        }
    }

    // Applies the operations in sequence order, so that the removals lead from the presence that readers see to its latest state, even if
    // it changed twice and the message lacks the entry in between. Skips entries outside outdatedRanges, where the message has no news.
    private void ApplyInOrder(ReplicaChanges changes, List<(ulong From, ulong To)> outdatedRanges)
    {
        var removals = changes.IsDelta ? changes.Removals : [];
        var removal = 0;
        var range = 0;
        foreach (var entry in changes.Entries)
        {
            while (removal < removals.Length && removals[removal].Sequence <= entry.Dot)
            {
                ApplyRemoval(removals[removal++]);
            }

            while (range < outdatedRanges.Count && outdatedRanges[range].To < entry.Dot)
            {
                range++;
            }

            if (range < outdatedRanges.Count && outdatedRanges[range].From < entry.Dot)
            {
                ApplyEntry(entry);
            }
        }

        while (removal < removals.Length)
        {
            ApplyRemoval(removals[removal++]);
        }
    }

    private void ApplyRemoval(Removal removal)
    {
        var live = replica.Get(removal.Removed);
        var departure = live is null ? replica.Departures.TakeByDot(removal.Removed) : null;
        if ((live ?? departure?.Presence) is not { } presence)
        {
            return;
        }

        var isShown = departure?.IsShown ?? Drop(presence);
        if (removal.Cause == RemovalCause.Updated)
        {
            replica.Departures.Await(presence, removal.Sequence, isShown);
            return;
        }

        if (removal.EndTicks != 0)
            listing.Adoption?.OnEndedByHolder(presence, new LeaseStamp(removal.EndTicks));

        // Replaced and Superseded both mean that another presence takes its place. That one may come from a third node, and arrive later.
        if (isShown && removal.Cause is RemovalCause.Replaced or RemovalCause.Superseded && now is not null)
        {
            listing.LeaveOrAwaitSuccessor(presence, hasReconnected: removal.Cause == RemovalCause.Superseded, now.Value);
        }
        else if (isShown || listing.IsInLeaveGrace(presence))
        {
            VisibilityChanges.Leave(replica, listing, presence, Removal.ReasonOf(removal.Cause), removal.Text);
        }

        replica.Departures.MarkDead(presence, removal.Sequence);
    }

    private void ApplyEntry(Presence entry)
    {
        // An entry up to SettledAt (see Settle) is either stored already, or was removed and must not come back.
        if (entry.Dot <= replica.SettledAt || replica.Get(entry.Dot) is not null)
        {
            return;
        }

        if (replica.Get(entry) is { } stored)
        {
            if (stored.Dot > entry.Dot)
            {
                // A presence has one dot at a time, so an entry with a lower dot than the stored one is outdated.
                return;
            }

            Supersede(stored, isShown: Drop(stored), entry);
        }
        else if (replica.Departures.IsDead(entry))
        {
            return;
        }
        else if (replica.Departures.Take(entry) is { Presence: { } departing } departure)
        {
            Supersede(departing, departure.IsShown, entry);
        }
        else if (replica.Visibility.IsShown(entry.Dot))
        {
            listing.Join(entry);
        }

        replica.Insert(entry);
    }

    // Lists the new version of a presence. An entry is shown, or hidden, for example because its node is down. A hidden one stays listed
    // during its leave grace (time for its user to reconnect). Exchange and Update both swap versions; only Update keeps that grace.
    private void Supersede(Presence previous, bool isShown, Presence entry)
    {
        // Turning invisible or visible is no update: the listed presence ends, and the new one joins once its replica is shown.
        if (previous.IsInvisible != entry.IsInvisible && (isShown ? replica.Visibility.IsStale : listing.IsInLeaveGrace(previous)))
        {
            listing.Leave(previous, LeaveReason.Unobserved);
            isShown = false;
        }

        if (isShown)
        {
            replica.Visibility.KeepShown(entry.Dot);
            listing.Exchange(previous, entry);
        }
        else if (replica.Visibility.IsShown(entry.Dot))
        {
            listing.Join(entry);
        }
        else if (listing.IsInLeaveGrace(previous))
        {
            listing.UpdateHidden(previous, entry);
        }
    }

    /// <summary>
    /// A snapshot chunk lists the entries that exist at version V. A stored entry in its range that it omits is outdated, but stays
    /// readable until we learn whether it was updated or left.
    /// </summary>
    private void DropMissing(ReplicaChanges changes, List<(ulong From, ulong To)> outdatedRanges)
    {
        var index = 0;
        foreach (var (from, to) in outdatedRanges)
        {
            foreach (var stored in replica.Entries.Between(from, to).ToImmutableArray())
            {
                while (index < changes.Entries.Length && changes.Entries[index].Dot < stored.Dot)
                {
                    index++;
                }

                if (index == changes.Entries.Length || changes.Entries[index].Dot != stored.Dot)
                {
                    replica.Departures.Await(stored, stored.Dot, isShown: Drop(stored));
                }
            }
        }
    }

    /// <summary>Removes the entry from the replica, but not from the listing. Returns whether it was shown to readers.</summary>
    private bool Drop(Presence presence)
    {
        var isShown = replica.Visibility.IsShown(presence.Dot);
        replica.Remove(presence);
        replica.Visibility.Forget(presence.Dot);
        return isShown;
    }

    /// <summary>Extends the log of removals that peers catch up from. If that would leave a gap, restarts it at the context.</summary>
    private void AdvanceLog(ReplicaChanges changes, ulong contextBefore)
    {
        var context = replica.Context;
        if (context == contextBefore)
        {
            return;
        }

        if (!changes.IsDelta || changes.From > contextBefore || context != changes.To)
        {
            replica.Log.RestartAt(context);
            return;
        }

        foreach (var removal in changes.Removals)
        {
            if (removal.Sequence > contextBefore)
            {
                replica.Log.Append(removal);
            }
        }
    }

    /// <summary>
    /// Ends a catch-up, once messages have described every dot up to the replica's latest known version. An entry that exists at that
    /// version was in one of those messages, so it is stored. A removed entry whose update has not arrived by now has therefore left.
    /// Stored entries may still be outdated, because the messages described different versions.
    /// </summary>
    private void Settle()
    {
        replica.SettledAt = replica.LatestVersion;
        if (replica.Departures.All.Count > 0)
        {
            foreach (var (presence, _, _, isShown) in replica.Departures.All)
            {
                if (isShown || listing.IsInLeaveGrace(presence))
                    VisibilityChanges.Leave(replica, listing, presence, LeaveReason.Unobserved);
            }

            replica.Departures.Clear();
        }

        VisibilityChanges.EndObsoleteLeaveGraces(replica, listing);
    }
}
