namespace PresenceTracker.Protocol.Rooms.Decisions;

/// <summary>A message for <see cref="RoomDecisions"/>.</summary>
internal interface IDecisionInput;

/// <summary>
/// A caller's wish to decide about a room. It gets a turn, answers with <see cref="RoomDecided"/>, and then gets the outcome. If other
/// nodes have stopped waiting for this one meanwhile, it gets another turn first.
/// </summary>
/// <param name="room">The room's topic.</param>
/// <param name="idleTimeout">See <see cref="RoomValue.IdleTimeout"/>.</param>
internal abstract class RoomCall(string room, TimeSpan idleTimeout) : IDecisionInput
{
    public string Room => room;

    public TimeSpan IdleTimeout => idleTimeout;

    /// <summary>A close with a later stamp than this fails the call, because the call was meant for the room before that close.</summary>
    public long Generation { get; init; } = long.MaxValue;

    /// <summary>Whether the call may not read the members, and so may try a round that began before it.</summary>
    public bool MayIgnoreMembers { get; init; }

    /// <summary>Whether <see cref="RoomReleased"/> has arrived. Only the part uses it.</summary>
    public bool IsReleased { get; set; }

    public abstract void OnTurn(RoomTurn turn);

    /// <summary>Called once, unless the call is released first.</summary>
    public abstract void OnCompleted(RoomOutcome outcome);
}

/// <summary>The room after all earlier decisions, with every entry, leave and member update that returned before the call began.</summary>
internal sealed class RoomTurn(RoomCall call, RoomValue value, TopicView members)
{
    public RoomCall Call => call;

    public RoomValue Value => value;

    public bool HasReadMembers { get; private set; }

    public TopicView ReadMembers()
    {
        HasReadMembers = true;
        return members;
    }
}

internal closed record RoomDecision
{
    /// <summary>Changes nothing.</summary>
    public sealed record Keep : RoomDecision;

    /// <summary>Replaces the state, and opens the room if it is not open.</summary>
    public sealed record Write(Meta State) : RoomDecision;

    public sealed record SetDuties(RoomDuties Duties) : RoomDecision;

    /// <summary>Gives a newcomer a seat. The caller then tracks its presence, and sends <see cref="RoomReleased"/>.</summary>
    public sealed record Admit(RoomPresence Member) : RoomDecision;

    /// <summary>Discards the state. The caller then removes the members, and sends <see cref="RoomReleased"/>.</summary>
    public sealed record Close : RoomDecision;
}

internal enum RoomOutcome
{
    /// <summary>The decision of the last turn is in force on all nodes that respond.</summary>
    Applied,

    /// <summary>The room was closed after <see cref="RoomCall.Generation"/>.</summary>
    Closed,

    /// <summary>The states of all rooms have reached their memory limit.</summary>
    Full,

    /// <summary>A node of the previous release could not read the state.</summary>
    TooLargeForPreviousRelease,

    /// <summary><see cref="RoomDecisions.WaitingMax"/> calls are already waiting.</summary>
    TooManyCalls,

    /// <summary>The turn has lasted for 5 seconds. Its decision is ignored.</summary>
    TimedOut,

    /// <summary>The decision was interrupted, and it is no longer known whether it took effect.</summary>
    Unknown,
}

internal sealed record RoomDecided(RoomTurn Turn, RoomDecision Decision) : IDecisionInput;

/// <summary>Ends a call in any phase. A decision that it has already made can still take effect.</summary>
internal sealed record RoomReleased(RoomCall Call) : IDecisionInput;
