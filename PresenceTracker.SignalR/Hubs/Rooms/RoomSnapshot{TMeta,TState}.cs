namespace PresenceTracker;

/// <summary>
/// A room at one point in the order of its decisions. It has every earlier decision, and every entry, leave and member update that has
/// returned on any server. It is not filtered for a client, so it includes users who have blocked others.
/// </summary>
/// <typeparam name="TMeta">What the room stores for each member.</typeparam>
/// <typeparam name="TState">What the room stores about itself.</typeparam>
public class RoomSnapshot<TMeta, TState>
    where TState : class
{
    private readonly Func<IReadOnlyList<RoomMember<TMeta>>> _readMembers;

    internal RoomSnapshot(string name, TState state, Func<IReadOnlyList<RoomMember<TMeta>>> readMembers)
    {
        Name = name;
        State = state;
        _readMembers = readMembers;
    }

    /// <summary>The room's name.</summary>
    public string Name { get; }

    /// <summary>The room's state. A state function gets a copy, which it may change. A callback must not change it.</summary>
    public TState State { get; }

    /// <summary>The members in the order of joining, without invisible and unlisted ones.</summary>
    public IReadOnlyList<RoomMember<TMeta>> Members => field ??= _readMembers();
}
