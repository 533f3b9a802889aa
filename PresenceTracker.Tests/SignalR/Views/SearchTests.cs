using PresenceTracker.Views;
using PresenceTracker.Views.Search;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>The limits of a search by words. <see cref="RandomViewTests"/> compares its results with a plain filter.</summary>
/// <remarks>
/// A page is written as its keys, the number of matches, and the counts by group. For example, "ayla azra of 2+ admin:2" has two keys, two
/// matches in the group admin, and possibly more (+).
/// </remarks>
public sealed class SearchTests : ViewTest
{
    [Fact]
    public async Task A_hidden_key_neither_takes_one_of_the_100_places_nor_counts_as_more()
    {
        Access.HiddenKeysByViewer["viewer"] = ["hidden"];
        var app = await StartSearchableAsync();
        await NameAsync(
            app,
            [("hidden", "Abe Doe", null), .. Enumerable.Range(100, 100).Select(number => ($"user{number}", "Jo Doe", (string?)null))]
        );
        var page = await (await ConnectAsync(app)).OpenAsync("view", JsonNode.Parse("""{"topic":"room:1","limit":1,"search":"do"}""")!);
        Assert.Equal("user100 of 100", page.Describe());
        Assert.Equal("user100 of 100", await GetAsync(app, "search=do"));

        await app.Tracker.UntrackKeyAsync(Room, "hidden");
        await NameAsync(app, ("hidden", "Zoe Doe", null));
        await NameAsync(app, ("last", "Zoe Dolan", null));

        await page.UntilAsync("user100 of 100+");
        Assert.Equal(2, page.Frames.Count);
        Assert.Equal("user100 of 100+", await GetAsync(app, "search=do"));
        await app.Tracker.UntrackKeyAsync(Room, "user100");
        await page.UntilAsync("user101 of 100");
    }

    [Fact]
    public async Task A_search_examines_50000_visible_candidates_and_then_reports_that_there_can_be_more()
    {
        Access.HiddenKeysByViewer["viewer"] = ["abe", "azzam"];
        var app = await StartSearchableAsync();
        await TrackAndIndexAsync(app, 49_998, "Ann");
        await NameAsync(app, ("abe", "Abe", "admin"), ("ayla", "Ayla", "admin"), ("azra", "Azra", "admin"), ("azzam", "Azzam", "admin"));
        var query = JsonNode.Parse("""{"topic":"room:1","limit":5,"search":"a","group":"admin"}""")!;
        var page = await (await ConnectAsync(app)).OpenAsync("view", query);
        Assert.Equal("ayla azra of 2 admin:2", page.Describe());

        await NameAsync(app, ("amy", "Amy", null));
        await page.UntilAsync("ayla of 1+ admin:1");
        Assert.Equal("azra of 1", await GetAsync(app, "search=az&group=admin"));

        // Amy does not match, but she moves the end of the candidates past a match, in both directions.
        await NameAsync(app, ("al", "Al", "admin"));
        await page.UntilAsync("al of 1+ admin:1");
        await app.Tracker.UntrackKeyAsync(Room, "amy");
        await page.UntilAsync("al ayla of 2+ admin:2");
        await NameAsync(app, ("amy", "Amy", null));
        await page.UntilAsync("al of 1+ admin:1");

        await app.Tracker.UntrackKeyAsync(Room, "al");
        await app.Tracker.UntrackKeyAsync(Room, "amy");
        await page.UntilAsync("ayla azra of 2 admin:2");
    }

    [Fact]
    public async Task A_change_repeats_only_the_searches_that_it_can_affect_and_their_work_extends_the_pause()
    {
        // The cost of examining 50,000 words, in writes to clients.
        const int CostOfOneSearch = 250;
        var app = await StartSearchableAsync();
        await TrackAndIndexAsync(app, 50_100, "Ann");
        var (cost, markers) = (0, 0);
        var engine = new ViewEngine(app.Tracker.Views.Source with { PauseAfter = Record });
        var page = ViewQuery.ForPage(Room, 0, 1, "name").WithGroupBy("role").WithSearch("a");
        var marker = await SubscribeAsync(page.WithSearch("marker"));
        for (var view = 0; view < 5; view++)
        {
            await SubscribeAsync(page.WithPrefix($"zz{view}"));
            await SubscribeAsync(page.WithGroup($"x{view}"));
        }

        await CostOfAsync("Bob", role: null);

        Assert.InRange(await CostOfAsync("Amy", role: null), 1, CostOfOneSearch / 5);
        Assert.InRange(await CostOfAsync("Zz0 Abe", role: null), CostOfOneSearch, (2 * CostOfOneSearch) - 1);
        Assert.InRange(await CostOfAsync("Al", role: "x0"), CostOfOneSearch, (2 * CostOfOneSearch) - 1);

        TimeSpan Record(int added)
        {
            Interlocked.Add(ref cost, added);
            return TimeSpan.Zero;
        }

        async Task<ViewSubscription> SubscribeAsync(ViewQuery query)
        {
            var subscription = DisposeAfterTest(new ViewSubscription(engine, query.Resolve(defaults: default)));
            await subscription.BeginAsync(CancellationToken.None).InTime();
            return subscription;
        }

        async Task<int> CostOfAsync(string name, string? role)
        {
            await NameAsync(app, (name, name, role));
            await NameAsync(app, ($"marker{markers++}", "Marker", null));
            await marker.Diffs().FirstAsync().AsTask().InTime();
            return Interlocked.Exchange(ref cost, 0);
        }
    }

