namespace PresenceTracker.Protocol.Rooms.Decisions;

/// <summary>
/// The decisions of one round. Each call sees the result of the one before, and all become one write. No caller learns its outcome before
/// that write is in force, because even a rejection can depend on an earlier decision of the batch.
/// </summary>
internal sealed class DecisionBatch
{
    // The seats of the batch must fit into the value, beside those of a node that has fallen silent.
    private const int OwnSeatsBytesMax = 3 * 1024;

    private readonly List<(RoomCall Call, RoomOutcome Outcome)> _decided = [];
    private readonly List<RoomCall> _finishing = [];
    private readonly NodeId _self;
    private RoomValue _value;
    private TopicView _members;
    private int _ownSeatsBytes;

    /// <param name="seats">The newcomers that <paramref name="members"/> may lack, with their nodes.</param>
    public DecisionBatch(NodeId self, long stamp, RoomValue value, TopicView members, IReadOnlyList<(NodeId Node, RoomSeat Seat)> seats)
    {
        _self = self;
        Write = new(RoomPeers.ProcessOf(self), stamp);
        _value = value with { Seats = [.. seats.Select(each => each.Seat)] };
        _members = members;
        foreach (var (node, seat) in seats)
            Show(node, seat.Member);
    }

    public RoomWriter Write { get; }

    public bool HasChanges { get; private set; }

    public bool HasClosed { get; private set; }

    /// <summary>A close comes last, because its members are still listed.</summary>
    public bool IsFull => HasClosed || _ownSeatsBytes >= OwnSeatsBytesMax;

    public RoomValue Result => _value.WrittenBy(Write);

    public IEnumerable<RoomCall> Calls => _decided.Select(each => each.Call);

    /// <summary>Whether the newcomers are tracked, and the members of a closed room removed.</summary>
    public bool IsFinished => _finishing.TrueForAll(call => call.IsReleased);

    /// <returns>Null if the call needs no turn.</returns>
    public RoomTurn? BeginTurn(RoomCall call)
    {
        if (_value.ClosedAt <= call.Generation)
            return new(call, _value, _members);

        _decided.Add((call, RoomOutcome.Closed));
        return null;
    }

    /// <param name="check">Returns whether a new state is acceptable.</param>
    public void EndTurn(RoomCall call, RoomDecision decision, Func<RoomValue, RoomOutcome> check)
    {
        var next = Apply(decision);
        var outcome = decision is RoomDecision.Write ? check(next) : RoomOutcome.Applied;
        _decided.Add((call, outcome));
        if (outcome != RoomOutcome.Applied || decision is RoomDecision.Keep)
            return;

        _value = next with { IdleTimeout = call.IdleTimeout };
        HasChanges = true;
        HasClosed = decision is RoomDecision.Close;
        if (decision is RoomDecision.Admit or RoomDecision.Close)
            _finishing.Add(call);
        if (decision is RoomDecision.Admit(var member))
        {
            _ownSeatsBytes += member.EncodedBytes;
            Show(_self, member);
        }
    }

    public void ReportOutcomes()
    {
        foreach (var (call, outcome) in _decided.Where(each => !each.Call.IsReleased))
            call.OnCompleted(outcome);
    }

    private RoomValue Apply(RoomDecision decision) =>
        decision switch
        {
            RoomDecision.Keep => _value,
            RoomDecision.Write(var state) => _value with { State = state, OpenedAt = _value.IsOpen ? _value.OpenedAt : Write.Stamp },
            RoomDecision.SetDuties(var duties) => _value with { Duties = duties },
            RoomDecision.Admit(var member) => WithSeat(member),
            RoomDecision.Close => _value.Ended() with { ClosedAt = Write.Stamp },
        };

    private RoomValue WithSeat(RoomPresence member)
    {
        var next = _value with { Seats = _value.Seats.Add(new(Write.Process, member)) };

        // The oldest seats are the most likely to be published by now.
        while (next.SeatsBytes > RoomValue.SeatsBytesMax)
            next = next with { Seats = next.Seats.RemoveAt(0) };
        return next;
    }

    private void Show(NodeId node, RoomPresence member)
    {
        if (member.IsListedIn(_members))
            return;

        var editor = new TopicEditor();
        editor.Begin(_members);
        member.AddTo(editor, _members.Topic, node);
        _members = editor.Complete(_members.Version);
    }
}
