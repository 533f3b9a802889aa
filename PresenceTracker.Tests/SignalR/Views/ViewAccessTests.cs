using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>The access rules that are specific to views. The access table covers those that all subscriptions share.</summary>
public sealed class ViewAccessTests : ViewTest
{
    [Fact]
    public async Task A_counts_view_omits_topics_while_they_are_forbidden_or_banned()
    {
        Access.ForbiddenTopics = ["a"];
        var app = await StartAsync();
        var client = await ConnectAsync(app);
        var counts = await client.OpenAsync("counts", Counts("a", "b", "c", Tracker.BansTopic));
        var page = await client.OpenAsync("page", Page(offset: 0, limit: 5, "b"));
        Assert.Equal("b=0/0 c=0/0", counts.Describe());

        Access.ForbiddenTopics = ["b"];
        await app.Tracker.ReauthorizeAsync(client.User);
        await counts.UntilAsync("a=0/0 c=0/0");
        await Expect.UntilAsync(() => page.ClosedWith == "Forbidden", "the page to close");

        await app.Tracker.BanAsync(client.User, TimeSpan.FromHours(1), "spam", topic: "c");
        await counts.UntilAsync("a=0/0");

        var openedWhileBanned = await (await ConnectAsync(app)).OpenAsync("counts", Counts("c"));
        Assert.Empty(openedWhileBanned.Describe());
        await app.Tracker.UnbanAsync(client.User, topic: "c");
        await counts.UntilAsync("a=0/0 c=0/0");
        await openedWhileBanned.UntilAsync("c=0/0");
        Assert.Null(counts.ClosedWith);
    }

    [Fact]
    public async Task The_topics_of_counts_views_are_rate_limited()
    {
        var client = await ConnectAsync(await StartAsync(options => (options.CallsBurst, options.CallsPerSecond) = (3, 0.001)));
        var query = Counts([.. Enumerable.Range(0, 200).Select(number => $"{number}")]);
        await client.WatchAsync("view", query);

        var error = await Assert.ThrowsAsync<HubException>(() => client.WatchAsync("view", query));

        Assert.Matches("RateLimited.*counts views", error.Message);
    }

    [Fact]
    public async Task Activity_of_a_hidden_key_causes_no_frame()
    {
        Access.HiddenKeysByViewer["blocker"] = ["ann"];
        var app = await StartAsync();
        await TrackAsync(app, "bob", "cat");
        var blocker = await ConnectAsync(app, "blocker");
        object[] queries = [Page(offset: 0, limit: 1), Page(offset: 1, limit: 1), Keys("ann", "bob"), Counts(Room)];
        var views = await Task.WhenAll(queries.Select((query, id) => blocker.OpenAsync($"{id}", query)));
        var unblocked = await (await ConnectAsync(app)).OpenAsync("view", Page(offset: 0, limit: 1));

        await TrackAsync(app, "ann");
        await unblocked.UntilAsync("ann of 3");
        await app.Tracker.UntrackAsync(Room, "ann", Device);
        await unblocked.UntilAsync("bob of 2");

        // Frames arrive in order, so any frame for the other views would arrive before this new view's first one.
        await blocker.OpenAsync("last", Keys("bob"));
        Assert.All(views, view => Assert.Single(view.Frames));
        Assert.Equal(["bob of 2", "cat of 2", "bob", "room:1=2/2"], views.Select(view => view.Describe()));
    }

    [Fact]
    public async Task A_page_shifts_when_a_visible_key_and_a_hidden_key_swap_places_around_it()
    {
        Access.HiddenKeysByViewer["viewer"] = ["hidden"];
        var app = await StartAsync(options => options.SortBy = "rank");
        await RankAsync("hidden", "ann", "bob", "cat", "dan");
        var page = await (await ConnectAsync(app)).OpenAsync("view", Page(offset: 1, limit: 1));
        Assert.Equal("bob of 4", page.Describe());

        await RankAsync("dan", "ann", "bob", "cat", "hidden");

        await page.UntilAsync("ann of 4");

        Task RankAsync(params string[] keys) =>
            app.Tracker.TrackOrUpdateManyAsync([
                .. keys.Select((key, rank) => new TrackRequest(Room, key, Device, Metas.From(new { rank }))),
            ]);
    }

