using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>What a <see cref="HubRoom{TMeta}"/> shows to one connection.</summary>
internal readonly record struct RoomView<TMeta>(
    RoomMembership<TMeta> Membership,
    MemberChanges<TMeta> Changes,
    HiddenKeys Hidden,
    RoomValue State
)
{
    public bool IsFirstCall { get; init; }

    /// <summary>The state of the previous call; null in a first call.</summary>
    public RoomValue? PreviousState { get; init; }

    /// <summary>Set for the admission rule, whose caller is not a member yet.</summary>
    public RoomMember<TMeta>? Newcomer { get; init; }
}
