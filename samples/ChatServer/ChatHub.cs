using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Hubs;

namespace ChatServer;

/// <summary>Adds chat to the presence hub. The base class sends each page the room's users, from all servers and devices.</summary>
internal sealed class ChatHub(HubPresence presence) : PresenceHub(presence)
{
    private const int CharactersMax = 1_000;
    private const string RoomItem = "room";
    private const string NameItem = "name";

    private string Room => Context.Items[RoomItem] as string ?? throw new HubException("Enter a room first.");

    public async Task Enter(string room, string name, string device)
    {
        if (Context.Items[RoomItem] is string before)
            await Leave(before);
        await Join(room, name, JsonSerializer.SerializeToElement(new { device }));
        await Groups.AddToGroupAsync(Context.ConnectionId, room);
        Context.Items[RoomItem] = room;
        Context.Items[NameItem] = name;
    }

    /// <summary>Leaves the room. The client can no longer send or receive its messages.</summary>
    public override async Task Leave(string topic)
    {
        await ExitAsync(topic);
        await base.Leave(topic);
    }

    /// <summary>Watches the room without being listed. The client also leaves the chat.</summary>
    public override async Task Watch(string topic)
    {
        await ExitAsync(topic);
        await base.Watch(topic);
    }

    /// <summary>Sends a message to the users in the room, on all servers.</summary>
    public async Task Say(string text)
    {
        if (text.Length > CharactersMax)
        {
            throw new HubException($"The message is too long. The limit is {CharactersMax} characters.");
        }

        await Clients.Group(Room).SendAsync("said", Context.Items[NameItem], text);
    }

    /// <summary>Notifies the other users in the room that this user is typing.</summary>
    public Task Typing() => Clients.OthersInGroup(Room).SendAsync("typing", Context.Items[NameItem]);

    private Task ExitAsync(string room)
    {
        if (Equals(Context.Items[RoomItem], room))
            Context.Items.Remove(RoomItem);
        return Groups.RemoveFromGroupAsync(Context.ConnectionId, room);
    }
}
