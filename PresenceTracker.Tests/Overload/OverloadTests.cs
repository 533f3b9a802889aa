using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Hosting;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Overload;

/// <summary>docs/operations/overload.md, on a node whose load the test chooses.</summary>
public sealed class OverloadTests : VirtualNodesTest
{
    private readonly StampingAuthorizer _authorizer = new();
    private Action<HubOptions> _configureHubs = _ => { };

    private FakeRuntime Runtime =>
        field ??= new(Time) { OnEnqueued = item => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false) };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Frequent_updates_are_shed_and_the_last_one_arrives_authorized(bool usesSocket)
    {
        var app = await StartSlowAsync();
        var update = usesSocket ? await JoinSocketAsync(app) : await JoinAsync(app, "ann");

        await RepeatAsync(40, Seconds(0.2), update);

        Assert.InRange(await Time.UntilAsync(() => Shows(app, "ann", 40)), TimeSpan.Zero, Seconds(4));
        Assert.InRange(_authorizer.Stamps, 4, 6);
    }

    [Fact]
    public async Task A_shed_update_that_the_authorizer_rejects_is_not_published()
    {
        var app = await StartSlowAsync();
        var update = await JoinAsync(app, "ann");
        await RepeatAsync(2, Seconds(0.2), update);

        await Time.RunAsync(update(-1));
        await Time.AdvanceAsync(Seconds(5));

        Assert.Equal(4, _authorizer.Stamps);
        Assert.True(Shows(app, "ann", 2));
    }

    [Fact]
    public async Task The_shed_updates_of_a_topic_are_published_together()
    {
        var app = await StartSlowAsync();
        var (ann, bob) = (await JoinAsync(app, "ann"), await JoinAsync(app, "bob"));
        await RepeatAsync(3, Seconds(0.3), ann);
        await RepeatAsync(3, Seconds(0.3), bob);

        await Task.WhenAll(ann(9), bob(9));
        await Time.UntilAsync(() => Shows(app, "ann", 9) || Shows(app, "bob", 9));

        Assert.InRange(await Time.UntilAsync(() => Shows(app, "ann", 9) && Shows(app, "bob", 9)), TimeSpan.Zero, Seconds(0.002));
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(0.3, true)]
    public async Task Rare_updates_and_an_interval_that_was_set_are_not_shed(double gap, bool setsInterval)
    {
        var app = await StartSlowAsync(setsInterval ? hub => hub.UpdateInterval = Seconds(0.1) : null);
        var (screen, update) = (await WatchAsync(app), await JoinAsync(app, "ann"));

        for (var number = 1; number <= 5; number++)
        {
            await Time.AdvanceAsync(Seconds(gap));
            var before = screen.RefsOf("ann").Single();
            await update(number);
            Assert.Equal(TimeSpan.Zero, await Time.UntilAsync(() => screen.RefsOf("ann").Single() != before));
        }
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 4)]
    public async Task Updates_that_arrive_together_are_merged_and_all_answered_unless_a_filter_would_miss_them(bool hasFilter, int stamps)
    {
        var filter = new CountingFilter();
        _configureHubs = hasFilter ? hubs => hubs.AddFilter(filter) : _configureHubs;
        var app = await StartSlowAsync();
        using var client = await RawHubSocket.ConnectAsync(app.Hub);
        await CallTogetherAsync($$"""  "Join","arguments":["{{Room}}","ann",{}]""", Update(Room, 1));
        await Time.AdvanceAsync(Seconds(5));

        var errors = await CallTogetherAsync(Update(Room, 2), Update(Room, 3), Update(Room, 4), Update("other", 5), Update("other", 6));

        Assert.Equal([false, false, false, true, true], errors);
        Assert.Equal((true, stamps), (Shows(app, "ann", hasFilter ? 2 : 4), _authorizer.Stamps));
        await Time.UntilAsync(() => Shows(app, "ann", 4));
        Assert.Equal(hasFilter ? 7 : 0, filter.Calls);

        static string Update(string topic, int n) => $$"""  "Update","arguments":["{{topic}}",{"n":{{n}}}]""";

        async Task<List<bool>> CallTogetherAsync(params string[] calls)
        {
            await client.SendAsync(
                string.Join('\u001e', calls.Select((call, id) => $$"""{"type":1,"invocationId":"{{id}}","target":{{call}}}"""))
            );
            List<bool> failed = [];
            while (failed.Count < calls.Length)
            {
                var record = JsonNode.Parse((await client.ReadRecordAsync())!)!;
                if ((string?)record["invocationId"] == $"{failed.Count}")
                    failed.Add(record["error"] is not null);
            }

            return failed;
        }
    }

    [Fact]
    public async Task A_connection_whose_updates_are_shed_is_read_after_the_others()
    {
        var app = await StartSlowAsync();
        var (ann, bob) = (await JoinAsync(app, "ann"), await JoinAsync(app, "bob"));
        var queued = new ConcurrentQueue<IThreadPoolWorkItem>();
        Runtime.OnEnqueued = queued.Enqueue;
        await RepeatAsync(3, Seconds(0.2), ann);

        var waiting = ann(4);
        await RepeatAsync(1, Seconds(0.2), bob);

        Assert.Equal((true, false), (Shows(app, "bob", 1), waiting.IsCompleted));
        Runtime.OnEnqueued = item => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);
        Assert.Single(queued).Execute();
        await waiting;
    }

    [Fact]
    public async Task A_message_is_delivered_although_its_sender_closes_before_it_is_read()
    {
        var app = await StartSlowAsync();
        var subscribing = app.Tracker.SubscribeMessagesAsync(Room);
        await Time.RunAsync(subscribing);
        await using var messages = await subscribing;
        var ann = DisposeAfterTest(await SignalRClient.ConnectAsync(app));
        await Time.RunAsync(ann.JoinAsync(Room, "ann"));
        var queued = new ConcurrentQueue<IThreadPoolWorkItem>();
        Runtime.OnEnqueued = queued.Enqueue;
        await RepeatAsync(3, Seconds(0.2), n => ann.CallAsync("Update", Room, new { n }));
        var sending = Record.ExceptionAsync(() => ann.CallAsync("SendToTopic", Room, "said", "bye"));
        await Time.AdvanceAsync(Seconds(0.1));
        await ann.DisposeAsync();
        await Time.AdvanceAsync(Seconds(0.1));
        Assert.NotNull(await sending);

        Assert.Single(queued).Execute();

        await Time.UntilAsync(() => !app.Tracker.IsOnline("ann"));
        Assert.True(messages.TryRead(out _));
    }

    [Fact]
    public async Task A_full_node_rejects_newcomers_and_serves_its_clients_until_there_is_room()
    {
        var app = await StartAsync();
        var ann = DisposeAfterTest(await SignalRClient.ConnectAsync(app));
        await Time.RunAsync(ann.JoinAsync(Room, "ann"));
        await app.PutAsync(Room, "old");
        Runtime.LiveBytes = Runtime.HeapLimit;
        await Time.AdvanceAsync(Seconds(6));

        await AssertOverloadedAsync(app.Http.PostAsync("/hubs/presence/negotiate", content: null));
        await AssertOverloadedAsync(app.Http.PutAsync(WebServer.PathOf(Room, "new", "?lease=1h"), content: null));
        var lines = """{"topic":"room:1","key":"new"}""" + '\n' + """{"topic":"room:1","key":"old","meta":{"n":1}}""";
        await AssertOverloadedAsync(app.Http.PostAsync("/api/presences?lease=1h", new StringContent(lines)));
        await Assert.ThrowsAnyAsync<Exception>(() => SocketClient.ConnectAsync(app.Url));
        Assert.Contains("memory limit", await ann.GetRejectionAsync("Join", "room:2", "ann", new { }), StringComparison.Ordinal);
        await ann.CallAsync("Update", Room, new { n = 1 });
        Assert.True(Shows(app, "ann", 1) && Shows(app, "old", 1));
        await Time.RunAsync(ann.CallAsync("Leave", Room));
        await Time.RunAsync(ann.JoinAsync("room:2", "ann"));
        await Time.RunAsync(app.Tracker.BanAsync("old", TimeSpan.FromHours(1)));
        await Time.UntilAsync(() => app.Tracker.Count(Room).Keys == 0);

        Runtime.LiveBytes = 0;
        await Time.AdvanceAsync(Seconds(0.25));
        Assert.True((await WatchAsync(app)).Shows("watcher"));

        static async Task AssertOverloadedAsync(Task<HttpResponseMessage> request)
        {
            using var response = await request.InTime();
            Assert.Equal((HttpStatusCode.ServiceUnavailable, true), (response.StatusCode, response.Headers.ConnectionClose));
            Assert.Contains("Overloaded", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_full_node_sends_a_diff_only_after_its_queued_work()
    {
        var app = await StartAsync();
        var screen = await WatchAsync(app);
        Runtime.LiveBytes = Runtime.HeapLimit;
        await Time.AdvanceAsync(Seconds(1));
        var queued = new ConcurrentQueue<IThreadPoolWorkItem>();
        Runtime.OnEnqueued = queued.Enqueue;

        await app.Tracker.TrackAsync(Room, "ann", LongLease).InTime();
        await Time.UntilAsync(() => !queued.IsEmpty);

        Assert.False(screen.Shows("ann"));
        Runtime.OnEnqueued = item => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);
        Assert.Single(queued).Execute();
        await Time.UntilAsync(() => screen.Shows("ann"));
    }

    [Fact]
    public async Task A_full_node_closes_an_own_hub_to_newcomers_only_if_it_uses_presence()
    {
        var node = await StartAsync();
        await node.PutAsync(Room, "ann");
        var builder = WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0"]);
        ReflectedHubCalls.AddTo(builder.Services);
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(node.Node).AddSingleton(node.Tracker).AddSignalR().AddPresence();
        var app = DisposeAfterTest(builder.Build());
        app.MapHub<GameHub>("/game");
        app.MapHub<OtherHub>("/other");
        await Time.RunAsync(app.StartAsync());
        Runtime.LiveBytes = Runtime.HeapLimit;
        await Time.AdvanceAsync(Seconds(1));

        using var http = new HttpClient();
        using var game = await http.PostAsync($"{app.Urls.Single()}/game/negotiate", content: null);
        using var other = await http.PostAsync($"{app.Urls.Single()}/other/negotiate", content: null);

        Assert.Equal((HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK), (game.StatusCode, other.StatusCode));
    }

    [Fact]
    public async Task A_Blazor_page_joins_when_there_is_room_and_its_frequent_updates_are_shed()
    {
        var app = await StartSlowAsync();
        var page = DisposeAfterTest(new BlazorPage(DisposeAfterTest(BlazorPage.Application(app.Node)), "ann"));
        await Time.RunAsync(page.ConnectAsync());
        await app.PutAsync(Room, "bob");
        Runtime.LiveBytes = Runtime.HeapLimit;
        await Time.AdvanceAsync(Seconds(1));
        await Time.RunAsync(page.Presence.JoinAsync(Room));
        Assert.False(app.Tracker.IsOnline("ann"));
        Runtime.LiveBytes = 0;
        await Time.UntilAsync(() => app.Tracker.IsOnline("ann"));

        await RepeatAsync(9, TimeSpan.Zero, stamped => page.Presence.JoinAsync(Room, "ann", new { stamped }));

        Assert.True(Shows(app, "ann", 2));
        Assert.InRange(await Time.UntilAsync(() => Shows(app, "ann", 9)), TimeSpan.Zero, Seconds(4));
    }

    [Theory]
    [InlineData("ThreadPool", "CPU limit")]
    [InlineData("Memory", "limit of 100 MB")]
    public async Task Overload_is_logged_once_and_shown_on_every_node_but_does_not_fail_readiness(string cause, string warning)
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var loggers = new LoggerFactory([log]);
        var peer = await StartAppAsync();
        var node = await Runtime.UseAsync(() => Task.FromResult(StartNode(Configure, "akka.loglevel = WARNING").Tracker));
        await Time.RunAsync(node.Ready);
        await Time.RunAsync(node.TrackAsync(Room, "ann", LongLease));
        Assert.True(await Runtime.Load.TryAdmitAsync());
        using var metrics = new MeterProbe(node.Self.Address);

        (Runtime.ReadDelay, Runtime.LiveBytes) = cause == "Memory" ? (TimeSpan.Zero, Runtime.HeapLimit) : (Seconds(1), 0);
        await Time.AdvanceAsync(Seconds(20));

        Assert.Single(log.Entries, entry => entry.Level == LogLevel.Warning && entry.Text.Contains(warning, StringComparison.Ordinal));
        Assert.Equal((1, 1), (metrics.Read("presence.overloaded"), metrics.Read("presence.overloaded", $"cause={cause}")));
        Assert.Equal(HealthStatus.Degraded, PresenceHealthCheck.Check(node, HealthStatus.Unhealthy).Status);
        Assert.Equal([false, true], (await peer.GetAsync("/api/nodes"))["nodes"]!.AsArray().Select(entry => (bool)entry!["overloaded"]!));

        (Runtime.ReadDelay, Runtime.LiveBytes) = (TimeSpan.Zero, 0);
        await Time.AdvanceAsync(Seconds(10));
        Assert.DoesNotContain(node.Nodes.Concat(peer.Tracker.Nodes), status => status.IsOverloaded);

        void Configure(PresenceTrackerOptions options)
        {
            options.LoggerFactory = loggers;
            options.Seeds.Add(peer.Tracker.Self.Address);
        }
    }

    [Fact]
    public async Task A_stall_extends_no_deadline_of_a_node_with_a_fake_clock()
    {
        var clock = new FakeTimeProvider();
        await using var node = await Runtime.UseAsync(() => PresenceNode.StartAsync(new() { InMemory = true, TimeProvider = clock }));
        await node.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"));
        node.Tracker.ConnectionLost("c1");
        await node.Tracker.WaitForIdleAsync();
        clock.Advance(Seconds(2));
        Runtime.ReadDelay = Seconds(3);
        await Time.AdvanceAsync(Seconds(3));
        await node.Tracker.WaitForIdleAsync();

        clock.Advance(Seconds(1.5));
        await node.Tracker.WaitForIdleAsync();

        Assert.False(node.Tracker.IsOnline("ann"));
    }

    [Fact]
    public async Task A_node_whose_clock_only_shifts_the_date_still_notices_overload()
    {
        await using var node = await Runtime.UseAsync(() =>
            PresenceNode.StartAsync(new() { InMemory = true, TimeProvider = new Tomorrow() })
        );

        Runtime.ReadDelay = Seconds(0.2);
        await Time.AdvanceAsync(Seconds(20));

        Assert.True(Assert.Single(node.Tracker.Nodes).IsOverloaded);
    }

    private static bool Shows(HubApp app, string key, int number) =>
        app.Tracker.GetByKey(key).Single().Meta.ToString() == $$"""{"stamped":{{number}}}""";

    private Task<HubApp> StartAsync(Action<PresenceHubOptions>? configure = null) =>
        Runtime.UseAsync(() =>
            StartAppAsync(services =>
                services.AddSingleton<IPresenceAuthorizer>(_authorizer).Configure(_configureHubs).Configure(configure ?? (_ => { }))
            )
        );

    private async Task<HubApp> StartSlowAsync(Action<PresenceHubOptions>? configure = null)
    {
        var app = await StartAsync(configure);
        Runtime.ReadDelay = Seconds(0.2);

        // The updates of other clients.
        Runtime.Load.Sampled += _ => Runtime.Load.Updates.Count(250);
        await Time.UntilAsync(() => Runtime.Load.Latest.SheddingInterval == Seconds(4));
        return app;
    }

    private async Task<Func<int, Task>> JoinAsync(HubApp app, string key)
    {
        var client = DisposeAfterTest(await SignalRClient.ConnectAsync(app));
        await Time.RunAsync(client.JoinAsync(Room, key));
        return n => client.CallAsync("Update", Room, new { n });
    }

    private async Task<Func<int, Task>> JoinSocketAsync(HubApp app)
    {
        var socket = DisposeAfterTest(await SocketClient.ConnectAsync(app.Url));
        await socket.SendAsync("""["1","1","realtime:a","phx_join",{"config":{"presence":{"key":"ann"}}}]""");
        return n =>
            socket.SendAsync($$$"""["1","2","realtime:a","presence",{"type":"presence","event":"track","payload":{"n":{{{n}}} }}]""");
    }

    private async Task RepeatAsync(int count, TimeSpan gap, Func<int, Task> update)
    {
        for (var number = 1; number <= count; number++)
        {
            await update(number);
            await Time.AdvanceAsync(gap);
        }
    }

    private sealed class GameHub(HubPresence presence) : Hub
    {
        public override Task OnConnectedAsync() => presence.TrackAsync(Context, Room, "ann");
    }

    private sealed class OtherHub : Hub;

    private sealed class CountingFilter : IHubFilter
    {
        public int Calls { get; private set; }

        public ValueTask<object?> InvokeMethodAsync(
            HubInvocationContext invocationContext,
            Func<HubInvocationContext, ValueTask<object?>> next
        )
        {
            Calls++;
            return next(invocationContext);
        }
    }

    private sealed class Tomorrow : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddDays(1);
    }

    /// <summary>Renames the field <c>n</c>, and rejects a negative one.</summary>
    private sealed class StampingAuthorizer : OpenAuthorizer
    {
        public int Stamps { get; private set; }

        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken cancellationToken
        )
        {
            Stamps++;
            var number = (int?)JsonNode.Parse(meta.ToString())!["n"] ?? 0;
            return number < 0 ? throw new PresenceRefusedException("Negative.") : new(Metas.Parse($$"""{"stamped":{{number}}}"""));
        }
    }
}
