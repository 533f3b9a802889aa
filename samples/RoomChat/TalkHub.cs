using Microsoft.AspNetCore.SignalR;
using PresenceTracker;

namespace RoomChat;

public sealed record Guest(string Name);

public sealed class TalkHub(HubRooms<Guest> rooms) : Hub
{
    public async Task Enter(string room, string name)
    {
        if (rooms.Find(Context) is { } me)
            await rooms.LeaveAsync(Context, me.Room);
        await rooms.EnterAsync(Context, room, new Guest(name));
    }

    public Task Say(string text) =>
        rooms.Find(Context) is { } me
            ? Clients.Group(me.Room).SendAsync("Said", me.Meta.Name, text)
            : throw new HubException("Enter a room first.");
}
