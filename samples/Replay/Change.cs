namespace Replay;

/// <summary>A user joins or leaves a room.</summary>
/// <param name="Minute">The number of minutes since the start of the year.</param>
internal readonly record struct Change(int Minute, RoomUser Member, bool IsJoin);
