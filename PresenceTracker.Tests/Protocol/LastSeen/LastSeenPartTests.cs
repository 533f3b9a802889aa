using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Tests.Protocol.LastSeen;

/// <summary>
/// Which last-seen time wins: a report, which a peer sends, or the time at which this node sees the user leave. This node may see the leave
/// late.
/// </summary>
public sealed class LastSeenPartTests : IPartContext
{
    private const long Start = UtcTicks.UnixEpoch + TimeSpan.TicksPerDay;
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly NodeId Self = new("a:1", new Incarnation(1, 1));
    private static readonly NodeId Peer = new("b:1", new Incarnation(1, 2));

    private readonly LastSeenPart _part;
    private long _now = Start;

    public LastSeenPartTests()
    {
        _part = new LastSeenPart(new LastSeenOptions(), Self, () => _now);
        _part.Receive(new MembershipEffect.NodeUp(new NodeRecord(Peer, 1, [])), this);
    }

    MonotonicTime IPartContext.Now => default;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_was_paused_does_not_replace_a_report_from_that_time(bool reportArrivesFirst)
    {
        _now += 600 * Second;

        if (reportArrivesFirst)
            ReceiveReport(Start + (30 * Second));
        Leave(Peer, LeaveReason.NodeDown);
        if (!reportArrivesFirst)
            ReceiveReport(Start + (30 * Second));

        Assert.Equal(Start + (30 * Second), _part.Find("ann"));
    }

    [Theory]
    [InlineData(3, -20_000, false)]
    [InlineData(3, -10, false)]
    [InlineData(3, 500, false)]
    [InlineData(0, 500, false)]
    [InlineData(3, 1_500, true)]
    public void A_connection_that_was_lost_when_its_time_was_forgotten_gets_no_new_time(int graceSeconds, int lostAfterMs, bool getsTime)
    {
        _part.Erase("ann");
        var lostAt = Start + (lostAfterMs * TimeSpan.TicksPerMillisecond);
        _now = Math.Max(Start, lostAt) + (graceSeconds * Second);

        Leave(Self, LeaveReason.ConnectionLost, TimeSpan.FromTicks(_now - lostAt));

        Assert.Equal(getsTime ? lostAt : null, _part.Find("ann"));
    }

    [Fact]
    public void A_user_who_leaves_right_after_being_forgotten_gets_a_new_time()
    {
        _part.Erase("ann");
        _now += Second / 10;

        Leave(Self, LeaveReason.Untracked);

        Assert.Equal(_now, _part.Find("ann"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_tombstone_wins_against_the_later_report_of_an_earlier_sign_of_life(bool reportArrivesFirst)
    {
        LastSeenValue[] rows = [new(Rank: Start + (3 * Second), At: Start - Second), new(Rank: Start, At: 0)];
        _now += 4 * Second;

        foreach (var row in reportArrivesFirst ? rows : rows.AsEnumerable().Reverse())
            Receive(row);

        Assert.Null(_part.Find("ann"));
    }

    [Fact]
    public void A_forgotten_user_gets_no_time_when_their_grace_ends_on_another_node()
    {
        _part.Erase("ann");
        _now += 3 * Second;

        Leave(Peer, LeaveReason.ConnectionLost, grace: TimeSpan.FromSeconds(3));

        Assert.Null(_part.Find("ann"));
    }

    [Fact]
    public void A_user_who_was_forgotten_after_their_node_fell_silent_gets_no_time_when_it_is_declared_down()
    {
        _part.Receive(new MembershipEffect.NodeDown(Peer), this);
        _now += 2 * Second;
        _part.Erase("ann");
        _now += 3 * Second;

        Leave(Peer, LeaveReason.NodeDown);

        Assert.Null(_part.Find("ann"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leave_counts_instead_of_an_earlier_one_if_its_node_crashes_before_reporting_it(bool wasEarlierOneTimeout)
    {
        Receive(new(Rank: Start, At: wasEarlierOneTimeout ? Start - (10 * Second) : Start));
        var leftAt = _now += 15 * Second;
        Leave(Peer, LeaveReason.Untracked);

        if (wasEarlierOneTimeout)
            _part.Receive(new MembershipEffect.NodeSuspected(Peer), this);
        _now += 4 * Second;

        Assert.Equal(leftAt, _part.Find("ann"));
    }

    void IPartContext.Execute(object effect) { }

    void IPartContext.Schedule(object message, TimeSpan after) { }

    void IPartContext.Tell(Part part, object message) => throw new NotSupportedException();

    void IPartContext.Watch(object actor) => throw new NotSupportedException();

    void IPartContext.Unwatch(object actor) => throw new NotSupportedException();

    private void ReceiveReport(long at) => Receive(new(at, at));

    private void Receive(LastSeenValue row)
    {
        var page = new TablePage<string, LastSeenValue>(Self.Incarnation.ProcessId, 1, [new("ann", row)], IsLast: true);
        _part.Receive(new TableMessageReceived(Peer, new TableMessage.LastSeenPage(page)), this);
    }

    private void Leave(NodeId holder, LeaveReason reason, TimeSpan? silence = null, TimeSpan grace = default)
    {
        var id = new PresenceId("room:1", "ann", "connection:1");
        var presence = new Presence(new ReplicaId(holder, 0, 0), dot: 1, id, "ref", Meta.Empty, grace);
        _part.Record([PresenceEvent.Left(presence, reason)], silence is null ? [] : [(id, silence.Value)]);
    }
}
