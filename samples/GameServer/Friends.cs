using PresenceTracker;

namespace GameServer;

/// <summary>A friends list with each friend's activity.</summary>
internal static class Friends
{
    /// <summary>The topic that lists every player, in whichever room they are.</summary>
    public const string OnlineTopic = "online";

    /// <summary>Prints the online friends whenever one of them changes. The view ignores all other players.</summary>
    public static async Task ReportAsync(Tracker tracker, string[] friends)
    {
        await using var view = await tracker.SubscribeViewAsync(ViewQuery.ForKeys(OnlineTopic, friends));
        Print(view.Snapshot);
        await foreach (var diff in view.Diffs())
            Print(diff.After);
    }

    private static void Print(ViewSnapshot view)
    {
        var online = view
            .Entries.SelectMany(friend => friend.Presences.OfMeta<PlayerMeta>())
            .Select(friend => $"{friend.Key} is {friend.Meta.Activity} at level {friend.Meta.Level}");
        Console.WriteLine($"Friends: {string.Join(", ", online.DefaultIfEmpty("all offline"))}");
    }
}
