using PresenceTracker.Lobbies;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Runs the admission rule for one newcomer, under the room's cluster-wide lock.</summary>
internal sealed class RoomAdmission<TMeta>(RoomRegistry<TMeta> rooms, RoomMembership<TMeta> membership, TimeProvider time)
{
    // Every other newcomer to the room waits for the rule.
    private static readonly TimeSpan RuleTimeout = TimeSpan.FromSeconds(5);

    /// <returns>The lock. Dispose it once the newcomer is listed.</returns>
    /// <exception cref="PresenceException">The rule has rejected the newcomer. Its own exceptions pass through too.</exception>
    public async Task<IDisposable> RunAsync(Attempt attempt, CancellationToken token)
    {
        // A returning member takes the lock too, because its seat could otherwise time out and be taken before it is listed again.
        var topic = membership.Room.Topic;
        var held = await AdmissionLock.AcquireAsync(rooms.Tracker.Node, topic, token).ConfigureAwait(false);
        try
        {
            var (listed, meta) = (rooms.Tracker.List(topic), attempt.Answer.Meta);
            var seat = membership.FindSeat(listed);
            if (seat is null || BringsNewMeta(attempt, seat, listed))
            {
                var deciding = Task.Run(() => FindRejection(listed, meta, seat, attempt.Before?.Spec.Room is null), token);
                await ((Task)deciding).WaitAsync(RuleTimeout, time, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                token.ThrowIfCancellationRequested();
                if (!deciding.IsCompleted)
                    throw new TimeoutException($"The Admit rule for the room '{membership.Room.Name}' did not return within 5 seconds.");

                if (await deciding.ConfigureAwait(false) is { } rejection)
                    throw rejection;
            }

            return held;
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    // A tab that has timed out or was invisible has not kept others from taking its name.
    private bool BringsNewMeta(Attempt attempt, MemberEntry seat, TopicView listed) =>
        !seat.Meta.StructurallyEquals(attempt.Answer.Meta)
        && (
            attempt.Call is EnterRoomCall entry
                ? !(entry.HasListedMeta && seat.Meta.StructurallyEquals(entry.Meta))
                : !membership.IsListedIn(listed)
        );

    /// <param name="seat">The caller's member, if it is still listed.</param>
    /// <param name="isNewConnection">Whether the connection is not in the room yet.</param>
    private PresenceException? FindRejection(TopicView listed, Meta meta, MemberEntry? seat, bool isNewConnection)
    {
        // The rule sees the members who have blocked the newcomer too, because they have seats.
        var (room, state) = (membership.Room, rooms.StateOf(listed.Topic));
        var others = Array.FindAll(room.MembersOf(listed), member => member.Id != seat?.Id);
        if (Judge(membership.MemberWith(meta)) is not { } refusal)
            return null;

        // If the listed meta gets the same answer, the room is full or locked by now. That does not show that the new meta is acceptable,
        // because the rule reports only its first objection.
        return isNewConnection && seat is not null && room.Read(seat) is { } seated && Judge(seated)?.Message == refusal.Message
            ? new SeatKeptException(refusal, seat.Meta)
            : refusal.ToException();

        Refusal? Judge(RoomMember<TMeta> newcomer) =>
            ListsToCheck(listed, others)
                .Select(members => Ask(new(membership, new(room, listed) { Members = members }, HiddenKeys.None, state), newcomer))
                .FirstOrDefault(found => found is not null);
    }

    // No rule runs when a member returns to the meta of an older tab, so a newcomer must not take that tab's name either.
    private IEnumerable<RoomMember<TMeta>[]> ListsToCheck(TopicView listed, RoomMember<TMeta>[] others) =>
        others
            .SelectMany(member => membership.Room.FallbacksOf(listed, member))
            .Select(fallback => Array.ConvertAll(others, member => member.Id == fallback.Id ? fallback : member))
            .Prepend(others);

    private Refusal? Ask(RoomView<TMeta> view, RoomMember<TMeta> newcomer) =>
        rooms.Kind.Admit!(rooms.Kind.NewRoom(view with { Newcomer = newcomer }), newcomer.Meta) is { } access
            ? access.Refusal
            : throw new InvalidOperationException("The Admit rule returned null. Return PresenceAccess.Allowed or PresenceAccess.Refused.");
}
