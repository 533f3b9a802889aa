using System.Text;
using System.Text.Json;

namespace PresenceTracker.Simulator.Workloads;

internal enum RoomOperationKind
{
    /// <summary>Opens the room unless it is open.</summary>
    Create,

    /// <summary>Appends to the log, and opens the room if necessary.</summary>
    Update,
    UpdateIfOpen,
    Read,
    Admit,
    Close,
}

/// <summary>What a decision can see of a room.</summary>
/// <param name="Log">The state, which has an entry for each write since the room was opened. Null if the room is not open.</param>
internal sealed record RoomContent(string? Log, int Members)
{
    public static RoomContent Absent { get; } = new(null, 0);

    public static string? LogOf(RoomValue value) =>
        value.State is { } state ? JsonElement.Parse(state.Utf8.Span).GetProperty("log").GetString() : null;
}

/// <summary>One call for a room, as a hub makes it. It records what each of its turns has seen and decided.</summary>
/// <param name="number">Unique in the run.</param>
/// <param name="functionTime">How long each turn takes.</param>
internal sealed class RoomOperation(
    SimulatedNode node,
    string room,
    RoomOperationKind kind,
    int number,
    TimeSpan functionTime,
    TimeSpan idleTimeout
) : RoomCall(room, idleTimeout)
{
    private RoomOutcome? _outcome;

    public SimulatedNode Node => node;

    public RoomOperationKind Kind => kind;

    /// <summary>False only in a room without admissions.</summary>
    public bool ReadsMembers { get; init; }

    public MonotonicTime Began { get; } = node.Cluster.Events.Now;

    /// <summary>Null until the call has returned.</summary>
    public MonotonicTime? Returned { get; private set; }

    /// <summary>One for each turn.</summary>
    public List<(RoomContent Before, RoomContent After)> Steps { get; } = [];

    /// <summary>Whether the call has returned, and its last step is in force.</summary>
    public bool IsApplied => Returned is not null && _outcome == RoomOutcome.Applied;

    private RoomPresence Member => field ??= Newcomer.MemberOf(node, $"user{number}", Meta.Empty);

    public void Start() => node.Tell(Part.Rooms, this);

    /// <returns>Null if the call has had no effect.</returns>
    public HistoryCall<RoomContent>? ToHistory()
    {
        if (IsApplied)
            return new(Began, Returned, [Steps[^1]]);

        var isUndecided = Returned is null || _outcome == RoomOutcome.Unknown;
        return isUndecided && Steps.Count > 0 ? new(Began, Returned: null, [.. Steps]) : null;
    }

    public override void OnTurn(RoomTurn turn)
    {
        var before = new RoomContent(RoomContent.LogOf(turn.Value), ReadsMembers ? turn.ReadMembers().KeyCount : 0);
        var after = Apply(before);
        Steps.Add((before, after));
        node.Schedule(functionTime, () => node.Tell(Part.Rooms, new RoomDecided(turn, DecisionFor(before, after))));
    }

    public override void OnCompleted(RoomOutcome outcome)
    {
        _outcome = outcome;
        if (kind == RoomOperationKind.Admit && outcome == RoomOutcome.Applied)
            node.Call(() => Newcomer.Track(node, Room, Member, then: Return));
        else
            node.Call(Return);
    }

    public override string ToString() => $"{kind} {number} of {Room} on {node}, from {Began} to {Returned}: {_outcome}";

    private RoomContent Apply(RoomContent room)
    {
        // Each turn writes another entry, so that the state of a turn without effect is recognizable.
        var appended = room with { Log = $"{room.Log}[{number}.{Steps.Count}]" };
        return kind switch
        {
            RoomOperationKind.Create when room.Log is null => appended,
            RoomOperationKind.UpdateIfOpen when room.Log is not null => appended,
            RoomOperationKind.Update => appended,
            RoomOperationKind.Admit => room with { Members = room.Members + 1 },
            RoomOperationKind.Close => room with { Log = null },
            _ => room,
        };
    }

    private RoomDecision DecisionFor(RoomContent before, RoomContent after) =>
        kind switch
        {
            RoomOperationKind.Admit => new RoomDecision.Admit(Member),
            RoomOperationKind.Close => new RoomDecision.Close(),
            _ when before == after => new RoomDecision.Keep(),
            _ => new RoomDecision.Write(Meta.Of(Encoding.UTF8.GetBytes($$"""{"log":"{{after.Log}}"}"""))),
        };

    private void Return()
    {
        Returned = node.Cluster.Events.Now;
        node.Tell(Part.Rooms, new RoomReleased(this));
    }
}
