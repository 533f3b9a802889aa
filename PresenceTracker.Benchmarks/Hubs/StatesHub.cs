using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>Like <see cref="RoomsHub"/>, but an update changes the room's state instead of the member's meta.</summary>
internal sealed class StatesHub(HubRooms<RoomsHub.Value, StatesHub.Player> rooms) : Hub
{
    public static void AddTo(ISignalRServerBuilder signalR) =>
        signalR.AddPresenceRooms<StatesHub, RoomsHub.Value, Player>(options =>
            options.OnChanged = async (client, room) =>
            {
                if (room.IsFirstCall)
                    await client.SendAsync("Members", room.Members.Select(member => member.Meta).ToList());
                else if (room.HasNewState)
                    await client.SendAsync("State", room.State);
                foreach (var member in room.Joined)
                    await client.SendAsync("Joined", member.Id, member.Meta);
            }
        );

    public Task Join(string room, string _, RoomsHub.Value meta) => rooms.EnterAsync(Context, room, meta);

    public Task Update(string room, RoomsHub.Value value) => rooms.UpdateStateAsync(room, player => player with { Position = value.V });

    internal sealed record Player(string Position = "", bool IsPaused = false, int Seats = 20);
}
