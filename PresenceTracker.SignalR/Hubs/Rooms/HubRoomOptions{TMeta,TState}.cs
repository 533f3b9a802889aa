using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>Options for <c>AddPresenceRooms&lt;THub, TMeta, TState&gt;()</c>, whose rooms have a state.</summary>
/// <typeparam name="TMeta">What a room stores for each member.</typeparam>
/// <typeparam name="TState">What a room stores about itself.</typeparam>
public sealed class HubRoomOptions<TMeta, TState> : HubRoomOptions
    where TState : class
{
    /// <summary>Called for a connection when it enters a room, and then whenever the members or the state have changed.</summary>
    /// <inheritdoc cref="HubRoomOptions{TMeta}.OnChanged" path="/remarks"/>
    public Func<HubRecipient, HubRoom<TMeta, TState>, Task>? OnChanged { get; set; }

    /// <inheritdoc cref="HubRoomOptions{TMeta}.Admit"/>
    public Func<HubRoom<TMeta, TState>, TMeta, PresenceAccess>? Admit { get; set; }

    /// <inheritdoc cref="HubRoomOptions{TMeta}.OnRoomsChanged"/>
    public Func<HubRecipient, IReadOnlyList<RoomInfo<TState>>, Task>? OnRoomsChanged { get; set; }

    /// <summary>
    /// Returns the time at which <see cref="OnDue"/> runs for a room with this state, or null for never. It runs on every server for each
    /// new state, so it must depend on the state alone. Set both options or neither.
    /// </summary>
    public Func<TState, DateTimeOffset?>? DueAt { get; set; }

    /// <summary>Called on one server, once for each time that <see cref="DueAt"/> returns, when that time has passed.</summary>
    /// <remarks>
    /// <para>A room runs one of <c>OnDue</c> and <c>OnEmpty</c> at a time. If the callback throws or takes 30 seconds, that is logged, and
    /// it is tried up to four more times. If its server fails, another server runs it again. In a partition, each side runs it.</para>
    /// <para>The room can change while the callback runs, so check the state again in your state function.</para>
    /// </remarks>
    public Func<HubRooms<TMeta, TState>, RoomEvent<TMeta, TState>, Task>? OnDue { get; set; }

    /// <summary>
    /// Called on one server, each time that the last listed member has left a room. It does not run for a room that was closed, or never
    /// had a member. <c>CloseAsync</c> of the callback's first argument leaves that room open if a member has entered it meanwhile.
    /// </summary>
    /// <inheritdoc cref="OnDue" path="/remarks"/>
    public Func<HubRooms<TMeta, TState>, RoomEvent<TMeta, TState>, Task>? OnEmpty { get; set; }

    /// <summary>
    /// How long a room keeps its state at least, after its last member has left and its last update. The state is discarded up to half
    /// that time later. 1 second to 30 days. Default: 10 minutes.
    /// </summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromMinutes(10);

    internal RoomKind<TMeta> ToKind(RoomStateSerializer<TState> states, RoomLog log) =>
        new(this, view => new HubRoom<TMeta, TState>(view, states))
        {
            IdleTimeout = IdleTimeout,
            NotesMembers = OnEmpty is not null,
            OnChanged = OnChanged is { } changed ? (client, room) => changed(client, (HubRoom<TMeta, TState>)room) : null,
            Admit = Admit is { } admit ? (room, meta) => admit((HubRoom<TMeta, TState>)room, meta) : null,
            OnRoomsChanged = OnRoomsChanged is { } callback
                ? (client, rooms) => callback(client, DirectoryEntry.ToInfos(rooms, states, log))
                : null,
        };
}
