namespace PresenceTracker.Compatibility;

/// <summary>
/// Nodes of release 0.5 and earlier do not hold the users of a departed node. Beside such a node, a stopping node republishes the presences
/// of the clients that have not arrived elsewhere, with a longer leave grace.
/// </summary>
internal static class LegacyLeaveGrace
{
    // With more presences, a node of release 0.5 extends the grace as far by itself.
    private const int RepublishedMax = 3_000;

    // SignalR's automatic reconnect makes its third attempt after 12 s.
    private static readonly TimeSpan Extension = TimeSpan.FromSeconds(12);

    public static Task ExtendAsync(Tracker tracker, IReadOnlyCollection<PresenceId> missing)
    {
        var grace = tracker.Settings.LeaveGrace + Extension;

        // This flag came with the same release as the hold.
        var hasOlderPeer = tracker.Directory.Nodes.Any(node => node is { State: not MemberState.Down, Record.EndsStreams: false });
        return hasOlderPeer && missing.Count <= RepublishedMax && grace <= WireLimits.LeaveGraceMax
            ? tracker.RepublishAsync(missing, grace)
            : Task.CompletedTask;
    }
}
