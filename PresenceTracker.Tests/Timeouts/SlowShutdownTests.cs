using Microsoft.Extensions.Hosting;
using Moq;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>A host whose work continues after its clients have gone. The times are those of timeouts.md and deployment.md.</summary>
public sealed class SlowShutdownTests : VirtualHostsTest
{
    private Tracker _peer = null!;
    private Tracker _third = null!;
    private JobHost _host = null!;

    private Tracker Stopping => _host.Tracker;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_job_can_read_publish_and_ban_until_it_has_stopped(bool isJobFirst)
    {
        await StartAsync(isJobFirst);
        var messages = DisposeAfterTest(await _peer.SubscribeMessagesAsync(Room));
        var received = messages.Messages().FirstAsync().AsTask();

        _host.BeginStop();
        await Time.AdvanceAsync(Seconds(40));

        Assert.False(Stopping.IsReady);
        await _peer.TrackAsync(Room, "bob", Owner.Connection("bob"));
        await Time.UntilAsync(() => Stopping.IsOnline("bob"));
        await Time.RunAsync(Stopping.BanAsync("bob", TimeSpan.FromHours(1)));
        await Time.UntilAsync(() => !_peer.IsOnline("bob") && _peer.ListBans().Count == 1);
        await Time.RunAsync(Stopping.PublishAsync(Room, "saved", 1));
        await Time.RunAsync(_host.StopAsync());
        await Time.RunAsync(received);
        Assert.Equal("saved", (await received).Name);
        Assert.NotNull(_peer.FindBan(Room, "bob"));
        await Time.UntilAsync(() => _peer.Nodes.Count == 2);
    }

    [Theory]
    [InlineData("runs on")]
    [InlineData("ends")]
    [InlineData("is killed")]
    public async Task Presences_end_after_1_s_plus_their_leave_grace_whatever_the_job_does(string job)
    {
        await StartAsync();
        var room = DisposeAfterTest(await _peer.SubscribeAsync(Room));
        var began = Time.GetUtcNow();

        _host.BeginStop();
        Assert.InRange(await Time.UntilAsync(() => !_peer.IsOnline("bot")), Seconds(0), Seconds(1.1));
        await Time.AdvanceAsync(Seconds(2));
        if (job != "runs on")
            await Time.RunAsync(job == "ends" ? _host.StopAsync() : InMemoryTransport.Of(Stopping).Shutdown());
        await Time.UntilAsync(() => !_peer.IsOnline("ann"));

        Assert.InRange(Time.GetUtcNow() - began, Seconds(3.9), Seconds(4.1));
        Assert.Equal(LeaveReason.NodeLeft, (await room.NextEventAsync()).Reason);
        Assert.Equal(LeaveReason.NodeLeft, (await room.NextEventAsync()).Reason);
        await Time.AdvanceAsync(Seconds(20));
        await Time.RunAsync(_host.StopAsync());
        Assert.InRange(_peer.LastSeen("ann")!.Value - began, Seconds(0), Seconds(1.1));
    }

    [Fact]
    public async Task A_user_who_stays_away_is_held_for_16_to_26_s_if_the_others_are_back_at_once()
    {
        await StartAsync();
        await ConnectAsync(Stopping);
        _host.BeginStop();
        await Time.AdvanceAsync(Seconds(2));

        await ConnectAsync(_peer);

        Assert.Equal(new TopicCount(11, 11), _peer.Count(Room));
        Assert.InRange(Seconds(2) + await Time.UntilAsync(() => !_peer.IsOnline("ann")), Seconds(16), Seconds(26));

        static Task ConnectAsync(Tracker node) =>
            Task.WhenAll(Enumerable.Range(0, 10).Select(user => node.TrackAsync(Room, $"user {user}", Owner.Connection($"c{user}"))));
    }

