using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Overload;

/// <summary>Overload protection leaves an application alone if the load is its own, or if it has turned the protection off.</summary>
public sealed class ApplicationLoadTests : VirtualNodesTest
{
    private FakeRuntime Runtime =>
        field ??= new(Time) { OnEnqueued = item => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false) };

    /// <summary>A cache alone, and a cache with the pooled buffers of one large response.</summary>
    [Theory]
    [InlineData(192, 2, 125)]
    [InlineData(384, 4, 290)]
    public async Task A_heap_that_the_application_fills_rejects_no_client_and_forces_no_collection(long limit, int cpus, long live)
    {
        var app = await StartAsync();
        (Runtime.HeapLimit, Runtime.HeapCount, Runtime.LiveBytes) = (limit << 20, cpus, live << 20);

        for (var client = 0; client < 5; client++)
            Assert.True((await WatchAsync(app)).Shows("watcher"));

        Assert.Equal(0, Runtime.LastFullCollection);
    }

    [Theory]
    [InlineData(true, HttpStatusCode.OK)]
    [InlineData(false, HttpStatusCode.ServiceUnavailable)]
    public async Task A_client_that_connects_20_s_after_the_heap_was_full_gets_a_new_verdict(bool isReleased, HttpStatusCode status)
    {
        var app = await StartAsync();
        await app.PutAsync(Room, "ann");
        Runtime.LiveBytes = Runtime.HeapLimit;
        await Time.UntilAsync(() => app.Tracker.Nodes[0].IsOverloaded);
        if (isReleased)
            (Runtime.LiveBytes, Runtime.GarbageBytes) = (0, Runtime.HeapLimit);
        await Time.AdvanceAsync(Seconds(20));

        var connecting = app.Http.PostAsync("/hubs/presence/negotiate", content: null);

        Assert.InRange(await Time.UntilAsync(() => connecting.IsCompleted), TimeSpan.Zero, Seconds(1));
        Assert.Equal(status, (await connecting).StatusCode);
    }

    [Fact]
    public async Task A_node_without_clients_forces_no_collection_but_reports_the_result_of_another_for_a_minute()
    {
        var tracker = (await StartAsync()).Tracker;
        await Time.RunAsync(tracker.TrackAsync(Room, "ann", LongLease));
        Runtime.LiveBytes = Runtime.HeapLimit;

        await Time.AdvanceAsync(Seconds(70));

        Assert.Equal(0, Runtime.LastFullCollection);
        Runtime.StartFullCollection();
        await Time.UntilAsync(() => tracker.Nodes[0].IsOverloaded);

        (Runtime.LiveBytes, Runtime.GarbageBytes) = (0, Runtime.HeapLimit);
        await Time.AdvanceAsync(Seconds(60));
        await Time.UntilAsync(() => !tracker.Nodes[0].IsOverloaded);
        Assert.Equal(1, Runtime.LastFullCollection);
    }

    [Theory]
    [InlineData(1, "", false)]
    [InlineData(10, "", true)]
    [InlineData(10, "presence.overload-protection = off", false)]
    public async Task A_slow_node_sheds_only_if_its_clients_send_many_updates(int updatesPerRound, string hocon, bool sheds)
    {
        var app = await StartAsync(hocon);
        List<SignalRClient> clients = [];
        while (clients.Count < 20)
        {
            clients.Add(DisposeAfterTest(await SignalRClient.ConnectAsync(app)));
            await Time.RunAsync(clients[^1].JoinAsync(Room, $"u{clients.Count}"));
        }

        Runtime.ReadDelay = Seconds(0.7);
        var wasStale = false;
        for (var round = 0; round < 10; round++)
        {
            for (var update = 0; update < updatesPerRound; update++)
                await Time.RunAsync(Task.WhenAll(clients.Select(client => client.CallAsync("Update", Room, new { round }))));
            await Time.AdvanceAsync(Seconds(0.5));
            wasStale |= app.Tracker.List(Room).Any(user => $"{user.Meta}" != $$"""{"round":{{round}}}""");
        }

        Assert.Equal(sheds, wasStale);
    }

    [Theory]
    [InlineData(Room, true)]
    [InlineData("unwatched", false)]
    public async Task Updates_from_other_nodes_count_toward_shedding_if_a_client_receives_them(string topic, bool sheds)
    {
        var app = await Runtime.UseAsync(() =>
            StartAppAsync(services => services.Configure<PresenceTrackerOptions>(options => options.NodePort = 0))
        );
        var other = StartNode(options => options.Seeds.Add(app.Tracker.Self.Address)).Tracker;
        var (owner, keys) = (Owner.Connection("crowd"), Enumerable.Range(0, 200).Select(number => $"u{number}").ToList());
        await Time.RunAsync(Task.WhenAll(keys.Select(key => other.TrackAsync(topic, key, owner))));
        await Time.UntilAsync(() => app.Tracker.List(topic).KeyCount == keys.Count);
        var ann = DisposeAfterTest(await SignalRClient.ConnectAsync(app));
        await Time.RunAsync(ann.JoinAsync(Room, "ann"));

        Runtime.ReadDelay = Seconds(0.7);
        var wasStale = false;
        for (var round = 0; round < 12; round++)
        {
            await Time.RunAsync(Task.WhenAll(keys.Select(key => other.UpdateAsync(topic, key, owner, new { round }))));
            await Time.RunAsync(ann.CallAsync("Update", Room, new { round }));
            await Time.AdvanceAsync(Seconds(0.5));
            wasStale |= $"{app.Tracker.List(Room).GetByKey("ann").Single().Meta}" != $$"""{"round":{{round}}}""";
        }

        Assert.Equal(sheds, wasStale);
    }

    [Fact]
    public async Task Without_protection_a_full_node_reports_overload_but_admits_clients()
    {
        var app = await StartAsync("presence.overload-protection = off");
        await WatchAsync(app);
        Runtime.LiveBytes = Runtime.HeapLimit;
        await Time.AdvanceAsync(Seconds(1));
        Runtime.StartFullCollection();
        await Time.UntilAsync(() => app.Tracker.Nodes[0].IsOverloaded);

        await app.PutAsync(Room, "ann");

        Assert.Equal((true, 1), ((await WatchAsync(app)).Shows("ann"), Runtime.LastFullCollection));
    }

    [Theory]
    [InlineData(true, "CPU limit, set <TieredPGO>false</TieredPGO>")]
    [InlineData(false, "CPU limit, raise the limit")]
    public async Task The_warning_names_the_option_and_dynamic_PGO_while_that_is_on(bool usesPgo, string remedy)
    {
        using var log = new RecordingLoggerProvider("PresenceTracker");
        using var loggers = new LoggerFactory([log]);
        var node = await Runtime.UseAsync(() =>
            Task.FromResult(StartNode(options => options.LoggerFactory = loggers, "akka.loglevel = WARNING"))
        );
        await Time.RunAsync(node.Tracker.Ready);

        (Runtime.UsesDynamicPgo, Runtime.ReadDelay) = (usesPgo, Seconds(1));
        await Time.AdvanceAsync(Seconds(20));

        var warning = Assert.Single(log.Entries, entry => entry.Text.Contains(remedy, StringComparison.Ordinal));
        Assert.Contains("presence.overload-protection", warning.Text, StringComparison.Ordinal);
    }

    private Task<HubApp> StartAsync(string hocon = "") =>
        Runtime.UseAsync(() =>
            StartAppAsync(services => services.Configure<PresenceTrackerOptions>(options => options.Hocon += $"\n{hocon}"))
        );
}
