using static PresenceTracker.Tests.Replication.CoreDriver;

namespace PresenceTracker.Tests.Replication;

/// <summary>What waits while a shard begins an epoch after a crash.</summary>
public sealed class EpochRebuildTests
{
    private static readonly ReplicationOptions Options = new() { WaitingOperationsMax = 4, WaitingOperationsPerBatch = 2 };

    [Fact]
    public void What_has_waited_is_carried_out_in_its_order_a_slice_in_each_turn()
    {
        var core = new CoreDriver(epoch: 1, options: Options);
        core.Write(Track("alice"));
        core.Write(Track("bob"), Track("carol"));
        core.Give(Disconnect(10, "alice"));
        core.Write(Track("dave"));

        var first = Complete(core);
        Assert.Equal([1UL, 2UL], Tokens(first));
        Assert.Empty(core.Track("erin").OfType<ReplicationEffect.Written>());

        // Each slice asks for the next.
        var rest = core.Advance(TimeSpan.Zero);
        Assert.Equal([10UL, 3UL, 4UL], Tokens(rest));
        Assert.Equal(["alice"], Diffs(rest).SelectMany(diff => diff.KeysLeft));
        Assert.Single(rest.OfType<ReplicationEffect.ScheduleTimer>(), schedule => schedule.Timer is ReplicationTimer.QueuedWritesDue);
        Assert.Equal([5UL], Tokens(core.Track("frank")));
    }

    [Fact]
    public void What_is_beyond_what_may_wait_is_refused_and_the_end_of_an_owner_is_not()
    {
        var core = new CoreDriver(epoch: 1, options: Options);
        Assert.Empty(core.Write(Track("alice"), Track("bob"), Track("carol")));

        Assert.Equal([new ReplicationEffect.WriteRejected(2)], core.Write(Track("dave"), Track("erin")));
        Assert.Empty(core.Write(Track("dave")));
        Assert.Equal([new ReplicationEffect.WriteRejected(4)], core.Write(Track("erin")));
        Assert.Empty(core.Give(Disconnect(10, "alice")));

        Assert.Equal([1UL], Tokens(Complete(core)));
        Assert.Empty(core.Write(Track("erin")));
        Assert.Equal([3UL, 10UL, 5UL], Tokens(core.Advance(TimeSpan.Zero)));
    }

    [Fact]
    public void A_timer_of_the_epoch_that_crashed_does_not_end_the_rebuild_of_the_next()
    {
        var crashed = new CoreDriver(epoch: 1, options: Options);
        var timer = RebuildTimer(crashed.Give(new ReplicationInput.Replayed(Epoch: 1, [], IsLast: true)));

        var core = new CoreDriver(epoch: 2, options: Options);
        core.Track("alice");
        Assert.Empty(Tokens(core.Give(new ReplicationInput.TimerFired(timer))));
        var own = RebuildTimer(core.Give(new ReplicationInput.Replayed(Epoch: 2, [], IsLast: true)));
        Assert.Empty(Tokens(core.Give(new ReplicationInput.TimerFired(timer))));
        Assert.Equal([1UL], Tokens(core.Give(new ReplicationInput.TimerFired(own))));
    }

    private static ReplicationTimer RebuildTimer(IEnumerable<ReplicationEffect> effects) =>
        effects.OfType<ReplicationEffect.ScheduleTimer>().Select(schedule => schedule.Timer).OfType<ReplicationTimer.RebuildDue>().Single();

    private static WriteOperation Track(string key) =>
        new WriteOperation.Track(Id(key), $"ref of {key}", Meta.Empty, TimeSpan.Zero, OrUpdate: false);

    private static ReplicationInput Disconnect(ulong token, string key) =>
        new ReplicationInput.Writes([new ReplicationInput.Write(token, [new WriteOperation.Disconnect(Id(key))], MayBeRejected: false)]);

    private static List<ReplicationEffect> Complete(CoreDriver core)
    {
        core.Give(new ReplicationInput.Introduced());
        return core.Give(new ReplicationInput.Replayed(Epoch: 1, [], IsLast: true));
    }

    private static IEnumerable<ulong> Tokens(IEnumerable<ReplicationEffect> effects) =>
        effects.OfType<ReplicationEffect.Written>().Select(written => written.Token);
}
