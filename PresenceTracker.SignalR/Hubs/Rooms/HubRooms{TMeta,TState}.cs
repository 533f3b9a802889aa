using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>
/// The rooms of a hub, with their members and a state for each, on all servers. Register it with
/// <c>AddPresenceRooms&lt;THub, TMeta, TState&gt;()</c>. Thread-safe.
/// </summary>
/// <typeparam name="TMeta">What a room stores for each member.</typeparam>
/// <typeparam name="TState">
/// What a room stores about itself: a class or record whose JSON is within the size limit of a meta. A property that was never set has the
/// value that it gets from an empty JSON object.
/// </typeparam>
public sealed class HubRooms<TMeta, TState> : HubRooms<TMeta>
    where TState : class
{
    private readonly RoomSerializer<TState> _serializer;
    private readonly RoomStateReader<TState> _states;

    internal HubRooms(HubPresence presence, RoomRegistry<TMeta> rooms, RoomSerializer<TState> serializer, RoomStateReader<TState> states)
        : base(presence, rooms) => (_serializer, _states) = (serializer, states);

    /// <summary>
    /// Returns a room's state from this server's memory. It waits only while the node starts, or the room is being closed. The object is
    /// shared, so do not change it.
    /// </summary>
    /// <returns>Null if the state was never updated, or the room has ended.</returns>
    public async Task<TState?> FindStateAsync(string room, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(room);
        await Rooms.Tracker.Ready.WaitAsync(cancellationToken).ConfigureAwait(false);
        await Rooms.WaitWhileClosingAsync(room, cancellationToken).ConfigureAwait(false);
        var value = Rooms.StateOf(Rooms.TopicOf(room));
        return value.HasEnded ? null : _states.Read(value);
    }

    /// <summary>Changes a room's state on all servers, and opens the room if it has none. The room needs no members.</summary>
    /// <param name="update">
    /// Gets a copy of the state, and returns the new one. On one server, the functions for a room run one at a time. If it throws, nothing
    /// changes. It runs again if the room is closed meanwhile.
    /// </param>
    /// <remarks>
    /// Only the top-level properties that the function has changed are written. If two servers change one property at once, one of the
    /// values wins on all servers, so a counter or a list can lose a change.
    /// </remarks>
    /// <returns>The function's result, once other servers have it too. A silent server delays one call by a second.</returns>
    /// <exception cref="HubException">The name or the state is invalid or too large, or too many rooms have a state.</exception>
    /// <exception cref="TimeoutException">Other functions for the room have run for 30 seconds.</exception>
    public Task<TState> UpdateStateAsync(string room, Func<TState, TState> update, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        return RunAsync(room, async topic =>
        {
            TState? result = null;
            await Rooms
                .Tracker.RoomStates.UpdateAsync(topic, Rooms.Kind.IdleTimeout!.Value, Apply, cancellationToken)
                .ConfigureAwait(false);
            return result!;

            (Meta, Meta) Apply(Protocol.Rooms.RoomValue value)
            {
                // Serialized first, because the function may change the copy in place.
                var state = _states.ReadCopy(value);
                var before = Rooms.Tracker.CreateMeta(state);
                result = update(state)
                    ?? throw new InvalidOperationException("The function returned null. To end a room, call CloseAsync.");
                return (before, _serializer.Serialize(result));
            }
        });
    }

    /// <inheritdoc cref="HubRooms{TMeta}.ListRoomsAsync"/>
    public new async Task<IReadOnlyList<RoomInfo<TState>>> ListRoomsAsync(CancellationToken cancellationToken = default) =>
        _states.ToInfos(await ReadDirectoryAsync(cancellationToken).ConfigureAwait(false));
}
