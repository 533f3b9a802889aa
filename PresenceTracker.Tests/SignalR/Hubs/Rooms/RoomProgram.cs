using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>
/// An application with rooms in two versions: with a dictionary, and with <see cref="HubRooms{TMeta}"/>. One plain SignalR client and one
/// script of user actions serve both.
/// </summary>
internal abstract class RoomProgram : IAsyncDisposable
{
    protected const string Path = "/hub";

    private readonly List<HubApp> _servers = [];
    private readonly ConcurrentBag<HubConnection> _connections = [];

    public static RoomProgram Named(string name) =>
        name switch
        {
            nameof(TalkProgram) => new TalkProgram(),
            nameof(TeamProgram) => new TeamProgram(),
            _ => new LobbyProgram(),
        };

    public async Task RunWithDictionaryAsync()
    {
        await StartAsync(signalR => signalR.Services.AddSingleton(typeof(ConnectionMap<>)), MapDictionaryHub);
        await UseAsync();
    }

    public async Task RunWithRoomsAsync(int servers, Action<ISignalRServerBuilder>? addBackplane)
    {
        while (_servers.Count < servers)
            await StartAsync(AddRooms + addBackplane, MapRoomsHub);
        await UseAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var resource in _connections.Concat<IAsyncDisposable>(_servers))
            await resource.DisposeAsync();
    }

    protected static Task UntilAsync(string expected, Func<string> shown) => Expect.UntilAsync(() => shown() == expected, expected, shown);

    protected abstract void MapDictionaryHub(WebApplication app);

    protected abstract void MapRoomsHub(WebApplication app);

    protected abstract void AddRooms(ISignalRServerBuilder signalR);

    protected abstract Task UseAsync();

    /// <summary>Builds a connection to the next server in turn.</summary>
    protected HubConnection NewConnection(string? user = null, bool usesMessagePack = false)
    {
        var server = _servers[_connections.Count % _servers.Count];
        var builder = InMemoryServers.ConnectionBuilder().WithUrl(new Uri(server.Url, user is null ? Path : $"{Path}?user={user}"));
        var connection = (usesMessagePack ? builder.AddMessagePackProtocol() : builder).Build();
        _connections.Add(connection);
        return connection;
    }

    /// <summary>A person needs longer between two actions than a change needs to reach every server.</summary>
    protected Task UntilServersAgreeAsync(string room) =>
        Expect.UntilAsync(
            () =>
                _servers.Select(server => string.Concat(server.Tracker.List($"room:{room}").Select(one => one.Ref))).Distinct().Count()
                == 1,
            "the servers to agree"
        );

    private async Task StartAsync(Action<ISignalRServerBuilder> add, Action<WebApplication> map) =>
        _servers.Add(
            await HubApp.StartInMemoryAsync(
                "presence.leave-grace = 100 ms",
                _servers.FirstOrDefault(),
                services => add(services.AddSignalR().AddMessagePackProtocol()),
                HubApp.SignInByQuery + map
            )
        );

    /// <summary>What the hubs with a dictionary keep for each connection. They lock it from a change until its events are sent.</summary>
    internal sealed class ConnectionMap<T> : OrderedDictionary<string, (string Room, T Value)>
    {
        private readonly SemaphoreSlim _gate = new(1);

        public T[] In(string room) => [.. Values.Where(entry => entry.Room == room).Select(entry => entry.Value)];

        public async Task LockAsync(Func<Task> change)
        {
            await _gate.WaitAsync();
            try
            {
                await change();
            }
            finally
            {
                _gate.Release();
            }
        }
    }
}