    [Fact]
    public async Task A_hub_that_overrides_Join_and_Watch_offers_only_the_equivalent_methods_that_it_also_overrides()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: routes =>
        {
            routes.MapHub<GuardedHub>("/guarded");
            routes.MapHub<GuardedHubWithViews>("/views");
        });
        await using var guarded = await SignalRClient.ConnectAsync(new Uri(app.Url, "/guarded"));
        await using var withViews = await SignalRClient.ConnectAsync(new Uri(app.Url, "/views"));

        await guarded.AssertRejectedAsync("overrides Join", "TrackPresence", Room, "ann", null);
        await guarded.AssertRejectedAsync("overrides Watch", "WatchPresenceView", "view", Page(offset: 0, limit: 5));
        await withViews.AssertRejectedAsync(
            "allowExtendedQueries",
            "WatchPresenceView",
            "view",
            new { topics = new[] { Room }, preview = 1 }
        );
        await withViews.AssertRejectedAsync("allowExtendedQueries", "WatchPresenceView", "view", PageWith("anchor"));
        await withViews.AssertRejectedAsync("allowExtendedQueries", "WatchPresenceView", "view", PageWith("search"));
        await withViews.CallAsync("WatchPresenceView", "view", Page(offset: 0, limit: 5));
    }

    [Theory]
    [InlineData("Watch")]
    [InlineData("WatchPresenceView")]
    public async Task A_hub_filter_that_allows_only_the_count_of_a_topic_rejects_its_preview(string guardedMethod)
    {
        var app = await StartAsync(add: services =>
            services.Configure<HubOptions>(hub => hub.AddFilter(new PrivateListFilter(guardedMethod)))
        );
        var client = await ConnectAsync(app);
        await client.OpenAsync("counts", Counts("private"));
        await client.OpenAsync("public", new { topics = new[] { Room }, preview = 1 });

        var error = await Assert.ThrowsAsync<HubException>(() =>
            client.WatchAsync("both", new { topics = new[] { Room, "private" }, preview = 1 })
        );

        Assert.Contains("Members only.", error.Message);
        Assert.Empty(client["both"].Frames);
    }

    [Fact]
    public async Task A_hub_filter_that_allows_only_the_first_page_rejects_searches_groups_and_anchors()
    {
        var app = await StartAsync(
            options => (options.SortBy, options.GroupBy) = ("name", "role"),
            add: services => services.Configure<HubOptions>(hub => hub.AddFilter(new FirstPageFilter()))
        );
        var client = await ConnectAsync(app);
        await client.OpenAsync("view", Page(offset: 0, limit: 5));

        foreach (var member in (string[])["prefix", "search", "group", "anchor"])
        {
            var error = await Assert.ThrowsAsync<HubException>(() => client.WatchAsync("view", PageWith(member)));
            Assert.Contains("First page only.", error.Message);
        }
    }

    [Fact]
    public async Task A_hub_filter_that_checks_prefixes_sees_the_longest_word_of_a_search_as_one()
    {
        var app = await StartAsync(
            options => options.SortBy = "name",
            add: services => services.Configure<HubOptions>(hub => hub.AddFilter(new LongPrefixFilter()))
        );
        var client = await ConnectAsync(app);
        await client.OpenAsync("view", PageWith("search", "j doe"));

        foreach (var text in (string[])["z", "z   ", "a, b, c"])
        {
            var error = await Assert.ThrowsAsync<HubException>(() => client.WatchAsync("view", PageWith("Search", text)));
            Assert.Contains("Type three letters.", error.Message);
        }
    }

    [Fact]
    public async Task A_hub_that_allows_extended_queries_accepts_prefixes_and_searches()
    {
        await using var app = await HubApp.StartInMemoryAsync(
            configure: options => options.SortBy = "name",
            map: routes => routes.MapHub<SearchHub>("/search")
        );
        await using var client = await SignalRClient.ConnectAsync(new Uri(app.Url, "/search"));

        await client.CallAsync(nameof(SearchHub.WatchSearch), PageWith("prefix"));
        await client.CallAsync(nameof(SearchHub.WatchSearch), PageWith("search"));
    }

    private static JsonElement PageWith(string member, string text = "z") =>
        JsonElement.Parse($$"""{"topic":"room:1","offset":0,"limit":5,"{{member}}":"{{text}}"}""");

    private sealed class FirstPageFilter : IHubFilter
    {
        public ValueTask<object?> InvokeMethodAsync(
            HubInvocationContext invocationContext,
            Func<HubInvocationContext, ValueTask<object?>> next
        ) =>
            invocationContext.HubMethodArguments is [_, JsonElement query] && query.GetProperty("offset").GetInt32() > 0
                ? throw new HubException("First page only.")
                : next(invocationContext);
    }

    private sealed class LongPrefixFilter : IHubFilter
    {
        public ValueTask<object?> InvokeMethodAsync(
            HubInvocationContext invocationContext,
            Func<HubInvocationContext, ValueTask<object?>> next
        ) =>
            invocationContext.HubMethodArguments is [_, JsonElement query]
            && query.TryGetProperty("prefix", out var prefix)
            && prefix.GetString()!.Length < 3
                ? throw new HubException("Type three letters.")
                : next(invocationContext);
    }

    private sealed class SearchHub(HubPresence presence) : Hub
    {
        public Task WatchSearch(JsonElement query) => presence.WatchViewAsync(Context, "view", query, allowExtendedQueries: true);
    }

    private sealed class PrivateListFilter(string guardedMethod) : IHubFilter
    {
        public ValueTask<object?> InvokeMethodAsync(
            HubInvocationContext invocationContext,
            Func<HubInvocationContext, ValueTask<object?>> next
        )
        {
            var arguments = invocationContext.HubMethodArguments;
            var topic =
                arguments is [_, JsonElement query] && query.TryGetProperty("topic", out var name) ? name.GetString() : arguments[0];
            return invocationContext.HubMethodName == guardedMethod && topic is "private"
                ? throw new HubException("Members only.")
                : next(invocationContext);
        }
    }

    private class GuardedHub(HubPresence presence) : PresenceHub(presence)
    {
        public override Task<string> Join(string topic, string? key, JsonElement? meta) => throw new HubException("Members only.");

        public override Task Watch(string topic) => throw new HubException("Members only.");
    }

    private sealed class GuardedHubWithViews(HubPresence presence) : GuardedHub(presence)
    {
        public override Task WatchPresenceView(string id, JsonElement query) => base.WatchPresenceView(id, query);
    }
}
