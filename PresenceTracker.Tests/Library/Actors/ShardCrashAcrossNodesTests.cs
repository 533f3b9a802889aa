namespace PresenceTracker.Tests.Library.Actors;

/// <summary>
/// Two nodes with one shard each. A shard's epoch counts its restarts. An incarnation identifies one run of a node, which raises it to
/// supersede other runs at its address. A lease's term rises only when another node takes it over.
/// </summary>
public sealed class ShardCrashAcrossNodesTests() : SeveralNodesTest(count: 2, "akka.loglevel = OFF, presence.shards = 1")
{
    private readonly Owner _owner = Owner.Connection("c1");

    [Fact]
    public async Task A_shard_crash_causes_no_leave_or_join_on_any_node()
    {
        await TrackOnBothAsync();
        await using var atA = await A.SubscribeAsync(Room);
        await using var atB = await B.SubscribeAsync(Room);

        for (var epoch = 1; epoch <= 2; epoch++)
        {
            (await ShardOf(Nodes[0])).Tell(Crash.Delivery);
            await SeesOnlyTheUpdateAsync(Nodes[0], "alice", atA, atB);
            await Expect.UntilAsync(() => B.GetByKey(Room, "alice").Single().Replica.Epoch == epoch, "the peer to switch to the new epoch");
        }

        await SeesOnlyTheUpdateAsync(Nodes[1], "bob", atA, atB);
        await A.UntrackAsync(Room, "alice", _owner);
        Assert.Equal(PresenceEventKind.Left, (await atB.NextEventAsync()).Kind);
    }

    [Fact]
    public async Task A_permanently_failed_shard_ends_its_subscriptions_and_peers_drop_its_presences()
    {
        await TrackOnBothAsync();
        await using var atA = await A.SubscribeAsync(Room);
        await using var atB = await B.SubscribeAsync(Room);

        for (var crash = 0; crash < 3; crash++)
        {
            (await ShardOf(Nodes[0])).Tell(Crash.Delivery);
        }

        await Expect.UntilAsync(() => B.GetByKey(Room, "alice").Count == 0, "the peer to drop the failed shard's presences");
        Assert.Equal(["bob"], B.List(Room).Keys);
        Assert.Equal(("alice", PresenceEventKind.Left), await atB.NextEventAsync() is var left ? (left.Presence.Key, left.Kind) : default);
        await Assert.ThrowsAsync<PresenceTracker.Errors.ShardUnavailableException>(async () =>
        {
            while (true)
            {
                await atA.NextAsync();
            }
        });
        Assert.False(A.IsReady);
    }

    [Fact]
    public async Task Raising_the_incarnation_of_a_node_causes_no_leave_or_join()
    {
        await TrackOnBothAsync();
        await using var atA = await A.SubscribeAsync(Room);
        await using var atB = await B.SubscribeAsync(Room);
        var before = A.Self;
        // Simulates a healed partition whose other side knew a later incarnation at A's address.
        var later = before with { Incarnation = new Incarnation(before.Incarnation.Counter + 1_000, 1) };
        var monitor = await Nodes[0].System.ActorSelection("/system/presence/monitor").ResolveOne(Expect.WaitTimeout);
        monitor.Tell(new MembershipEnvelope(B.Self.Address, new MembershipMessage.RemovalNotice(later, Refutation: 0)));

        await Expect.UntilAsync(() => A.Self.Supersedes(before), "A to raise its incarnation");
        await SeesOnlyTheUpdateAsync(Nodes[0], "alice", atA, atB);
        await Expect.UntilAsync(() => B.Nodes.Any(node => node.Node == A.Self), "B to learn of the new incarnation");
        await Expect.UntilAsync(
            () => B.GetByKey(Room, "alice").Single().Node == A.Self,
            "B to list the presence under the new incarnation"
        );
        Assert.Equal(2, B.Nodes.Count);
        await SeesOnlyTheUpdateAsync(Nodes[0], "alice", atA, atB);
        await SeesOnlyTheUpdateAsync(Nodes[1], "bob", atA, atB);
    }

    [Fact]
    public async Task A_lease_keeps_its_term_and_is_renewed_from_elsewhere_after_its_shard_crashed()
    {
        var lease = Owner.Lease(TimeSpan.FromHours(1));
        var tracked = await A.TrackAsync(Room, "alice", lease);
        await Expect.UntilAsync(() => B.Count(Room).Keys == 1, "the lease on the other node");

        (await ShardOf(Nodes[0])).Tell(Crash.Delivery);
        await Expect.UntilAsync(() => B.GetByKey(Room, "alice").Single().Replica.Epoch == 1, "the peer to switch to the new epoch");

        Assert.Equal(new TrackResult(TrackStatus.AlreadyTracked, tracked.Ref), await B.TrackAsync(Room, "alice", lease));
        Assert.All(new[] { Nodes[0], Nodes[1] }, node => Assert.Equal(1, node.Tracker.GetByKey(Room, "alice").Single().Term));
    }

    [Fact]
    public async Task A_delivery_that_crashed_the_shard_does_not_stop_the_pushes_to_it()
    {
        await TrackOnBothAsync();
        await using var atB = await B.SubscribeAsync(Room);
        var shard = (IInternalActorRef)await ShardOf(Nodes[1]);

        // The push queues up after the message that causes the crash.
        shard.Suspend();
        shard.Tell(Crash.Delivery);
        await A.UpdateAsync(Room, "alice", _owner, new { n = 2 });
        shard.Resume();
        Assert.Equal(PresenceEventKind.Updated, (await atB.NextEventAsync()).Kind);

        for (var n = 3; n < 200; n++)
        {
            await A.UpdateAsync(Room, "alice", _owner, new { n });
        }

        await Expect.UntilAsync(() => MetaAt(Nodes[1]) == MetaAt(Nodes[0]), "the peer to catch up");
    }

    private static string MetaAt(PresenceNode node) => node.Tracker.GetByKey(Room, "alice").Single().Meta.ToString();

    private static Task<IActorRef> ShardOf(PresenceNode node) =>
        node.System.ActorSelection("/system/presence/shard-0").ResolveOne(Expect.WaitTimeout);

    private async Task TrackOnBothAsync()
    {
        await A.TrackAsync(Room, "alice", _owner, new { n = 0 });
        await B.TrackAsync(Room, "bob", _owner, new { n = 0 });
        await Expect.UntilAsync(() => A.Count(Room).Keys == 2 && B.Count(Room).Keys == 2, "both presences on both nodes");
    }

    private async Task SeesOnlyTheUpdateAsync(
        PresenceNode node,
        string key,
        params PresenceTracker.Subscriptions.Subscription[] subscriptions
    )
    {
        var updated = await node.Tracker.UpdateAsync(Room, key, _owner, new { at = Guid.NewGuid() });
        foreach (var subscription in subscriptions)
        {
            var change = await subscription.NextEventAsync();
            Assert.Equal((PresenceEventKind.Updated, updated.Ref), (change.Kind, change.Presence.Ref));
        }
    }
}
