namespace PresenceTracker;

/// <summary>Why a connection has lost a room. See <see cref="HubRoomOptions.OnRemoved"/>.</summary>
/// <param name="Room">The room's name.</param>
/// <param name="Reason">The reason that was passed to <c>RemoveAsync</c> or <c>CloseAsync</c>, or that the authorizer has given.</param>
public sealed record RoomRemoval(string Room, string Reason);
