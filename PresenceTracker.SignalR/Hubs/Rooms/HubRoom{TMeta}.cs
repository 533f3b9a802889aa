using PresenceTracker.SignalR.Hubs.Rooms;

namespace PresenceTracker;

/// <summary>
/// A room as one client may see it, and what has changed since the previous call of <see cref="HubRoomOptions{TMeta}.OnChanged"/>.
/// Immutable. Invisible users, and users who are hidden from the client, are in none of its lists.
/// </summary>
/// <remarks>
/// A member is in at most one of <see cref="Left"/>, <see cref="Joined"/> and <see cref="Changed"/>. All three are empty in the first call,
/// and if only the state or the order of the members has changed. Report <see cref="Left"/> first, because a guest who reloads the page
/// leaves and joins under the same name.
/// </remarks>
/// <typeparam name="TMeta">What the room stores for each member.</typeparam>
public class HubRoom<TMeta>
{
    internal HubRoom(RoomView<TMeta> view) => View = view;

    /// <summary>The room's name, which is also the name of its SignalR group.</summary>
    public string Name => View.Membership.Room.Name;

    /// <summary>Whether the client has just entered the room, or entered it again. <see cref="Members"/> then replaces its list.</summary>
    public bool IsFirstCall => View.IsFirstCall;

    /// <summary>
    /// The client's own member. It is in <see cref="Members"/> too, unless the client is invisible, unlisted, or a newcomer who has yet to
    /// be admitted.
    /// </summary>
    public RoomMember<TMeta> Me => field ??= View.Newcomer ?? View.Membership.MemberIn(View.Changes.Topic);

    /// <summary>
    /// All members after the changes, in the order of joining, which is the same on every server. The list is built only if a callback
    /// reads it.
    /// </summary>
    public IReadOnlyList<RoomMember<TMeta>> Members => field ??= MemberList<TMeta>.Without(View.Changes.Members, View.Hidden);

    /// <summary>The members who have entered, in the order of joining.</summary>
    public IReadOnlyList<RoomMember<TMeta>> Joined => View.Changes.Joined;

    /// <summary>The members who have a new meta, including the client's own.</summary>
    public IReadOnlyList<RoomMember<TMeta>> Changed => View.Changes.Changed;

    /// <summary>The members who have left, each with the last meta that the client's callbacks received.</summary>
    public IReadOnlyList<RoomMember<TMeta>> Left => View.Changes.Left;

    private protected RoomView<TMeta> View { get; }
}
