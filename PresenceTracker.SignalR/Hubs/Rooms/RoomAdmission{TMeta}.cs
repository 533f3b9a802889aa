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
            if (seat is null || (attempt.Call is EnterRoomCall && !seat.Meta.StructurallyEquals(meta)))
            {
                var deciding = Task.Run(() => FindRefusal(listed, meta, seat is null ? null : membership.Room.Read(seat)), token);
                await ((Task)deciding).WaitAsync(RuleTimeout, time, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                token.ThrowIfCancellationRequested();
                if (!deciding.IsCompleted)
                    throw new TimeoutException($"The Admit rule for the room '{membership.Room.Name}' did not return within 5 seconds.");

                (await deciding.ConfigureAwait(false))?.Throw();
            }

            return held;
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    /// <param name="seated">The caller's member, if it is still listed.</param>
    private Refusal? FindRefusal(TopicView listed, Meta meta, RoomMember<TMeta>? seated)
    {
        // The rule sees the members who have blocked the newcomer too, because they have seats.
        var others = new MemberChanges<TMeta>(membership.Room, listed) { Omitted = seated is null ? [] : [seated] };
        var view = new RoomView<TMeta>(membership, others, HiddenKeys.None, rooms.StateOf(listed.Topic));
        var refusal = Ask(view, membership.MemberWith(meta));

        // A member keeps its seat in a room that is full or locked by now. Only what its new meta causes, such as a name in use, counts.
        return refusal is not null && seated is not null && Ask(view, seated)?.Message == refusal.Message ? null : refusal;
    }

    private Refusal? Ask(RoomView<TMeta> view, RoomMember<TMeta> newcomer) =>
        rooms.Kind.Admit!(rooms.Kind.NewRoom(view with { Newcomer = newcomer }), newcomer.Meta) is { } access
            ? access.Refusal
            : throw new InvalidOperationException("The Admit rule returned null. Return PresenceAccess.Allowed or PresenceAccess.Refused.");
}
