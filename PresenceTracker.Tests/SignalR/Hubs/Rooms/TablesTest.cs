using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

public sealed record Table(int Seats = 2, bool IsPaused = false, int Position = 0, string? Story = null, string? Notes = null);

/// <summary>A base for tests of rooms with a state, on servers with default settings and virtual time.</summary>
public abstract class TablesTest : VirtualNodesTest
{
    private protected const string Lobby = "lobby";

    private protected List<HubApp> Servers { get; } = [];

    /// <summary>Applies to the servers that start afterwards.</summary>
    private protected Action<HubRoomOptions<Guest, Table>>? Configure { get; set; }

    /// <inheritdoc cref="Configure"/>
    private protected Action<IServiceCollection>? AddServices { get; set; }

    private protected PrivacyRules Privacy { get; } = new();

    private protected static HubRooms<Guest, Table> RoomsOf(HubApp app) => app.Services.GetRequiredService<HubRooms<Guest, Table>>();

    private protected static string NamesIn(HubApp app, string room = Lobby) => RoomReport.NamesOf(RoomsOf(app).List(room));

    private protected static Table? StateOf(HubApp app, string room = Lobby) => Completed(RoomsOf(app).FindStateAsync(room));

    /// <summary>A ready server reads its rooms without waiting.</summary>
    private protected static T Completed<T>(Task<T> read)
    {
        Assert.True(read.IsCompleted);
        return read.GetAwaiter().GetResult();
    }

    private protected async Task<HubApp[]> StartServersAsync(int count, string hocon = "")
    {
        for (var added = 0; added < count; added++)
            await Time.RunAsync(AddServerAsync(hocon));
        await Time.AdvanceAsync(Seconds(3));
        return [.. Servers];
    }

    private protected async Task KillAsync(HubApp server)
    {
        Servers.Remove(server);
        await InMemoryTransport.Of(server.Tracker).Shutdown();
    }

    /// <summary>Holds the server's frames, so that it looks paused to the others.</summary>
    private protected void Isolate(HubApp server)
    {
        foreach (var other in Servers.Except([server]))
            InMemoryTransport.Of(server.Tracker).Partition(InMemoryTransport.Of(other.Tracker));
    }

    private protected void Reconnect(HubApp server)
    {
        foreach (var other in Servers.Except([server]))
            InMemoryTransport.Of(server.Tracker).Heal(InMemoryTransport.Of(other.Tracker));
    }

    private protected async Task<GuestClient> ConnectAsync(HubApp server, string? user)
    {
        var client = DisposeAfterTest(new GuestClient(server.Url, user));
        await Time.RunAsync(client.Connection.StartAsync());
        return client;
    }

    /// <summary>Enters the lobby as the user whose ID is the name in lowercase, and skips the first call.</summary>
    private protected async Task<GuestClient> EnterAsync(HubApp server, string name, string method = "Enter")
    {
        var client = await ConnectAsync(server, name.ToLowerInvariant());
        await Time.RunAsync(client.CallAsync(method, Lobby, name));
        await Time.AdvanceAsync(Seconds(0.2));
        await Time.RunAsync(client.CallAsync("Echo", "entered"));
        while (await client.NextAsync() != "entered") { }
        return client;
    }

    private protected Task UpdateAsync(HubApp server, Func<Table, Table> update, string room = Lobby) =>
        Time.RunAsync(RoomsOf(server).UpdateStateAsync(room, update));

    /// <summary>Returns the last of the client's unread events.</summary>
    private protected async Task<string?> LastEventAsync(GuestClient client)
    {
        await Time.RunAsync(client.CallAsync("Echo", "end"));
        string? last = null;
        for (var next = await client.NextAsync(); next != "end"; next = await client.NextAsync())
            last = next;
        return last;
    }

    private protected async Task AddServerAsync(string hocon = "", bool waitsUntilReady = true)
    {
        var seeds = Servers.ConvertAll(server => server.Tracker.Self.Address);
        Servers.Add(
            DisposeAfterTest(
                await HubApp.StartInMemoryAsync(
                    VirtualAkka.Hocon + hocon,
                    add: Add,
                    map: Map,
                    authorizer: Privacy,
                    waitsUntilReady: waitsUntilReady
                )
            )
        );

        static void Map(WebApplication app)
        {
            HubApp.SignInByQuery(app);
            app.MapHub<TablesHub>(GuestsHub.Path);
        }

        void Add(IServiceCollection services)
        {
            services.AddSignalR().AddPresenceRooms<TablesHub, Guest, Table>(SetCallbacks);
            services.AddSingleton<TimeProvider>(Time).Configure<PresenceTrackerOptions>(options => options.SystemClock = Time);
            services.Configure<PresenceTrackerOptions>(options => seeds.ForEach(options.Seeds.Add));
            WebServer.UseDefaultForwardingTimeout(services);
            AddServices?.Invoke(services);
        }
    }

    private void SetCallbacks(HubRoomOptions<Guest, Table> options)
    {
        options.OnChanged = async (client, room) =>
        {
            if (room.HasNewState)
                await client.SendAsync("said", $"{room.State}");
            if (room.IsFirstCall || room.Joined.Count + room.Changed.Count + room.Left.Count > 0)
                await GuestsHub.ReportAsync(client, room);
        };
        options.OnRemoved = (client, removal) => client.SendAsync("said", $"removed from {removal.Room}: {removal.Reason}");
        options.OnRoomsChanged = (client, rooms) =>
            client.SendAsync("said", $"rooms {string.Join(',', rooms.Select(room => $"{room.Name}:{room.Count}/{room.State.Seats}"))}");
        Configure?.Invoke(options);
    }

    private protected sealed class PrivacyRules : StandardPresenceAuthorizer
    {
        public string? Invisible { get; set; }

        public string[] HiddenFromBob { get; set; } = [];

        /// <summary>Whether each meta gets a field that differs between connections.</summary>
        public bool StampsConnection { get; set; }

        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken token
        ) =>
            new(
                StampsConnection
                    ? Meta.TryParse($$"""{"name":"{{meta.As<Guest>()!.Name}}","via":"{{caller.ConnectionId}}"}""", out _)!
                    : meta
            );

        public override ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            new(key == Invisible);

        public override ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken token) =>
            new(caller.UserId == "bob" ? HiddenFromBob : []);
    }

    private sealed class TablesHub(HubRooms<Guest, Table> rooms) : Hub
    {
        public Task Enter(string room, string name) => rooms.EnterAsync(Context, room, new Guest(name));

        public Task EnterAs(string room, string name, string id) => rooms.EnterAsync(Context, room, new Guest(name), id);

        public Task View(string room, string name) => rooms.EnterUnlistedAsync(Context, room, new Guest(name));

        public Task Rename(string room, string name) => rooms.UpdateAsync(Context, room, new Guest(name));

        public Task Seek(string room, int position) => rooms.UpdateStateAsync(room, table => table with { Position = position });

        public RoomMember<Guest>? Find(string? room) => room is null ? rooms.Find(Context) : rooms.Find(Context, room);

        public Task Leave(string room) => rooms.LeaveAsync(Context, room);

        public Task WatchRooms() => rooms.WatchRoomsAsync(Context);

        public Task WatchSomeRooms(string prefix, int limit) => rooms.WatchRoomsAsync(Context, prefix, limit);

        public Task UnwatchRooms() => rooms.UnwatchRoomsAsync(Context);

        public Task Say(string room, string text) => Clients.Group(room).SendAsync("said", text);

        public Task Echo(string text) => Clients.Caller.SendAsync("said", text);
    }
}
