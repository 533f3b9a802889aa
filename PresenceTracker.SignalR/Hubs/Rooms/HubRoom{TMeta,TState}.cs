using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>A room with its members and its state, as one client may see it. Immutable.</summary>
/// <typeparam name="TMeta">What the room stores for each member.</typeparam>
/// <typeparam name="TState">What the room stores about itself.</typeparam>
public sealed class HubRoom<TMeta, TState> : HubRoom<TMeta>
    where TState : class
{
    private readonly RoomStateSerializer<TState> _states;

    internal HubRoom(RoomView<TMeta> view, RoomStateSerializer<TState> states)
        : base(view) => _states = states;

    /// <summary>Whether the room has been created or updated, and has not ended since.</summary>
    public bool IsOpen => View.State.IsOpen;

    /// <summary>The room's state, which has its default values until it is updated. The recipients share it, so do not change it.</summary>
    public TState State => _states.Read(Name, View.State);

    /// <summary>The <see cref="State"/> of this client's previous call, to find out what has changed. Null in a first call.</summary>
    public TState? PreviousState => View.PreviousState is { } previous ? _states.Read(Name, previous) : null;

    /// <summary>Whether <see cref="State"/> has changed since the previous call. True in a first call.</summary>
    public bool HasNewState => View.PreviousState?.HasSameState(View.State) != true;
}
