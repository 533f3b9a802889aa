namespace PresenceTracker;

/// <summary>One room in the list of a hub's rooms, with its state.</summary>
/// <param name="Name">The room's name.</param>
/// <param name="Count">The number of its members, without invisible and unlisted ones.</param>
/// <param name="State">The whole state, so send a client only the parts that it may see. It is shared, so do not change it.</param>
public sealed record RoomInfo<TState>(string Name, int Count, TState State);
