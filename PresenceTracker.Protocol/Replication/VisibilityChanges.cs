namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Hides a replica (the stored presences, or entries, that one shard of one node wrote) when its node is lost, and shows it when the node
/// is back. Readers see only the listing. An entry is shown (listed), hidden but still listed for its leave grace (<c>LeaveOrHold</c>), or
/// hidden and unlisted. So that a large replica does not block the shard, the work is done in slices, by dot (the sequence number of the
/// write). Shown are the dots up to <c>ShownThrough</c>, and single dots above it that an update gave to a shown entry (<c>KeepShown</c>;
/// <c>Forget</c> drops that mark). Each slice changes list, counts and diff together, so they always agree.
/// </summary>
internal static class VisibilityChanges
{
    /// <summary>
    /// Unlists a presence that its owner has ended. If it is in its leave grace and its node is reachable again, it stays until
    /// readers see the whole replica, because a user who reloaded the page meanwhile has a new connection that is not listed yet.
    /// </summary>
    public static void Leave(ReplicaState replica, Listing listing, Presence presence, LeaveReason reason, string? text = null)
    {
        if (replica.Visibility.IsToBeShown && listing.IsInLeaveGrace(presence))
        {
            replica.Leaving.Add((presence, reason, text));
        }
        else
        {
            listing.Leave(presence, reason, text);
        }
    }

    /// <summary>
    /// Once the whole replica is shown, completes the leaves that <see cref="Leave"/> has delayed. Showing an entry ends its leave grace,
    /// so after a full catch-up, a presence that is still in the grace it had at its node's return has left meanwhile, and is unlisted too.
    /// </summary>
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

    /// <summary>Also hides the departures: removed entries that stay listed until known to be an update or a leave.</summary>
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
        listing.RelistReplaced(replica.Id.Node);
        EndObsoleteLeaveGraces(replica, listing);
    }

    /// <summary>Shows at most that many entries. If no entry is left, it sets the direction to <c>None</c>.</summary>
    /// <returns>How many entries it visited.</returns>
    public static int ShowSlice(ReplicaState replica, Listing listing, int entriesMax)
    {
        var visibility = replica.Visibility;
        var slice = replica.Entries.Between(visibility.ShownThrough, ulong.MaxValue).Take(entriesMax).ToList();
        foreach (var presence in slice)
        {
            if (!visibility.IsShown(presence.Dot))
            {
                listing.Return(presence);
            }

            visibility.ShownThrough = presence.Dot;
            visibility.Forget(presence.Dot);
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
