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
    /// How long a room keeps its state at least, after its last member has left and its last update. The state is discarded up to half
    /// that time later. 1 second to 30 days. Default: 10 minutes.
    /// </summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromMinutes(10);

    internal RoomKind<TMeta> ToKind(RoomStateReader<TState> states) =>
        new(this, view => new HubRoom<TMeta, TState>(view, states))
        {
            IdleTimeout = IdleTimeout,
            OnChanged = OnChanged is { } changed ? (client, room) => changed(client, (HubRoom<TMeta, TState>)room) : null,
            Admit = Admit is { } admit ? (room, meta) => admit((HubRoom<TMeta, TState>)room, meta) : null,
            OnRoomsChanged = OnRoomsChanged is { } callback ? (client, rooms) => callback(client, states.ToInfos(rooms)) : null,
        };
}
