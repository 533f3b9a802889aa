using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

public sealed record LobbySeat(string Id, string Name, bool IsReady);

/// <summary>A game lobby with ready flags, over MessagePack. Of each pair of players, exactly one must make a WebRTC offer.</summary>
internal sealed class LobbyProgram : RoomProgram
{
    private const int Players = 8;

    protected override void MapDictionaryHub(WebApplication app) => app.MapHub<DictionaryHub>(Path);

    protected override void MapRoomsHub(WebApplication app) => app.MapHub<RoomsHub>(Path);

    protected override void AddRooms(ISignalRServerBuilder signalR) =>
        signalR.AddPresenceRooms<RoomsHub, Player>(options =>
        {
            options.MemberPerConnection = true;
            options.OnChanged = async (client, room) =>
            {
                await client.SendAsync(
                    "Seats",
                    room.Members.Select(one => new LobbySeat(one.Id, one.Meta.Name, one.Meta.IsReady)).ToList()
                );
                foreach (var peer in room.IsFirstCall ? room.Members : room.Joined)
                {
                    if (string.CompareOrdinal(room.Me.Id, peer.Id) < 0)
                        await client.SendAsync("MakeOffer", peer.Id);
                }
            };
        });

    protected override async Task UseAsync()
    {
        var games = Enumerable.Range(0, Players).Select(_ => new Game(NewConnection(usesMessagePack: true))).ToList();
        await Task.WhenAll(games.Select(game => game.Connection.StartAsync())).InTime();

        // All at once, so that two players can each see the other as new, or as already there.
        await Task.WhenAll(games.Select((game, number) => game.Connection.InvokeAsync("Join", "match", $"p{number}"))).InTime();
        await Task.WhenAll(games.Skip(1).Select(game => game.Connection.InvokeAsync("SetReady", true))).InTime();

        await Task.WhenAll(games.Select(game => UntilAsync($"{Players - 1} of {Players} ready, {Players - 1} calls", game.ToString)));
        await UntilAsync("1", () => $"{games.Select(game => string.Join(',', game.Seats)).Distinct().Count()}");
        Assert.All(games, game => Assert.Equal(Players - 1, game.Calls.Distinct().Count()));
        await games[0].Connection.DisposeAsync();
        await Task.WhenAll(
            games.Skip(1).Select(game => UntilAsync($"{Players - 1} of {Players - 1} ready, {Players - 1} calls", game.ToString))
        );
    }

    private sealed record Player(string Name, bool IsReady = false);

    private sealed class Game
    {
        public Game(HubConnection connection)
        {
            Connection = connection;
            connection.On<LobbySeat[]>("Seats", seats => Seats = seats);
            connection.On<string>("Offer", Calls.Enqueue);
            connection.On<string>("MakeOffer", peer =>
            {
                Calls.Enqueue(peer);
                return connection.SendAsync("Offer", peer);
            });
        }

        public HubConnection Connection { get; }

        public LobbySeat[] Seats { get; private set; } = [];

        /// <summary>The peer of each offer that was sent or received.</summary>
        public ConcurrentQueue<string> Calls { get; } = [];

        public override string ToString() => $"{Seats.Count(seat => seat.IsReady)} of {Seats.Length} ready, {Calls.Count} calls";
    }

    private sealed class DictionaryHub(ConnectionMap<LobbySeat> seats) : Hub
    {
        public Task Join(string lobby, string name) =>
            seats.LockAsync(async () =>
            {
                await Clients.Group(lobby).SendAsync("MakeOffer", Context.ConnectionId);
                seats[Context.ConnectionId] = (lobby, new(Context.ConnectionId, name, IsReady: false));
                await Groups.AddToGroupAsync(Context.ConnectionId, lobby);
                await SendSeatsAsync(lobby);
            });

        public Task SetReady(bool isReady) =>
            seats.LockAsync(() =>
            {
                var (lobby, seat) = seats[Context.ConnectionId];
                seats[Context.ConnectionId] = (lobby, seat with { IsReady = isReady });
                return SendSeatsAsync(lobby);
            });

        public Task Offer(string peer) => Clients.Client(peer).SendAsync("Offer", Context.ConnectionId);

        public override Task OnDisconnectedAsync(Exception? exception) =>
            seats.LockAsync(() => seats.Remove(Context.ConnectionId, out var me) ? SendSeatsAsync(me.Room) : Task.CompletedTask);

        private Task SendSeatsAsync(string lobby) => Clients.Group(lobby).SendAsync("Seats", seats.In(lobby));
    }

    private sealed class RoomsHub(HubRooms<Player> rooms) : Hub
    {
        public Task Join(string lobby, string name) => rooms.EnterAsync(Context, lobby, new Player(name));

        public Task SetReady(bool isReady) =>
            rooms.Find(Context) is { } me ? rooms.UpdateAsync(Context, me.Room, me.Meta with { IsReady = isReady }) : Task.CompletedTask;

        public Task Offer(string peer) => Clients.Client(peer).SendAsync("Offer", Context.ConnectionId);
    }
}
