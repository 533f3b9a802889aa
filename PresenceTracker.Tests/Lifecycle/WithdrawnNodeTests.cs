using Microsoft.Extensions.Hosting;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Lifecycle;

/// <summary>The application's writes and loops on a node that has withdrawn, and waits for its host to stop.</summary>
public sealed class WithdrawnNodeTests : VirtualHostsTest
{
    private static readonly Owner Ann = Owner.Connection("ann");
    private static readonly Meta Away = Metas.From(new { status = "away" });

    private Tracker _peer = null!;
    private JobHost _host = null!;

    private Tracker Stopping => _host.Tracker;

    [Fact]
    public async Task Every_track_and_update_for_a_connection_fails()
    {
        await StartAsync();
        await WithdrawAsync();
        using var request = new CancellationTokenSource();
        Func<CancellationToken, Task>[] writes =
        [
            token => Stopping.TrackAsync(Room, "bob", Ann, cancellationToken: token),
            token => Stopping.TrackOrUpdateAsync(Room, "ann", Ann, Away, cancellationToken: token),
            token => Stopping.TrackInvisibleAsync(Room, "bob", Ann, cancellationToken: token),
            token => Stopping.TrackManyAsync([new(Room, "bob", Ann, Away), new(Room, "cat", LongLease, Away)], token),
            token => Stopping.UpdateAsync(Room, "ann", Ann, Away, token),
            token => Stopping.UpdateAsync(Room, "ann", Ann, _ => Away, token),
            token => Stopping.SetInvisibleAsync(Room, "ann", Ann, isInvisible: true, token),
        ];

        foreach (var write in writes)
        {
            await Assert.ThrowsAsync<TrackerStoppedException>(() => write(CancellationToken.None));
            var canceled = await Assert.ThrowsAsync<OperationCanceledException>(() => write(request.Token));
            Assert.IsType<TrackerStoppedException>(canceled.InnerException);
        }

        Assert.Throws<TrackerStoppedException>(() => Stopping.LogIn("bob", Owner.Connection("bob")));
    }

    [Theory]
    [InlineData("PUT", "api/topics/lobby/presences/bob")]
    [InlineData("POST", "api/presences")]
    public async Task The_HTTP_API_answers_a_renewal_with_503(string method, string path)
    {
        var app = await StartAppAsync();
        using var renewal = new HttpRequestMessage(new HttpMethod(method), path);
        renewal.Content = new StringContent("""{"topic":"lobby","key":"bob"}""");
        app.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await Time.AdvanceAsync(Seconds(1.5));

        using var response = await app.Http.SendAsync(renewal);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
    }

    [Fact]
    public async Task Untracking_succeeds()
    {
        await StartAsync();
        await WithdrawAsync();

        Assert.Equal(TrackStatus.Untracked, (await Stopping.UntrackAsync(Room, "bot", LongLease)).Status);
        await Stopping.ConnectionLostAsync("ann");
        Assert.Equal(1, await Stopping.UntrackAsync(Ann));
    }

