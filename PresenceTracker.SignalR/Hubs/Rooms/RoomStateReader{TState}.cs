using System.Runtime.CompilerServices;
using PresenceTracker.Lobbies;
using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Deserializes each version of a room's state, and of the list of rooms, once for all its readers. Thread-safe.</summary>
internal sealed class RoomStateReader<TState>(RoomSerializer<TState> serializer, RoomLog log)
    where TState : class
{
    private readonly ConditionalWeakTable<RoomValue, TState> _states = [];
    private readonly ConditionalWeakTable<DirectoryEntry[], RoomInfo<TState>[]> _lists = [];

    /// <summary>A room without a state has the default values of the type.</summary>
    public TState Read(RoomValue value) => _states.GetOrAdd(value, static (missing, reader) => reader.ReadCopy(missing), this);

    /// <summary>Returns a new object, which the caller may change.</summary>
    public TState ReadCopy(RoomValue value) => serializer.ReadAnyVersion(RoomJson.Join(value));

    /// <summary>Omits a room whose state cannot be read, so that it does not hide the others.</summary>
    public RoomInfo<TState>[] ToInfos(DirectoryEntry[] rooms) =>
        _lists.GetOrAdd(rooms, static (missing, reader) => [.. missing.Select(reader.TryReadInfo).OfType<RoomInfo<TState>>()], this);

    private RoomInfo<TState>? TryReadInfo(DirectoryEntry room)
    {
        try
        {
            return new(room.Name, room.Count, Read(room.State));
        }
        catch (Exception failure)
        {
            log.Unreadable("state", room.Name, failure);
            return null;
        }
    }
}
