using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>The frames, errors and costs of views in the hub.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class HubViewTests : ViewTest
{
    [Fact]
    public async Task TrackPresence_sends_no_list_and_can_alternate_with_Join_without_a_leave()
    {
        var app = await StartAsync();
        await using var changes = await app.Tracker.SubscribeAsync(Room);
        await using var client = await SignalRClient.ConnectAsync(app);

        var tracked = await client.CallAsync("TrackPresence", Room, "ann", null);
        Assert.Equal((await changes.NextEventAsync()).Presence.Ref, tracked.GetString());
        await client.JoinAndReadStateAsync("other:1", "ann");
        await client.JoinAndReadStateAsync(Room, "ann");
        await client.CallAsync("TrackPresence", Room, "ann", null);
        await client.CallAsync("Update", Room, new { away = true });

        Assert.Equal(PresenceEventKind.Updated, (await changes.NextEventAsync()).Kind);
        await client.JoinAndReadStateAsync("other:2", "ann");
        await client.CallAsync("Leave", Room);
        Assert.Empty(app.Tracker.List(Room));
    }

    [Fact]
    public async Task A_new_page_contains_the_latest_changes_while_other_viewers_wait_for_their_batch()
    {
        var app = await StartAsync(options =>
            options.DiffWindowPerConnection = options.DiffWindowMax = options.CountInterval = TimeSpan.FromHours(1)
        );
        var client = await ConnectAsync(app);
        var waiting = await client.OpenAsync("waiting", Page(offset: 0, limit: 5));
        await TrackAsync(app, "ann");
        await waiting.UntilAsync("ann of 0");
        await TrackAsync(app, "bob");

        var opened = await client.OpenAsync("opened", Page(offset: 0, limit: 5));

        Assert.Equal(("ann bob of 2", "ann of 0"), (opened.Describe(), waiting.Describe()));
    }

    [Fact]
    public async Task A_rejected_query_reports_its_cause_and_leaves_the_previous_view_in_place()
    {
        Access.ForbiddenTopics = ["private"];
        var app = await StartAsync(options => (options.KeysMax, options.ViewKeysMax, options.ViewsMax) = (2, 7, 2));
        var client = await ConnectAsync(app);
        var view = await client.OpenAsync("view", JsonNode.Parse("""{"Topic":"room:1","Limit":5.0,"Keys":null}""")!);
        await client.OpenAsync("second", Keys("a", "b"));
        (string Id, object? Query, string Error)[] cases =
        [
            ("view", null, "InvalidRequest.*not an object"),
            ("view", new { topic = Room }, "InvalidRequest.*members {topic}"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"sortBy":"name"}"""), "InvalidRequest.*sortBy"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"keys":[]}"""), "InvalidRequest.*keys, limit"),
            ("view", new { topic = Room, limit = "5" }, "InvalidRequest.*integer"),
            ("view", new { topic = Room, limit = 1.5 }, "InvalidRequest.*integer"),
            ("view", Keys("a", null!), "InvalidRequest.*array of strings"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"prefix":"a"}"""), "InvalidRequest.*SortBy"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"search":"a"}"""), "InvalidRequest.*SortBy"),
            ("view", JsonNode.Parse($$"""{"topic":"t","limit":5,"search":"{{new string('x', 257)}}"}"""), "LimitExceeded.*256"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"group":"a"}"""), "InvalidRequest.*GroupBy"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"prefix":1}"""), "InvalidRequest.*not a string"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"anchorRow":5}"""), "LimitExceeded.*anchorRow"),
            ("view", JsonNode.Parse("""{"topic":"t","limit":5,"preview":1}"""), "InvalidRequest.*limit, preview"),
            ("view", JsonNode.Parse("""{"topics":["t"],"preview":0}"""), "InvalidRequest.*preview"),
            ("view", JsonNode.Parse("""{"topics":["t"],"preview":11}"""), "LimitExceeded.*preview"),
            ("view", JsonNode.Parse("""{"topics":["t"],"preview":6}"""), "LimitExceeded.*ViewKeysMax"),
            ("view", JsonNode.Parse($$"""{"topic":"t","limit":5,"prefix":"{{new string('x', 257)}}"}"""), "LimitExceeded.*256"),
            ("view", Counts(""), "InvalidRequest.*topic"),
            ("view", Page(offset: -1, limit: 5), "InvalidRequest.*offset"),
            ("view", Page(offset: 0, limit: 0), "InvalidRequest.*limit"),
            ("view", Page(offset: 0, limit: 501), "LimitExceeded.*500"),
            ("view", Keys("a", "b", "c"), "LimitExceeded.* KeysMax"),
            ("view", Counts("a", "b", "c", "d", "e", "f"), "LimitExceeded.*ViewKeysMax"),
            ("view", Page(0, 6), "LimitExceeded.*ViewKeysMax"),
            ("view", Counts([.. Enumerable.Range(0, 1_001).Select(number => $"{number}")]), "LimitExceeded.*1000"),
            ("view", Page(offset: 0, limit: 5, "private"), "Forbidden"),
            ("third", Page(offset: 0, limit: 5), "LimitExceeded.*ViewsMax"),
            (new string('x', 65), Page(offset: 0, limit: 5), "InvalidRequest.*view id"),
        ];

        foreach (var (id, query, error) in cases)
            Assert.Matches(error, (await Assert.ThrowsAsync<HubException>(() => client.WatchAsync(id, query))).Message);

        await TrackAsync(app, "ann");
        await view.UntilAsync("ann of 1");
        Assert.Equal(1, view.Resets);
    }

    [Fact]
    public async Task A_change_is_encoded_once_for_all_views_that_show_it_and_is_not_sent_to_other_views()
    {
        Access.HiddenKeysByViewer["blocker"] = ["bob"];
        var app = await StartAsync();
        await TrackAsync(app, "ann", "bob", "cat", "dan");
        var (viewer, blocker) = (await ConnectAsync(app), await ConnectAsync(app, "blocker"));
        ReceivedView[] affected =
        [
            await viewer.OpenAsync("page", Page(offset: 0, limit: 2)),
            await viewer.OpenAsync("same page", Page(offset: 0, limit: 2)),
            await blocker.OpenAsync("page", Page(offset: 0, limit: 2)),
            await viewer.OpenAsync("friends", Keys("ann", "cat")),
            await blocker.OpenAsync("friends", Keys("ann", "bob")),
        ];
        ReceivedView[] unaffected =
        [
            await viewer.OpenAsync("next page", Page(offset: 2, limit: 2)),
            await viewer.OpenAsync("others", Keys("dan")),
        ];
        using var metrics = new MeterProbe(app.Tracker.Self.Address);

        await app.Tracker.UpdateAsync(Room, "ann", Device, new { away = true });

        // Once for the pages, and once for the keys views.
        await Expect.UntilAsync(() => affected.All(view => view.Frames.Count == 2), "the update");
        Assert.Equal(2, metrics.Read("presence.feeds.encoded"));
        Assert.All(affected, view => Assert.Equal("set", Assert.Single(view.Frames.Last().AsObject()).Key));
        Assert.All(unaffected, view => Assert.Single(view.Frames));
    }

    [Fact]
    public async Task A_stalled_client_receives_one_merged_frame_and_does_not_delay_others()
    {
        var app = await StartAsync();
        var slow = DisposeAfterTest(new PausableViewClient(app, "slow"));
        var fast = await (await ConnectAsync(app)).OpenAsync("view", Keys("ann", "bob", "cat"));
        slow.Pause();
        await slow.WatchWhilePausedAsync("view", Keys("ann", "bob", "cat"));
        await Expect.UntilAsync(() => slow["view"].Resets == 1, "the write that stalls");

        await TrackAsync(app, "ann", "bob");
        await fast.UntilAsync("ann bob");
        await app.Tracker.UntrackAsync(Room, "bob", Device);
        await TrackAsync(app, "cat");
        await fast.UntilAsync("ann cat");
        slow.Resume();

        await slow["view"].UntilAsync("ann cat");
        Assert.Equal(2, slow["view"].Frames.Count);
    }

    [Fact]
    public async Task A_view_counts_against_the_byte_budget_of_its_connection_until_it_is_replaced()
    {
        var app = await StartAsync(options => options.ConnectionQueueBytesMax = 64 * 1024);
        var client = DisposeAfterTest(new PausableViewClient(app, "viewer"));
        var longKeys = Keys([.. Enumerable.Range(0, 40).Select(number => $"{number:D100}")]);
        await client.OpenAsync("first", longKeys);

        var rejection = await Assert.ThrowsAnyAsync<PresenceException>(() => client.WatchAsync("second", longKeys));

        Assert.Matches("LimitExceeded.*ConnectionQueueBytesMax", $"{rejection.Code} {rejection.Message}");
        Assert.Equal(512 + (40 * (48 + 200)), client.RetainedBytes);
        await client.OpenAsync("first", Keys());
        Assert.Equal(512, client.RetainedBytes);
        await client.OpenAsync("second", longKeys);
    }

    [Fact]
    public async Task Pages_that_exceed_the_send_budgets_are_all_delivered()
    {
        var app = await StartAsync(options => options.ConnectionQueueBytesMax = options.NodeQueueBytesMax = 64 * 1024);
        var keys = Enumerable.Range(100, 200).Select(number => $"{number}").ToList();
        await Task.WhenAll(keys.Select(key => app.Tracker.TrackAsync(Room, key, Device, new { text = new string('x', 500) })));
        var client = await ConnectAsync(app);

        var pages = await Task.WhenAll(Enumerable.Range(0, 12).Select(id => client.OpenAsync($"{id}", Page(offset: 0, limit: 500))));

        Assert.All(pages, page => Assert.Equal($"{string.Join(' ', keys)} of 200", page.Describe()));
    }

    [Fact]
    public async Task The_enricher_is_asked_only_for_displayed_keys_and_again_after_a_refresh()
    {
        var enricher = new CountingEnricher();
        var app = await StartAsync(add: services => services.AddSingleton<IPresenceEnricher>(enricher));
        await TrackAsync(app, "ann", "bob");
        var page = await (await ConnectAsync(app)).OpenAsync("view", Page(offset: 0, limit: 1));

        await app.Tracker.RefreshAsync("bob");
        await app.Tracker.RefreshAsync("ann");

        await Expect.UntilAsync(() => page.Frames.Count == 2, "the refreshed entry");
        Assert.Equal([1, 2], page.Frames.Select(frame => (int)frame["set"]!["ann"]!["lookups"]!));
        Assert.Equal(["ann", "ann"], enricher.Keys);
    }

    [Fact]
    public async Task Unwatching_and_disconnecting_release_the_views_and_the_sort_index()
    {
        var app = await StartAsync(options => options.SortBy = "name");
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        await TrackAsync(app, "ann");
        var client = await ConnectAsync(app);
        await client.OpenAsync("page", Page(offset: 0, limit: 1));
        await client.OpenAsync("page", Page(offset: int.MaxValue, limit: 500));
        await client.OpenAsync("counts", Counts());

        await client.Connection.InvokeAsync("UnwatchPresenceView", "counts").InTime();
        await client.Connection.InvokeAsync("UnwatchPresenceView", "unknown").InTime();
        Assert.Equal((1, 1), Gauges());
        await client.DisposeAsync();
        await Expect.UntilAsync(() => Gauges() == (0, 0), "the release");

        (double Views, double SortedKeys) Gauges() => (metrics.Read("presence.feeds.views"), metrics.Read("presence.feeds.sorted"));
    }

    [Fact]
    public async Task Stopping_the_tracker_closes_a_connection_that_has_a_view()
    {
        var app = await StartAsync();
        var client = await ConnectAsync(app);
        await client.OpenAsync("view", Keys("ann"));

        await app.Tracker.LeaveAsync();

        await Expect.UntilAsync(() => client.Connection.State == HubConnectionState.Disconnected, "the connection to close");
    }

    [Fact]
    public async Task A_view_of_a_topic_whose_shard_is_down_is_rejected()
    {
        await using var app = await HubApp.StartInMemoryAsync("presence.shards = 2");
        await using var client = await SignalRClient.ConnectAsync(app);
        await app.BreakShardAsync(StableHash.ShardOf(Room, 2));
        await Expect.UntilAsync(() => !app.Tracker.IsReady, "the shard to stay down");

        foreach (var query in (object[])[Page(offset: 0, limit: 1), Keys("ann"), Counts(Room)])
            await client.AssertRejectedAsync("Unavailable", "WatchPresenceView", "view", query);
    }

    private sealed class CountingEnricher : IPresenceEnricher
    {
        public ConcurrentQueue<string> Keys { get; } = [];

        public ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
            string topic,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        )
        {
            keys.ToList().ForEach(Keys.Enqueue);
            return new(keys.ToDictionary(key => key, _ => Metas.From(new { lookups = Keys.Count })));
        }
    }
}
