using PresenceTracker.Tests.Library.Actors;

namespace PresenceTracker.Tests.Library.Owners;

public sealed class DisposableOwnerTests : VirtualTimeTest
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Disposal_or_cancellation_starts_the_leave_grace_and_ends_the_login(bool isDisposed)
    {
        using var request = new CancellationTokenSource();
        using var owner = Owner.UntilDisposed(request.Token);
        Tracker.LogIn("ann", owner);
        await Tracker.TrackAsync(Room, "ann", owner, new { level = 1 });
        await using var room = await Tracker.SubscribeAsync(Room);

        Action end = isDisposed ? owner.Dispose : request.Cancel;
        end();

        Assert.Empty(Tracker.Logins.Find("ann"));
        await AdvanceAsync(TimeSpan.FromSeconds(2.9));
        Assert.Equal(owner.Id, Assert.Single(Tracker.List(Room)).Owner);

        // A second end must not restart the grace.
        owner.Dispose();
        await AdvanceAsync(TimeSpan.FromSeconds(0.1));
        Assert.Equal(LeaveReason.ConnectionLost, (await room.NextEventAsync()).Reason);
    }

    /// <summary>ASP.NET Core does not cancel the token of a request that ends normally.</summary>
    [Fact]
    public void Every_owner_that_takes_a_token_also_ends_with_its_using_statement()
    {
        var takingToken = typeof(Owner)
            .GetMethods()
            .Where(method => method.GetParameters().Any(parameter => parameter.ParameterType == typeof(CancellationToken)));

        Assert.Equal(typeof(DisposableOwner), Assert.Single(takingToken).ReturnType);
    }

    [Fact]
    public async Task Calls_after_the_end_leave_nothing_behind()
    {
        using var aborted = Owner.UntilDisposed(new CancellationToken(canceled: true));
        var disposed = Owner.UntilDisposed();
        disposed.Dispose();

        foreach (var owner in (Owner[])[aborted, disposed])
        {
            Tracker.LogIn("ann", owner);
            Assert.Equal(TrackStatus.NotTracked, (await Tracker.TrackAsync(Room, "ann", owner)).Status);
        }

        Assert.Empty(Tracker.List(Room));
        Assert.Empty(Tracker.Logins.Find("ann"));
    }

    [Fact]
    public async Task Concurrent_disposal_cancellation_and_unawaited_tracks_leave_no_presence()
    {
        for (var round = 0; round < 300; round++)
        {
            using var request = new CancellationTokenSource();
            using var owner = Owner.UntilDisposed(request.Token);
            var ended = Task.WhenAll(Task.Run(request.Cancel), Task.Run(owner.Dispose), Task.Run(owner.Dispose));
            for (var key = 0; key < 20; key++)
                _ = Tracker.TrackAsync(Room, $"{key}", owner, leaveGrace: TimeSpan.Zero);
            await ended;
        }

        await Tracker.WaitForIdleAsync().InTime();
        Assert.Empty(Tracker.List(Room));
    }

    [Fact]
    public async Task A_long_lived_token_keeps_no_disposed_owner()
    {
        using var application = new CancellationTokenSource();

        var lifetime = await Task.Run(PlayAsync);

        await Expect.UntilAsync(IsCollected, "the owner to be collected");

        async Task<WeakReference> PlayAsync()
        {
            using var owner = Owner.UntilDisposed(application.Token);
            await Tracker.TrackAsync(Room, "ann", owner);
            return new(owner.ToOwner().Lifetime);
        }

        bool IsCollected()
        {
            GC.Collect();
            return !lifetime.IsAlive;
        }
    }

    [Fact]
    public async Task An_owner_can_be_disposed_after_its_node()
    {
        var owner = Owner.UntilDisposed();
        await using (var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "akka.loglevel = OFF" }))
            await node.Tracker.TrackAsync(Room, "ann", owner);

        Assert.Null(Record.Exception(owner.Dispose));
    }
}
