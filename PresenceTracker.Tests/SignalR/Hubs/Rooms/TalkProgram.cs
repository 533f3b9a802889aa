using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>A chat with typed names, whose client replaces its whole list.</summary>
internal sealed class TalkProgram : RoomProgram
{
    protected override void MapDictionaryHub(WebApplication app) => app.MapHub<DictionaryHub>(Path);

    protected override void MapRoomsHub(WebApplication app) => app.MapHub<RoomsHub>(Path);

    protected override void AddRooms(ISignalRServerBuilder signalR) =>
        signalR.AddPresenceRooms<RoomsHub, Guest>(options =>
            options.OnChanged = (client, room) => client.SendAsync("Roster", room.Members.Select(member => member.Meta.Name).ToList())
        );

    protected override async Task UseAsync()
    {
        var (zoe, ann, namesake) = (await EnterAsync("den", "Zoe"), await EnterAsync("den", "Ann"), await EnterAsync("den", "Zoe"));
        var elsewhere = await EnterAsync("yard", "Max");

        await ann.Connection.InvokeAsync("Say", "hello").InTime();
        await Task.WhenAll(new[] { zoe, ann, namesake }.Select(page => UntilAsync("Zoe,Ann,Zoe | Ann: hello", page.ToString)));
        await zoe.Connection.DisposeAsync();

        await UntilAsync("Ann,Zoe | Ann: hello", ann.ToString);
        await UntilAsync("Max | ", elsewhere.ToString);
    }

    private async Task<Page> EnterAsync(string room, string name)
    {
        var page = new Page(NewConnection());
        await page.Connection.StartAsync().InTime();
        await page.Connection.InvokeAsync("Enter", room, name).InTime();
        await UntilServersAgreeAsync(room);
        return page;
    }

    private sealed class Page
    {
        private readonly ConcurrentQueue<string> _lines = [];
        private string[] _roster = [];

        public Page(HubConnection connection)
        {
            Connection = connection;
            connection.On<string[]>("Roster", names => _roster = names);
            connection.On<string, string>("Said", (name, text) => _lines.Enqueue($"{name}: {text}"));
        }

        public HubConnection Connection { get; }

        public override string ToString() => $"{string.Join(',', _roster)} | {string.Join(',', _lines)}";
    }

    private sealed class DictionaryHub(ConnectionMap<string> guests) : Hub
    {
        public Task Enter(string room, string name) =>
            guests.LockAsync(async () =>
            {
                guests[Context.ConnectionId] = (room, name);
                await Groups.AddToGroupAsync(Context.ConnectionId, room);
                await Clients.Group(room).SendAsync("Roster", guests.In(room));
            });

        public Task Say(string text) =>
            guests.LockAsync(() =>
                guests.TryGetValue(Context.ConnectionId, out var me)
                    ? Clients.Group(me.Room).SendAsync("Said", me.Value, text)
                    : Task.CompletedTask
            );

        public override Task OnDisconnectedAsync(Exception? exception) =>
            guests.LockAsync(() =>
                guests.Remove(Context.ConnectionId, out var me)
                    ? Clients.Group(me.Room).SendAsync("Roster", guests.In(me.Room))
                    : Task.CompletedTask
            );
    }

    private sealed class RoomsHub(HubRooms<Guest> rooms) : Hub
    {
        public Task Enter(string room, string name) => rooms.EnterAsync(Context, room, new Guest(name));

        public Task Say(string text) =>
            rooms.Find(Context) is { } me ? Clients.Group(me.Room).SendAsync("Said", me.Meta.Name, text) : Task.CompletedTask;
    }
}
