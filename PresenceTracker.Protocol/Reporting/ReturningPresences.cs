namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Decides whether an event needs a unique id. Normally all nodes derive the same (shared) id from the presence's ref (version id), and a
/// webhook or handler skips an id that it has seen. But a ref can end and be listed again, and that second join must not be skipped. So
/// ended refs are remembered, each with a flag: whether a leave may have used the shared id, so that its next leave needs a unique one. An
/// inferred leave (one that the owner did not announce) always gets a unique id, which saves the shared id for the real leave.
/// </summary>
internal sealed class ReturningPresences
{
    // A join normally reaches every node within milliseconds, and its time is rounded down to a second.
    private const int LateJoinSeconds = 3;

    // Up to twice as many refs are remembered, at about 100 bytes each.
    private const int GenerationSize = 10_000;

    // The refs that are listed again and had the flag set. The value is always true.
    private readonly LookupTable<string, bool> _returned = new();

    // Ended refs with their flag, if they were replaced (the replacement may end first), moved to another node, or only inferred gone.
    private readonly RecentTable<string, bool> _ended = new(GenerationSize);

    // The same for ordinary updates and leaves, which a restarted shard may undo. Kept apart, or their number would displace those above.
    private readonly RecentTable<string, bool> _outdated = new(GenerationSize);

    /// <summary>Whether the presence was tracked long before this node saw it join, so that it may have been reported already.</summary>
    public static bool IsLateJoin(KeyEvent seen) =>
        seen.Change.Kind == PresenceEventKind.Joined && (seen.At / 1000) - seen.Presence.SinceUnixSeconds >= LateJoinSeconds;

    /// <summary>Records the event, and returns whether it may be a repeat, and so needs a unique id. Call this for every event.</summary>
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