    [Fact]
    public async Task A_whole_name_is_found_beyond_the_limit_of_candidates_and_moves_to_the_top_of_an_open_page()
    {
        var app = await StartSearchableAsync();
        await TrackAndIndexAsync(app, 50_100, "Al Lee Mar");
        var page = await (await ConnectAsync(app)).OpenAsync(
            "view",
            JsonNode.Parse("""{"topic":"room:1","limit":2,"search":"mar lee"}""")!
        );
        Assert.Equal("user0 user1 of 100+", page.Describe());

        await NameAsync(app, ("mar", "Mar Lee", null));
        await page.UntilAsync("mar user0 of 100+");
        await app.Tracker.UpdateAsync(Room, "mar", Device, new { name = "Mar Leeds" });
        await page.UntilAsync("user0 user1 of 100+");
    }

    [Theory]
    [InlineData("Mark M", "Mark Adams", "Mark Miller")]
    [InlineData("m mar", "Mark Adams", "Miller, Mark")]
    [InlineData("M M", "Mark Adams", "Mark Miller")]
    [InlineData("John J", "John Adams", "John Johnson")]
    [InlineData("John John", "John Adams", "John Johnson")]
    [InlineData("Mark M M", "Mark Adams Miller", "Mark Moe Miller")]
    [InlineData("mark m", "mark.adams", "mark.miller")]
    [InlineData("mark m", "MarkAdams", "MarkMiller")]
    public async Task A_name_with_a_word_for_each_search_word_precedes_names_in_which_one_word_matches_two(
        string search,
        string sharing,
        string separate
    )
    {
        var app = await StartSearchableAsync();
        var query = new JsonObject
        {
            ["topic"] = Room,
            ["limit"] = 2,
            ["search"] = search,
        };
        await NameAsync(app, ("sharing", sharing, null));
        var page = await (await ConnectAsync(app)).OpenAsync("view", query);

        await NameAsync(app, ("separate", separate, null));
        await page.UntilAsync("separate sharing of 2");

        await NameAsync(app, [.. Enumerable.Range(0, WordSearcher.MatchesMax).Select(number => ($"user{number}", sharing, (string?)null))]);
        await page.UntilAsync("separate sharing of 100+");
    }

    [Fact]
    public async Task Each_lookup_of_a_search_has_its_own_limit_of_candidates()
    {
        var app = await StartSearchableAsync();
        foreach (var keys in Enumerable.Range(0, 50_100).Chunk(1_000))
            await NameAsync(app, [.. keys.Select(key => ($"{key:d5}", "AnnLee", key is 49_999 or 50_000 ? "admin" : null))]);

        // The text matches as the name, as a whole word, as a beginning and by its parts. The group then rejects most candidates.
        var query = ViewQuery.ForPage(Room, 0, 1, "name").WithSearch("AnnLee").WithGroupBy("role").WithGroup("admin").Resolve(default);
        var lookups = query.ToFilter().Search!;
        var candidates = lookups.Sum(lookup => lookup.CandidatesMax);
        Assert.Equal((4, 61_000), (lookups.Length, candidates));
        var searcher = new WordSearcher(WordIndex.Of(app.Tracker.List(Room), query.Index), new());
        var (rows, hasMore) = searcher.Search(query.ToFilter(), HiddenKeys.None).Own.Merge();

        // Of the two admins, only the first is among the 50,000 candidates of the largest lookup.
        Assert.Equal((1, true), (rows.Length, hasMore));

        // Each lookup runs again without the group, for the group counts. That run stops in the batch of the first match over the limit.
        const int RowsPerBatch = 32;
        var rowsForGroupCounts = lookups.Length * (WordSearcher.MatchesMax + 1 + RowsPerBatch);
        Assert.InRange(searcher.ExaminedRows, candidates, candidates + rowsForGroupCounts);
    }

    [Fact]
    public void The_text_with_the_most_lookups_examines_at_most_77000_candidates()
    {
        var queries = WordQuery.Of("सुनील D DarkKnight ", new(System.Globalization.CultureInfo.InvariantCulture.CompareInfo))!;

        Assert.Equal(Enum.GetValues<MatchKind>(), queries.Select(query => query.Kind).Distinct());
        Assert.Equal(77_000, queries.Sum(query => query.CandidatesMax));
    }

