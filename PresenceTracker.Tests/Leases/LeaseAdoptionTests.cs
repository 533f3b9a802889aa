namespace PresenceTracker.Tests.Leases;

/// <summary>Leases outlive a crash of their holder, because the other nodes adopt them.</summary>
public sealed class LeaseAdoptionTests : LeaseClusterTest
{
    // The time in which a crash is detected.
    private static readonly TimeSpan Detection = Seconds(12);

    [Fact]
    public async Task Leases_stay_listed_without_an_event_while_connections_leave()
    {
        var (a, b, holder) = await StartAsync();
        var owner = Owner.Lease(TimeSpan.FromMinutes(10));
        var leases = Enumerable
            .Range(0, 50)
            .Select(n => new TrackRequest(Room, $"{n}", owner, Metas.From(new { n })) { IsInvisible = n < 5 });
        await Time.RunAsync(holder.TrackManyAsync([.. leases]));
        await Time.RunAsync(holder.TrackAsync("lobby", "bob", Owner.Connection("tab")));
        await Time.AdvanceAsync(Seconds(1));
        var before = Describe(a);
        var (onA, onB) = (await RecordAsync(a), await RecordAsync(b));

        await KillAsync(holder);
        await Time.AdvanceAsync(Seconds(90));

        Assert.Equal(50, before.Count);
        Assert.All(Nodes, node => Assert.Equal(before, Describe(node)));
        Assert.All(Nodes, node => Assert.DoesNotContain(node.List(Room), presence => presence.Node == holder.Self));
        Assert.All(Nodes, node => Assert.False(node.IsOnline("bob")));
        Assert.Empty(onA.Concat(onB));
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_hundred_thousand_leases_stay_listed()
    {
        var (a, _, holder) = await StartAsync();
        var leases = Enumerable.Range(0, 100_000).Select(n => new TrackRequest($"room:{n % 100}", $"{n}", LongLease, Meta.Empty));
        await Time.RunAsync(holder.TrackManyAsync([.. leases]));
        await Time.UntilAsync(() => Nodes.TrueForAll(node => CountOf(node) == 100_000));

        await KillAsync(holder);
        for (var second = 0; second < 90; second++)
        {
            await Time.AdvanceAsync(Seconds(1));
            Assert.All(Nodes, node => Assert.Equal(100_000, CountOf(node)));
        }

        Assert.DoesNotContain(a.GetByOwner(LongLease.Id), presence => presence.Node == holder.Self);

        static int CountOf(Tracker node) => node.Topics().Sum(topic => topic.MetaCount);
    }

    // The holder is still up after 0 s, and its lease is adopted after 20 s.
    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public async Task A_renewal_after_the_crash_keeps_the_meta_and_the_invisibility(int secondsAfterCrash)
    {
        var (a, _, holder) = await StartAsync();
        var hidden = new TrackRequest(Room, "ann", LongLease, Metas.From(new { level = 3 })) { IsInvisible = true };
        await Time.RunAsync(holder.TrackManyAsync([hidden]));
        await Time.AdvanceAsync(Seconds(1));

        await KillAsync(holder);
        await Time.AdvanceAsync(Seconds(secondsAfterCrash));
        var renewed = await ResultAsync(a.TrackAsync(Room, "ann", LongLease));
        await Time.AdvanceAsync(Seconds(30));

        Assert.Equal(TrackStatus.AlreadyTracked, renewed.Status);
        Assert.All(Nodes, node => Assert.Equal("""{"level":3}""", $"{Assert.Single(node.ListInvisible(Room)).Meta}"));
        Assert.All(Nodes, node => Assert.False(node.IsOnline("ann")));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Acknowledged_writes_outlive_a_crash_before_their_push(bool isForwarded, bool isPeerPaused)
    {
        var (a, b, holder) = await StartAsync(SlowPushes);
        var (called, ofOwner, shortLease) = (isForwarded ? a : holder, Owner.Lease(Seconds(600), "other"), Owner.Lease(Seconds(10)));
        foreach (var key in (string[])["ended", "hidden", "updated"])
            await Time.RunAsync(holder.TrackAsync(Room, key, LongLease));
        await Time.RunAsync(holder.TrackAsync(Room, "extended", shortLease));
        await Time.RunAsync(holder.TrackAsync(Room, "ended with its owner", ofOwner));
        await Time.AdvanceAsync(Seconds(3));
        await Time.RunAsync(holder.TrackAsync(Room, "opens-the-window", Owner.Connection("c0")));

        using (isPeerPaused ? Pause(b) : null)
        {
            await WithinAsync(AtOnce, called.UntrackAsync(Room, "ended", LongLease));
            await WithinAsync(AtOnce, called.SetInvisibleAsync(Room, "hidden", LongLease, isInvisible: true));
            await WithinAsync(AtOnce, called.UpdateAsync(Room, "updated", LongLease, new { n = 1 }));
            await WithinAsync(AtOnce, called.TrackAsync(Room, "extended", LongLease));
            await WithinAsync(AtOnce, holder.TrackAsync(Room, "new", LongLease));
            Assert.Equal(1, await WithinAsync(AtOnce, holder.UntrackAsync(ofOwner)));
            InMemoryTransport.Of(holder).LosesFrames = true;
        }

        await KillAsync(holder);
        await Time.AdvanceAsync(Seconds(40));

        string[] expected = ["extended {}", "new {}", """updated {"n":1}"""];
        Assert.All(Nodes, node => Assert.Equal(expected, node.List(Room).Select(one => $"{one.Key} {one.Meta}").Order()));
        Assert.All(Nodes, node => Assert.Equal("hidden", Assert.Single(node.ListInvisible(Room)).Key));
    }

    [Fact]
    public async Task Silent_peers_delay_one_change_by_half_a_second_and_no_renewal()
    {
        var (a, b, holder) = await StartAsync($"{SlowPushes}presence.membership.protocol-period = 60s\n");
        await Time.RunAsync(holder.TrackAsync(Room, "ann", LongLease));
        var isolated = InMemoryTransport.Of(holder);
        InMemoryTransport[] others = [InMemoryTransport.Of(a), InMemoryTransport.Of(b)];
        Array.ForEach(others, isolated.Partition);

        await WithinAsync(TimeSpan.Zero, holder.TrackAsync(Room, "ann", LongLease));
        await WithinAsync(Seconds(0.51), holder.UpdateAsync(Room, "ann", LongLease, new { n = 1 }));
        await WithinAsync(TimeSpan.Zero, holder.UpdateAsync(Room, "ann", LongLease, new { n = 2 }));

        Array.ForEach(others, isolated.Heal);
        await Time.AdvanceAsync(Seconds(3));
        await Time.RunAsync(holder.TrackAsync(Room, "opens-the-window", Owner.Connection("c0")));
        await WithinAsync(AtOnce, holder.UntrackAsync(Room, "ann", LongLease));
        Assert.False(a.IsOnline("ann") && b.IsOnline("ann"));
    }

    // A starved reader gets the stopping node's removal, and only later the receiver's copy.
    [Fact]
    public async Task A_reader_that_receives_a_moved_lease_late_sees_no_leave()
    {
        var (stopping, reader, receiver) = await StartAsync("\npresence.membership.protocol-period = 60s\n");
        await Time.RunAsync(stopping.TrackAsync(Room, "ann", LongLease));
        await Time.AdvanceAsync(Seconds(2));
        var events = await RecordAsync(reader);
        var (starved, early, late) = (InMemoryTransport.Of(reader), InMemoryTransport.Of(stopping), InMemoryTransport.Of(receiver));
        starved.Partition(early);
        starved.Partition(late);

        var left = stopping.LeaveAsync();
        await Time.UntilAsync(() => stopping.List(Room).Single().Node == receiver.Self);
        early.LosesFrames = true;
        starved.Heal(early);
        await Time.AdvanceAsync(Seconds(1.5));
        starved.Heal(late);
        await Time.AdvanceAsync(Seconds(5));

        Assert.Equal(receiver.Self, Assert.Single(reader.List(Room)).Node);
        Assert.DoesNotContain(events, change => change.Kind == PresenceEventKind.Left);
        await Time.RunAsync(left);
    }

    [Theory]
    [InlineData(30, 25)]
    [InlineData(360, 330)]
    public async Task A_lease_counts_from_its_last_renewal_at_the_crashed_holder(int duration, int renewedAfter)
    {
        var (a, _, holder) = await StartAsync();
        var owner = Owner.Lease(Seconds(duration));
        await Time.RunAsync(holder.TrackAsync(Room, "ann", owner));
        await Time.AdvanceAsync(Seconds(renewedAfter));
        await Time.RunAsync(holder.TrackAsync(Room, "ann", owner));
        await Time.AdvanceAsync(Seconds(1));

        await KillAsync(holder);
        await Time.AdvanceAsync(Seconds(duration - 2));
        Assert.All(Nodes, node => Assert.True(node.IsOnline("ann")));

        await Time.AdvanceAsync(Seconds(2) + Detection);
        Assert.False(a.IsOnline("ann"));
    }

    [Fact]
    public async Task A_long_lease_that_is_nearly_over_does_not_get_its_whole_duration_again()
    {
        var (a, _, holder) = await StartAsync();
        await Time.RunAsync(holder.TrackAsync(Room, "ann", Owner.Lease(Seconds(400))));
        await Time.AdvanceAsync(Seconds(390));

        await KillAsync(holder);
        await Time.AdvanceAsync(Seconds(9));
        Assert.True(a.IsOnline("ann"));

        await Time.AdvanceAsync(Seconds(303));
        Assert.False(a.IsOnline("ann"));
    }

    [Fact]
    public async Task Renewing_a_short_lease_at_its_holder_replicates_nothing()
    {
        var (a, _, holder) = await StartAsync();
        var owner = Owner.Lease(Seconds(30));
        await Time.RunAsync(holder.TrackAsync(Room, "ann", owner));
        await Time.AdvanceAsync(Seconds(1));
        var replicated = Assert.Single(a.List(Room));

        for (var renewal = 0; renewal < 5; renewal++)
        {
            await Time.AdvanceAsync(Seconds(20));
            await Time.RunAsync(holder.TrackAsync(Room, "ann", owner));
        }

        await Time.AdvanceAsync(Seconds(1));
        Assert.Same(replicated, Assert.Single(a.List(Room)));
    }

    [Fact]
    public async Task The_leases_of_a_node_that_has_opted_out_end_with_it()
    {
        var (a, _, _) = await StartAsync();
        var job = StartNode(options =>
        {
            options.LeaseHandover = false;
            options.Seeds.Add(a.Self.Address);
        }).Tracker;
        await Time.RunAsync(job.Ready);
        await Time.RunAsync(job.TrackAsync(Room, "job", LongLease));
        await Time.UntilAsync(() => a.IsOnline("job"));

        await KillAsync(job);

        Assert.InRange(await Time.UntilAsync(() => !a.IsOnline("job")), TimeSpan.Zero, Detection);
    }

    [Fact]
    public async Task After_a_partition_each_lease_is_listed_once_and_the_ends_of_both_sides_hold()
    {
        var (a, b, holder) = await StartAsync();
        foreach (var key in (string[])["kept", "updated", "ended here", "ended there"])
            await Time.RunAsync(holder.TrackAsync(Room, key, LongLease));
        await Time.RunAsync(holder.TrackAsync(Room, "expired", Owner.Lease(Seconds(20))));
        await Time.AdvanceAsync(Seconds(1));
        var isolated = InMemoryTransport.Of(holder);
        InMemoryTransport[] others = [InMemoryTransport.Of(a), InMemoryTransport.Of(b)];

        Array.ForEach(others, isolated.Partition);
        await Time.AdvanceAsync(Seconds(20));
        Assert.Equal(5, a.List(Room).MetaCount);
        await Time.RunAsync(
            Task.WhenAll(holder.UntrackAsync(Room, "ended here", LongLease), a.UntrackAsync(Room, "ended there", LongLease))
        );
        await Time.RunAsync(b.UpdateAsync(Room, "updated", LongLease, new { n = 1 }));
        var onHolder = await RecordAsync(holder);
        Array.ForEach(others, isolated.Heal);
        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(5));

        string[] expected = ["kept {}", """updated {"n":1}"""];
        Assert.All(Nodes, node => Assert.Equal(expected, node.List(Room).Select(one => $"{one.Key} {one.Meta}").Order()));
        Assert.DoesNotContain(onHolder, change => change.Presence.Key is "kept" or "ended here" or "expired");
    }

    // At another address, the node starts before the crash is detected. At the same one, it starts before the adoption.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_that_replaces_a_crashed_holder_has_its_leases_when_it_is_ready(bool hasSameAddress)
    {
        var (_, _, holder) = await StartAsync();
        var hidden = new TrackRequest(Room, "ann", LongLease, Metas.From(new { level = 3 })) { IsInvisible = true };
        await Time.RunAsync(holder.TrackManyAsync([hidden]));
        await Time.AdvanceAsync(Seconds(1));

        await CrashAsync(holder);
        var replacement = JoinNode(hasSameAddress ? PortOf(holder) : "");
        await Time.RunAsync(replacement.Ready);
        var renewed = await ResultAsync(replacement.TrackAsync(Room, "ann", LongLease));

        Assert.Equal(TrackStatus.AlreadyTracked, renewed.Status);
        Assert.All(Nodes, node => Assert.False(node.IsOnline("ann")));
        Assert.All(Nodes, node => Assert.Equal("""{"level":3}""", $"{Assert.Single(node.ListInvisible(Room)).Meta}"));
    }

    [Fact]
    public async Task An_end_that_only_the_backup_has_outlives_an_immediate_restart_of_the_holder()
    {
        var (a, b, holder) = await StartAsync(SlowPushes);
        await Time.RunAsync(holder.TrackAsync(Room, "ann", LongLease));
        await Time.AdvanceAsync(Seconds(3));
        await Time.RunAsync(holder.TrackAsync(Room, "opens-the-window", Owner.Connection("c0")));
        InMemoryTransport.Of(a).Partition(InMemoryTransport.Of(b));

        await WithinAsync(AtOnce, holder.UntrackAsync(Room, "ann", LongLease));
        await CrashAsync(holder);
        JoinNode(SlowPushes + PortOf(holder));
        await Time.AdvanceAsync(Seconds(5));
        InMemoryTransport.Of(a).Heal(InMemoryTransport.Of(b));
        await Time.AdvanceAsync(Seconds(10));

        Assert.All(Nodes, node => Assert.False(node.IsOnline("ann")));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task An_end_during_a_partition_outlives_its_holder(bool endsOwner, bool isRenewedAtAdopter)
    {
        var (a, adopter, holder) = await StartAsync();
        await Time.RunAsync(holder.TrackAsync(Room, "ann", LongLease));
        await Time.AdvanceAsync(Seconds(1));
        var isolated = InMemoryTransport.Of(adopter);
        isolated.Partition(InMemoryTransport.Of(a));
        isolated.Partition(InMemoryTransport.Of(holder));
        await Time.UntilAsync(() => adopter.List(Room).Single().Node == adopter.Self);
        if (isRenewedAtAdopter)
            await Time.RunAsync(adopter.TrackAsync(Room, "ann", LongLease));
        await Time.AdvanceAsync(Seconds(10));

        Task ended = endsOwner ? holder.UntrackAsync(LongLease) : holder.UntrackAsync(Room, "ann", LongLease);
        await Time.RunAsync(ended);
        await Time.RunAsync(holder.LeaveAsync());
        Nodes.Remove(holder);
        var onA = await RecordAsync(a);
        isolated.Heal(InMemoryTransport.Of(a));
        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(5));

        Assert.All(Nodes, node => Assert.False(node.IsOnline("ann")));
        Assert.Empty(onA);
    }

    [Fact]
    public async Task A_repeated_change_waits_for_the_backup_but_a_renewal_of_another_lease_does_not()
    {
        var (a, b, holder) = await StartAsync("\npresence.membership.protocol-period = 60s\n");
        await Time.RunAsync(Task.WhenAll(holder.TrackAsync(Room, "ann", LongLease), holder.TrackAsync(Room, "bob", LongLease)));
        var isolated = InMemoryTransport.Of(holder);
        InMemoryTransport[] others = [InMemoryTransport.Of(a), InMemoryTransport.Of(b)];
        Array.ForEach(others, isolated.Partition);

        var first = holder.TrackInvisibleAsync(Room, "ann", LongLease);
        await Time.AdvanceAsync(Seconds(0.1));
        var repeated = holder.TrackInvisibleAsync(Room, "ann", LongLease);
        await WithinAsync(TimeSpan.Zero, holder.TrackAsync(Room, "bob", LongLease));
        await Time.AdvanceAsync(Seconds(0.1));
        Assert.False(repeated.IsCompleted);

        Array.ForEach(others, isolated.Heal);
        await WithinAsync(AtOnce, Task.WhenAll(first, repeated));
        await WithinAsync(TimeSpan.Zero, holder.TrackInvisibleAsync(Room, "ann", LongLease));
    }

    [Fact]
    public async Task A_renewal_before_the_crash_is_detected_keeps_the_ref_unless_it_changes_the_meta()
    {
        var (a, b, holder) = await StartAsync();
        var tracked = await ResultAsync(holder.TrackAsync(Room, "renewed", LongLease));
        await Time.RunAsync(holder.TrackAsync(Room, "updated", LongLease));
        await Time.AdvanceAsync(Seconds(1));
        var (onA, onB) = (await RecordAsync(a), await RecordAsync(b));

        await CrashAsync(holder);
        var renewed = a.TrackAsync(Room, "renewed", LongLease);
        await Time.RunAsync(Task.WhenAll(renewed, a.TrackOrUpdateAsync(Room, "updated", LongLease, new { n = 1 })));
        await Time.AdvanceAsync(Seconds(30));

        (string, PresenceEventKind)[] expected = [("updated", PresenceEventKind.Joined), ("updated", PresenceEventKind.Left)];
        Assert.All([onA, onB], events => Assert.Equal(expected, events.Select(change => (change.Presence.Key, change.Kind))));
        Assert.Equal(tracked.Ref, (await renewed).Ref);
        Assert.All(Nodes, node => Assert.Equal(a.Self, Assert.Single(node.GetByKey("renewed")).Node));
    }

    private static List<string> Describe(Tracker node) =>
        [
            .. node.List(Room)
                .Concat(node.ListInvisible(Room))
                .Select(one => $"{one.Key} {one.Ref} {one.Meta} {one.IsInvisible} {one.SinceUnixSeconds}")
                .Order(),
        ];

    private async Task<ConcurrentQueue<PresenceEvent>> RecordAsync(Tracker node)
    {
        var subscription = DisposeAfterTest(await ResultAsync(node.SubscribeAsync(Room)));
        ConcurrentQueue<PresenceEvent> events = [];
        _ = ReadAsync();
        return events;

        async Task ReadAsync()
        {
            await foreach (var diff in subscription.Diffs())
            {
                foreach (var change in diff.Events)
                    events.Enqueue(change);
            }
        }
    }
}
