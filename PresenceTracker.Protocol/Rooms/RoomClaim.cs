namespace PresenceTracker.Protocol.Rooms;

/// <summary>A caller's request for the exclusive right to admit a newcomer to a room, for <see cref="AdmissionPart"/>.</summary>
/// <param name="room">The room's topic.</param>
internal abstract class RoomClaim(string room)
{
    public string Room => room;

    /// <summary>
    /// This node now lists every member that was admitted before. The caller decides, tracks the newcomer, and then sends
    /// <see cref="ClaimReleased"/>.
    /// </summary>
    public abstract void OnGranted();

    /// <summary><see cref="AdmissionPart.WaitingMax"/> claims are already waiting.</summary>
    public abstract void OnRejected();
}

/// <summary>Ends a claim, whether or not it has been granted.</summary>
internal sealed record ClaimReleased(RoomClaim Claim);
