using PresenceTracker.Actors;
using PresenceTracker.Messages;
using PresenceTracker.Reading;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Diagnostics;

/// <summary>Two nodes with one shard each, and an ear at the meter of each.</summary>
public sealed class MetricsTests() : SeveralNodesTest(count: 2, "akka.loglevel = OFF, presence.shards = 1, presence.subscriber-queue = 4")
{
    private readonly Owner _owner = Owner.Connection("c1");
    private readonly List<MeterProbe> _probes = [];

    private string OfA => $"peer={A.Self.Address}";

    private string OfB => $"peer={B.Self.Address}";

    private MeterProbe AtA => _probes[0];

    private MeterProbe AtB => _probes[1];

    public override async Task DisposeAsync()
    {
        _probes.ForEach(probe => probe.Dispose());
        await base.DisposeAsync();
    }

    protected override void Started(PresenceNode node) => _probes.Add(new MeterProbe(node.Tracker.Self.Address));

    [Fact]
    public void Every_instrument_has_a_unit_and_says_what_it_is()
    {
        Assert.All(AtA.Instruments, instrument => Assert.False(string.IsNullOrEmpty(instrument.Unit), instrument.Name));
        Assert.All(AtA.Instruments, instrument => Assert.EndsWith(".", instrument.Description, StringComparison.Ordinal));
        Assert.Equal(
            AtA.Instruments.Select(instrument => instrument.Name).Order(),
            AtB.Instruments.Select(instrument => instrument.Name).Order()
        );
    }

    [Fact]
    public async Task Message_to_the_wrong_actor_is_counted_and_changes_nothing()
    {
        string[] actors =
        [
            "",
            "/owner-watch",
            "/shard-0",
            $"/{HeartbeatActor.Name}",
            $"/{OverlayActor.Name}",
            $"/{LeaseActor.Name}",
            $"/{ReplicaMonitorActor.Name}",
            $"/{DeliveryActor.Name}",
            $"/{BansActor.Name}",
            $"/{LastSeenActor.Name}",
        ];
        foreach (var actor in actors)
        {
            var selection = Nodes[0].System.ActorSelection(ActorPaths.Root + actor);
            selection.Tell("text");
            selection.Tell(Meta.Empty);
            selection.Tell(new ClientEnvelope(new ClientMessage.Unfollow(Session: 1, SubscriptionId: 1)));
        }

        await EqualAsync(AtA, 3 * actors.Length, "presence.violations", "kind=Misaddressed");
        await A.TrackAsync(Room, "ann", _owner);
        await Expect.UntilAsync(() => B.List(Room).Contains("ann"), "the node still replicates");
    }

    [Fact]
    public async Task What_is_listed_and_what_changed_is_told_on_both_nodes()
    {
        await A.TrackManyAsync([
            .. Enumerable.Range(0, 5).Select(i => new TrackRequest(i < 3 ? Room : "room:2", $"user {i}", _owner, Meta.Empty)),
        ]);

        // B counts a leave only for a presence that it has listed.
        await EqualAsync(AtB, 5, "presence.presences");
        await A.UpdateAsync(Room, "user 0", _owner, new { n = 1 });
        await A.UntrackAsync(Room, "user 1", _owner);
        await A.UntrackManyAsync([("room:2", "user 3", _owner), ("room:2", "user 4", _owner)]);
        await B.TrackAsync(Room, "bob", Owner.Connection("at b"));

        foreach (var probe in _probes)
        {
            await EqualAsync(probe, 3, "presence.presences");
            await EqualAsync(probe, 1, "presence.topics");
            await EqualAsync(probe, 3, "presence.changes", "change=Left", "reason=Untracked");
            await EqualAsync(probe, 0, "presence.changes", "change=Left", "reason=NodeDown");
        }

        // What one window brings together, a peer may see in fewer steps.
        await EqualAsync(AtA, 6, "presence.changes", "change=Joined");
        Assert.Equal(1, AtA.Read("presence.changes", "change=Updated"));

        await B.LeaveAsync().InTime();
        await EqualAsync(AtA, 1, "presence.changes", "change=Left", "reason=NodeLeft");
        await EqualAsync(AtA, 0, "presence.nodes", "state=Up");
        await EqualAsync(AtA, 1, "presence.nodes", "state=Removed");
    }

    [Fact]
    public async Task Messages_and_bytes_are_told_by_peer()
    {
        var before = AtB.Read("presence.bytes.received", OfA);
        await A.TrackAsync(Room, "alice", _owner, new { text = new string('x', 3_000) });
        await Expect.UntilAsync(
            () => AtB.Read("presence.bytes.received", OfA) > before + 3_000 && AtA.Read("presence.bytes.sent", OfB) > 3_000,
            "the bytes of the change at both ends"
        );

        Assert.True(AtA.Read("presence.gossip.sent", "kind=Push", OfB) >= 1);
        await Expect.UntilAsync(() => AtB.Read("presence.gossip.received", "kind=Push", OfA) >= 1, "B to count the push");
        Assert.True(AtA.Read("presence.membership.received", "kind=Hello") >= 1);
        Assert.InRange(AtB.Read("presence.messages.received", OfA), 2, AtB.Read("presence.bytes.received", OfA) / 4);
        await EqualAsync(AtB, 1, "presence.dots.entries");
        await Expect.UntilAsync(() => AtA.Read("presence.gossip.rounds") > 0, "a round of digests");
    }

