using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>
/// A room as one client may see it, and what has changed since the previous call of <see cref="HubRoomOptions{TMeta}.OnChanged"/>.
/// Immutable. Invisible users, and users who are hidden from the client, are in none of its lists.
/// </summary>
/// <remarks>
/// A member is in at most one of <see cref="Joined"/>, <see cref="Changed"/> and <see cref="Left"/>. All three are empty in the first call,
/// and if only the order of the members has changed. Any of them can contain the client's own member.
/// </remarks>
/// <typeparam name="TMeta">What the room stores for each member.</typeparam>
public sealed class HubRoom<TMeta>
{
    private readonly RoomMembership<TMeta> _membership;
    private readonly MemberChanges<TMeta> _changes;
    private readonly HiddenKeys _hidden;

    internal HubRoom(RoomMembership<TMeta> membership, MemberChanges<TMeta> changes, HiddenKeys hidden) =>
        (_membership, _changes, _hidden) = (membership, changes, hidden);

    /// <summary>The room's name, which is also the name of its SignalR group.</summary>
    public string Name => _membership.Room.Name;

    /// <summary>Whether the client has just entered the room, or entered it again. <see cref="Members"/> then replaces its list.</summary>
    public bool IsFirstCall { get; internal init; }

    /// <summary>The client's own member. It is in <see cref="Members"/> too, unless the client is invisible.</summary>
    public RoomMember<TMeta> Me => field ??= _membership.MemberIn(_changes.Topic);

    /// <summary>
    /// All members after the changes, in the order of joining, which is the same on every server. The list is built only if a callback
    /// reads it.
    /// </summary>
    public IReadOnlyList<RoomMember<TMeta>> Members => field ??= MemberList<TMeta>.Without(_changes.Members, _hidden);

    /// <summary>The members who have entered, in the order of joining.</summary>
    public IReadOnlyList<RoomMember<TMeta>> Joined => _changes.Joined;

    /// <summary>The members who have a new meta.</summary>
    public IReadOnlyList<RoomMember<TMeta>> Changed => _changes.Changed;

    /// <summary>The members who have left, each with the last meta that the client's callbacks received.</summary>
    public IReadOnlyList<RoomMember<TMeta>> Left => _changes.Left;
}
