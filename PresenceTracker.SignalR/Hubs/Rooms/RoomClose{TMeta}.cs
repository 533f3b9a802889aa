using PresenceTracker.Protocol.Removals;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.Protocol.Rooms.Decisions;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Closes one room: it discards the state in a decision, and then removes the members who entered before that decision.</summary>
/// <param name="onlyIfEmpty">Whether the callback for the empty room makes the call, which a newcomer can overtake.</param>
internal sealed class RoomClose<TMeta>(RoomRegistry<TMeta> rooms, string topic, bool onlyIfEmpty)
{
    // When the last run of the decision has closed the room; null if it has not.
    private LeaseStamp? _closedAt;

    /// <returns>False if another call has closed the room first, or a newcomer keeps it open.</returns>
    public async Task<bool> RunAsync(string reason, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        Tracker.CheckReason(reason);
        if (!rooms.Kind.HasDecisions)
        {
            await RemoveMembersAsync(reason, began: null).ConfigureAwait(false);
            return true;
        }

        // The room's other decisions wait until its members are gone. The token cannot stop the call between the two steps.
        var generation = await rooms.GetGenerationAsync(topic, token).ConfigureAwait(false);
        using var closing = await rooms.DecideAsync(topic, Decide, CancellationToken.None, generation).ConfigureAwait(false);
        if (closing is null || _closedAt is null)
            return false;

        // If this node was paused since the decision, the room may have been opened again. Its new members stay.
        await RemoveMembersAsync(reason, _closedAt).ConfigureAwait(false);
        return true;
    }

    private RoomDecision Decide(RoomTurn turn)
    {
        var isStillEmpty = turn.ReadMembers().MetaCount == 0 && turn.Value.Duties.Occupancy == RoomOccupancy.Emptying;
        _closedAt = isStillEmpty || !onlyIfEmpty ? rooms.Tracker.NextRemovalStamp() : null;
        return _closedAt is null ? new RoomDecision.Keep() : new RoomDecision.Close();
    }

    private Task<RemovalOutcome> RemoveMembersAsync(string reason, LeaseStamp? began) =>
        rooms.Tracker.RemoveMatchingAsync(new(topic, Key: null, Owner: null), reason, disconnect: false, CancellationToken.None, began);
}
