namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Recognizes a presence that returns: it is listed again after it had ended. Events normally have a "shared" id, which all nodes derive
/// from the change so that a webhook or handler can skip duplicates. It would also skip the second join and leave, so those need other ids.
/// </summary>
internal sealed class ReturningPresences
{
    // A join normally reaches every node within milliseconds, and its time is rounded down to a second.
    private const int LateJoinSeconds = 3;

    // Up to twice as many refs are remembered, at about 100 bytes each.
    private const int GenerationSize = 10_000;

    // The refs (version ids) of returned presences that have already left once under the shared id. Their next leave is a repeat.
    private readonly LookupTable<string, bool> _returned = new();

    // Refs that may return because they were replaced, moved or only presumed gone. True if their leave may have used its shared id.
    private readonly RecentTable<string, bool> _ended = new(GenerationSize);

    // The same for ordinary updates and leaves, which a restarted shard may undo. Kept apart, or their number would displace those above.
    private readonly RecentTable<string, bool> _outdated = new(GenerationSize);

    /// <summary>Whether the presence was tracked long before this node saw it join, so that it may have been reported already.</summary>
    public static bool IsLateJoin(KeyEvent seen) =>
        seen.Change.Kind == PresenceEventKind.Joined && (seen.At / 1000) - seen.Presence.SinceUnixSeconds >= LateJoinSeconds;

    /// <summary>Call this for every event. A presence returns if its replacement ends first, or its node was not really gone.</summary>
    /// <returns>Whether the same event may have happened before, so that it must not use its shared id.</returns>
    public bool MayRepeat(KeyEvent seen)
    {
        var (change, presence) = (seen.Change, seen.Presence);
        var ended = change.Kind == PresenceEventKind.Left ? presence : change.Previous;
        var hadSharedLeave = ended is not null && _returned.Remove(ended.Ref);

        // An update ends the previous version. If it changes the node, a lease (a presence without a connection) has moved there.
        if (ended is not null)
        {
            var hasEnded = seen.IsInferredLeave || change.LeaveReason == LeaveReason.Replaced || ended.Node != presence.Node;
            if (hasEnded)
                _ended.Add(ended.Ref, hadSharedLeave || change.LeaveReason == LeaveReason.Replaced);
            else
                _outdated.Add(ended.Ref, hadSharedLeave || seen.IsLeave);
        }

        if (seen.IsLeave)
            return hadSharedLeave || seen.IsInferredLeave;
        if ((_ended.Find(presence.Ref) ?? _outdated.Find(presence.Ref)) is not { } isLeaveIdUsed)
            return IsLateJoin(seen);

        if (isLeaveIdUsed)
            _returned[presence.Ref] = true;
        return true;
    }
}
