using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>A base for tests of <see cref="GuestsHub"/>. The leave grace is an hour, so a leave that a test sees had none.</summary>
public abstract class GuestsTest : WebServerTest
{
    private protected const string Lobby = "lobby";
    private protected const string LobbyTopic = "room:lobby";

    private HubApp? _first;

    private protected static HubRooms<Guest> RoomsOf(HubApp app) => app.Services.GetRequiredService<HubRooms<Guest>>();

    /// <summary>Starts a server with the backplane. Further servers join the first one.</summary>
    private protected async Task<HubApp> StartAsync(
        Action<HubRoomOptions<Guest>>? rooms = null,
        Action<IServiceCollection>? add = null,
        Action<PresenceHubOptions>? configure = null,
        IPresenceAuthorizer? authorizer = null,
        string hocon = "",
        bool hasBackplane = true
    )
    {
        var app = await HubApp.StartAsync(
            $"presence.leave-grace = 1 h\n{hocon}",
            _first,
            ListenUrl,
            Add,
            GuestsHub.Map,
            configure,
            authorizer
        );
        _first ??= app;
        return DisposeAfterTest(app);

        void Add(IServiceCollection services)
        {
            var signalR = GuestsHub.AddTo(services, rooms);
            if (hasBackplane)
                signalR.AddPresenceBackplane();
            add?.Invoke(services);
        }
    }

    /// <param name="user">Null for an anonymous client.</param>
    private protected async Task<GuestClient> ConnectAsync(HubApp app, string? user, Action<IHubConnectionBuilder>? configure = null)
    {
        var client = DisposeAfterTest(new GuestClient(app.Url, user, configure));
        await client.Connection.StartAsync().InTime();
        return client;
    }

    /// <summary>Enters the lobby as the user whose ID is the name in lowercase, and reads the first call.</summary>
    private protected async Task<GuestClient> EnterAsync(HubApp app, string name, string members)
    {
        var client = await ConnectAsync(app, name.ToLowerInvariant());
        await client.CallAsync("Enter", Lobby, name);
        await client.ReceivesAsync($"lobby first = {members}");
        return client;
    }

    private protected static Task UntilListedAsync(HubApp app, string members) =>
        Expect.UntilAsync(
            () => RoomReport.NamesOf(RoomsOf(app).List(Lobby)) == members,
            members,
            () => RoomReport.NamesOf(RoomsOf(app).List(Lobby))
        );
}
