using System.Collections.Concurrent;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Hub clients in rooms of ten, which update their metas in turn, and remember the latest meta of each room member.</summary>
internal sealed class UpdatingCrowd : IDisposable
{
    public const int Size = 900;
    public const int RoomSize = 10;

    // A prime, so that consecutive updates go to different rooms and servers.
    private const long Stride = 7919;

    private readonly ConcurrentDictionary<int, RawHubConnection> _clients = new();
    private readonly int[] _lastSent = new int[Size];
    private readonly int[,] _lastSeen = new int[Size, RoomSize];
    private int _updates;

    /// <summary>The number of clients that lack the last meta of a member of their room.</summary>
    public int Stale =>
        Enumerable
            .Range(0, Size)
            .Count(client =>
                Enumerable
                    .Range(client / RoomSize * RoomSize, RoomSize)
                    .Any(member => _lastSeen[client, member % RoomSize] != _lastSent[member])
            );

    public static IEnumerable<string> Rooms => Enumerable.Range(0, Size / RoomSize).Select(room => $"room:{room}");

    public async Task JoinAsync(int number, HubProcess server)
    {
        // A diff also contains the meta that was replaced.
        var client = _clients[number] = new RawHubConnection(update =>
        {
            ref var seen = ref _lastSeen[number, SenderOf(update) % RoomSize];
            seen = Math.Max(seen, update);
        });
        await client.ConnectAsync(server.Url.Port, PresenceHubProgram.RoomsPath);
        Call(number, "Join", $"\"u{number}\",{{}}");

        // A client that is disconnected counts as stale.
        _ = client.ReadUntilClosedAsync();
    }

    public void UpdateNext()
    {
        var sender = SenderOf(++_updates);
        _lastSent[sender] = _updates;
        Call(sender, "Update", $$"""{"id":"{{RawHubConnection.ChangePrefix}}{{_updates}}","at":{{Stopwatch.GetTimestamp()}}}""");
    }

    public void Dispose()
    {
        foreach (var client in _clients.Values)
            client.Dispose();
    }

    private static int SenderOf(int update) => (int)(update * Stride % Size);

    private void Call(int client, string method, string arguments) =>
        _clients[client]
            .Send($$"""{"type":1,"invocationId":"1","target":"{{method}}","arguments":["room:{{client / RoomSize}}",{{arguments}}]}""");
}
