namespace Replay;

/// <summary>A user in a room. The room is the topic, and the user is the key.</summary>
internal readonly record struct RoomUser(string Room, string User);
