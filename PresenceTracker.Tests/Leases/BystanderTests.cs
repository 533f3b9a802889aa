namespace PresenceTracker.Tests.Leases;

/// <summary>A call waits only for a node that can change its result.</summary>
public sealed class BystanderTests : LeaseClusterTest
{
    private static readonly TimeSpan OneWait = Seconds(1.1);

    private static readonly string[] Topics = [.. Enumerable.Range(0, 40).Select(index => $"room:{index}")];

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task The_end_of_a_listed_lease_does_not_wait_for_a_paused_bystander(int holder)
    {
        var (node, _, bystander) = await StartAsync();
        await TrackAndReplicateAsync(Nodes[holder], Room);
        using var pause = Pause(bystander);
        using var timeout = new CancellationTokenSource(Seconds(0.5), Time);

        var ended = await WithinAsync(AtOnce, node.UntrackAsync(Room, "ann", LongLease, timeout.Token));

        Assert.Equal(TrackStatus.Untracked, ended.Status);
        Assert.False(Nodes[holder].IsOnline("ann"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Writes_to_a_listed_lease_do_not_wait_for_a_paused_bystander(int holder)
    {
        var (node, _, bystander) = await StartAsync();
        await TrackAndReplicateAsync(Nodes[holder], Room);
        using var pause = Pause(bystander);

        TrackResult[] results =
        [
            await WithinAsync(AtOnce, node.TrackAsync(Room, "ann", LongLease)),
            await WithinAsync(AtOnce, node.UpdateAsync(Room, "ann", LongLease, new { status = "away" })),
            await WithinAsync(AtOnce, node.SetInvisibleAsync(Room, "ann", LongLease, isInvisible: true)),
        ];

        Assert.Equal([TrackStatus.AlreadyTracked, TrackStatus.Updated, TrackStatus.Updated], results.Select(result => result.Status));
    }

    [Theory]
    [InlineData(BackendCall.Kick, 0)]
    [InlineData(BackendCall.Kick, 1)]
    [InlineData(BackendCall.RemoveKey, 0)]
    [InlineData(BackendCall.RemoveKeyEverywhere, 1)]
    public async Task A_removal_ends_a_listed_connection_before_it_waits_for_a_paused_bystander(BackendCall removal, int holder)
    {
        var (node, _, bystander) = await StartAsync();
        var disconnected = new ConcurrentQueue<string>();
        Nodes[holder].ConnectionRemoved += (connection, _) => disconnected.Enqueue(connection);
        await Time.RunAsync(Nodes[holder].TrackAsync(Room, "ann", Owner.Connection("c1")));
        await Time.AdvanceAsync(Seconds(1));
        using var pause = Pause(bystander);

        var removed = new RecordedLease(Time, Room, "ann").CallAsync(node, removal);
        await Time.AdvanceAsync(AtOnce);

        Assert.False(Nodes[holder].IsOnline("ann"));
        Assert.Equal(removal == BackendCall.Kick ? ["c1"] : Array.Empty<string>(), disconnected);
        await Time.RunAsync(removed);
    }

    [Fact]
    public async Task Ends_of_own_leases_in_many_topics_do_not_wait_for_a_broken_link()
    {
        var (node, _, bystander) = await StartAsync();
        await TrackAndReplicateAsync(node, Topics);
        InMemoryTransport.Of(node).Partition(InMemoryTransport.Of(bystander));

        foreach (var topic in Topics)
            Assert.Equal(TrackStatus.Untracked, (await WithinAsync(AtOnce, node.UntrackAsync(topic, "ann", LongLease))).Status);
    }

    [Fact]
    public async Task Removals_by_key_in_many_topics_wait_once_for_a_broken_link()
    {
        var (node, _, bystander) = await StartAsync();
        await TrackAndReplicateAsync(node, Topics);
        InMemoryTransport.Of(node).Partition(InMemoryTransport.Of(bystander));

        Assert.Equal(1, (await WithinAsync(OneWait, node.UntrackKeyAsync(Topics[0], "ann"))).Count);

        foreach (var topic in Topics[1..])
            Assert.Equal((1, 1), OutcomeOf(await WithinAsync(AtOnce, node.UntrackKeyAsync(topic, "ann"))));
    }

    [Theory]
    [InlineData(BackendCall.End)]
    [InlineData(BackendCall.Update)]
    [InlineData(BackendCall.Hide)]
    public async Task Calls_for_absent_leases_in_many_topics_wait_once_for_a_broken_link_and_find_nothing(BackendCall call)
    {
        var (node, _, bystander) = await StartAsync();
        InMemoryTransport.Of(node).Partition(InMemoryTransport.Of(bystander));

        foreach (var (index, topic) in Topics.Index())
        {
            var sent = call switch
            {
                BackendCall.End => node.UntrackAsync(topic, "ann", LongLease),
                BackendCall.Update => node.UpdateAsync(topic, "ann", LongLease, Meta.Empty),
                _ => node.SetInvisibleAsync(topic, "ann", LongLease, isInvisible: true),
            };
            Assert.Equal(TrackStatus.NotTracked, (await WithinAsync(index == 0 ? OneWait : AtOnce, sent)).Status);
        }
    }

    [Fact]
    public async Task A_node_that_was_silent_is_asked_again_once_it_responds()
    {
        var (node, _, bystander) = await StartAsync(SlowPushes);
        using (Pause(bystander))
            Assert.Equal([bystander.Self], (await WithinAsync(OneWait, node.UntrackKeyAsync(Room, "ann"))).Unanswered);
        await Time.AdvanceAsync(Seconds(3));

        await Time.RunAsync(bystander.TrackAsync(Room, "opens-the-window", Owner.Connection("c0")));
        await Time.RunAsync(bystander.TrackAsync(Room, "ann", LongLease));

        Assert.Equal((1, 0), OutcomeOf(await WithinAsync(AtOnce, node.UntrackKeyAsync(Room, "ann"))));
    }

    [Fact]
    public async Task Each_removal_reports_a_silent_node_that_holds_a_listed_presence()
    {
        var (node, _, holder) = await StartAsync();
        await TrackAndReplicateAsync(holder, Topics[..2]);
        InMemoryTransport.Of(node).Partition(InMemoryTransport.Of(holder));

        foreach (var topic in Topics[..2])
            Assert.Equal([holder.Self], (await WithinAsync(Seconds(3.1), node.UntrackKeyAsync(topic, "ann"))).Unanswered);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Thousands_of_ends_that_a_silent_holder_has_missed_apply_when_it_responds(bool isBulk)
    {
        var (node, _, holder) = await StartAsync();
        var topics = Enumerable.Range(0, isBulk ? 3_000 : 600).Select(index => $"room:{index}").ToArray();
        await TrackAndReplicateAsync(holder, topics);
        InMemoryTransport.Of(node).LosesFrames = true;

        await Time.RunAsync(
            isBulk
                ? node.UntrackManyAsync([.. topics.Select(topic => (topic, "ann", LongLease))])
                : Task.WhenAll(topics.Select(topic => node.UntrackAsync(topic, "ann", LongLease)))
        );
        Assert.Equal(topics.Length, holder.GetByKey("ann").Count);
        InMemoryTransport.Of(node).LosesFrames = false;

        Assert.InRange(await Time.UntilAsync(() => !holder.IsOnline("ann")), TimeSpan.Zero, Seconds(3));
    }

    // A CPU quota pauses a process in short bursts.
    [Fact]
    public async Task Ends_of_own_leases_do_not_wait_for_a_throttled_bystander()
    {
        var (node, _, bystander) = await StartAsync();
        await TrackAndReplicateAsync(node, Topics);

        foreach (var topic in Topics[..10])
        {
            using (Pause(bystander))
            {
                var ended = node.UntrackAsync(topic, "ann", LongLease);
                await Time.AdvanceAsync(AtOnce);
                Assert.True(ended.IsCompletedSuccessfully);
                await Time.AdvanceAsync(Seconds(0.35));
            }

            await Time.AdvanceAsync(Seconds(0.04));
        }

        Assert.Equal(Topics.Length - 10, node.GetByKey("ann").Count);
    }

    [Theory]
    [InlineData(BackendCall.End, true)]
    [InlineData(BackendCall.End, false)]
    [InlineData(BackendCall.RemoveKey, true)]
    [InlineData(BackendCall.RemoveKey, false)]
    [InlineData(BackendCall.RemoveOwner, true)]
    [InlineData(BackendCall.Kick, true)]
    public async Task An_end_does_not_wait_for_the_flush_window_of_busy_peers(BackendCall end, bool isTracked)
    {
        var (node, b, c) = await StartAsync("\npresence.flush-window = 100ms\n");
        var (lease, updates) = (new RecordedLease(Time, Room, "ann"), 0);

        for (var round = 0; round < 10; round++)
        {
            if (isTracked)
                await Time.RunAsync(lease.CallAsync(node, BackendCall.Track));
            for (var step = 0; step < 7; step++)
            {
                await Time.RunAsync(Task.WhenAll(UpdateAsync(b), UpdateAsync(c)));
                await Time.AdvanceAsync(Seconds(0.005));
            }

            var ended = lease.CallAsync(node, end);

            Assert.InRange(await Time.UntilAsync(() => ended.IsCompleted), TimeSpan.Zero, AtOnce);
            await ended;
            Assert.False(node.IsOnline("ann"));
        }

        Task UpdateAsync(Tracker peer) => peer.TrackOrUpdateAsync(Room, "busy", Owner.Connection($"{peer.Self}"), new { n = updates++ });
    }

    private static (int Ended, int Unanswered) OutcomeOf(HoldersResult result) => (result.Count, result.Unanswered.Count);

    private async Task TrackAndReplicateAsync(Tracker holder, params string[] topics)
    {
        await Time.RunAsync(holder.TrackManyAsync([.. topics.Select(topic => new TrackRequest(topic, "ann", LongLease, Meta.Empty))]));
        await Time.AdvanceAsync(Seconds(1));
    }
}
