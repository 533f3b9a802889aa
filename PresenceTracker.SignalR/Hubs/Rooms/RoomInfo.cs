namespace PresenceTracker;

/// <summary>One room in the list of a hub's rooms.</summary>
/// <param name="Name">The room's name.</param>
/// <param name="Count">The number of its members, without invisible and unlisted ones.</param>
public sealed record RoomInfo(string Name, int Count);
