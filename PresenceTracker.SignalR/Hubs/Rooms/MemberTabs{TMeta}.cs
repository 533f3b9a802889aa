namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Makes a member outlast its tabs. Each connection has a presence of its own, and the member shows the meta that was set last. So other
/// connections copy that meta, and a leave ends the presences of connections that have closed.
/// </summary>
internal static class MemberTabs<TMeta>
{
    // One copy covers the loss of a tab, and is copied again then. Without a limit, an account with many tabs would multiply each update.
    private const int HoldersPerNodeMax = 2;

    /// <summary>Runs in an actor, for each diff of a room in which this node has a connection.</summary>
    public static void ShareLatestMetas(Tracker tracker, MemberList<TMeta> room, TopicDiff diff)
    {
        List<PresenceEvent>? changes = null;
        foreach (var change in diff.Events)
        {
            var key = change.Presence.Key;
            var hasOtherTabs = diff.After.GetByKey(key).Count > (change.Kind == PresenceEventKind.Left ? 0 : 1);
            if (hasOtherTabs && !MemberEntry.IsSplit(key, room.IsPerConnection))
                (changes ??= []).Add(change);
        }

        if (changes is null)
            return;

        ILookup<string, RoomMembership<TMeta>>? memberships = null;
        foreach (var member in changes.GroupBy(change => change.Presence.Key, change => change.Presence))
        {
            // The changed presences include those that have left, because a tab can set a meta and end within one diff.
            var tabs = diff.After.GetByKey(member.Key).Where(presence => presence.Place.IsSet).ToList();
            var latest = tabs.Concat(member).MaxBy(presence => presence.Place.MetaSetAt)!;
            var (outdated, missing) = FindOutdated(tabs, latest, tracker.Self.Address);
            if (missing <= 0)
                continue;

            memberships ??= room.Memberships.ToLookup(entry => entry.Key.Key, entry => entry.Key);
            foreach (var membership in memberships[member.Key].Where(each => outdated.Contains(each.OwnerId)).Take(missing))
                tracker.Background.Observe(nameof(MemberTabs<>), Task.Run(() => membership.AdoptAsync(latest)));
        }
    }

    /// <summary>Ends the member's presences that are only in their leave grace, on any node.</summary>
    public static async Task EndClosedAsync(Tracker tracker, OpenConnections connections, RoomMembership<TMeta> left)
    {
        if (MemberEntry.IsSplit(left.Key, left.Room.IsPerConnection))
            return;

        var others = tracker.List(left.Room.Topic).GetByKey(left.Key).Where(presence => !left.Owns(presence)).ToList();
        if (others.Count == 0)
            return;

        var closed = await connections.SurelyClosedAsync(others).ConfigureAwait(false);
        if (closed.Count > 0)
            await tracker.RemoveAsync(closed, "You have left this room.").ConfigureAwait(false);
    }

    /// <returns>The owners of this node's tabs that lack the latest meta, and how many of them should copy it.</returns>
    private static (HashSet<string> Owners, int Missing) FindOutdated(List<Presence> tabs, Presence latest, string self)
    {
        if (tabs.TrueForAll(tab => tab.MetaSpan.SequenceEqual(latest.MetaSpan)))
            return ([], 0);

        var local = tabs.FindAll(tab => tab.Node.Address == self);
        var outdated = local.Where(tab => tab.Place.MetaSetAt < latest.Place.MetaSetAt).Select(tab => tab.Owner).ToHashSet();
        var holders = local.Count - outdated.Count;
        return (outdated, Math.Min(outdated.Count, HoldersPerNodeMax - holders));
    }
}
