namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Recognizes a presence that is listed for a second time. The webhook or handler already knows the shared ids of its join and its leave.
/// </summary>
/// <remarks>A shared id is the event id that all nodes derive for a change, so that the receiver can skip duplicates.</remarks>
internal sealed class ReturningPresences
{
    // A join normally reaches every node within milliseconds, and its time is rounded down to a second.
    private const int LateJoinSeconds = 3;

    // Up to twice as many refs are remembered, at about 100 bytes each.
    private const int GenerationSize = 10_000;

    // The refs (version ids) of listed presences whose leave has been reported before, under its shared id.
    private readonly LookupTable<string, bool> _returned = new();

    // The refs that may return, each with whether the shared id of its leave is used.
    private readonly RecentTable<string, bool> _ended = new(GenerationSize);

    // A restarted shard may load a presence that has since been updated or removed. These are frequent, so they must not displace the refs
    // above.
    private readonly RecentTable<string, bool> _outdated = new(GenerationSize);

    /// <summary>Whether the presence was tracked long before this node saw it join, so that it may have been reported already.</summary>
    public static bool IsLateJoin(KeyEvent seen) =>
        seen.Change.Kind == PresenceEventKind.Joined && (seen.At / 1000) - seen.Presence.SinceUnixSeconds >= LateJoinSeconds;

    /// <summary>
    /// Call this for every event. A replaced presence returns if its successor ends first, or if its node was not really gone.
    /// </summary>
    /// <returns>Whether the same event may have happened before.</returns>
    public bool MayRepeat(KeyEvent seen)
    {
        var (change, presence) = (seen.Change, seen.Presence);
        var ended = change.Kind == PresenceEventKind.Left ? presence : change.Previous;
        var hadSharedLeave = ended is not null && _returned.Remove(ended.Ref);

        // An update can end a presence too: its node differs if its lease has moved.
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
