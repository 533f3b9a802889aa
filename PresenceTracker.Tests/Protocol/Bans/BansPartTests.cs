using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Tests.Protocol.Bans;

/// <summary>
/// Release 0.2.0 stores a ban as a leased presence. After an unban, a current node keeps asking the old node to end that lease. Each
/// request carries the time of the unban, so that a later ban survives it.
/// </summary>
public sealed class BansPartTests : IPartContext
{
    private const long UtcNow = UtcTicks.UnixEpoch + TimeSpan.TicksPerDay;

    private static readonly NodeId Self = new("a:1", new Incarnation(1, 1));
    private static readonly NodeId Old = new("b:1", new Incarnation(1, 2));

    private readonly BansPart _part = new(new BanOptions(), Self, shardCount: 1, () => UtcNow, () => "ref");
    private readonly List<(object Timer, MonotonicTime Due)> _timers = [];
    private readonly List<MonotonicTime> _requestedEndTimes = [];

    public MonotonicTime Now { get; private set; } = new(TimeSpan.TicksPerHour);

    [Fact]
    public void Resent_lease_end_adds_a_margin_for_clock_estimation_errors()
    {
        // Each key is assigned to one node, which maintains its lease. Pick a key that is assigned to this node.
        var user = Enumerable.Range(0, 100).Select(n => $"user {n}").First(key => ActingNode.Choose([Self, Old], key) == Self);
        var key = new BanKey(user, Topic: null);
        var meta = Metas.From(new PresenceBan(new DateTimeOffset(UtcNow + TimeSpan.TicksPerHour, TimeSpan.Zero), "spam", null));
        var lease = new Presence(new ReplicaId(Old, 0, 0), dot: 1, BanLease.IdOf(key), "ref", meta, TimeSpan.Zero, term: 1);
        var empty = TopicView.Empty(BanLease.Topic);
        var listed = empty.After([PresenceEvent.Joined(lease)])!;
        _part.Receive(new MembershipEffect.NodeUp(new NodeRecord(Old, 1, [])), this);
        _part.Receive(new GossipEffect.BecameSynced(Alone: false), this);
        _part.Receive(TopicDiff.Between(empty, listed), this);
        var liftedAt = Now;

        _part.Receive(new Unban(key, listed.GetByKey(lease.Key)), this);
        RunNextTimer();
        RunNextTimer();

        Assert.Equal([0, 250, 250], _requestedEndTimes.Select(at => (at - liftedAt).TotalMilliseconds));
    }

    void IPartContext.Tell(Part part, object message) =>
        _requestedEndTimes.AddRange((message as LeaseInput.ResendLeaseEnds)?.Ends.Select(end => end.At) ?? []);

    void IPartContext.Schedule(object message, TimeSpan after) => _timers.Add((message, Now + after));

    void IPartContext.Execute(object effect) { }

    void IPartContext.Watch(object actor) => throw new NotSupportedException();

    void IPartContext.Unwatch(object actor) => throw new NotSupportedException();

    private void RunNextTimer()
    {
        var next = _timers.MinBy(timer => timer.Due);
        _timers.Remove(next);
        Now = next.Due;
        _part.Receive(next.Timer, this);
    }

    private sealed class Unban(BanKey key, KeyPresences listed) : BanRequest(key, until: 0, reason: "", listed)
    {
        public override void Complete() { }

        public override void Reject() => Assert.Fail("The unban was rejected.");
    }
}
