namespace PresenceTracker.EndToEndTests.Support.Lobbies;

/// <summary>The source of an application with lobbies, which tests run as real processes.</summary>
internal static class LobbyProgram
{
    /// <summary>Uses only what the previous release has.</summary>
    public const string ForAnyRelease =
        Common + "\npartial class LobbyHub { public static void Configure(HubRoomOptions<Player, Game> _) { } }";

    public const string Current = Common + "\n" + NewCalls;

    private const string Common = """
        using System.Collections.Concurrent;
        using System.Text.Json.Serialization;
        using Microsoft.AspNetCore.SignalR;
        using PresenceTracker;
        using PresenceTracker.SignalR.Access;

        var builder = WebApplication.CreateBuilder(args);
        if (builder.Configuration.GetValue<ulong?>("HeapBytes") is { } heapBytes)
        {
            AppContext.SetData("GCHeapHardLimit", heapBytes);
            GC.RefreshMemoryLimit();
        }

        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddSignalR(hub => hub.MaximumParallelInvocationsPerClient = 200)
            .AddPresence(options => options.CallsPerSecond = 100_000)
            .AddPresenceRooms<LobbyHub, Player, Game>(options =>
            {
                options.Admit = (room, _) => room.Members.Count < 2 ? PresenceAccess.Allowed : PresenceAccess.Refused("Full.");
                options.OnRoomsChanged = (client, games) =>
                    client.SendAsync("Games", games.Select(game => new { game.Name, game.Count, game.State.Host }).ToList());
                LobbyHub.Configure(options);
            });
        var app = builder.Build();
        app.MapHub<LobbyHub>("/lobby");
        await app.StartAsync();
        await app.Services.GetRequiredService<Tracker>().Ready;
        Console.WriteLine("ready");
        await app.WaitForShutdownAsync();

        record Player(bool IsReady = false);

        record Game(string Host = "", bool HasStarted = false, DateTimeOffset? DueAt = null)
        {
            public string[] Songs { get; init; } = [];

            [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
            public string? Password { get; init; }
        }

        partial class LobbyHub(HubRooms<Player, Game> rooms, Tracker tracker) : Hub
        {
            private static readonly ConcurrentQueue<string> Calls = [];

            public int CountServers() => tracker.Nodes.Count(node => node.State == NodeState.Up);

            public string[] GetCalls() => [.. Calls];

            public Task Add(string room, string song) => rooms.UpdateStateAsync(room, game => game with { Songs = [.. game.Songs, song] });

            public async Task<string[]?> GetSongs(string room) => (await rooms.FindStateAsync(room))?.Songs;

            public Task SetPassword(string room, string text) =>
                rooms.UpdateStateAsync(room, game => game with { Password = text == "" ? null : text });

            public async Task<string> GetPassword(string room) => (await rooms.FindStateAsync(room))?.Password ?? "";

            public Task Enter(string room) => rooms.EnterAsync(Context, room, new Player());

            public Task Leave(string room) => rooms.LeaveAsync(Context, room);

            public int CountMembers(string room) => rooms.List(room).Count;

            public Task Close(string room) => rooms.CloseAsync(room);

            public Task Watch() => rooms.WatchRoomsAsync(Context);
        }
        """;

    private const string NewCalls = """
        partial class LobbyHub
        {
            private static volatile bool _hangs;

            public static void Configure(HubRoomOptions<Player, Game> options)
            {
                options.DueAt = game => game.DueAt;
                options.OnDue = (_, room) => Note($"due {room.Name}");
                options.OnEmpty = (_, room) => Note($"empty {room.Name}");
            }

            public void HangInCallbacks() => _hangs = true;

            public Task<bool> Create(string room, string host) => rooms.CreateAsync(room, new Game(host));

            public Task SetDeadline(string room) => rooms.UpdateStateAsync(room, game => game with { DueAt = DateTimeOffset.UtcNow });

            public async Task<bool> GetReady(string room)
            {
                await rooms.UpdateAsync(Context, room, new Player(IsReady: true));
                var change = await rooms.TryUpdateStateAsync(room, game =>
                    game.State with { HasStarted = game.State.HasStarted || game.Members.All(member => member.Meta.IsReady) });
                return change is { Before.HasStarted: false, After.HasStarted: true };
            }

            private static Task Note(string call)
            {
                Calls.Enqueue(call);
                return _hangs ? Task.Delay(Timeout.Infinite) : Task.CompletedTask;
            }
        }
        """;
}
