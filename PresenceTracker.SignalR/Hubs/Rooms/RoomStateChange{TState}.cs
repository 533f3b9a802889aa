namespace PresenceTracker;

/// <summary>What one update has done to a room's state. Compare the two to find out whether this call has made a change.</summary>
/// <param name="Before">The state that the function has seen. It is shared, so do not change it.</param>
/// <param name="After">The state that the function has returned.</param>
public sealed record RoomStateChange<TState>(TState Before, TState After);