    [Fact]
    public async Task Neither_a_new_node_nor_a_healed_partition_lists_the_stopping_nodes_users_again()
    {
        await StartAsync();
        _host.BeginStop();
        await Time.UntilAsync(() => _peer.Count(Room).Keys == 0);

        var joined = StartNode(options => options.Seeds.Add(_peer.Self.Address)).Tracker;
        Assert.InRange(await Time.UntilAsync(() => joined.IsReady), Seconds(0), Seconds(2));
        var links = Array.ConvertAll([_peer, _third, joined], InMemoryTransport.Of);
        Array.ForEach(links, InMemoryTransport.Of(Stopping).Partition);
        await Time.UntilAsync(() => _peer.Nodes.Any(node => node.State == NodeState.Down));
        Array.ForEach(links, InMemoryTransport.Of(Stopping).Heal);
        await Time.UntilAsync(() => _peer.Nodes.Count(node => node.State == NodeState.Up) == 4);
        await Time.AdvanceAsync(Seconds(5));

        Assert.Empty(_peer.List(Room));
        Assert.Empty(joined.List(Room));
    }

    [Fact]
    public async Task A_last_seen_time_that_is_erased_during_the_job_stays_erased()
    {
        await StartAsync();
        _host.BeginStop();
        await Time.AdvanceAsync(Seconds(10));
        await Time.RunAsync(_peer.ForgetLastSeenAsync("ann"));
        await Time.AdvanceAsync(Seconds(10));

        await Time.RunAsync(_host.StopAsync());
        await Time.AdvanceAsync(Seconds(5));

        Assert.Null(_peer.LastSeen("ann"));
    }

    [Fact]
    public async Task The_store_does_not_count_users_as_online_during_the_job()
    {
        var store = new Mock<ITrackerStore>();
        store.SetReturnsDefault(Task.FromResult<IReadOnlyList<StoredBan>>([]));
        store.SetReturnsDefault(Task.FromResult<IReadOnlyList<StoredLastSeen>>([]));
        var host = await StartHostAsync(seed: null, services =>
            services.Configure<PresenceTrackerOptions>(node => node.Store = store.Object)
        );
        await host.Tracker.TrackAsync(Room, "bot", LongLease);
        var began = Time.GetUtcNow();

        host.BeginStop();
        await Time.AdvanceAsync(Seconds(20));
        await Time.RunAsync(host.StopAsync());

        var heartbeat = (long)store.Invocations.Last(call => call.Method.Name == nameof(ITrackerStore.MergeLastSeenAsync)).Arguments[1]!;
        Assert.InRange(TimeSpan.FromTicks(heartbeat - began.UtcTicks), Seconds(0), Seconds(1.1));
    }

    [Fact]
    public async Task The_node_leaves_at_the_shutdown_timeout_if_a_job_never_stops()
    {
        await StartAsync();
        using var timeout = new CancellationTokenSource(Seconds(10), Time);

        _host.BeginStop(timeout.Token);

        Assert.InRange(await Time.UntilAsync(() => _peer.Nodes.Count == 2), Seconds(10), Seconds(11));
    }

    [Fact]
    public async Task The_node_leaves_after_30_s_if_the_program_never_stops_its_host()
    {
        await StartAsync();

        _host.Host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        Assert.InRange(await Time.UntilAsync(() => _peer.Nodes.Count == 2), Seconds(30), Seconds(31));
    }

    [Fact]
    public async Task A_host_without_running_work_stops_at_once()
    {
        await StartAsync();

        var stopped = _host.StopAsync();

        Assert.InRange(await Time.UntilAsync(() => stopped.IsCompleted), Seconds(0), Seconds(0.9));
    }

    private async Task StartAsync(bool isJobFirst = false)
    {
        var nodes = await StartClusterAsync(count: 2);
        (_peer, _third) = (nodes[0].Tracker, nodes[1].Tracker);
        _host = await StartHostAsync(_peer, isJobFirst: isJobFirst);
        await Stopping.TrackAsync(Room, "ann", Owner.Connection("ann"));
        await Stopping.TrackAsync(Room, "bot", Owner.Connection("bot"), leaveGrace: TimeSpan.Zero);
        await Time.UntilAsync(() => _peer.Count(Room).Keys == 2);
    }
}
