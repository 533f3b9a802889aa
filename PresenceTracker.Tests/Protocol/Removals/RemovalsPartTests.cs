using PresenceTracker.Protocol.Removals;
using static PresenceTracker.Protocol.Removals.RemovalMessage;

namespace PresenceTracker.Tests.Protocol.Removals;

/// <summary>The part of a node whose shards have not started, with one peer that the test plays.</summary>
public sealed class RemovalsPartTests : IPartContext
{
    private const int RecordsMax = 1_000;

    private static readonly NodeRecord Peer = new(new NodeId("b:1", new Incarnation(1, 2)), 1, []);

    private readonly LeaseClock _clock = new();
    private readonly NodeDirectory _directory = new(new NodeId("a:1", new Incarnation(1, 9)));
    private readonly RemovalsPart _part;
    private readonly List<object> _effects = [];
    private readonly List<RemovalOutcome?> _outcomes = [];

    public RemovalsPartTests()
    {
        _part = new RemovalsPart(
            new LeaseOptions { RecordsMax = RecordsMax },
            _directory.Self,
            shardCount: 1,
            _clock,
            new RememberedRemovals(_clock.Next()),
            new UnresponsivePeers(_directory)
        );
        Notify(new MembershipEffect.NodeUp(Peer));
    }

    MonotonicTime IPartContext.Now => Now;

    private MonotonicTime Now { get; set; }

    private IEnumerable<RemovalRequest> Sent =>
        _effects.OfType<LeaseEffect.SendMessage>().Select(send => send.Message).OfType<RemovalRequest>();

    [Fact]
    public void A_returning_peer_gets_the_latest_removals_in_order()
    {
        Notify(new MembershipEffect.NodeDown(Peer.Node));
        Kick(RecordsMax + 3);

        Notify(new MembershipEffect.NodeReturned(Peer));
        for (var answered = 0; answered < Sent.Count(); answered++)
            Answer(Sent.Last(), _clock.Next());

        var keys = Sent.SelectMany(request => request.Records).Select(record => record.Filter.Key);
        Assert.Equal(Enumerable.Range(3, RecordsMax).Select(number => $"user{number}"), keys);
        Assert.Equal(3, _effects.OfType<LeaseEffect.ReportLeaseEndsDropped>().Count());
    }

    [Fact]
    public void A_removal_is_forgotten_after_20_minutes()
    {
        Notify(new MembershipEffect.NodeDown(Peer.Node));
        Kick(1);
        Now += TimeSpan.FromMinutes(1);
        Kick(1);
        Now += TimeSpan.FromMinutes(19);

        Notify(new MembershipEffect.NodeReturned(Peer));

        Assert.Equal((2UL, 1), (Assert.Single(Sent).First, Sent.Single().Records.Length));
    }

    [Fact]
    public void A_removal_is_rejected_rather_than_displace_one_that_a_caller_waits_for()
    {
        Kick(RecordsMax + 1);

        Assert.Null(Assert.Single(_outcomes));
    }

    [Fact]
    public void A_removal_is_repeated_if_the_answer_shows_that_the_clock_was_far_behind()
    {
        Kick(1);
        var ahead = _clock.Next() + TimeSpan.FromHours(1);

        Answer(Sent.Single(), ahead);
        Assert.Empty(_outcomes);
        Assert.InRange(Sent.Last().Records.Single().Began - ahead, -LeaseClock.CallDelayMax, LeaseClock.CallDelayMax);
        Answer(Sent.Last(), ahead);

        Assert.Empty(Assert.Single(_outcomes)!.Unanswered);
    }

    [Fact]
    public void An_answer_to_a_removal_that_was_never_made_is_counted_and_acknowledges_nothing()
    {
        Kick(1);

        _part.Receive(new LeaseInput.MessageReceived(Peer.Node, new RemovalAnswer(1, [0, 0], _clock.Next())), this);

        Assert.Empty(_outcomes);
        Assert.Equal(LeaseViolation.MalformedAnswer, Assert.Single(_effects.OfType<LeaseEffect.ReportViolation>()).Violation);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void Only_two_nodes_pass_on_the_removal_of_a_lost_node_and_only_once(bool hasTwoLowerPeers, int passedOn)
    {
        var other = new NodeRecord(new NodeId("c:1", new Incarnation(1, 3)), 1, []);
        Notify(new MembershipEffect.NodeUp(other));
        if (hasTwoLowerPeers)
            Notify(new MembershipEffect.NodeUp(new NodeRecord(new NodeId("d:1", new Incarnation(1, 4)), 1, [])));
        var record = new RemovalCall(new RemovalFilter(null, "ann", null), RemovalAction.Disconnect, "", _clock.Next());
        _part.Receive(new LeaseInput.MessageReceived(Peer.Node, new RemovalRequest(1, [record], _clock.Next())), this);

        Notify(new MembershipEffect.NodeDown(Peer.Node));
        Notify(new MembershipEffect.NodeRemoved(Peer.Node, LeaveReason.NodeDown));

        Assert.Equal(Enumerable.Repeat(record, passedOn), Sent.SelectMany(request => request.Records));
    }

    [Fact]
    public void A_node_passes_on_a_sign_out_although_two_nodes_of_the_previous_release_come_before_it()
    {
        foreach (var node in (NodeId[])[new("c:1", new Incarnation(1, 3)), new("d:1", new Incarnation(1, 4))])
            Notify(new MembershipEffect.NodeUp(new NodeRecord(node, 1, []) { Release = ReleaseNumber.Previous }));
        var record = new RemovalCall(new RemovalFilter(null, "ann", null), RemovalAction.SignOut, "cookie", _clock.Next());
        _part.Receive(new LeaseInput.MessageReceived(Peer.Node, new RemovalRequest(1, [record], _clock.Next())), this);

        Notify(new MembershipEffect.NodeDown(Peer.Node));

        Assert.Equal([record, record], Sent.SelectMany(request => request.Records));
    }

    void IPartContext.Execute(object effect) => _effects.Add(effect);

    void IPartContext.Schedule(object message, TimeSpan after) { }

    void IPartContext.Tell(Part part, object message) => throw new NotSupportedException();

    void IPartContext.Watch(object actor) => throw new NotSupportedException();

    void IPartContext.Unwatch(object actor) => throw new NotSupportedException();

    private void Notify(MembershipEffect effect)
    {
        _directory.Apply(effect);
        _part.Receive(effect, this);
    }

    private void Kick(int users)
    {
        for (var number = 0; number < users; number++)
        {
            var record = new RemovalCall(new RemovalFilter(null, $"user{number}", null), RemovalAction.Disconnect, "", _clock.Next());
            _part.Receive(new RemovalInput.Requested(record, _outcomes.Add), this);
        }
    }

    private void Answer(RemovalRequest request, LeaseStamp clock) =>
        _part.Receive(
            new LeaseInput.MessageReceived(Peer.Node, new RemovalAnswer(request.First, [.. request.Records.Select(_ => 0)], clock)),
            this
        );
}