    [Fact]
    public async Task A_shard_that_stands_still_shows_as_lag_there_and_as_unacknowledged_pushes_here()
    {
        var shard = (ActorRefWithCell)await Nodes[1].System.ActorSelection("/system/presence/shard-0").ResolveOne(Expect.WaitTimeout);
        await A.TrackAsync(Room, "alice", _owner);
        await Expect.UntilAsync(() => B.List(Room).MetaCount == 1, "B to list it");
        await EqualAsync(AtB, 0, "presence.lag.operations", OfA);

        shard.Suspend();
        await A.TrackManyAsync([.. Enumerable.Range(0, 7).Select(i => new TrackRequest(Room, $"user {i}", _owner, Meta.Empty))]);
        await EqualAsync(AtB, 7, "presence.lag.operations", OfA);
        await Expect.UntilAsync(() => AtB.Read("presence.lag.time", OfA) > 0.5, "the lag to last for half a second");
        await EqualAsync(AtA, 1, "presence.peers.blocked");
        Assert.True(AtB.Read("presence.shards.queued", "shard=0") >= 1);
        Assert.True(AtA.Read("presence.pushes.unacknowledged", OfB) >= 1);
        Assert.True(AtA.Read("presence.pushes.unacknowledged.bytes", OfB) >= 1);
        Assert.Equal(7UL, B.Nodes.Single(node => !node.IsSelf).Lag);

        shard.Resume(null);
        await EqualAsync(AtB, 0, "presence.lag.operations", OfA);
        await EqualAsync(AtB, 0, "presence.lag.time", OfA);
        await EqualAsync(AtA, 0, "presence.peers.blocked");
        await EqualAsync(AtA, 0, "presence.pushes.unacknowledged", OfB);
        await EqualAsync(AtB, 0, "presence.shards.queued");
        Assert.Equal(8, B.List(Room).MetaCount);
    }

    [Fact]
    public async Task The_queues_of_subscribers_and_those_that_were_full_are_told()
    {
        await using var slow = await A.SubscribeAsync(Room);
        await using var slower = await A.SubscribeAsync(Room);

        // One is the node's own: it follows the bans.
        await EqualAsync(AtA, 3, "presence.subscriptions");

        await A.TrackAsync(Room, "alice", _owner);
        await A.TrackAsync(Room, "bob", _owner);
        await EqualAsync(AtA, 4, "presence.subscriptions.queued");
        await slow.NextAsync();
        await EqualAsync(AtA, 3, "presence.subscriptions.queued");
        await EqualAsync(AtA, 2, "presence.subscriptions.queued.max");

        for (var i = 0; i < 4; i++)
        {
            await A.TrackAsync(Room, $"user {i}", _owner);
        }

        await EqualAsync(AtA, 2, "presence.subscriptions.lagged");
        await EqualAsync(AtA, 3, "presence.subscriptions");
        await EqualAsync(AtA, 4, "presence.subscriptions.queued.max");

        // Four diffs, and one that leads to the present.
        for (var i = 0; i < 5; i++)
        {
            await slow.NextAsync();
        }

        await EqualAsync(AtA, 3, "presence.subscriptions");
        await slow.DisposeAsync();
        await slower.DisposeAsync();
        await EqualAsync(AtA, 1, "presence.subscriptions");
    }

    [Fact]
    public async Task What_a_stranger_calls_itself_is_in_no_series()
    {
        var stranger = new NodeId("stranger:1", new Incarnation(1, 1));
        Nodes[0]
            .System.ActorSelection($"/system/presence/{HeartbeatActor.Name}")
            .Tell(
                new GossipEnvelope(stranger, new GossipMessage.Push(1, new(new ReplicaId(stranger, 0, 0), 0, 1, 1, 1, [], [])))
                {
                    Bytes = 100,
                }
            );

        await EqualAsync(AtA, 1, "presence.violations", "kind=NotAPeer", "peer=unknown");
        await EqualAsync(AtA, 1, "presence.gossip.received", "kind=Push", "peer=unknown");
        Assert.True(AtA.Read("presence.bytes.received", "peer=unknown") >= 100);
        Assert.DoesNotContain(AtA.Series, series => series.Contains("stranger", StringComparison.Ordinal));
    }

    private static Task EqualAsync(MeterProbe probe, double expected, string name, params string[] tags)
    {
        return Expect.UntilAsync(() => probe.Read(name, tags) == expected, $"{name} {string.Join(' ', tags)} to be {expected}", Seen);

        string Seen() => string.Join('\n', probe.Series.Where(series => series.StartsWith(name, StringComparison.Ordinal)));
    }
}
