using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Tests.Protocol.LastSeen;

/// <summary>
/// Which last-seen time wins: a report, which a peer sends, or the time at which this node sees the user leave. This node may see the leave
/// late, and a node of release 0.2 sends no report for its users.
/// </summary>
public sealed class LastSeenPartTests : IPartContext
{
    private const long Start = UtcTicks.UnixEpoch + TimeSpan.TicksPerDay;
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly NodeId Self = new("a:1", new Incarnation(1, 1));
    private static readonly NodeId Peer = new("b:1", new Incarnation(1, 2));
    private static readonly NodeId Release02Node = new("c:1", new Incarnation(1, 3));

    private readonly LastSeenPart _part;
    private long _now = Start;

    public LastSeenPartTests()
    {
        _part = new LastSeenPart(new LastSeenOptions(), Self, () => _now);
        _part.Receive(new MembershipEffect.NodeUp(new NodeRecord(Peer, 1, []) { ReplicatesTables = true }), this);
        _part.Receive(new MembershipEffect.NodeUp(new NodeRecord(Release02Node, 1, [])), this);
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

    [Fact]
    public void A_leave_on_a_node_of_release_0_2_replaces_an_earlier_report()
    {
        ReceiveReport(Start);
        _now += 20 * Second;

        Leave(Release02Node, LeaveReason.Untracked);

        Assert.Equal(("ann", _now), Assert.Single(_part.Shared));
    }

    void IPartContext.Execute(object effect) { }

    void IPartContext.Schedule(object message, TimeSpan after) { }

    void IPartContext.Tell(Part part, object message) => throw new NotSupportedException();

    void IPartContext.Watch(object actor) => throw new NotSupportedException();

    void IPartContext.Unwatch(object actor) => throw new NotSupportedException();

    private void ReceiveReport(long at)
    {
        var page = new TablePage<string, LastSeenValue>(Self.Incarnation.ProcessId, 1, [new("ann", new(at, at))], IsLast: true);
        _part.Receive(new TableMessageReceived(Peer, new TableMessage.LastSeenPage(page)), this);
    }

    private void Leave(NodeId holder, LeaveReason reason)
    {
        var id = new PresenceId("room:1", "ann", "connection:1");
        var presence = new Presence(new ReplicaId(holder, 0, 0), dot: 1, id, "ref", Meta.Empty, TimeSpan.Zero);
        _part.Record([PresenceEvent.Left(presence, reason)], []);
    }
}
