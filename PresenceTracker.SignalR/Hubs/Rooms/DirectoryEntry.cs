using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>One room of a <see cref="RoomDirectory"/>, with its state still in JSON.</summary>
internal sealed record DirectoryEntry(string Name, int Count, RoomValue State)
{
    public static RoomInfo[] ToInfos(DirectoryEntry[] rooms) => Array.ConvertAll(rooms, room => new RoomInfo(room.Name, room.Count));

    public static bool AreSame(DirectoryEntry[] one, DirectoryEntry[] other) =>
        one == other
        || (
            one.Length == other.Length
            && one.Zip(other, (a, b) => a.Name == b.Name && a.Count == b.Count && a.State.HasSameFields(b.State)).All(isSame => isSame)
        );
}
