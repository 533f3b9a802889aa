namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// The options of a hub's rooms without the type of their state, so that one implementation serves rooms with and without.
/// </summary>
/// <param name="NewRoom">Creates the argument that <see cref="OnChanged"/> and <see cref="Admit"/> expect.</param>
internal sealed record RoomKind<TMeta>(HubRoomOptions Options, Func<RoomView<TMeta>, HubRoom<TMeta>> NewRoom)
{
    /// <summary>Null if the rooms have no state.</summary>
    public TimeSpan? IdleTimeout { get; init; }

    /// <summary>Whether the rooms have a callback for being empty, which needs a record that they had members.</summary>
    public bool NotesMembers { get; init; }

    /// <summary>False if the rooms have neither a state nor a rule, and so wait for no other node.</summary>
    public bool HasDecisions => IdleTimeout is not null || Admit is not null;

    public Func<HubRecipient, HubRoom<TMeta>, Task>? OnChanged { get; init; }

    public Func<HubRoom<TMeta>, TMeta, PresenceAccess>? Admit { get; init; }

    public Func<HubRecipient, IReadOnlyList<DirectoryEntry>, Task>? OnRoomsChanged { get; init; }
}
