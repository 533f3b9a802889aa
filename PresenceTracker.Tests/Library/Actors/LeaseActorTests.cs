using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>Calls on node B for leases that node A holds.</summary>
public sealed class LeaseActorTests() : SeveralNodesTest(count: 2)
{
    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    [Fact]
    public async Task TrackOrUpdate_on_another_node_updates_the_lease_on_its_holder()
    {
        await A.TrackAsync(Room, "alice", Lease, new { n = 1 });
        await SeenByBAsync(1);
        await using var atB = await B.SubscribeAsync(Room);

        var updated = await B.TrackOrUpdateAsync(Room, "alice", Lease, new { n = 2 }).InTime();

        Assert.Equal(TrackStatus.Updated, updated.Status);
        var change = await atB.NextEventAsync();
        Assert.Equal((PresenceEventKind.Updated, updated.Ref), (change.Kind, change.Presence.Ref));
        Assert.Equal(A.Self, change.Presence.Node);
        Assert.Equal(TrackStatus.Unchanged, (await B.TrackOrUpdateAsync(Room, "alice", Lease, new { n = 2 }).InTime()).Status);

        // A plain track only renews the lease and keeps the meta, as it does locally.
        var renewed = await B.TrackAsync(Room, "alice", Lease, new { n = 3 }).InTime();
        Assert.Equal(new TrackResult(TrackStatus.AlreadyTracked, updated.Ref), renewed);
        Assert.Equal("""{"n":2}""", $"{Assert.Single(A.List(Room)).Meta}");
    }

    [Fact]
    public async Task Update_on_another_node_changes_an_existing_lease_and_creates_none()
    {
        await A.TrackAsync(Room, "alice", Lease, new { n = 1 });
        await A.TrackAsync(Room, "bob", Owner.Connection("c"), new { n = 1 });
        await SeenByBAsync(2);

        Assert.Equal(TrackStatus.Updated, (await B.UpdateAsync(Room, "alice", Lease, new { n = 2 }).InTime()).Status);
        Assert.Equal(TrackStatus.Unchanged, (await B.UpdateAsync(Room, "alice", Lease, new { n = 2 }).InTime()).Status);
        Assert.Equal(TrackStatus.NotTracked, (await B.UpdateAsync(Room, "bob", Owner.Connection("c"), new { n = 2 }).InTime()).Status);
        Assert.Equal(TrackStatus.NotTracked, (await B.UpdateAsync(Room, "carol", Lease, new { n = 2 }).InTime()).Status);

        Assert.Equal(["""{"n":2}""", """{"n":1}"""], A.List(Room).Select(presence => $"{presence.Meta}"));
        Assert.All(A.List(Room), presence => Assert.Equal(A.Self, presence.Node));
    }

    [Fact]
    public async Task A_connection_or_a_differently_named_lease_gets_a_separate_presence()
    {
        await A.TrackAsync(Room, "alice", Lease);
        await A.TrackAsync(Room, "alice", Owner.Connection("c"));
        await SeenByBAsync(2);

        var phone = await B.TrackAsync(Room, "alice", Owner.Lease(TimeSpan.FromHours(1), "phone")).InTime();
        var connection = await B.TrackAsync(Room, "alice", Owner.Connection("c")).InTime();
        var notMine = await B.UntrackAsync(Room, "alice", Owner.Connection("d")).InTime();

        Assert.Equal((TrackStatus.Tracked, TrackStatus.Tracked, TrackStatus.NotTracked), (phone.Status, connection.Status, notMine.Status));
        Assert.Equal(4, B.Count(Room).Metas);

        // The term is 0 for a connection, and 1 for a lease that no other node has taken over.
        Assert.Equal([0, 0, 1, 1], B.List(Room).Select(presence => presence.Term).Order());
    }