    [Fact]
    public async Task A_lease_of_another_node_can_be_renewed_and_updated()
    {
        await StartAsync();
        await _peer.TrackAsync(Room, "cat", LongLease);
        await WithdrawAsync();

        await Time.RunAsync(Stopping.TrackAsync(Room, "cat", LongLease));
        await Time.RunAsync(Stopping.UpdateAsync(Room, "cat", LongLease, Away));

        Assert.Equal(Away.ToString(), Assert.Single(_peer.GetByKey(Room, "cat")).Meta.ToString());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_peer_takes_over_a_lease_that_it_renews_during_the_leave_grace(bool isInvisible)
    {
        await StartAsync(services => services.Configure<PresenceTrackerOptions>(options => options.LeaseHandover = false));
        await Stopping.TrackAsync(Room, "cat", LongLease, leaveGrace: Seconds(5));
        await Stopping.SetInvisibleAsync(Room, "cat", LongLease, isInvisible);
        await WithdrawAsync();

        await Time.RunAsync(_peer.TrackAsync(Room, "cat", LongLease));
        await Time.AdvanceAsync(Seconds(20));

        Assert.Equal(["cat"], (isInvisible ? _peer.ListInvisible(Room) : _peer.List(Room)).Keys);
    }

    [Fact]
    public async Task A_player_who_reconnects_when_an_update_fails_is_never_offline()
    {
        await StartAsync();
        var (node, owner) = (Stopping, Ann);

        _host.BeginStop();
        for (var tick = 0; tick < 40; tick++)
        {
            if (await Record.ExceptionAsync(() => node.TrackOrUpdateAsync(Room, "ann", owner, new { tick })) is TrackerStoppedException)
                (node, owner) = (_peer, Owner.Connection("second call"));
            await Time.AdvanceAsync(Seconds(0.25));
            Assert.True(_peer.IsOnline("ann"), $"Offline in tick {tick}.");
        }
    }

    [Fact]
    public async Task Loops_over_presences_without_a_token_throw_after_4_s()
    {
        await StartAsync();
        var readers = await ReadEveryKindAsync(CancellationToken.None);

        await StopAndExpectEndAsync(readers);

        await Assert.AllAsync(readers, reader => Assert.ThrowsAsync<TrackerStoppedException>(() => reader));
    }

    [Fact]
    public async Task Loops_over_presences_with_a_token_end_normally_after_4_s()
    {
        await StartAsync();
        using var request = new CancellationTokenSource();
        var readers = await ReadEveryKindAsync(request.Token);

        await StopAndExpectEndAsync(readers);

        Assert.All(readers, reader => Assert.Equal(TaskStatus.RanToCompletion, reader.Status));
    }

    [Theory]
    [InlineData(0.7)]
    [InlineData(15)]
    public async Task A_stream_that_enumerates_again_after_each_heartbeat_throws_after_4_s(double heartbeatSeconds)
    {
        await StartAsync();
        var room = DisposeAfterTest(await Stopping.SubscribeAsync(Room));
        var stream = StreamAsync();

        await StopAndExpectEndAsync(stream);

        await Assert.ThrowsAsync<TrackerStoppedException>(() => stream);

        async Task StreamAsync()
        {
            for (var heartbeats = 0; heartbeats < 100; heartbeats++)
            {
                using var heartbeat = new CancellationTokenSource(Seconds(heartbeatSeconds), Time);
                try
                {
                    await room.Diffs(heartbeat.Token).CountAsync().ConfigureAwait(false);
                }
                catch (OperationCanceledException)
                {
                    // A real stream sends its heartbeat here.
                }
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Stopped_completes_after_4_s_whether_or_not_the_program_stops_its_host(bool stopsHost)
    {
        await StartAsync();

        _host.Host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        if (stopsHost)
            _host.BeginStop();

        Assert.InRange(await Time.UntilAsync(() => Stopping.Stopped.IsCompleted), Seconds(3.9), Seconds(4.2));
        Assert.False(Stopping.HasFailed);
    }

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 7)]
    public async Task An_outer_loop_with_a_token_is_canceled(bool subscribesAgain, int seconds)
    {
        await StartAsync();
        using var caller = new CancellationTokenSource();
        var room = DisposeAfterTest(await Stopping.SubscribeAsync(Room));
        var loop = ReadRepeatedlyAsync();

        _host.BeginStop();

        Assert.InRange(await Time.UntilAsync(() => loop.IsCompleted), Seconds(seconds - 0.1), Seconds(seconds + 0.3));
        Assert.Equal(TaskStatus.Canceled, loop.Status);

        async Task ReadRepeatedlyAsync()
        {
            for (var round = 0; round < 10; round++)
            {
                await room.Diffs(caller.Token).CountAsync().ConfigureAwait(false);
                if (subscribesAgain)
                    room = DisposeAfterTest(await Stopping.SubscribeAsync(Room).ConfigureAwait(false));
            }
        }
    }

    [Fact]
    public async Task A_job_can_wait_2_s_for_a_reply_late_in_the_shutdown()
    {
        await StartAsync();
        _host.BeginStop();
        await Time.AdvanceAsync(Seconds(20));

        var subscribed = Stopping.SubscribeMessagesAsync("replies");
        await Time.RunAsync(subscribed);
        var reply = DisposeAfterTest(await subscribed).Messages().FirstAsync().AsTask();
        await Time.AdvanceAsync(Seconds(2));
        await Time.RunAsync(_peer.PublishAsync("replies", "saved", 1));
        await Time.RunAsync(reply);

        Assert.Equal("saved", (await reply).Name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_worker_that_passes_its_token_ends_without_an_error_if_the_shutdown_is_delayed_by_10_s(bool writes)
    {
        await StartAsync();
        using var worker = new Worker(Stopping, Time, writes);
        await worker.StartAsync(CancellationToken.None);
        await Time.AdvanceAsync(Seconds(1));

        _host.BeginStop();
        await Time.AdvanceAsync(Seconds(10));
        await Time.RunAsync(worker.StopAsync(CancellationToken.None));

        Assert.Null(worker.ExecuteTask!.Exception);
    }

    private async Task StopAndExpectEndAsync(params Task[] readers)
    {
        _host.BeginStop();
        await Time.AdvanceAsync(Seconds(3.9));
        Assert.DoesNotContain(readers, reader => reader.IsCompleted);
        await Time.AdvanceAsync(Seconds(0.3));
        Assert.DoesNotContain(readers, reader => !reader.IsCompleted);
    }

    private async Task<Task[]> ReadEveryKindAsync(CancellationToken token)
    {
        var started = SubscribeAsync();
        await Time.RunAsync(started);
        return await started;

        async Task<Task[]> SubscribeAsync() =>
            [
                ReadAsync(DisposeAfterTest(await Stopping.SubscribeAsync(Room, token)).Diffs(token)),
                ReadAsync(DisposeAfterTest(await Stopping.SubscribeKeysAsync(["ann"], token)).Diffs(token)),
                ReadAsync(DisposeAfterTest(await Stopping.SubscribeEventsAsync("", token)).Events(token)),
                ReadAsync(DisposeAfterTest(await Stopping.SubscribeViewAsync(ViewQuery.ForKeys(Room, ["ann"]), token)).Diffs(token)),
            ];

        static Task ReadAsync<T>(IAsyncEnumerable<T> items) => items.CountAsync().AsTask();
    }

    private async Task StartAsync(Action<IServiceCollection>? add = null)
    {
        _peer = (await StartClusterAsync(count: 1))[0].Tracker;
        _host = await StartHostAsync(_peer, add);
        await Stopping.TrackAsync(Room, "ann", Ann);
        await Stopping.TrackAsync(Room, "bot", LongLease);
        await Time.UntilAsync(() => _peer.Count(Room).Keys == 2);
    }

    private Task WithdrawAsync()
    {
        _host.BeginStop();
        return Time.AdvanceAsync(Seconds(1.5));
    }

    private sealed class Worker(Tracker tracker, TimeProvider time, bool writes) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var renewals = new PeriodicTimer(Seconds(1), time);
            while (writes && await renewals.WaitForNextTickAsync(stoppingToken))
                await tracker.TrackAsync(Room, "ann", Ann, cancellationToken: stoppingToken);

            await using var room = await tracker.SubscribeAsync(Room, stoppingToken);
            await room.Diffs(stoppingToken).CountAsync(stoppingToken);
        }
    }
}
