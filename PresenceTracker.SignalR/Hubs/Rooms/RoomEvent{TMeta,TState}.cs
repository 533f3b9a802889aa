namespace PresenceTracker;

/// <summary>
/// The room for which <see cref="HubRoomOptions{TMeta, TState}.OnDue"/> or <see cref="HubRoomOptions{TMeta, TState}.OnEmpty"/> runs, as it
/// was just before the call. It can change while the callback runs.
/// </summary>
/// <inheritdoc/>
public sealed class RoomEvent<TMeta, TState> : RoomSnapshot<TMeta, TState>
    where TState : class
{
    internal RoomEvent(RoomSnapshot<TMeta, TState> room, IServiceProvider services)
        : base(room.Name, room.State, () => room.Members) => Services = services;

    /// <summary>The application's services, in a scope that ends with the callback.</summary>
    public IServiceProvider Services { get; }
}
