using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Overload;

/// <summary>How a node batches its pushes to peers and its writes to clients, under a load that the test chooses.</summary>
public sealed class BatchingUnderLoadTests : VirtualNodesTest
{
    private FakeRuntime Runtime =>
        field ??= new(Time) { OnEnqueued = item => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false) };

    [Fact]
    public async Task A_busy_node_batches_a_small_room_for_50_ms()
    {
        var app = await StartAsync();
        var screen = await WatchAsync(app);
        await MakeBusyAsync();

        await app.Tracker.TrackAsync(Room, "ann", LongLease).InTime();
        Assert.Equal(TimeSpan.Zero, await Time.UntilAsync(() => screen.Shows("ann")));

        await app.Tracker.TrackAsync(Room, "bob", LongLease).InTime();

        Assert.Equal(Seconds(0.05), await Time.UntilAsync(() => screen.Shows("bob")));
    }

    [Theory]
    [InlineData("auto", 1)]
    [InlineData("5ms", 0)]
    public async Task A_node_with_a_backlog_sends_one_frame_for_all_topics_unless_the_flush_window_was_set(string window, int frames)
    {
        var peer = await StartAppAsync();
        var node = await Runtime.UseAsync(() =>
            Task.FromResult(StartNode(options => options.Seeds.Add(peer.Tracker.Self.Address), $"presence.flush-window = {window}").Tracker)
        );
        await Time.RunAsync(node.Ready);
        await Time.AdvanceAsync(Seconds(5));
        using var metrics = new MeterProbe(node.Self.Address);
        (Runtime.OnEnqueued, Runtime.QueuedWork) = (_ => { }, 5);

        for (var room = 0; room < 20; room++)
            await node.TrackAsync($"room:{room}", "ann", Owner.Connection("tab"));

        Assert.InRange(await Time.UntilAsync(() => peer.Tracker.GetByKey("ann").Count() == 20), TimeSpan.Zero, Seconds(0.05));
        Assert.Equal(frames, metrics.Read("presence.gossip.sent", "kind=PushFrame"));
    }

    [Fact]
    public async Task A_topic_writes_after_the_other_work_while_the_pool_has_a_long_queue()
    {
        var app = await StartAsync();
        var screen = await WatchAsync(app);
        var queued = new ConcurrentQueue<IThreadPoolWorkItem>();
        (Runtime.OnEnqueued, Runtime.QueuedWork) = (queued.Enqueue, 1_000_000);

        await app.Tracker.TrackAsync(Room, "ann", LongLease);
        await Time.UntilAsync(() => queued.Contains(Runtime.Load.Writers));
        Assert.Empty(screen.RefsOf("ann"));

        ((IThreadPoolWorkItem)Runtime.Load.Writers).Execute();
        await Time.UntilAsync(() => screen.RefsOf("ann").Any());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_long_queue_delays_no_topic_if_the_application_has_set_the_window(bool setsMaximum)
    {
        var app = await StartAsync(
            setsMaximum ? hub => hub.DiffWindowMax = Seconds(0.01) : hub => hub.DiffWindowPerConnection = TimeSpan.Zero
        );
        var screen = await WatchAsync(app);
        (Runtime.OnEnqueued, Runtime.QueuedWork) = (_ => { }, 1_000_000);

        await app.Tracker.TrackAsync(Room, "ann", LongLease);

        Assert.Equal(TimeSpan.Zero, await Time.UntilAsync(() => screen.Shows("ann")));
    }

    [Fact]
    public async Task A_quiet_topic_of_a_busy_node_does_not_queue_behind_other_topics()
    {
        var app = await StartAsync();
        var screen = await WatchAsync(app);
        await MakeBusyAsync();
        (Runtime.OnEnqueued, Runtime.QueuedWork) = (_ => { }, 1_000_000);

        await app.Tracker.TrackAsync(Room, "ann", LongLease);

        Assert.Equal(TimeSpan.Zero, await Time.UntilAsync(() => screen.Shows("ann")));
    }

    private Task<HubApp> StartAsync(Action<PresenceHubOptions>? configure = null) =>
        Runtime.UseAsync(() => StartAppAsync(services => services.Configure(configure ?? (_ => { }))));

    private async Task MakeBusyAsync()
    {
        var probes = new ConcurrentQueue<IThreadPoolWorkItem>();
        Runtime.OnBusyProbe = probes.Enqueue;
        while (!Runtime.Load.IsBusy())
        {
            await Time.AdvanceAsync(Seconds(0.1));
            Assert.True(probes.TryDequeue(out var probe));
            probe.Execute();
        }
    }
}
