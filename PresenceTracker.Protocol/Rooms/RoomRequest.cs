namespace PresenceTracker.Protocol.Rooms;

/// <summary>A caller's change to the state of a room, for <see cref="RoomStatesPart"/>.</summary>
/// <param name="room">The room's topic.</param>
/// <param name="idleTimeout">See <see cref="RoomValue.IdleTimeout"/>.</param>
/// <param name="write">Null to close the room.</param>
internal abstract class RoomRequest(string room, TimeSpan idleTimeout, RoomWrite? write)
{
    public string Room => room;

    public TimeSpan IdleTimeout => idleTimeout;

    public RoomWrite? Write => write;

    /// <summary>Called first. If the outcome is <see cref="RoomOutcome.Applied"/>, this node's readers see the change.</summary>
    public abstract void OnDecided(RoomOutcome outcome);

    /// <summary>Called for a change that was applied, once the neighbors that respond have it.</summary>
    public abstract void OnReplicated();
}

/// <summary>The state that a caller's function has returned.</summary>
/// <param name="Basis">The value that the function has seen.</param>
/// <param name="Fields">All fields, including those that the function has removed, ordered by name.</param>
internal sealed record RoomWrite(RoomValue Basis, ImmutableArray<WrittenField> Fields);

/// <param name="Json">As in <see cref="RoomField"/>.</param>
/// <param name="IsChanged">Whether the function has changed the field. See <see cref="RoomField.IsInitial"/>.</param>
internal readonly record struct WrittenField(string Name, ImmutableArray<byte> Json, bool IsChanged);

internal enum RoomOutcome
{
    Applied,

    /// <summary>The room was closed after the function had seen its state. The caller must run the function again.</summary>
    Outdated,

    /// <summary>The states of all rooms have reached their memory limit.</summary>
    Full,
}
