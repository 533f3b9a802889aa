using PresenceTracker;
using PresenceTracker.Protocol.Presences;

namespace GameServer;

/// <summary>The rooms of the game. Each room is a topic, and its players are the keys.</summary>
internal static class Room
{
    public static readonly string[] Names = ["arena", "castle", "swamp"];

    public static string Any() => Random.Shared.GetItems(Names, 1)[0];

    /// <summary>Prints the players who join and leave, on any server.</summary>
    public static async Task ReportAsync(Tracker tracker, string room)
    {
        await using var subscription = await tracker.SubscribeAsync(room);
        Console.WriteLine($"{room, -6} {subscription.Snapshot.KeyCount} players");
        await foreach (var diff in subscription.Diffs())
        {
            foreach (var e in diff.Events)
            {
                Console.WriteLine($"{room, -6} {Describe(e), -40} {diff.After.KeyCount} players");
            }
        }
    }

    /// <summary>A match browser: prints the sizes of all rooms, at most once per second.</summary>
    public static async Task ReportSizesAsync(Tracker tracker)
    {
        await using var view = await tracker.SubscribeViewAsync(ViewQuery.ForCounts(Names));
        PrintSizes(view.Snapshot);
        await foreach (var diff in view.Diffs())
            PrintSizes(diff.After);
    }

    private static void PrintSizes(ViewSnapshot view) =>
        Console.WriteLine($"Rooms: {string.Join(", ", Names.Select(room => $"{room} {view.Counts[room].Keys}"))}");

    private static string Describe(PresenceEvent e)
    {
        var level = e.Presence.Meta.TryAs<PlayerMeta>(out var player) ? player.Level : 0;
        return e.Kind switch
        {
            PresenceEventKind.Joined => $"+ {e.Presence.Key} joined at level {level}",
            PresenceEventKind.Left => $"- {e.Presence.Key} left ({e.LeaveReason})",
            _ => $"^ {e.Presence.Key} is at level {level} now",
        };
    }
}
