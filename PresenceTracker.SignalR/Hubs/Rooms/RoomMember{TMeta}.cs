namespace PresenceTracker;

/// <summary>A user or a connection in a room of <see cref="HubRooms{TMeta}"/>.</summary>
/// <param name="Room">The room's name, which is also the name of its SignalR group.</param>
/// <param name="Id">
/// Unique in the room: the user ID of a user, the ID that the hub has named for a guest, or the connection ID of a member that is a
/// connection.
/// </param>
/// <param name="Key">
/// The key of its presences, which bans and kicks take: the user ID, or the connection ID of a guest. A guest with a named ID or a
/// client ID has a key that it keeps when it reconnects.
/// </param>
/// <param name="Meta">
/// For a user with several connections, the meta that was set last. Lists and callbacks share this object, so do not change it.
/// </param>
public sealed record RoomMember<TMeta>(string Room, string Id, string Key, TMeta Meta);
