using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

public interface ITeamClient
{
    Task Users(string[] users);

    Task AddUser(string user);

    Task RemoveUser(string user);

    Task Message(string user, string text);
}

/// <summary>A chat of signed-in users who switch rooms, on <c>Hub&lt;T&gt;</c>. Its client appends and removes single users.</summary>
internal sealed class TeamProgram : RoomProgram
{
    protected override void MapDictionaryHub(WebApplication app) => app.MapHub<DictionaryHub>(Path);

    protected override void MapRoomsHub(WebApplication app) => app.MapHub<RoomsHub>(Path);

    protected override void AddRooms(ISignalRServerBuilder signalR) =>
        signalR.AddPresenceRooms<RoomsHub, Guest>(options =>
            options.OnChanged = async (client, room) =>
            {
                if (room.IsFirstCall)
                    await client.SendAsync(nameof(ITeamClient.Users), room.Members.Select(member => member.Meta.Name).ToList());
                foreach (var member in room.Joined)
                    await client.SendAsync(nameof(ITeamClient.AddUser), member.Meta.Name);
                foreach (var member in room.Left)
                    await client.SendAsync(nameof(ITeamClient.RemoveUser), member.Meta.Name);
            }
        );

    protected override async Task UseAsync()
    {
        var (ann, bob, cat) = (await OpenAsync("ann", "dev"), await OpenAsync("bob", "dev"), await OpenAsync("cat", "ops"));
        var secondTab = await OpenAsync("ann", "dev");
        await Task.WhenAll(new[] { ann, bob, secondTab }.Select(page => UntilAsync("ann,bob | ", page.ToString)));

        await bob.Connection.InvokeAsync("Switch", "ops").InTime();
        await ann.Connection.InvokeAsync("Send", "he left").InTime();
        await bob.Connection.InvokeAsync("Send", "hi").InTime();
        await Task.WhenAll(new[] { ann, secondTab }.Select(page => UntilAsync("ann | ann: he left", page.ToString)));
        await Task.WhenAll(new[] { bob, cat }.Select(page => UntilAsync("cat,bob | bob: hi", page.ToString)));

        await secondTab.Connection.DisposeAsync();
        await cat.Connection.InvokeAsync("Switch", "dev").InTime();
        await UntilAsync("ann,cat | bob: hi", cat.ToString);
        await ann.Connection.DisposeAsync();
        await UntilAsync("cat | bob: hi", cat.ToString);
        await UntilAsync("bob | bob: hi", bob.ToString);
    }

    private async Task<Page> OpenAsync(string user, string room)
    {
        var page = new Page(NewConnection(user));
        await page.Connection.StartAsync().InTime();
        await page.Connection.InvokeAsync("Switch", room).InTime();
        await UntilServersAgreeAsync(room);
        return page;
    }

    private sealed class Page
    {
        private readonly ConcurrentQueue<string> _lines = [];
        private ImmutableList<string> _users = [];

        public Page(HubConnection connection)
        {
            Connection = connection;
            connection.On<string[]>("Users", users => _users = [.. users]);
            connection.On<string>("AddUser", user => _users = _users.Add(user));
            connection.On<string>("RemoveUser", user =>
                _users = _users.Contains(user) ? _users.Remove(user) : _users.Add($"absent {user}")
            );
            connection.On<string, string>("Message", (user, text) => _lines.Enqueue($"{user}: {text}"));
        }

        public HubConnection Connection { get; }

        public override string ToString() => $"{string.Join(',', _users)} | {string.Join(',', _lines)}";
    }

    private sealed class DictionaryHub(ConnectionMap<string> users) : Hub<ITeamClient>
    {
        public Task Switch(string room) =>
            users.LockAsync(async () =>
            {
                await LeaveAsync();
                if (!users.In(room).Contains(Context.UserIdentifier))
                    await Clients.Group(room).AddUser(Context.UserIdentifier!);
                users[Context.ConnectionId] = (room, Context.UserIdentifier!);
                await Groups.AddToGroupAsync(Context.ConnectionId, room);
                await Clients.Caller.Users([.. users.In(room).Distinct()]);
            });

        public Task Send(string text) =>
            users.LockAsync(() =>
                users.TryGetValue(Context.ConnectionId, out var me) ? Clients.Group(me.Room).Message(me.Value, text) : Task.CompletedTask
            );

        public override Task OnDisconnectedAsync(Exception? exception) => users.LockAsync(LeaveAsync);

        private async Task LeaveAsync()
        {
            if (!users.Remove(Context.ConnectionId, out var me))
                return;

            await Groups.RemoveFromGroupAsync(Context.ConnectionId, me.Room);
            if (!users.In(me.Room).Contains(me.Value))
                await Clients.Group(me.Room).RemoveUser(me.Value);
        }
    }

    private sealed class RoomsHub(HubRooms<Guest> rooms) : Hub<ITeamClient>
    {
        public async Task Switch(string room)
        {
            if (rooms.Find(Context) is { } me)
                await rooms.LeaveAsync(Context, me.Room);
            await rooms.EnterAsync(Context, room, new Guest(Context.UserIdentifier!));
        }

        public Task Send(string text) =>
            rooms.Find(Context) is { } me ? Clients.Group(me.Room).Message(me.Meta.Name, text) : Task.CompletedTask;
    }
}
