namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Hides a replica (the stored presences, or entries, that one shard of one node wrote) when its node is lost, and shows it when the node
/// is back. Showing adds an entry to the <see cref="Listing"/>, which is what applications see. Hiding (<c>LeaveOrHold</c>) removes it, at
/// once or after its leave grace, a configured delay. So that a large replica does not block the shard, the work is done in slices, ordered
/// by dot (the sequence number of the write). An entry is shown if its dot is at most <c>ShownThrough</c>, or is marked with
/// <c>KeepShown</c>, as when a shown entry is updated. Each slice changes list, counts and diff together, so they always agree.
/// </summary>
internal static class VisibilityChanges
{
    // Unlists a presence that its owner has ended. If it is in its leave grace and its node is reachable again, it stays until the whole
    // replica is shown, because a user who reloaded the page meanwhile has a new connection that is not listed yet.
    public static void Leave(ReplicaState replica, Listing listing, Presence presence, LeaveReason reason, string? text = null)
    {
        // A withdrawn node may see a user's arrival before this node does, so only a moderator's removal ends the hold of its presences.
        if (replica.Visibility.IsWithdrawn && reason != LeaveReason.Removed && listing.IsInLeaveGrace(presence))
            return;

        if (replica.Visibility.IsToBeShown && listing.IsInLeaveGrace(presence))
        {
            replica.Leaving.Add((presence, reason, text));
        }
        else
        {
            listing.Leave(presence, reason, text);
        }
    }

    // Once the whole replica is shown, completes the delayed leaves. Showing an entry ends its leave grace. So once the replica has also
    // caught up with its node (HasAllSince), a presence still in the grace that it had when the node returned has left, and is unlisted.
    public static void EndObsoleteLeaveGraces(ReplicaState replica, Listing listing)
    {
        if (!replica.Visibility.IsAllShown)
            return;

        EndLeaving(replica, listing);
        if (replica.InLeaveGraceAtReturn.IsEmpty || !replica.HasAllSince(replica.Visibility.CompleteAt))
            return;

        foreach (var presence in replica.InLeaveGraceAtReturn.Where(listing.IsInLeaveGrace))
        {
            listing.Leave(presence, LeaveReason.Unobserved);
        }

        replica.InLeaveGraceAtReturn = [];
    }

    /// <summary>Hides what is listed but no longer stored: delayed leaves, and removals that may yet prove to be updates.</summary>
    public static void HideDepartures(ReplicaState replica, Listing listing, MonotonicTime now)
    {
        EndLeaving(replica, listing);
        foreach (var presence in replica.Departures.TakeShown())
        {
            listing.LeaveOrHold(presence, replica.Visibility, now);
        }
    }

    /// <summary>
    /// A shard starts a new replica after a crash, or when its node takes a new id. This swaps the complete new replica for the old one in
    /// one diff, and a presence that looks the same in both causes no event. It is not sliced, because a half-finished swap could not be
    /// undone if the node failed.
    /// </summary>
    public static void Replace(ReplicaState old, ReplicaState replica, Listing listing)
    {
        var oldShown = old.Entries.Between(0, ulong.MaxValue).Where(presence => old.Visibility.IsShown(presence.Dot)).ToList();
        oldShown.AddRange(old.Departures.TakeShown());
        foreach (var previous in oldShown)
        {
            if (replica.Get(previous) is { } presence)
            {
                replica.Visibility.KeepShown(presence.Dot);
                listing.Exchange(previous, presence);
            }
            else
            {
                listing.Leave(previous, LeaveReason.Unobserved);
            }
        }

        foreach (var presence in replica.Entries.Between(0, ulong.MaxValue).Where(presence => !replica.Visibility.IsShown(presence.Dot)))
        {
            listing.Join(presence);
        }

        replica.Visibility.ShowAll();
        listing.RelistReplaced(replica.Id.Node); // Restores presences that were unlisted because their users reconnected elsewhere.
        EndObsoleteLeaveGraces(replica, listing);
    }

    /// <summary>Shows the next entries, lowest dot first. A slice that is not full is the last, and marks the replica as shown.</summary>
    /// <returns>How many entries it visited.</returns>
    public static int ShowSlice(ReplicaState replica, Listing listing, int entriesMax)
    {
        var visibility = replica.Visibility;
        var slice = replica.Entries.Between(visibility.ShownThrough, ulong.MaxValue).Take(entriesMax).ToList();
        foreach (var presence in slice)
        {
            if (!visibility.IsShown(presence.Dot))
            {
                listing.Return(presence); // Lists it again, or only ends its leave grace.
            }

            visibility.ShownThrough = presence.Dot;
            visibility.Forget(presence.Dot); // ShownThrough now covers it, so it needs no KeepShown mark.
        }

        if (slice.Count < entriesMax)
        {
            visibility.ShowAll();
            listing.RelistReplaced(replica.Id.Node);
            EndObsoleteLeaveGraces(replica, listing);
        }

        return slice.Count;
    }

    /// <summary>Hides at most that many entries, highest dot first, and returns their number.</summary>
    public static int HideSlice(ReplicaState replica, Listing listing, int entriesMax, MonotonicTime now)
    {
        var visibility = replica.Visibility;
        var hidden = 0;
        while (hidden < entriesMax && visibility.TakeHighestShownAbove() is { } dot)
        {
            listing.LeaveOrHold(Expect(replica, dot), visibility, now);
            hidden++;
        }

        var slice = replica.Entries.DescendingFrom(visibility.ShownThrough).Take(entriesMax - hidden).ToList();
        foreach (var presence in slice)
        {
            listing.LeaveOrHold(presence, visibility, now);
            visibility.ShownThrough = presence.Dot - 1;
        }

        if (hidden + slice.Count < entriesMax)
        {
            visibility.FinishHiding();
        }

        return hidden + slice.Count;
    }

    private static void EndLeaving(ReplicaState replica, Listing listing)
    {
        foreach (var (presence, reason, text) in replica.Leaving)
        {
            if (listing.IsInLeaveGrace(presence))
                listing.Leave(presence, reason, text);
        }

        replica.Leaving.Clear();
    }

    private static Presence Expect(ReplicaState replica, ulong dot) =>
        replica.Get(dot) ?? throw new InvariantViolationException($"The dot {dot} of {replica.Id} is visible, but is not in the replica.");
}

internal enum VisibilityDirection
{
    None,
    Showing,
    Hiding,
}
