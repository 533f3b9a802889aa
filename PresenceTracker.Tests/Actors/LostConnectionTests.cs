namespace PresenceTracker.Tests.Actors;

/// <summary>The word that a connection is lost, and what is asked for the same connection at the same time.</summary>
public sealed class LostConnectionTests : VirtualTimeTest
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    private readonly Owner _owner = Owner.Connection("c1");

    [Theory]
    [InlineData(0, false)]
    [InlineData(3, false)]
    [InlineData(0, true)]
    [InlineData(3, true)]
    public async Task Who_is_tracked_again_at_once_stays(int graceSeconds, bool isBeforeCrash)
    {
        var grace = TimeSpan.FromSeconds(graceSeconds);
        await Tracker.TrackAsync(Room, "ann", _owner, leaveGrace: grace);
        await Tracker.TrackAsync(Room, "bob", _owner, leaveGrace: grace);
        var shard = (IInternalActorRef)await ActorAsync("shard-0");

        shard.Suspend();
        Tracker.ConnectionLost("c1");
        var again = Tracker.TrackAsync(Room, "ann", _owner, leaveGrace: grace);
        if (isBeforeCrash)
            shard.Tell(Crash.Delivery);
        shard.Resume();

        Assert.Equal(TrackStatus.AlreadyTracked, (await again.InTime()).Status);
        await AdvanceAsync(2 * Grace);
        Assert.Equal(["ann"], Tracker.List(Room).Keys);
        Tracker.ConnectionLost("c1");
        await AdvanceAsync(Grace);
        Assert.Empty(Tracker.List(Room));
    }

    [Fact]
    public async Task Of_thousands_those_stay_who_are_tracked_again_at_once()
    {
        TrackRequest[] all = [.. Enumerable.Range(0, 2_500).Select(n => new TrackRequest(Room, $"user {n}", _owner, Meta.Empty))];
        await Tracker.TrackManyAsync(all);

        await AskTogetherAsync(() =>
        {
            Tracker.ConnectionLost("c1");
            return Tracker.TrackManyAsync(all[^10..]);
        });

        await AdvanceAsync(Grace);
        Assert.Equal(10, Tracker.Count(Room).Keys);
    }

    [Fact]
    public async Task Who_is_tracked_again_while_all_of_its_owner_is_being_ended_stays()
    {
        await Tracker.TrackAsync(Room, "ann", _owner);
        await Tracker.TrackAsync(Room, "bob", _owner);

        await AskTogetherAsync(async () =>
        {
            var untracked = Tracker.UntrackAsync(_owner);
            await Tracker.TrackAsync(Room, "ann", _owner);
            return await untracked;
        });

        Assert.Equal(["ann"], Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task Who_is_lost_again_after_that_leaves()
    {
        await Tracker.TrackAsync(Room, "ann", _owner);

        await AskTogetherAsync(() =>
        {
            Tracker.ConnectionLost("c1");
            var again = Tracker.TrackAsync(Room, "ann", _owner);
            Tracker.ConnectionLost("c1");
            return again;
        });

        await AdvanceAsync(Grace);
        Assert.Empty(Tracker.List(Room));
    }

    [Fact]
    public async Task An_update_does_not_bring_a_connection_back()
    {
        await Tracker.TrackAsync(Room, "ann", _owner);

        await AskTogetherAsync(() =>
        {
            Tracker.ConnectionLost("c1");
            return Tracker.UpdateAsync(Room, "ann", _owner, new { n = 1 });
        });

        await AdvanceAsync(Grace);
        Assert.Empty(Tracker.List(Room));
    }

    [Fact]
    public async Task The_grace_runs_from_the_first_word()
    {
        await Tracker.TrackAsync(Room, "ann", _owner);
        for (var second = 0; second < 3; second++)
        {
            Assert.Equal(["ann"], Tracker.List(Room).Keys);
            Tracker.ConnectionLost("c1");
            await AdvanceAsync(TimeSpan.FromSeconds(1));
        }

        Assert.Empty(Tracker.List(Room));
    }

    [Fact]
    public async Task Whoever_waits_for_the_word_to_be_taken_finds_it_done()
    {
        await Tracker.TrackAsync(Room, "ann", _owner, leaveGrace: TimeSpan.Zero);
        await Tracker.TrackAsync("room:2", "ann", _owner);

        await Tracker.ConnectionLostAsync("c1").InTime();

        Assert.Empty(Tracker.List(Room));
        Assert.Equal(["ann"], Tracker.List("room:2").Keys);
        await Tracker.ConnectionLostAsync("unknown").InTime();
        await Tracker.LeaveAsync().InTime();
        await Assert.ThrowsAsync<TrackerStoppedException>(() => Tracker.ConnectionLostAsync("c1").InTime());
    }

    /// <summary>Whoever serves a connection has a token that ends with it.</summary>
    [Fact]
    public async Task The_word_is_taken_though_its_token_is_cancelled()
    {
        await Tracker.TrackAsync(Room, "ann", _owner, leaveGrace: TimeSpan.Zero);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            Tracker.ConnectionLostAsync("c1", new CancellationToken(canceled: true))
        );

        await Expect.UntilAsync(() => Tracker.Count(Room).Metas == 0, "the presence to end");
    }

    [Fact]
    public async Task A_call_under_way_when_the_node_stops_in_order_is_told_of_that()
    {
        var shard = await ActorAsync("shard-0");

        // The next epoch of the shard waits for the owner watch, and the call for that epoch.
        ((IInternalActorRef)await ActorAsync("owner-watch")).Suspend();
        shard.Tell(Crash.Delivery);
        var tracked = Tracker.TrackAsync(Room, "ann", _owner);
        await shard.Ask<ActorIdentity>(new Identify(null), Expect.WaitTimeout);

        (await Node.ResolveOne(Expect.WaitTimeout)).Tell(new MembershipInput.LeaveRequested());

        Assert.Equal("it was asked to", (await Assert.ThrowsAsync<TrackerStoppedException>(() => tracked.InTime())).Reason);
    }
}
