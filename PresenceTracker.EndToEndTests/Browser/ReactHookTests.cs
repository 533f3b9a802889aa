using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Host;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The components of <c>clients/js/test/support/react-scenarios.js</c>, in StrictMode, against a real hub.</summary>
public sealed class ReactHookTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private static readonly Lazy<Task<string>> Bundle = new(BuildBundleAsync);

    private readonly ScriptedAuthorizer _authorizer = new();
    private readonly List<IPage> _pages = [];
    private readonly ConcurrentQueue<string> _sentFrames = [];
    private readonly ConcurrentQueue<string> _pageErrors = [];
    private HubApp _app = null!;

    public async Task InitializeAsync() => _app = await StartAppAsync(first: null);

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_pages.Select(page => page.Context.CloseAsync()));
        await _app.DisposeAsync();
        Assert.Empty(_pageErrors);
    }

    [BrowserAndNpmFact]
    public async Task A_hook_recovers_with_its_latest_meta_when_the_authorizer_throws_at_a_join_or_rejoin()
    {
        _authorizer.ThrowsOnJoin = true;
        var page = await OpenAsync(_app, new { shown = "Room" });
        await HasTextAsync(page, "users", "InternalError");
        _authorizer.ThrowsOnJoin = false;
        await HasTextAsync(page, "users", "ann here");

        _authorizer.ThrowsOnJoin = true;
        await _app.Tracker.DisconnectAsync("ann");
        await ShowAsync(page, new { status = "busy" });
        await HasTextAsync(page, "users", "InternalError");
        _authorizer.ThrowsOnJoin = false;
        await HasTextAsync(page, "users", "ann busy");
    }

    [BrowserAndNpmFact]
    public async Task A_meta_that_is_a_promise_logs_an_error_and_keeps_the_page()
    {
        var page = await OpenAsync(_app, new { shown = "Room" });

        await page.RunAndWaitForConsoleMessageAsync(
            () => ShowAsync(page, new { shown = "UnawaitedMeta" }),
            new() { Predicate = message => message.Text.Contains("The meta is a promise. Add await", StringComparison.Ordinal) }
        );

        await HasTextAsync(page, "users", "ann");
    }

    [BrowserAndNpmFact]
    public async Task A_friend_sees_no_change_when_the_user_switches_rooms()
    {
        var page = await OpenAsync(_app, new { shown = "Room", topic = "room:0" });
        await HasTextAsync(page, "users", "ann here");
        await using var friends = await _app.Tracker.SubscribeKeysAsync(["ann", "marker"]);

        for (var room = 1; room <= 10; room++)
        {
            await ShowAsync(page, new { topic = $"room:{room}" });
            await Tests.Library.Api.Expect.UntilAsync(
                () => _app.Tracker.List($"room:{room}").Contains("ann") && !_app.Tracker.List($"room:{room - 1}").Contains("ann"),
                "ann to switch rooms"
            );
        }

        await _app.PutAsync("elsewhere", "marker");
        var firstChange = await friends.NextAsync();
        Assert.Equal(["marker"], firstChange.CameOnline.Concat(firstChange.WentOffline));
    }

    [BrowserAndNpmFact]
    public async Task A_timestamp_in_the_meta_causes_no_update_and_a_real_change_next_to_it_is_published()
    {
        const string IsIdle = "() => performance.now() - renderedAt > 500";
        var page = await OpenAsync(_app, new { shown = "Timestamped" });
        await HasTextAsync(page, "users", "ann alone");
        await page.WaitForFunctionAsync(IsIdle);
        Assert.Equal(0, CallsOf("Update"));

        await _app.PutAsync("lobby", "bob", """{"status":"here"}""");
        await HasTextAsync(page, "users", "ann together, bob here");
        await page.WaitForFunctionAsync(IsIdle);
        Assert.Equal(1, CallsOf("Update"));
    }

    [BrowserAndNpmFact]
    public async Task A_forbidden_room_is_joined_on_the_same_connection_when_a_prop_brings_a_token_that_allows_it()
    {
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret);
        var page = await OpenAsync(host, new { shown = "Room", token = TestJwts.Hs256("""{"presence":{"join":["other"]}}""") });
        await HasTextAsync(page, "users", "Forbidden");

        await ShowAsync(page, new { token = TestJwts.Hs256("""{"presence":{"join":["lobby"]}}""") });

        await HasTextAsync(page, "users", "ann here");
        Assert.Equal(1, CallsOf("EnablePresenceNotices"));
        await page.CloseAsync();
    }

    [BrowserAndNpmFact]
    public async Task Open_and_new_pages_agree_on_the_order_of_devices_on_two_nodes()
    {
        await using var second = await StartAppAsync(_app);
        var open = await OpenAsync(_app, new { shown = "Room", user = "bob" });
        (HubApp Node, string Name)[] devices = [(_app, "phone"), (second, "laptop")];
        foreach (var (node, name) in devices)
        {
            await node.Tracker.TrackAsync("lobby", "ann", Owner.Connection(name), new { status = name });
            await Expect(open.Locator("#users")).ToContainTextAsync(name);
        }

        foreach (var (node, name) in devices)
        {
            await node.Tracker.UpdateAsync("lobby", "ann", Owner.Connection(name), new { status = $"{name}-away" });
            await Expect(open.Locator("#users")).ToContainTextAsync($"{name}-away");
            var rowOfAnn = (await open.InnerTextAsync("#users")).Split(", ")[0];
            var opened = await OpenAsync(second, new { shown = "Room", user = "cat" });
            await Expect(opened.Locator("#users")).ToContainTextAsync(rowOfAnn);
        }
    }

    [BrowserAndNpmFact]
    public async Task A_thousand_rows_with_GUID_keys_show_who_is_online()
    {
        var keys = Enumerable.Range(0, 1000).Select(_ => Guid.NewGuid().ToString()).ToArray();
        await _app.PutAsync("elsewhere", keys[0]);
        var page = await OpenAsync(_app, new { shown = "Friends", keys });
        await HasTextAsync(page, "friends", keys[0]);

        await _app.PutAsync("elsewhere", keys[^1]);

        await HasTextAsync(page, "friends", $"{keys[0]} {keys[^1]}");
    }

    [BrowserAndNpmFact]
    public async Task A_friend_who_may_no_longer_be_watched_goes_offline_and_the_other_stays_correct()
    {
        string[] keys = ["bob", "cat"];
        await Task.WhenAll(keys.Select(key => _app.PutAsync("elsewhere", key)));
        var page = await OpenAsync(_app, new { shown = "Friends", keys });
        await HasTextAsync(page, "friends", "bob cat");

        _authorizer.HiddenKey = "bob";
        await _app.Tracker.ReauthorizeAsync("ann");
        await HasTextAsync(page, "friends", "cat");
        await HasTextAsync(page, "friends-status", "retrying");

        await _app.Tracker.UntrackKeyAsync("elsewhere", "cat");
        await HasTextAsync(page, "friends", "");
    }

    [BrowserAndNpmFact]
    public async Task Components_that_count_a_topic_keep_working_while_another_joins_and_leaves_it()
    {
        await _app.PutAsync("lobby", "bob", """{"status":"away"}""");
        var page = await OpenAsync(_app, new { shown = "Count OwnCount" });
        await CountIsAsync("1");

        await ShowAsync(page, new { shown = "Count OwnCount Room" });
        await HasTextAsync(page, "users", "ann here, bob away");
        await CountIsAsync("2");

        await ShowAsync(page, new { shown = "Count OwnCount" });
        await CountIsAsync("1");

        Task CountIsAsync(string count) => Task.WhenAll(HasTextAsync(page, "count", count), HasTextAsync(page, "own-count", count));
    }

    [BrowserAndNpmFact]
    public async Task A_chat_shows_messages_gaps_last_seen_and_the_connection_status()
    {
        var ann = await OpenAsync(_app, new { shown = "Room Chat LastSeen Connection" });
        var bob = await OpenAsync(_app, new { shown = "Room Chat", user = "bob" });
        await HasTextAsync(ann, "users", "ann here, bob here");
        await bob.ClickAsync("button");
        await HasTextAsync(ann, "chat", "bob: hello");
        await HasTextAsync(ann, "seen", "none");

        await ShowAsync(bob, new { shown = "Connection" });
        await HasTextAsync(ann, "seen", "known");
        await _app.Tracker.DisconnectAsync("ann");
        await HasTextAsync(ann, "chat", "bob: hello, gap");
        await HasTextAsync(ann, "connection", "connected");

        await _app.StopAsync();
        await HasTextAsync(ann, "connection", "reconnecting");
    }

    [BrowserAndNpmFact]
    public async Task A_scrolled_page_always_shows_rows_at_their_own_offset_and_starts_empty_in_a_new_topic()
    {
        await Task.WhenAll(Enumerable.Range(0, 32).Select(row => _app.PutAsync("lobby", $"{100 + row}")));
        var page = await OpenAsync(_app, new { shown = "Page" });
        await HasTextAsync(page, "page", "0 of 32: 100,101");

        await page.EvaluateAsync("window.renderedPages = []");
        for (var firstRow = 1; firstRow <= 30; firstRow++)
            await ShowAsync(page, new { firstRow });
        await HasTextAsync(page, "page", "30 of 32: 130,131");
        var correctPages = Enumerable.Range(0, 31).Select(row => $"{row} of 32: {100 + row},{101 + row}");
        Assert.Empty((await page.EvaluateAsync<string[]>("renderedPages")).Except(correctPages));

        await ShowAsync(page, new { topic = "games" });
        await HasTextAsync(page, "page", "30 of 0:");
        Assert.Contains("loading", await page.EvaluateAsync<string[]>("renderedPages"));
    }

    [BrowserAndNpmFact]
    public async Task A_scrolled_list_shows_placeholders_and_then_keeps_its_place_when_users_join_and_leave_above_it()
    {
        await TrackAsync("member", count: 3_000);
        var page = await OpenAsync(_app, new { shown = "List PlainList" });
        await ShowsAtTopAsync("member0000", row: 0);

        var loading = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _authorizer.MayList = loading.Task;
        await ScrollToAsync(1_500);
        await page.WaitForFunctionAsync("topRows() === '…,…'");
        loading.SetResult();
        await ShowsAtTopAsync("member1500", row: 1_500);

        await TrackAsync("early", count: 25);
        await ShowsAtTopAsync("member1500", row: 1_525);
        await TrackAsync("member1499-", count: 200);
        await ShowsAtTopAsync("member1500", row: 1_725);

        // At the end of the list, the browser also scrolls by itself.
        await Expect(page.Locator(".list > [style*='height: 64500px']")).ToHaveCountAsync(2);
        await ScrollToAsync(3_215);
        await ShowsAtTopAsync("member2990", row: 3_215);
        await Task.WhenAll(Enumerable.Range(0, 25).Select(row => _app.Tracker.UntrackKeyAsync("lobby", $"early{row:D4}")));
        await ShowsAtTopAsync("member2990", row: 3_190);
        await Expect(page.Locator(".list > [style*='height: 64000px']")).ToHaveCountAsync(2);
        await ShowsAtTopAsync("member2990", row: 3_190);

        await ScrollToAsync(0);
        await ShowsAtTopAsync("member0000", row: 0);
        await TrackAsync("early", count: 1);
        await ShowsAtTopAsync("early0000", row: 0);

        Task ScrollToAsync(int row) =>
            page.EvaluateAsync($"document.querySelectorAll('.list').forEach(list => list.scrollTop = {row * 20})");

        async Task ShowsAtTopAsync(string key, int row)
        {
            await Expect(page.Locator(".list[title=active]")).ToHaveCountAsync(2);
            await Expect(page.Locator(".list").First).ToHaveJSPropertyAsync("scrollTop", row * 20);
            await page.WaitForFunctionAsync($"topRows() === '{key},{key}'");
            await Expect(page.Locator(".list[title=active]")).ToHaveCountAsync(2);
        }
    }

    [BrowserAndNpmFact]
    public async Task A_hidden_list_shows_the_same_first_row_again_after_users_have_joined_above_it()
    {
        await TrackAsync("member", count: 300);
        var page = await OpenAsync(_app, new { shown = "List PlainList" });
        await HasRowsAsync(300);
        await page.EvaluateAsync("document.querySelectorAll('.list').forEach(list => list.scrollTop = 150 * 20)");
        await page.WaitForFunctionAsync("topRows() === 'member0150,member0150'");

        var total = 300;
        foreach (var (prefix, count) in new[] { ("early", 1), ("earlier", 60) })
        {
            // The list anchors its page after it has drawn the rows, and then waits for the server again.
            await Expect(page.Locator(".list[title=active]")).ToHaveCountAsync(2);
            await SetDisplayAsync("none");
            await TrackAsync(prefix, count);
            await HasRowsAsync(total += count);
            await SetDisplayAsync("");

            await Expect(page.Locator(".list").First).ToHaveJSPropertyAsync("scrollTop", (total - 150) * 20);
            await page.WaitForFunctionAsync("topRows() === 'member0150,member0150'");
        }

        Task HasRowsAsync(int rows) => Expect(page.Locator($".list > [style*='height: {rows * 20}px']")).ToHaveCountAsync(2);

        // Resize observers run between two frames.
        Task SetDisplayAsync(string display) =>
            page.EvaluateAsync(
                $$"""
                async () => {
                    document.body.style.display = '{{display}}';
                    await new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve)));
                }
                """
            );
    }

    [BrowserAndNpmFact]
    public async Task A_list_that_Activity_or_Suspense_hides_keeps_its_place_unless_its_topic_changes()
    {
        await TrackAsync("member", count: 300);
        var page = await OpenAsync(_app, new { shown = "HideableList PlainList" });
        var list = page.Locator(".list").First;
        await Expect(page.Locator(".list > [style*='height: 6000px']")).ToHaveCountAsync(2);
        await page.EvaluateAsync("document.querySelectorAll('.list').forEach(list => list.scrollTop = 150 * 20)");
        await page.WaitForFunctionAsync("topRows() === 'member0150,member0150'");

        var joined = 0;
        foreach (var hiddenBy in (string[])["Suspense", "Activity"])
        {
            await Expect(page.Locator(".list[title=active]")).ToHaveCountAsync(2);
            await ShowAsync(page, new { hiddenBy });
            await Expect(list).ToBeHiddenAsync();
            await TrackAsync($"early{hiddenBy}", count: 60);
            joined += 60;
            await Expect(page.Locator(".list").Last).ToHaveJSPropertyAsync("scrollTop", (150 + joined) * 20);
            await ShowAsync(page, new { hiddenBy = "" });

            await Expect(list).ToHaveJSPropertyAsync("scrollTop", (150 + joined) * 20);
            await page.WaitForFunctionAsync("topRows() === 'member0150,member0150'");
        }

        await _app.PutAsync("games", "gamer");
        await ShowAsync(page, new { hiddenBy = "Activity" });
        await Expect(list).ToBeHiddenAsync();
        await ShowAsync(page, new { hiddenBy = "", topic = "games" });
        await page.WaitForFunctionAsync("topRows() === 'gamer,gamer'");
    }

    [BrowserAndNpmFact]
    public async Task A_list_follows_its_search_and_reports_further_matches()
    {
        await using var app = await HubApp.StartAsync(configure: options => options.SortBy = "name");
        await Task.WhenAll(Enumerable.Range(100, 100).Select(number => NameAsync($"{number} Doe")));
        var page = await OpenAsync(app, new { shown = "Search", search = "doe" });
        await HasTextAsync(page, "found", "100 Doe of 100");

        await NameAsync("Jane Doe");
        await HasTextAsync(page, "found", "100 Doe of 100+");
        await ShowAsync(page, new { search = "doe j" });
        await HasTextAsync(page, "found", "Jane Doe of 1");

        Task NameAsync(string name) => app.Tracker.TrackAsync("lobby", name, Owner.Connection(name), new { name });
    }

    [BrowserAndNpmFact]
    public async Task A_table_of_100_rows_shows_their_viewers_in_Unicode_order_with_one_view()
    {
        string[] names = ["Євген", "Іван", "Јован", "Милан", "Юлія", "پریسا", "مریم", "アキラ", "さくら"];
        await using var host = await HostProcess.StartAsync("--hub-sort-by", "name");
        var page = await OpenAsync($"{host.Url}health/live", new { shown = "Table" });

        // JavaScript enumerates numeric keys in ascending order, which is the opposite of the expected one.
        foreach (var (index, name) in names.Index())
            await host.PutAsync("ticket99", $"{9 - index}", "5m", JsonSerializer.Serialize(new { name }));

        await HasTextAsync(page, "table", string.Join(' ', names));
        Assert.Equal(1, CallsOf("WatchPresenceView"));
    }

    [BrowserAndNpmFact]
    public async Task Rows_with_inline_arrays_share_one_view_and_only_the_changed_row_renders()
    {
        var keys = Enumerable.Range(0, 200).Select(row => $"{row}").Append("__proto__").ToArray();
        await _app.PutAsync("lobby", "10", """{"status":"away"}""");
        var page = await OpenAsync(_app, new { shown = "StatusRows Counts", keys });
        await HasTextAsync(page, "statuses", "10 away");
        await ShowAsync(page, new { shown = "StatusRows Counts Track", keys });
        await HasTextAsync(page, "counts", "lobby 2, games 0");

        await page.EvaluateAsync("() => { window.renderedRows = new Set(); }");
        await _app.PutAsync("lobby", "9", """{"status":"busy"}""");

        await HasTextAsync(page, "statuses", "9 busy 10 away");
        Assert.Equal("9", await page.EvaluateAsync<string>("[...renderedRows].join()"));
        Assert.Equal(2, CallsOf("WatchPresenceView"));
    }

    [BrowserAndNpmFact]
    public async Task Users_who_join_without_a_list_exchange_messages_and_typing_indicators()
    {
        var ann = await OpenAsync(_app, new { shown = "Track Chat Typing" });
        var bob = await OpenAsync(_app, new { shown = "Track Chat Typing", user = "bob" });
        await Expect(ann.Locator("input")).ToBeEnabledAsync();

        await bob.FillAsync("input", "hello");
        await HasTextAsync(ann, "typing", "bob");
        await bob.ClickAsync("button");

        await HasTextAsync(ann, "chat", "bob: hello");
        await HasTextAsync(ann, "typing", "");
        Assert.Equal(0, CallsOf("Join"));
    }

    [BrowserAndNpmFact]
    public async Task A_user_is_away_when_idle_and_back_after_a_keystroke()
    {
        var page = await OpenAsync(
            _app,
            new
            {
                shown = "Track StatusRows",
                keys = (string[])["ann"],
                idleMs = 200,
            }
        );
        await HasTextAsync(page, "statuses", "ann away");

        // Stops Date.now(), so that the user cannot become idle again.
        await page.EvaluateAsync("() => { const now = Date.now(); Date.now = () => now; }");
        await page.Keyboard.PressAsync("a");

        await HasTextAsync(page, "statuses", "ann here");
    }

    [BrowserAndNpmFact]
    public async Task Text_that_an_idle_user_inserts_without_a_keystroke_is_kept()
    {
        var page = await OpenAsync(_app, new { shown = "Draft", idleMs = 200 });
        await page.FocusAsync("input");
        await HasTextAsync(page, "draft", "idle");

        await page.EvaluateAsync("() => { const now = Date.now(); Date.now = () => now; }");
        await page.Keyboard.InsertTextAsync("dictated");

        await HasTextAsync(page, "draft", "active dictated");
    }

    private static async Task<string> BuildBundleAsync()
    {
        await JavaScriptClient.BuiltAsync();
        using var folder = new TestFolder();
        await ConsoleProcess.ExecuteAsync("node", JavaScriptClient.SupportFile("build-react-page.js"), folder.FullName);
        return await File.ReadAllTextAsync(Path.Combine(folder.FullName, "scenarios.js"));
    }

    private static async Task ShowAsync(IPage page, object props) => await page.EvaluateAsync("props => show(props)", props);

    private static Task HasTextAsync(IPage page, string id, string text) => Expect(page.Locator($"#{id}")).ToHaveTextAsync(text);

    private async Task TrackAsync(string prefix, int count) =>
        await _app.Tracker.TrackManyAsync([
            .. Enumerable
                .Range(0, count)
                .Select(row => new TrackRequest("lobby", $"{prefix}{row:D4}", Owner.Connection(prefix), Meta.Empty)),
        ]);

    // SignalR can send several calls in one frame.
    private int CallsOf(string method) => _sentFrames.Sum(frame => frame.AsSpan().Count($"\"target\":\"{method}\"".AsSpan()));

    private Task<HubApp> StartAppAsync(HubApp? first) =>
        HubApp.StartAsync(first: first, map: HubApp.SignInByQuery, authorizer: _authorizer);

    private Task<IPage> OpenAsync(WebServer server, object props) =>
        OpenAsync($"{server.Url}{(server is HostNode ? "health/live" : "api/topics/empty/presences")}", props);

    private async Task<IPage> OpenAsync(string url, object props)
    {
        var bundle = await Bundle.Value;
        var page = await chromium.NewPageAsync();
        _pages.Add(page);
        page.PageError += (_, error) => _pageErrors.Enqueue(error);
        page.WebSocket += (_, socket) => socket.FrameSent += (_, frame) => _sentFrames.Enqueue(frame.Text ?? "");

        // Any document from the server will do. Chromium does not let a page that only the test serves connect to loopback.
        await page.GotoAsync(url);
        await page.AddScriptTagAsync(new() { Content = bundle });
        await ShowAsync(page, props);
        return page;
    }

    private sealed class ScriptedAuthorizer : OpenAuthorizer
    {
        public bool ThrowsOnJoin { get; set; }

        public string HiddenKey { get; set; } = "";

        public Task MayList { get; set; } = Task.CompletedTask;

        public override async ValueTask<PresenceAccess> MayListAsync(
            PresenceCaller caller,
            string topic,
            CancellationToken cancellationToken
        )
        {
            await MayList;
            return PresenceAccess.Allowed;
        }

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => ThrowsOnJoin ? throw new InvalidOperationException("The database is down.") : new(PresenceAccess.Allowed);

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(keys.Contains(HiddenKey) ? PresenceAccess.Refused("Not a friend.") : PresenceAccess.Allowed);
    }
}
