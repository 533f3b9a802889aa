using PresenceTracker.Tests.Library.Actors;

namespace PresenceTracker.Tests.Library.Owners;

/// <summary>Owners that end with their token, and are never disposed.</summary>
public sealed class TokenOwnerTests : VirtualTimeTest
{
    [Fact]
    public async Task Cancellation_starts_the_leave_grace()
    {
        using var connection = new CancellationTokenSource();
        var owner = Owner.UntilDisposed(connection.Token).ToOwner();
        await Tracker.TrackManyAsync([new(Room, "ann", owner, Meta.Empty)]);
        await using var room = await Tracker.SubscribeAsync(Room);

        await connection.CancelAsync();

        await AdvanceAsync(TimeSpan.FromSeconds(2.9));
        Assert.Equal(owner, Owner.Of(Assert.Single(Tracker.List(Room))));
        await AdvanceAsync(TimeSpan.FromSeconds(0.1));
        Assert.Equal(LeaveReason.ConnectionLost, (await room.NextEventAsync()).Reason);
    }

    [Fact]
    public async Task A_player_who_quits_during_the_login_leaves_nothing_behind()
    {
        using var connection = new CancellationTokenSource();
        var owner = Owner.UntilDisposed(connection.Token).ToOwner();
        await connection.CancelAsync();

        Tracker.LogIn("ann", owner);
        var single = await Tracker.TrackAsync(Room, "ann", owner);
        var batch = await Tracker.TrackManyAsync([
            new(Room, "ann", owner, Meta.Empty),
            new(Room, "bob", Owner.Connection("c2"), Meta.Empty),
        ]);

        Assert.Equal(["bob"], Tracker.List(Room).Keys);
        Assert.Equal(
            [TrackStatus.NotTracked, TrackStatus.NotTracked, TrackStatus.Tracked],
            batch.Prepend(single).Select(one => one.Status)
        );
        Assert.Empty(Tracker.Logins.Find("ann"));
    }

    [Fact]
    public async Task A_player_who_returns_within_the_grace_has_only_the_new_meta()
    {
        using CancellationTokenSource first = new(),
            second = new();
        await Tracker.TrackAsync(Room, "ann", Owner.UntilDisposed(first.Token).ToOwner(), new { level = 1 });
        await using var room = await Tracker.SubscribeAsync(Room);

        await QueueCallsTogetherAsync(() =>
        {
            first.Cancel();
            return Tracker.TrackAsync(Room, "ann", Owner.UntilDisposed(second.Token).ToOwner(), new { level = 2 });
        });

        Assert.Equal("""{"level":2}""", $"{Assert.Single(Tracker.List(Room)).Meta}");
        Assert.Empty((await room.NextAsync()).KeysLeft);
    }

    [Fact]
    public async Task Cancellation_on_another_thread_leaves_no_presence()
    {
        for (var round = 0; round < 300; round++)
        {
            using var connection = new CancellationTokenSource();
            var owner = Owner.UntilDisposed(connection.Token).ToOwner();
            var canceled = Task.Run(connection.Cancel);
            for (var key = 0; key < 20; key++)
                _ = Tracker.TrackAsync(Room, $"{key}", owner, leaveGrace: TimeSpan.Zero);
            await canceled;
        }

        await Tracker.WaitForIdleAsync().InTime();
        Assert.Empty(Tracker.List(Room));
    }

    [Fact]
    public async Task An_owner_ends_on_every_tracker_even_after_a_canceled_untrack()
    {
        await using var other = PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "akka.loglevel = OFF" });
        using var connection = new CancellationTokenSource();
        var owner = Owner.UntilDisposed(connection.Token).ToOwner();
        await Tracker.TrackAsync(Room, "ann", owner, leaveGrace: TimeSpan.Zero);
        await other.Tracker.TrackAsync(Room, "ann", owner, leaveGrace: TimeSpan.Zero);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Tracker.UntrackAsync(owner, new CancellationToken(canceled: true)));

        await connection.CancelAsync();

        await Expect.UntilAsync(() => !Tracker.IsOnline("ann") && !other.Tracker.IsOnline("ann"), "both presences to end");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Neither_the_tracker_nor_the_token_keeps_a_session_that_has_ended(bool isCanceled)
    {
        using var connection = new CancellationTokenSource();

        var session = await Task.Run(PlayAsync);

        await Expect.UntilAsync(IsCollected, "the session to be collected");

        async Task<WeakReference[]> PlayAsync()
        {
            var owner = Owner.UntilDisposed(connection.Token).ToOwner();
            var login = Tracker.LogIn("ann", owner);
            await Tracker.TrackAsync(Room, "ann", owner, leaveGrace: TimeSpan.Zero);
            await (isCanceled ? connection.CancelAsync() : Tracker.UntrackAsync(owner));
            if (!isCanceled)
                login.Dispose();
            return [new(owner.Lifetime), new(login)];
        }

        bool IsCollected()
        {
            GC.Collect();
            return !session.Any(reference => reference.IsAlive);
        }
    }
}
