using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Three servers in this process, which use TCP. Each has one hub with an admission rule, and one without.</summary>
internal sealed class LobbyCluster : IAsyncDisposable
{
    public const int Servers = 3;
    public const int IdleSeconds = 20;
    public const string LogSize = "16 KiB";
    public const string WithRule = "/with-rule";
    public const string WithoutRule = "/without-rule";

    private readonly List<WebApplication> _apps = [];
    private readonly List<HubConnection> _clients = [];

    public IEnumerable<Tracker> Trackers => _apps.Select(app => app.Services.GetRequiredService<Tracker>());

    /// <summary>The rooms on the first server, including those that have ended but are still remembered.</summary>
    public int RoomCount => Trackers.First().RoomStates.All.Count;

    public async Task StartAsync()
    {
        while (_apps.Count < Servers)
        {
            var seed = Trackers.FirstOrDefault()?.Self.Address;
            var builder = WebApplication.CreateSlimBuilder();
            builder.WebHost.UseUrls("http://127.0.0.1:0");
            builder.Logging.ClearProviders();
            builder.Services.AddPresenceTracker(options =>
            {
                (options.NodePort, options.Hocon) = (0, "akka.loglevel = WARNING, akka.stdout-loglevel = OFF");
                options.Hocon += $", presence.operation-log-size = {LogSize}";
                TrackerStore.Join(options, seed);
            });
            builder
                .Services.AddSignalR()
                .AddPresence(options => options.CallsPerSecond = 100_000)
                .AddPresenceRooms<VisitorsHub, Visitor, Table>(options => options.TopicPrefix = "open:")
                .AddPresenceRooms<PlayersHub, Player, Table>(options =>
                {
                    options.IdleTimeout = TimeSpan.FromSeconds(IdleSeconds);
                    options.Admit = (room, _) =>
                        room.Members.Count < room.State.Seats ? PresenceAccess.Allowed : PresenceAccess.Refused("This table is full.");
                });
            var app = builder.Build();
            _apps.Add(app);
            app.MapHub<VisitorsHub>(WithoutRule);
            app.MapHub<PlayersHub>(WithRule);
            await app.StartAsync();
            await Trackers.Last().Ready;
        }
    }

    /// <param name="number">Consecutive numbers use the servers in turn.</param>
    public async Task<HubConnection> ConnectAsync(int number, string path)
    {
        var client = new HubConnectionBuilder().WithUrl(_apps[number % Servers].Urls.Single() + path).Build();
        _clients.Add(client);
        await client.StartAsync();
        return client;
    }

    /// <inheritdoc cref="ConnectAsync"/>
    public Task IncrementAsync(int number, string room) =>
        _apps[number % Servers].Services.GetRequiredService<HubRooms<Player, Table>>().UpdateStateAsync(room, Table.NextRound);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
        await Task.WhenAll(_apps.Select(app => app.DisposeAsync().AsTask()));
    }

    private sealed class Player;

    private sealed class Visitor;

    public sealed record Table(int Seats = 8, int Round = 1)
    {
        public static Table NextRound(Table table) => table with { Round = table.Round + 1 };
    }

    private sealed class PlayersHub(HubRooms<Player, Table> rooms) : LobbyHub<Player>(rooms);

    private sealed class VisitorsHub(HubRooms<Visitor, Table> rooms) : LobbyHub<Visitor>(rooms);

    private abstract class LobbyHub<TMeta>(HubRooms<TMeta, Table> rooms) : Hub
        where TMeta : new()
    {
        public Task Enter(string room) => rooms.EnterAsync(Context, room, new TMeta());

        public Task Leave(string room) => rooms.LeaveAsync(Context, room);

        public async Task OpenAndLeave(string room)
        {
            await Enter(room);
            await rooms.UpdateStateAsync(room, table => table with { Round = 2 });
            await Leave(room);
        }
    }
}
