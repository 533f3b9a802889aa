using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

public sealed record Guest(string Name);

/// <summary>Everything that a callback was given.</summary>
public sealed record RoomReport(
    string Room,
    bool IsFirstCall,
    RoomMember<Guest> Me,
    IReadOnlyList<RoomMember<Guest>> Members,
    IReadOnlyList<RoomMember<Guest>> Joined,
    IReadOnlyList<RoomMember<Guest>> Changed,
    IReadOnlyList<RoomMember<Guest>> Left
)
{
    public static string NamesOf(IEnumerable<RoomMember<Guest>> members) => string.Join(',', members.Select(member => member.Meta.Name));

    /// <summary>For example <c>lobby +Bob -Cat = Ann,Bob</c>. A tilde marks a new meta.</summary>
    public override string ToString()
    {
        string[] first = IsFirstCall ? ["first"] : [];
        return string.Join(
            ' ',
            [Room, .. first, .. Marked('+', Joined), .. Marked('~', Changed), .. Marked('-', Left), "=", NamesOf(Members)]
        );

        static IEnumerable<string> Marked(char mark, IEnumerable<RoomMember<Guest>> members) => members.Select(one => mark + one.Meta.Name);
    }
}

/// <summary>Gives clients every method of <see cref="HubRooms{TMeta}"/>.</summary>
internal sealed class GuestsHub(HubRooms<Guest> rooms) : Hub
{
    public const string Path = "/hubs/guests";

    public static ISignalRServerBuilder AddTo(IServiceCollection services, Action<HubRoomOptions<Guest>>? configure = null) =>
        services
            .AddSignalR()
            .AddMessagePackProtocol()
            .AddPresenceRooms<GuestsHub, Guest>(options =>
            {
                options.OnChanged = ReportAsync;
                configure?.Invoke(options);
            });

    public static void Map(WebApplication app)
    {
        HubApp.SignInByQuery(app);
        app.MapHub<GuestsHub>(Path, options =>
            (options.TransportSendTimeout, options.AllowStatefulReconnects) = (TimeSpan.FromHours(1), true)
        );
    }

    public static Task ReportAsync(HubRecipient client, HubRoom<Guest> room) =>
        client.SendAsync("room", new RoomReport(room.Name, room.IsFirstCall, room.Me, room.Members, room.Joined, room.Changed, room.Left));

    public Task Enter(string room, string name) => rooms.EnterAsync(Context, room, new Guest(name));

    public async Task<string> EnterAndList(string room, string name)
    {
        await Enter(room, name);
        await Clients.Caller.SendAsync("said", "welcome");
        return RoomReport.NamesOf(rooms.List(room));
    }

    public Task Rename(string room, string name) => rooms.UpdateAsync(Context, room, new Guest(name));

    public Task Leave(string room) => rooms.LeaveAsync(Context, room);

    public async Task LeaveAndEcho(string room, string text)
    {
        await Leave(room);
        await Echo(text);
    }

    public RoomMember<Guest>? Find(string? room) => room is null ? rooms.Find(Context) : rooms.Find(Context, room);

    public async Task<string> List(string room) => RoomReport.NamesOf(await rooms.ListAsync(Context, room));

    public Task Say(string room, string text) => Clients.Group(room).SendAsync("said", text);

    public Task Echo(string text) => Clients.Caller.SendAsync("said", text);
}
