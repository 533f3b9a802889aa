using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>One room of a <see cref="RoomDirectory"/>, with its state still in JSON.</summary>
/// <param name="members">Null if the room has none.</param>
internal sealed class DirectoryEntry(string name, int count, RoomValue value, TopicView? members)
{
    // What the application gets for this room. All watchers share it.
    private object? _info;

    public string Name => name;

    public int Count => count;

    public RoomValue Value => value;

    public TopicView? Members => members;

    public static RoomInfo[] ToInfos(IReadOnlyList<DirectoryEntry> rooms) =>
        [.. rooms.Select(room => room._info as RoomInfo ?? room.Remember(new RoomInfo(room.Name, room.Count)))];

    /// <summary>Omits a room whose state cannot be constructed at all, so that it does not hide the others.</summary>
    public static RoomInfo<TState>[] ToInfos<TState>(IReadOnlyList<DirectoryEntry> rooms, RoomStateSerializer<TState> states, RoomLog log)
        where TState : class
    {
        return [.. rooms.Select(room => room._info as RoomInfo<TState> ?? TryRead(room)).OfType<RoomInfo<TState>>()];

        RoomInfo<TState>? TryRead(DirectoryEntry room)
        {
            try
            {
                return room.Remember(new RoomInfo<TState>(room.Name, room.Count, states.Read(room.Name, room.Value)));
            }
            catch (Exception failure)
            {
                log.Unreadable("state", room.Name, failure);
                return null;
            }
        }
    }

    public static bool AreSame(ArraySegment<DirectoryEntry> one, ArraySegment<DirectoryEntry> other) =>
        one.Count == other.Count && one.Zip(other, static (first, second) => first.LooksLike(second)).All(isSame => isSame);

    private bool LooksLike(DirectoryEntry other) => Name == other.Name && Count == other.Count && Value.HasSameState(other.Value);

    private T Remember<T>(T info)
        where T : class
    {
        _info = info;
        return info;
    }
}