    [Fact]
    public async Task A_batch_too_large_for_one_message_is_renewed_and_ended_on_its_holder()
    {
        const int count = 3_000;
        var meta = Metas.From(new { text = new string('m', 3_000) });
        var held = Requests("held", count, meta);
        Assert.All(await A.TrackManyAsync(held).InTime(), result => Assert.Equal(TrackStatus.Tracked, result.Status));
        await Expect.UntilAsync(() => B.List(Room).MetaCount == count, "the leases on the other node");

        var own = Requests("own", 2, meta);
        var renewed = await B.TrackManyAsync([own[0], .. held, own[1]]).InTime();

        Assert.Equal((TrackStatus.Tracked, TrackStatus.Tracked), (renewed[0].Status, renewed[^1].Status));
        Assert.All(renewed.Skip(1).Take(count), result => Assert.Equal(TrackStatus.AlreadyTracked, result.Status));
        Assert.Equal(held.Select(request => A.GetByKey(Room, request.Key).Single().Ref), renewed.Skip(1).Take(count).Select(r => r.Ref));

        var ended = await B.UntrackManyAsync([
                .. held.Append(own[0]).Select(request => (Room, request.Key, Lease)),
                (Room, "nobody", Lease),
            ])
            .InTime();

        Assert.All(ended.Take(count + 1), result => Assert.Equal(TrackStatus.Untracked, result.Status));
        Assert.Equal(TrackStatus.NotTracked, ended[^1].Status);
        await Expect.UntilAsync(() => A.Count(Room).Metas == 1 && B.Count(Room).Metas == 1, "only B's second lease to be left");
    }

    [Fact]
    public async Task Untrack_reaches_the_holder_of_a_lease_that_is_still_being_replicated()
    {
        var shard = (ActorRefWithCell)
            await Nodes[1].System.ActorSelection($"/system/presence/shard-{StableHash.ShardOf(Room, 8)}").ResolveOne(Expect.WaitTimeout);
        shard.Suspend();
        await A.TrackAsync(Room, "alice", Lease);
        await Expect.UntilAsync(() => shard.Underlying.NumberOfMessages > 0, "the presence on its way to the shard");

        var ended = B.UntrackAsync(Room, "alice", Lease);
        shard.Resume(null);

        Assert.Equal(TrackStatus.Untracked, (await ended.InTime()).Status);
        Assert.Equal(0, A.Count(Room).Metas);
    }

    [Fact]
    public async Task A_request_from_an_unknown_node_is_counted_and_ignored()
    {
        await A.TrackAsync(Room, "alice", Lease);
        using var metrics = new MeterProbe(A.Self.Address);
        var unknownNode = new NodeId(B.Self.Address, new Incarnation(1, 1));
        var end = new LeaseMessage.LeaseRequest(1, [new LeaseCall.End(new PresenceId(Room, "alice", Lease.Id))]);

        Nodes[0].System.ActorSelection("/system/presence/leases").Tell(new LeaseEnvelope(unknownNode, end));

        await Expect.UntilAsync(() => metrics.Read("presence.violations", "kind=NotAPeer") == 1, "the request to be counted");
        await A.TrackAsync(Room, "bob", Lease);
        Assert.Equal(["alice", "bob"], A.List(Room).Keys);
    }

    [Fact]
    public async Task A_call_that_was_cancelled_is_not_forwarded()
    {
        await A.TrackAsync(Room, "alice", Lease);
        await SeenByBAsync(1);
        var cancelled = new CancellationToken(canceled: true);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => B.UntrackAsync(Room, "alice", Lease, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => B.TrackAsync(Room, "alice", Lease, cancellationToken: cancelled));

        // This call is ordered after anything that the cancelled calls forwarded.
        Assert.Equal(TrackStatus.AlreadyTracked, (await B.TrackAsync(Room, "alice", Lease).InTime()).Status);
    }

    [Fact]
    public async Task A_lease_is_renewed_at_its_receiver_after_its_holder_has_left()
    {
        await A.TrackAsync(Room, "alice", Lease);
        await SeenByBAsync(1);
        await A.LeaveAsync().InTime();
        await Expect.UntilAsync(() => B.Nodes.Count == 1, "the node to be gone");

        Assert.Equal(TrackStatus.AlreadyTracked, (await B.TrackAsync(Room, "alice", Lease).InTime()).Status);
    }

    private static List<TrackRequest> Requests(string prefix, int count, Meta meta) =>
        [.. Enumerable.Range(0, count).Select(i => new TrackRequest(Room, $"{prefix}-{i:d5}", Lease, meta))];

    private Task SeenByBAsync(int metas) => Expect.UntilAsync(() => B.Count(Room).Metas == metas, $"{metas} presences on the other node");
}
