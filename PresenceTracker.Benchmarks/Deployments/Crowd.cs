using System.Collections.Concurrent;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>The clients of a deployment. Every room has a <see cref="PresenceHubClient"/>, which reports who goes offline.</summary>
/// <param name="watchesOurs">Whether each of those also watches the room of the next one, which cannot see its own absence.</param>
internal sealed class Crowd(int count, bool watchesOurs, Balancer balancer, MessageLedger messages)
{
    public const int RoomSize = 10;
    public const int RoomsPerClient = 3;
    public const int Listeners = 50;

    private const int PingSeconds = 15;

    private readonly ConcurrentQueue<PlainClient> _plain = new();
    private readonly List<PresenceRoom> _rooms = [];
    private readonly ConcurrentDictionary<string, bool> _shownOffline = new();

    public int ShownOffline => _shownOffline.Count;

    /// <summary>The plain clients, and the rooms of ours, that have not rejoined yet.</summary>
    public int Moving => _plain.Count(client => !client.IsSettled) + _rooms.Count(room => room.Status != PresenceSubscriptionStatus.Active);

    /// <summary>The plain clients that have not arrived, plus the rooms that do not list each member exactly once.</summary>
    public int Unsettled => _plain.Count(client => !client.IsSettled) + _rooms.Count(room => !IsComplete(room));

    public void ForgetOffline() => _shownOffline.Clear();

    /// <param name="url">Redirects to a server's hub.</param>
    public async Task ConnectAsync(string url)
    {
        _ = PingAsync();
        for (var index = 0; index < count; index++)
        {
            var (group, seat) = Math.DivRem(index, RoomSize);
            var rooms = Enumerable.Range(0, RoomsPerClient).Select(n => $"room:{n}-{(group + (n * seat)) % (count / RoomSize)}").ToArray();
            if (seat == 0 || (count <= Listeners && seat % 2 == 0))
                StartOurs(url, $"user-{index}", rooms, group);
            else
            {
                var client = new PlainClient($"user-{index}", rooms, isPhoenix: (group + seat) % 2 == 0, balancer);
                _plain.Enqueue(client);
                _ = client.RunAsync();
            }

            while (index % 100 == 0 && _plain.Count(client => !client.IsSettled) > 200)
                await Task.Delay(20);
        }
    }

    private static bool IsComplete(PresenceRoom room) =>
        room is { Status: PresenceSubscriptionStatus.Active, Count: RoomSize } && room.Keys.Values.All(key => key.Metas.Length == 1);

    private void StartOurs(string url, string key, string[] topics, int group)
    {
        var client = new PresenceHubClient(url);
        string[] watched = watchesOurs ? [$"room:0-{(group + 1) % (count / RoomSize)}"] : [];
        foreach (var room in topics.Union(watched).Select(topic => new PresenceRoom(client, topic)))
        {
            room.Changed += changes =>
            {
                foreach (var change in changes.Where(change => change is { Kind: RoomChangeKind.Left, IsOfKey: true }))
                    _shownOffline[change.Who.Key] = true;
            };
            _rooms.Add(room);
            _ = topics.Contains(room.Topic) ? room.JoinAsync(key) : room.WatchAsync();
        }

        if (group < Listeners)
            messages.Listen(client);
        client.Start();
    }

    private async Task PingAsync()
    {
        const int Slices = 10 * PingSeconds;
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (var tick = 0; await timer.WaitForNextTickAsync(); tick++)
        {
            foreach (var client in _plain.Where((_, index) => index % Slices == tick % Slices))
                client.Ping();
        }
    }
}
