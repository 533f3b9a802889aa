using PresenceTracker;

namespace ClusterGameServer;

/// <summary>The rooms of the game. Each room is a topic, and its players are the keys.</summary>
internal static class Room
{
    public static readonly string[] Names = ["arena", "castle"];

    /// <summary>Prints the players who join and leave, on any server.</summary>
    public static async Task ReportAsync(PresenceClient presence, string room)
    {
        await using var subscription = await presence.SubscribeAsync(room);
        Console.WriteLine($"{room, -6} {subscription.Snapshot.KeyCount} players");
        await foreach (var diff in subscription.Diffs())
        {
            var changes = diff.KeysJoined.Select(key => $"+ {key}").Concat(diff.KeysLeft.Select(key => $"- {key}")).ToList();
            if (changes.Count > 0)
            {
                Console.WriteLine($"{room, -6} {string.Join(", ", changes), -40} {diff.After.KeyCount} players");
            }
        }
    }
}
