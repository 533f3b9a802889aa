using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>Calls that are made while the shard has not applied the earlier ones.</summary>
public sealed class CallOrderTests() : VirtualTimeTest(systemClock: new FakeTimeProvider())
{
    private readonly Owner _owner = Owner.Connection("c1");

    private int Score => Assert.Single(Tracker.GetByKey<Player>(Room, "ann")).Meta.Score;

    [Fact]
    public async Task Update_functions_apply_after_an_unawaited_track_and_before_later_writes()
    {
        await using var room = await Tracker.SubscribeAsync(Room);

        await QueueCallsTogetherAsync(() =>
        {
            _ = Tracker.TrackAsync(Room, "ann", _owner, new Player(1));
            _ = UpdateAsync(score => score + 1);
            _ = UpdateAsync(score => score * 10);
            _ = Tracker.UpdateAsync(Room, "ann", _owner, new Player(7));
            return Tracker.UntrackAsync(_owner);
        });

        var events = new List<PresenceEvent>();
        while (events is not [.., { Kind: PresenceEventKind.Left }])
            events.AddRange((await room.NextAsync()).Events);
        Assert.Equal([1, 2, 20, 7, 7], events.Select(change => change.Presence.Meta.As<Player>()!.Score));
    }

    [Fact]
    public async Task A_function_that_throws_for_an_outdated_meta_gets_the_current_one()
    {
        await Tracker.TrackAsync(Room, "ann", _owner, new Player(0));

        await QueueCallsTogetherAsync(() =>
        {
            _ = Tracker.UpdateAsync(Room, "ann", _owner, new Player(5));
            return UpdateAsync(score => 100 / score);
        });

        Assert.Equal(20, Score);
    }

    [Fact]
    public async Task A_track_after_untracking_the_owner_lists_the_new_meta()
    {
        await Tracker.TrackAsync(Room, "ann", _owner, new Player(1));

        await QueueCallsTogetherAsync(() =>
        {
            _ = Tracker.UntrackAsync(_owner);
            return Tracker.TrackAsync(Room, "ann", _owner, new Player(2));
        });

        await SettleAsync();
        Assert.Equal(2, Score);
    }

    [Fact]
    public async Task A_lease_becomes_invisible_after_an_unawaited_track()
    {
        var lease = Owner.Lease(TimeSpan.FromMinutes(1));

        await QueueCallsTogetherAsync(() =>
        {
            _ = Tracker.TrackAsync(Room, "ann", lease);
            return Tracker.SetInvisibleAsync(Room, "ann", lease, isInvisible: true);
        });

        Assert.Single(Tracker.ListInvisible(Room));
    }

    [Fact]
    public async Task A_hanging_function_delays_a_bounded_number_of_writes_to_its_own_key_for_five_seconds()
    {
        var (entered, released) = (
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            new TaskCompletionSource()
        );
        var update = await QueueCallsTogetherAsync(() =>
        {
            _ = Tracker.TrackAsync(Room, "ann", _owner, new Player(1), TimeSpan.Zero);
            return Task.FromResult(UpdateAsync(Hang));
        });
        Assert.Same(entered.Task, await Task.WhenAny(entered.Task, update).InTime());

        for (var i = 0; i < 100_000; i++)
            _ = Tracker.TrackAsync(Room, "ann", _owner);
        await Assert.ThrowsAsync<LimitExceededException>(() => Tracker.TrackAsync(Room, "ann", _owner).InTime());
        var lost = Tracker.ConnectionLostAsync("c1");
        await Tracker.TrackAsync(Room, "bob", Owner.Connection("c2")).InTime();
        await SettleAsync();
        Assert.Equal(1, Score);

        ((FakeTimeProvider)Tracker.SystemClock).Advance(TimeSpan.FromSeconds(5));
        await lost.InTime();
        released.SetResult();

        Assert.Equal(TrackStatus.NotTracked, (await update.InTime()).Status);
        Assert.Equal(["bob"], Tracker.List(Room).Keys);

        int Hang(int score)
        {
            entered.SetResult();
            released.Task.InTime().GetAwaiter().GetResult();
            return score + 1;
        }
    }

    [Fact]
    public async Task A_batch_that_waits_for_a_function_arrives_in_one_diff()
    {
        await Tracker.TrackAsync(Room, "bob", _owner);
        await using var room = await Tracker.SubscribeAsync(Room);

        await QueueCallsTogetherAsync(() =>
        {
            _ = Tracker.TrackAsync(Room, "ann", _owner, new Player(1));
            _ = UpdateAsync(score => score + 1);
            return Tracker.UntrackManyAsync([(Room, "ann", _owner), (Room, "bob", _owner)]);
        });

        Assert.Equal(2, (await room.Diffs().FirstAsync(diff => diff.Leaves.Any()).AsTask().InTime()).Leaves.Count());
    }

    [Fact]
    public async Task A_function_does_not_run_after_its_call_is_canceled()
    {
        using var timeout = new CancellationTokenSource();

        await QueueCallsTogetherAsync(() =>
        {
            _ = Tracker.TrackAsync(Room, "ann", _owner, new Player(1));
            _ = Tracker.UpdateAsync(Room, "ann", _owner, meta => meta.With(new Player(50)), timeout.Token);
            timeout.Cancel();
            return UpdateAsync(score => score + 1);
        });

        Assert.Equal(2, Score);
    }

    private Task<TrackResult> UpdateAsync(Func<int, int> change) =>
        Tracker.UpdateAsync(Room, "ann", _owner, meta => Metas.From(new Player(change(meta.As<Player>()!.Score))));

    private sealed record Player(int Score);
}
