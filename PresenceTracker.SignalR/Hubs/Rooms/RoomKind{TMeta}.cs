namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// The options of a hub's rooms without the type of their state, so that one implementation serves rooms with and without.
/// </summary>
/// <param name="NewRoom">Creates the argument that <see cref="OnChanged"/> and <see cref="Admit"/> expect.</param>
internal sealed record RoomKind<TMeta>(HubRoomOptions Options, Func<RoomView<TMeta>, HubRoom<TMeta>> NewRoom)
{
    /// <summary>Null if the rooms have no state.</summary>
    public TimeSpan? IdleTimeout { get; init; }

    public Func<HubRecipient, HubRoom<TMeta>, Task>? OnChanged { get; init; }

    public Func<HubRoom<TMeta>, TMeta, PresenceAccess>? Admit { get; init; }

    public Func<HubRecipient, DirectoryEntry[], Task>? OnRoomsChanged { get; init; }
}
