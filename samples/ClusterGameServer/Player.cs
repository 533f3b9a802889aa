using PresenceTracker;

namespace ClusterGameServer;

/// <summary>Simulates a client that plays a few rounds in one room and then rejoins as a new player.</summary>
internal static class Player
{
    public static async Task PlayAsync(PresenceClient presence)
    {
        using var round = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (true)
        {
            var name = $"player-{Guid.NewGuid().ToString("N")[..6]}";
            var room = Random.Shared.GetItems(Room.Names, 1)[0];
            for (var (level, levels) = (1, Random.Shared.Next(2, 10)); level <= levels; level++)
            {
                // If the node does not respond, the call waits and is retried on another node.
                await presence.TrackOrUpdateAsync(room, name, new PlayerMeta(level));
                await round.WaitForNextTickAsync();
            }

            await presence.UntrackAsync(room, name);
        }
    }
}