    [Fact]
    public async Task Hidden_whole_words_take_no_candidates_from_the_lookup_of_beginnings()
    {
        Access.HiddenKeysByViewer["viewer"] = ["hidden"];
        var app = await StartSearchableAsync();
        await TrackAndIndexAsync(app, 49_999, "Anna");
        await NameAsync(app, ("hidden", "Ann", null), ("last", "Annika", "admin"));

        Assert.Equal("last of 1", await GetAsync(app, "search=ann&group=admin"));
    }

    [Fact]
    public async Task A_shared_key_is_found_by_its_lowest_name_as_its_presences_come_and_go()
    {
        var app = await StartSearchableAsync();
        await app.Tracker.TrackManyAsync([
            .. from number in Enumerable.Range(0, 2_000)
            select new TrackRequest(Room, "guest", Owner.Connection($"{number}"), Metas.From(new { name = "Zoe", role = "user" })),
        ]);
        await NameAsync(app, ("bob", "Bob", "user"));
        var client = await ConnectAsync(app);
        var page = await client.OpenAsync("page", Page(0, 2));
        var search = await client.OpenAsync("search", JsonNode.Parse("""{"topic":"room:1","limit":2,"search":"lee"}""")!);

        await app.Tracker.UpdateAsync(Room, "guest", Owner.Connection("700"), new { name = "annlee", role = "user" });
        await app.Tracker.UpdateAsync(Room, "guest", Owner.Connection("1200"), new { name = "AnnLee", role = "admin" });
        await page.UntilAsync("guest bob of 2 admin:1 user:1");
        await search.UntilAsync("guest of 1 admin:1");

        await app.Tracker.UntrackAsync(Room, "guest", Owner.Connection("1200"));
        await page.UntilAsync("guest bob of 2 user:2");
        await search.UntilAsync(" of 0");
        await app.Tracker.UntrackAsync(Room, "guest", Owner.Connection("700"));
        await page.UntilAsync("bob guest of 2 user:2");
    }

    [Theory]
    [InlineData("aB")]
    [InlineData("a1-")]
    [InlineData("一")]
    public void A_crafted_name_has_a_bounded_number_of_derived_words(string unit)
    {
        var name = string.Concat(Enumerable.Range(0, 1_000).Select(number => $"{unit}{(char)('丁' + number)}"));

        var words = Words.OfName(name, collation: default);

        Assert.InRange(words.Length, DerivedWords.CountMax, Words.Split(name).Count + DerivedWords.CountMax);
        Assert.InRange(words.Sum(word => word.Length), 0, 4_096);
    }

    [Fact]
    public async Task Symbols_and_very_long_names_are_found_and_a_text_without_words_selects_all()
    {
        var app = await StartSearchableAsync();
        var longWord = new string('닭', 256);
        await NameAsync(
            app,
            ("fox", "🦊Fox_99", null),
            ("dots", "...", null),
            ("long", longWord + " end", null),
            ("many", string.Join(' ', Enumerable.Range(0, 200)), null)
        );

        foreach (var (text, found) in new[] { ("🦊", "fox"), ("99 fox", "fox"), (longWord, "long"), ("80 3", "many") })
            Assert.Equal($"{found} of 1", await GetAsync(app, $"search={Uri.EscapeDataString(text)}"));
        foreach (var text in (string[])[" ", "-", "\u0301"])
            Assert.Equal("dots of 4", await GetAsync(app, $"search={Uri.EscapeDataString(text)}"));
    }

    // Indexing so many names can outlast a client call's timeout on a busy machine. This subscription has none, and keeps the shared index.
    private async Task TrackAndIndexAsync(HubApp app, int count, string name)
    {
        foreach (var numbers in Enumerable.Range(0, count).Chunk(1_000))
            await NameAsync(app, [.. numbers.Select(number => ($"user{number}", name, (string?)null))]);
        DisposeAfterTest(await app.Tracker.SubscribeViewAsync(ViewQuery.ForPage(Room, 0, 1, "name").WithGroupBy("role").WithSearch("zzz")));
    }

    private static async Task NameAsync(HubApp app, params (string Key, string Name, string? Role)[] users) =>
        await app.Tracker.TrackManyAsync([
            .. users.Select(user => new TrackRequest(Room, user.Key, Device, Metas.From(new { name = user.Name, role = user.Role }))),
        ]);

    /// <returns>The first key and the totals, in the form of <see cref="ReceivedView.Describe"/>.</returns>
    private static async Task<string> GetAsync(HubApp app, string query)
    {
        using var response = await app.Http.GetAsync(WebServer.PathOf(Room, $"presences?user=viewer&limit=1&{query}"));
        var key = Assert.Single((await response.Content.ReadFromJsonAsync<JsonObject>())!).Key;
        return $"{key} of {Header("X-Total-Count")}{(bool.Parse(Header("X-Has-More")) ? "+" : "")}";

        string Header(string name) => response.Headers.GetValues(name).Single();
    }

    private Task<HubApp> StartSearchableAsync() =>
        StartAsync(options => (options.SortBy, options.GroupBy) = ("name", "role"), add: HubApp.AllowHttpSearch);
}
