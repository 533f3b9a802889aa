using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>
/// How long a shard batches its changes, depending on what it and the other nodes write. That time is the flush window, each batch is a
/// delta, and the budget is the target number of deltas per second.
/// </summary>
public sealed class AdaptiveWindowTests
{
    // 200 deltas per period of 400 ms, or 80 if they are broadcast.
    private static readonly ReplicationOptions Options = new() { DeltasPerSecondMax = 500 };

    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(100, 1, 0)]
    [InlineData(2, 500, 3)]
    [InlineData(20, 40, 30)]
    [InlineData(50, 8, 50)]
    [InlineData(100, 16, 175)]
    [InlineData(300, 16, 400)]
    public void The_window_grows_only_when_many_writers_exceed_the_budget(int writers, int changesEach, int windowMs)
    {
        var core = new CoreDriver(options: Options);
        PeersWrite(core, writers, changesEach);

        Assert.Equal(windowMs, WindowMsOf(core));
    }

    [Fact]
    public void The_window_shrinks_one_period_after_the_load_ends()
    {
        var core = new CoreDriver(options: Options);
        PeersWrite(core, writers: 50, changesEach: 8);

        core.Advance(AdaptiveWindow.Max);
        Assert.Equal(50, WindowMsOf(core));
        core.Advance(AdaptiveWindow.Max);
        Assert.Equal(0, WindowMsOf(core));
    }

    [Fact]
    public void Broadcasts_get_a_smaller_budget_because_nodes_forward_them()
    {
        var core = new CoreDriver(options: Options);
        for (var writer = 0; writer < 50; writer++)
        {
            core.Feed(PushOfNewPeer(core, writer, changes: 8) with { PushNumber = 0, IsBroadcast = true });
        }

        Assert.Equal(200, WindowMsOf(core));
    }

    [Theory]
    [InlineData(1, 201)]
    [InlineData(2, 101)]
    [InlineData(3, 81)]
    [InlineData(100, 81)]
    public void A_single_writer_waits_only_while_it_exceeds_the_budget_for_its_peers(int peers, int sentAtOnce)
    {
        var core = new CoreDriver(options: Options);
        for (var peer = 0; peer < peers; peer++)
            AddPeer(core, peer);

        Assert.Equal((sentAtOnce, TimeSpan.FromMilliseconds(5)), WriteUntilOneWaits(core, changesMax: 2_000));

        core.Advance(TimeSpan.FromMilliseconds(5));
        core.Advance(2 * AdaptiveWindow.Max);
        Assert.Equal(0, WindowMsOf(core));
    }

    [Fact]
    public void Only_the_first_change_is_flushed_immediately_above_the_budget_or_with_a_fixed_window()
    {
        var busy = new CoreDriver(options: Options);
        PeersWrite(busy, writers: 50, changesEach: 8);

        Assert.Equal(1, WriteUntilOneWaits(busy).SentAtOnce);
        Assert.Equal(1, WriteUntilOneWaits(new CoreDriver(options: Options with { DeltasPerSecondMax = null })).SentAtOnce);
    }

    [Fact]
    public void A_fixed_window_ignores_the_load()
    {
        var core = new CoreDriver(
            options: new ReplicationOptions { FlushWindow = TimeSpan.FromMilliseconds(7), DeltasPerSecondMax = null }
        );
        PeersWrite(core, writers: 100, changesEach: 50);

        Assert.Equal(7, WindowMsOf(core));
    }

    [Fact]
    public void Pulled_changes_do_not_widen_the_window()
    {
        var core = new CoreDriver(options: Options);
        PeersWrite(core, writers: 100, changesEach: 10, isPulled: true);

        Assert.Equal(0, WindowMsOf(core));
    }

    [Fact]
    public void Many_shards_do_not_slow_down_a_small_cluster()
    {
        var options = new ReplicationOptions { Set = new PresenceSetOptions { ShardCount = 256 } };
        var core = new CoreDriver(options: options);
        for (var writer = 0; writer < 2; writer++)
        {
            // Without entries, because the topic belongs to another shard.
            var push = PushOfNewPeer(core, writer, changes: 1_000);
            core.Feed(push with { Changes = push.Changes with { Entries = [] } });
        }

        Assert.Equal(3, WindowMsOf(core));
    }

    [Fact]
    public void A_full_operation_log_keeps_the_changes_that_wait_for_the_flush()
    {
        const ulong Leaves = 80;
        var set = new PresenceSetOptions { OperationLogBytesMax = 150 * OperationLog.BytesPerRemoval };
        var core = new CoreDriver(options: Options with { Set = set });
        for (var writer = 0; writer < 4; writer++)
        {
            var push = PushOfNewPeer(core, writer, changes: 60);
            var removals = Enumerable
                .Range(1, 30)
                .Select(sequence => new Removal(30 + (ulong)sequence, (ulong)sequence, RemovalCause.Untracked));
            core.Feed(push with { Changes = push.Changes with { Entries = [], Removals = [.. removals] } });
        }

        var (sent, _) = WriteUntilOneWaits(core);
        for (var user = 0UL; user < Leaves; user++)
        {
            core.Track($"user {user}");
            core.Write(new WriteOperation.Untrack(Id($"user {user}"), RemovalCause.Untracked));
        }

        var gossipInputs = core.Advance(AdaptiveWindow.Max).OfType<ReplicationEffect.TellGossip>().Select(effect => effect.Input);
        var delta = Assert.Single(Assert.Single(gossipInputs.OfType<GossipInput.LocalChange>()).Deltas);
        Assert.Equal(((ulong)sent, (ulong)sent + 1 + (2 * Leaves), (int)Leaves), (delta.From, delta.To, delta.Removals.Length));
    }

    private static NodeId AddPeer(CoreDriver core, int number)
    {
        var node = new NodeId($"peer{number}:1", new Incarnation(1, 100 + (ulong)number));
        core.Feed(new MembershipEffect.NodeUp(new NodeRecord(node, 0, [])));
        return node;
    }

    private static GossipEffect.DeliverChanges PushOfNewPeer(CoreDriver core, int number, int changes) =>
        PeerChanges(from: 0, (ulong)changes, new ReplicaId(AddPeer(core, number), 0, 0));

    private static void PeersWrite(CoreDriver core, int writers, int changesEach, bool isPulled = false)
    {
        for (var writer = 0; writer < writers; writer++)
        {
            var push = PushOfNewPeer(core, writer, changesEach);
            core.Feed(isPulled ? push with { PushNumber = 0 } : push);
        }
    }

    // Writes too little to exceed the budget itself.
    private static double WindowMsOf(CoreDriver core)
    {
        var (sentAtOnce, wait) = WriteUntilOneWaits(core, changesMax: 10);
        Assert.NotEqual(0, sentAtOnce);
        core.Advance(wait);
        return Math.Round(wait.TotalMilliseconds);
    }

    /// <returns>A wait of zero if none of the changes waits.</returns>
    private static (int SentAtOnce, TimeSpan Wait) WriteUntilOneWaits(CoreDriver core, int changesMax = 100)
    {
        for (var sent = 0; sent < changesMax; sent++)
        {
            var effects = core.Track($"user {sent} at {core.Now}");
            if (!effects.Any(effect => effect is ReplicationEffect.TellGossip(GossipInput.LocalChange)))
                return (sent, Assert.Single(effects.OfType<ReplicationEffect.ScheduleTimer>()).After);
        }

        return (changesMax, TimeSpan.Zero);
    }
}
