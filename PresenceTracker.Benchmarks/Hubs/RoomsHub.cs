using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>An application's own hub with rooms. Its methods have the names of the built-in hub's, so the same clients fit.</summary>
internal sealed class RoomsHub(HubRooms<RoomsHub.Value> rooms) : Hub
{
    public static void AddTo(ISignalRServerBuilder signalR) =>
        signalR.AddPresenceRooms<RoomsHub, Value>(options =>
            options.OnChanged = async (client, room) =>
            {
                if (room.IsFirstCall)
                    await client.SendAsync("Members", room.Members.Select(member => member.Meta).ToList());
                foreach (var member in room.Joined)
                    await client.SendAsync("Joined", member.Id, member.Meta);
                foreach (var member in room.Changed)
                    await client.SendAsync("Changed", member.Id, member.Meta);
                foreach (var member in room.Left)
                    await client.SendAsync("Left", member.Id);
            }
        );

    public Task Join(string room, string _, Value meta) => rooms.EnterAsync(Context, room, meta);

    public Task Update(string room, Value meta) => rooms.UpdateAsync(Context, room, meta);

    internal sealed record Value(string V);
}
