namespace PresenceTracker.Tests.Leases;

/// <summary>Lease writes that reach a node before it is ready, as behind a load balancer without readiness checks.</summary>
public sealed class EarlyLeaseWriteTests : LeaseClusterTest
{
    private static readonly Owner Tab = Owner.Connection("tab");

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_renewal_after_a_crash_keeps_the_meta_and_the_invisibility(bool hasSameAddress, bool haveShardsStarted)
    {
        var holder = await StartWithInvisibleUserAsync();
        await CrashAsync(holder);
        var starting = JoinNode(hasSameAddress ? PortOf(holder) : "", hasDeadSeed: !haveShardsStarted);
        if (haveShardsStarted)
            await Time.RunAsync(starting.WaitForIdleAsync());

        await AssertRenewalChangesNothingAsync(starting);
    }

    [Fact]
    public async Task A_renewal_during_an_ordinary_start_keeps_the_meta_and_the_invisibility()
    {
        await StartWithInvisibleUserAsync();

        await AssertRenewalChangesNothingAsync(JoinNode(hasDeadSeed: true));
    }

    [Fact]
    public async Task A_renewal_waits_if_the_node_meets_its_peers_only_after_its_shards_have_started()
    {
        var holder = await StartWithInvisibleUserAsync();
        var seedPort = InMemoryTransport.ReservePort();
        var starting = StartNode(options => options.Seeds.Add(InMemoryTransport.AddressOf(seedPort))).Tracker;
        await Time.RunAsync(starting.WaitForIdleAsync());
        var seed = JoinNode($"\nakka.remote.memory.port = {seedPort}\n");
        InMemoryTransport.Of(starting).Partition(InMemoryTransport.Of(seed));
        await Time.RunAsync(seed.Ready);
        Assert.Single(starting.Nodes);

        await CrashAsync(holder);
        InMemoryTransport.Of(starting).Heal(InMemoryTransport.Of(seed));
        Nodes.Add(starting);
        await Time.UntilAsync(() => starting.Nodes.Count > 1);

        await AssertRenewalChangesNothingAsync(starting);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Waiting_lease_writes_apply_in_call_order(bool haveShardsStarted)
    {
        await CrashAsync(await StartWithInvisibleUserAsync());
        var starting = JoinNode(hasDeadSeed: !haveShardsStarted);
        if (haveShardsStarted)
            await Time.RunAsync(starting.WaitForIdleAsync());
        var other = Owner.Lease(Seconds(600), "other");

        Task<TrackResult>[] writes =
        [
            starting.TrackAsync(Room, "bob", LongLease, new Score(1)),
            starting.UntrackAsync(Room, "bob", LongLease),
            starting.TrackAsync(Room, "bob", LongLease, new Score(2)),
            starting.UpdateAsync(Room, "bob", LongLease, new Score(3)),
            starting.UpdateAsync(Room, "bob", LongLease, meta => Metas.From(new Score(meta.As<Score>()!.Points * 10))),
            starting.TrackAsync(Room, "cy", other),
        ];
        var endedWithOwner = starting.UntrackAsync(other);
        var trackedAgain = starting.TrackAsync(Room, "dee", other);
        await Time.RunAsync(starting.WaitForIdleAsync());

        Assert.Equal(["bob", "dee"], starting.List(Room).Keys.Order());
        Assert.Equal(new Score(30), Assert.Single(starting.GetByKey("bob")).Meta.As<Score>());
        TrackStatus[] expected =
        [
            TrackStatus.Tracked,
            TrackStatus.Untracked,
            TrackStatus.Tracked,
            TrackStatus.Updated,
            TrackStatus.Updated,
            TrackStatus.Tracked,
        ];
        var results = await ResultAsync(Task.WhenAll(writes));
        Assert.Equal(expected, results.Select(result => result.Status));
        Assert.Equal(1, await ResultAsync(endedWithOwner));
        await Time.RunAsync(trackedAgain);
    }

    [Fact]
    public async Task A_connection_in_a_batch_with_a_lease_neither_waits_nor_loses_its_call_order()
    {
        var starting = await StartUnsyncedNodeAsync();

        var batch = starting.TrackManyAsync([new(Room, "ann", LongLease, Meta.Empty), new(Room, "bob", Tab, Meta.Empty)]);
        var updated = await WithinAsync(AtOnce, starting.UpdateAsync(Room, "bob", Tab, new Score(1)));
        var untracked = await WithinAsync(AtOnce, starting.UntrackManyAsync([(Room, "bob", Tab)]));

        Assert.Equal(TrackStatus.Updated, updated.Status);
        Assert.Equal(TrackStatus.Untracked, Assert.Single(untracked).Status);
        var results = await ResultAsync(batch);
        Assert.Equal([TrackStatus.AlreadyTracked, TrackStatus.Tracked], results.Select(result => result.Status));
        Assert.Empty(starting.List(Room));
    }

    [Fact]
    public async Task A_renewal_of_a_lease_that_the_node_already_lists_does_not_wait()
    {
        var starting = await StartUnsyncedNodeAsync();
        await Time.RunAsync(Nodes[0].TrackAsync(Room, "bob", LongLease));
        await Time.UntilAsync(() => starting.IsOnline("bob"));

        var renewed = await WithinAsync(AtOnce, starting.TrackAsync(Room, "bob", LongLease));

        Assert.Equal(TrackStatus.AlreadyTracked, renewed.Status);
        Assert.False(starting.IsReady);
    }

    [Fact]
    public async Task A_waiting_write_does_not_undo_a_later_call_through_another_node()
    {
        var starting = await StartUnsyncedNodeAsync();
        var earlier = starting.TrackOrUpdateAsync(Room, "bob", LongLease, new Score(1));
        await Time.AdvanceAsync(Seconds(0.5));

        await Time.RunAsync(Nodes[0].TrackOrUpdateAsync(Room, "bob", LongLease, new Score(2)));
        await Time.RunAsync(earlier);
        await Time.AdvanceAsync(Seconds(2));

        Assert.All(Nodes, node => Assert.Equal(new Score(2), Assert.Single(node.GetByKey("bob")).Meta.As<Score>()));
    }

    [Fact]
    public async Task A_track_that_is_canceled_while_it_waits_leaves_no_lease()
    {
        var starting = await StartUnsyncedNodeAsync();
        using var timeout = new CancellationTokenSource(Seconds(0.5), Time);

        var tracked = starting.TrackAsync(Room, "bob", LongLease, cancellationToken: timeout.Token);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Time.RunAsync(tracked));
        await Time.RunAsync(starting.WaitForIdleAsync());
        Assert.False(starting.IsOnline("bob"));
    }

