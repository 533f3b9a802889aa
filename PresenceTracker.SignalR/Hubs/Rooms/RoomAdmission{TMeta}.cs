using PresenceTracker.Lobbies;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Runs the admission rule for one newcomer, under the room's cluster-wide lock.</summary>
internal sealed class RoomAdmission<TMeta>(RoomRegistry<TMeta> rooms, RoomMembership<TMeta> membership, TimeProvider time)
{
    // Every other newcomer to the room waits for the rule.
    private static readonly TimeSpan RuleTimeout = TimeSpan.FromSeconds(5);

    /// <returns>The lock. Dispose it once the newcomer is listed.</returns>
    /// <exception cref="PresenceException">The rule has rejected the newcomer. Its own exceptions pass through too.</exception>
    public async Task<IDisposable> RunAsync(Meta meta, CancellationToken token)
    {
        // A returning member takes the lock too, because its seat could otherwise time out and be taken before it is listed again.
        var topic = membership.Room.Topic;
        var held = await AdmissionLock.AcquireAsync(rooms.Tracker.Node, topic, token).ConfigureAwait(false);
        try
        {
            var listed = rooms.Tracker.List(topic);
            if (membership.FindSeat(listed) is null)
                (
                    await Task.Run(() => Decide(listed, meta), token).WaitAsync(RuleTimeout, time, token).ConfigureAwait(false)
                ).Refusal?.Throw();
            return held;
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    // The rule sees the members who have blocked the newcomer too, because they have seats.
    private PresenceAccess Decide(TopicView listed, Meta meta)
    {
        var newcomer = membership.MemberWith(meta);
        var view = new RoomView<TMeta>(membership, new(membership.Room, listed), HiddenKeys.None, rooms.StateOf(listed.Topic));
        return rooms.Kind.Admit!(rooms.Kind.NewRoom(view with { Newcomer = newcomer }), newcomer.Meta)
            ?? throw new InvalidOperationException(
                "The Admit rule returned null. Return PresenceAccess.Allowed or PresenceAccess.Refused."
            );
    }
}
