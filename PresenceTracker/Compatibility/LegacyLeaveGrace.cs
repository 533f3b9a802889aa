namespace PresenceTracker.Compatibility;

/// <summary>
/// Newer nodes keep a stopped node's users listed beyond their leave grace while those users reconnect elsewhere. Nodes of release 0.5 and
/// earlier do not. If such a peer exists, a stopping node republishes its presences with a longer leave grace, to avoid false leaves.
/// </summary>
internal static class LegacyLeaveGrace
{
    // With more presences, a node of release 0.5 extends the grace as far by itself.
    private const int RepublishedMax = 3_000;

    // SignalR's automatic reconnect makes its third attempt after 12 s.
    private static readonly TimeSpan Extension = TimeSpan.FromSeconds(12);

    /// <param name="missing">The presences of this node whose clients have not reconnected to another node yet.</param>
    public static Task ExtendAsync(Tracker tracker, IReadOnlyCollection<PresenceId> missing)
    {
        var grace = tracker.Settings.LeaveGrace + Extension;

        // EndsStreams serves only as a version check: it is false for release 0.5 and earlier.
        var hasOlderPeer = tracker.Directory.Nodes.Any(node => node is { State: not MemberState.Down, Record.EndsStreams: false });
        return hasOlderPeer && missing.Count <= RepublishedMax && grace <= WireLimits.LeaveGraceMax
            ? tracker.RepublishAsync(missing, grace)
            : Task.CompletedTask;
    }
}