    [Fact]
    public async Task Waiting_lease_writes_fail_if_the_node_stops()
    {
        var starting = await StartUnsyncedNodeAsync();
        Task[] calls =
        [
            starting.TrackAsync(Room, "ann", LongLease),
            starting.UpdateAsync(Room, "ann", LongLease, meta => meta),
            starting.UntrackAsync(Room, "ann", LongLease),
            starting.UntrackAsync(LongLease),
        ];

        await Time.RunAsync(starting.LeaveAsync());

        foreach (var call in calls)
            await Assert.ThrowsAsync<TrackerStoppedException>(() => Time.RunAsync(call));
        Assert.False(Nodes[0].IsOnline("ann"));
    }

    [Fact]
    public async Task A_waiting_lease_of_a_banned_user_is_removed_before_the_node_is_ready()
    {
        var holder = await StartWithInvisibleUserAsync();
        await Time.RunAsync(holder.BanAsync("troll", TimeSpan.FromHours(1)));
        await Time.AdvanceAsync(Seconds(1));
        await CrashAsync(holder);
        var starting = JoinNode();

        // The other writes keep the queue busy while the bans are loaded.
        var keys = Enumerable.Range(0, 200).Select(number => $"{number}").Append("troll");
        var tracked = Task.WhenAll(keys.Select(key => starting.TrackAsync(Room, key, LongLease)));
        await Time.RunAsync(starting.Ready);

        Assert.False(starting.IsOnline("troll"));
        await Time.RunAsync(tracked);
        Assert.Equal(200, starting.List(Room).KeyCount);
    }

    /// <returns>The holder of the user's lease.</returns>
    private async Task<Tracker> StartWithInvisibleUserAsync()
    {
        var (_, _, holder) = await StartAsync();
        await Time.RunAsync(holder.TrackInvisibleAsync(Room, "ann", LongLease, new Score(3)));
        await Time.AdvanceAsync(Seconds(1));
        return holder;
    }

    /// <summary>Returns a node whose shards run. It stays unsynced for seconds, until its peers adopt a crashed node's lease.</summary>
    private async Task<Tracker> StartUnsyncedNodeAsync()
    {
        await CrashAsync(await StartWithInvisibleUserAsync());
        var starting = JoinNode();
        await Time.RunAsync(starting.WaitForIdleAsync());
        Assert.False(starting.IsReady);
        return starting;
    }

    private async Task AssertRenewalChangesNothingAsync(Tracker starting)
    {
        var renewed = await ResultAsync(starting.TrackAsync(Room, "ann", LongLease));
        Assert.Equal(TrackStatus.AlreadyTracked, renewed.Status);

        await Time.RunAsync(starting.Ready);
        await Time.AdvanceAsync(Seconds(2));
        Assert.All(Nodes, node => Assert.False(node.IsOnline("ann")));
        Assert.All(Nodes, node => Assert.Equal(new Score(3), Assert.Single(node.ListInvisible(Room)).Meta.As<Score>()));
    }

    private sealed record Score(int Points);
}
