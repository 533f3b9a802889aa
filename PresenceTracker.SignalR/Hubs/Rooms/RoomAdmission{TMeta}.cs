using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Rooms.Decisions;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Runs the admission rule for one newcomer, as one of the room's decisions.</summary>
internal sealed class RoomAdmission<TMeta>(RoomRegistry<TMeta> rooms, RoomMembership<TMeta> membership, Attempt attempt)
{
    /// <returns>The room's lock. Dispose it once the newcomer is listed.</returns>
    /// <exception cref="PresenceException">The room was closed, or the rule has rejected the newcomer or has thrown.</exception>
    public async Task<IDisposable> RunAsync(CancellationToken token) =>
        await rooms.DecideAsync(membership.Room.Topic, Decide, token, membership.Generation).ConfigureAwait(false)
        ?? throw RoomErrors.Closed.ToException();

    // A returning member needs a decision too, because its seat could otherwise time out and be taken before it is listed again.
    private RoomDecision Decide(RoomTurn turn)
    {
        var members = turn.ReadMembers();
        var seat = membership.FindSeat(members);
        var needsRule = seat is null || BringsNewMeta(seat, members);
        if (needsRule && FindRejection(turn.Value, members, seat) is { } rejection)
            throw rejection;

        return attempt.Answer.IsInvisible ? new RoomDecision.Keep() : new RoomDecision.Admit(membership.SeatFor(attempt, members));
    }

    // A tab that has timed out or was invisible has not kept others from taking its name.
    private bool BringsNewMeta(MemberEntry seat, TopicView listed)
    {
        if (seat.Meta.StructurallyEquals(attempt.Answer.Meta))
            return false;
        if (attempt.Call is not EnterRoomCall entry)
            return !membership.IsListedIn(listed);

        return !(entry.HasListedMeta && seat.Meta.StructurallyEquals(entry.Meta));
    }

    /// <param name="seat">The caller's member, if it is still listed.</param>
    private PresenceException? FindRejection(RoomValue value, TopicView members, MemberEntry? seat)
    {
        // The rule sees the members who have blocked the newcomer too, because they have seats.
        var room = membership.Room;
        var others = Array.FindAll(room.MembersOf(members), member => member.Id != seat?.Id);
        var view = new RoomView<TMeta>(membership, new(room, members) { Members = others }, HiddenKeys.None, value);
        if (Ask(view, membership.MemberWith(attempt.Answer.Meta)) is not { } refusal)
            return null;

        var isNewConnection = attempt.Before?.Spec.Room is null;
        if (!isNewConnection || seat is null || room.Read(seat) is not { } seated)
            return refusal.ToException();

        // If the listed meta gets the same answer, the room is full or locked by now. That does not show that the new meta is acceptable,
        // because the rule reports only its first objection.
        return Ask(view, seated)?.Message == refusal.Message ? new SeatKeptException(refusal, seat.Meta) : refusal.ToException();
    }

    private Refusal? Ask(RoomView<TMeta> view, RoomMember<TMeta> newcomer) =>
        rooms.Kind.Admit!(rooms.Kind.NewRoom(view with { Newcomer = newcomer }), newcomer.Meta) is { } access
            ? access.Refusal
            : throw new InvalidOperationException("The Admit rule returned null. Return PresenceAccess.Allowed or PresenceAccess.Refused.");
}
