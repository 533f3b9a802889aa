using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;
using static PresenceTracker.EndToEndTests.Browser.PresencePage;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The Host's home page and admin page in a real browser.</summary>
public sealed partial class PageTests(Chromium chromium, SharedHostProcess shared)
    : IClassFixture<Chromium>,
        IClassFixture<SharedHostProcess>,
        IAsyncLifetime
{
    private const string PhoneUserAgent =
        "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.0 "
        + "Mobile/15E148 Safari/604.1";

    private const string OpenEventStreamScript = """
        () => {
            window.states = window.refusals = 0;
            window.events = new EventSource('/api/topics/lobby/events');
            window.events.addEventListener('presence_state', () => window.states++);
            window.events.onerror = () => window.refusals++;
        }
        """;

    // A killed node is marked down within 9 s. The rest is a margin for a busy machine.
    private static readonly LocatorAssertionsToContainTextOptions WithinFailureDetection = new() { Timeout = 20_000 };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => chromium.ClosePagesAsync();

    [BrowserFact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task Two_users_on_two_nodes_see_each_other_until_one_node_is_killed()
    {
        await using var cluster = await HostCluster.StartAsync(2);
        var (nodeOfAnn, nodeOfBob) = (cluster.Hosts[0], cluster.Hosts[1]);
        var ann = await chromium.OpenAsync(nodeOfAnn, "/?room=lobby");
        var bob = await chromium.OpenAsync(nodeOfBob, "/?room=lobby", new() { UserAgent = PhoneUserAgent });

        await ann.GetByLabel("Your name").FillAsync("ann");
        await ann.GetByLabel("Your name").PressAsync("Enter");
        await Expect(Row(ann, "ann")).ToContainTextAsync("you");
        await Expect(Row(bob, "ann")).ToContainTextAsync("Chrome on Linux");
        await Expect(Row(bob, "ann")).ToContainTextAsync(nodeOfAnn.NodeAddress);

        await bob.GotoAsync($"{nodeOfBob.Origin}/?room=lobby&name=bob");
        await Expect(Row(ann, "bob")).ToContainTextAsync("Safari on iPhone");
        await Expect(Row(ann, "bob")).ToContainTextAsync(nodeOfBob.NodeAddress);
        await Expect(Log(ann)).ToContainTextAsync("bob joined");
        await Expect(ann.Locator("#room-count")).ToHaveTextAsync("2 users, 2 devices");

        await bob.GetByText("Busy", new() { Exact = true }).ClickAsync();
        await Expect(Row(ann, "bob")).ToContainTextAsync("busy");
        await Expect(Log(ann)).ToContainTextAsync("bob is busy");
        await Expect(Log(ann)).Not.ToContainTextAsync("bob left");
        await Expect(Node(ann, nodeOfBob)).ToContainTextAsync("msg/s");
        await Screenshots.TakeAsync(ann, "together");

        await bob.GetByRole(AriaRole.Button, new() { Name = "Leave" }).ClickAsync();
        await Expect(Row(ann, "bob")).ToHaveCountAsync(0);
        await Expect(Log(ann)).ToContainTextAsync("bob left");
        await bob.GetByLabel("Your name").FillAsync("bob once more");
        await JoinButton(bob).ClickAsync();
        await Expect(Row(ann, "bob once more")).ToBeVisibleAsync();

        await nodeOfBob.KillAsync();
        await Expect(bob.Locator("#connection")).ToContainTextAsync("Disconnected");
        await Expect(Node(ann, nodeOfBob)).ToContainTextAsync("down", WithinFailureDetection);
        await Expect(Log(ann)).ToContainTextAsync("bob once more left");
        await Expect(Row(ann, "bob once more")).ToHaveCountAsync(0);
        await Screenshots.TakeAsync(ann, "down");
        await Screenshots.TakeAsync(bob, "disconnected");

        await cluster.RestartAsync(nodeOfBob);
        await cluster.ReadyAsync();
        await Expect(Row(ann, "bob once more")).ToContainTextAsync(nodeOfBob.NodeAddress, WithinFailureDetection);
        await Expect(bob.Locator("#connection")).ToBeHiddenAsync();
        await Expect(Log(bob)).ToContainTextAsync("after a restart");
        await Expect(Log(bob)).Not.ToContainTextAsync("While disconnected");
        await Expect(Log(bob)).Not.ToContainTextAsync("bob once more left");
    }

    [BrowserFact]
    public async Task A_reloaded_page_never_leaves_and_a_closed_one_leaves_once_after_the_grace()
    {
        // Longer than a reload takes on a busy machine.
        using var folder = new TestFolder();
        await using var node = await HostProcess.StartAsync("--config", folder.Write("node.conf", "presence.leave-grace = 8 s"));
        var ann = await chromium.OpenAsync(node, "/?room=lobby&name=ann");
        await Expect(Row(ann, "ann")).ToBeVisibleAsync();
        var bob = await chromium.OpenAsync(node, "/?room=lobby&name=bob");
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();

        await bob.ReloadAsync();
        await Expect(Lines(ann, "departed")).ToContainTextAsync(["bob left on one device"]);
        await Expect(Lines(ann, "arrived")).ToContainTextAsync(["bob joined on another device"]);
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();
        await bob.CloseAsync(new() { RunBeforeUnload = true });

        await Expect(Row(ann, "bob")).ToHaveCountAsync(0);
        await Expect(Lines(ann, "left")).ToContainTextAsync(["bob left"]);
        await Expect(Lines(ann, "joined").Filter(new() { HasText = "bob" })).ToHaveCountAsync(1);
    }

    [BrowserFact]
    public async Task A_slow_join_is_sent_once_and_ends_when_the_page_closes()
    {
        var ann = await chromium.OpenAsync(shared.Host, "/?room=slow");
        var bob = await chromium.NewPageAsync();
        var joins = 0;
        await DropHubRepliesAsync(bob, joined: () => Interlocked.Increment(ref joins));
        await bob.GotoAsync($"{shared.Host.Origin}/?room=slow");
        await Expect(bob.Locator("#health")).ToHaveTextAsync("ready");

        await bob.GetByLabel("Your name").FillAsync("bob");
        await bob.GetByLabel("Your name").PressAsync("Enter");
        await bob.GetByLabel("Your name").PressAsync("Enter");
        await Expect(JoinButton(bob)).ToBeDisabledAsync();
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();
        await bob.CloseAsync(new() { RunBeforeUnload = true });

        await Expect(Row(ann, "bob")).ToHaveCountAsync(0);
        Assert.Equal(1, joins);

        // The name stays in the URL while the join is pending, so that a reload joins again.
        var carol = await chromium.NewPageAsync();
        await DropHubRepliesAsync(carol, joined: () => { });
        await carol.GotoAsync($"{shared.Host.Origin}/?room=slow&name=carol");
        await Expect(Row(ann, "carol")).ToBeVisibleAsync();
        Assert.EndsWith("/?room=slow&name=carol", carol.Url, StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task A_rejected_join_focuses_the_invalid_field_or_restores_the_previous_focus()
    {
        await using var node = await HostProcess.StartAsync("--api-key", "secret");
        var page = await chromium.NewPageAsync();
        Func<Task> beforeJoin = () => Task.CompletedTask;
        await page.RouteWebSocketAsync(Hub, socket =>
        {
            var server = socket.ConnectToServer();
            socket.OnMessage(async frame =>
            {
                await (IsJoin(frame) ? beforeJoin() : Task.CompletedTask);
                server.Send(frame.Text!);
            });
        });
        await page.GotoAsync($"{node.Origin}/?room=lobby");
        await Expect(page.Locator("#health")).ToHaveTextAsync("ready");
        var name = page.GetByLabel("Your name");
        var key = page.GetByLabel("API key");
        var problem = page.Locator("#problem");

        await Expect(key).ToBeFocusedAsync();
        await name.FillAsync("ann");
        await page.Keyboard.PressAsync("Enter");
        await Expect(key).ToBeFocusedAsync();
        await page.Keyboard.TypeAsync("secret ");
        await page.Keyboard.PressAsync("Enter");
        await page.GetByRole(AriaRole.Button, new() { Name = "Leave" }).PressAsync("Enter");
        await Expect(name).ToBeFocusedAsync();
        await name.FillAsync(new string('n', 257));
        await page.Keyboard.PressAsync("Enter");
        await Expect(problem).ToContainTextAsync("256");
        await Expect(name).ToBeFocusedAsync();

        // Delay the join until the page has been painted, which is when a disabled button loses the focus.
        var painted = new TaskCompletionSource();
        beforeJoin = async () =>
        {
            await page.EvaluateAsync("() => new Promise(painted => requestAnimationFrame(() => requestAnimationFrame(painted)))");
            painted.SetResult();
        };
        await JoinButton(page).FocusAsync();
        await page.Keyboard.PressAsync("Enter");
        await painted.Task.InTime();
        beforeJoin = () => Task.CompletedTask;
        await Expect(problem).ToContainTextAsync("256");
        await Expect(JoinButton(page)).ToBeFocusedAsync();
        await Expect(JoinButton(page)).ToBeEnabledAsync();

        await name.FillAsync("ann");
        await page.Keyboard.PressAsync("Enter");
        await Expect(Row(page, "ann")).ToContainTextAsync("you");
    }

    [BrowserFact]
    public async Task Markup_in_names_stays_text_and_a_rejected_join_shows_the_reason()
    {
        const string Markup = "<img src=x onerror=\"document.title='broken'\"> & 😀/%2F ..";
        var page = await chromium.OpenAsync(shared.Host, "/");
        var consoleMessages = new List<string>();
        page.Console += (_, message) => consoleMessages.Add(message.Text);

        await page.GetByLabel("Room", new() { Exact = true }).FillAsync(Markup);
        await page.GetByLabel("Your name").FillAsync(Markup);
        await page.Keyboard.PressAsync("Enter");
        await Expect(Row(page, Markup)).ToBeVisibleAsync();
        await Expect(page.Locator("h2").First).ToHaveTextAsync(Markup);
        Assert.StartsWith(Markup, await page.TitleAsync(), StringComparison.Ordinal);
        Assert.Equal([], consoleMessages);

        await page.GetByRole(AriaRole.Button, new() { Name = "Leave" }).PressAsync("Enter");
        await page.GetByLabel("Your name").FillAsync(new string('n', 257));
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.GetByRole(AriaRole.Alert).Filter(new() { HasText = "256" })).ToBeVisibleAsync();
        await Expect(page.Locator("#own")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Users_are_sorted_by_the_name_that_is_shown_ignoring_case_and_accents()
    {
        var page = await chromium.OpenAsync(shared.Host, "/?room=sorted");
        var names = page.Locator("#people strong");

        foreach (var key in (string[])["Zoë", "alice", "Émile"])
            await shared.Host.PutAsync("sorted", key, "5m");
        await shared.Host.PutAsync("sorted", "1", "5m", """{"name":"Bob"}""");
        await Expect(names).ToHaveTextAsync(["alice", "Bob", "Émile", "Zoë"]);

        await shared.Host.PutAsync("sorted", "1", "5m", """{"name":"rob"}""");
        await shared.Host.DeleteAsync("sorted", "alice");
        await Expect(names).ToHaveTextAsync(["Émile", "rob", "Zoë"]);
        await page.ReloadAsync();
        await Expect(names).ToHaveTextAsync(["Émile", "rob", "Zoë"]);
    }

    [BrowserFact]
    public async Task A_user_whose_presence_was_ended_is_notified_and_can_join_again()
    {
        var page = await chromium.OpenAsync(shared.Host, "/?room=garden&name=ann");
        await Expect(Row(page, "ann")).ToContainTextAsync("you");
        await page.GetByText("Busy", new() { Exact = true }).ClickAsync();
        await Expect(Row(page, "ann")).ToContainTextAsync("busy");
        (await shared.Host.Http.DeleteAsync("/api/presences?key=ann&topic=garden")).Dispose();
        await Expect(Row(page, "ann")).ToHaveCountAsync(0);

        await Expect(page.Locator("#notice")).ToContainTextAsync("Your presence in garden was ended. You can join again.");
        await Expect(page.Locator("#own")).ToBeHiddenAsync();
        await JoinButton(page).ClickAsync();

        await Expect(Row(page, "ann")).ToContainTextAsync("busy");
        await Expect(page.Locator("#problem")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task Watching_a_room_puts_it_in_the_URL()
    {
        var page = await chromium.OpenAsync(shared.Host, "/?room=lobby");

        await page.GetByLabel("Room", new() { Exact = true }).FillAsync("games");
        await page.GetByRole(AriaRole.Button, new() { Name = "Watch" }).ClickAsync();

        await Expect(page).ToHaveURLAsync($"{shared.Host.Origin}/?room=games");
    }

    /// <summary>Simulates Safari 17.3 and Chrome before 117.</summary>
    [BrowserFact]
    public async Task A_browser_without_the_latest_functions_shows_the_node_as_ready()
    {
        var page = await chromium.NewPageAsync();
        await page.AddInitScriptAsync("delete Map.groupBy; delete Object.groupBy; delete Promise.withResolvers; delete Array.fromAsync;");

        await page.GotoAsync(shared.Host.Origin);

        await Expect(page.Locator("#health")).ToHaveTextAsync("ready");
        await Expect(page.Locator("#cluster-summary")).ToHaveTextAsync("1 node: 1 up");
    }

    [BrowserFact]
    public async Task The_admin_page_keeps_showing_why_a_presence_could_not_be_ended()
    {
        await shared.Host.PutAsync("yard", "ann");
        var page = await chromium.NewPageAsync();
        page.Dialog += (_, dialog) => dialog.AcceptAsync();
        await page.RouteAsync("**/data/presences?*", route => route.Request.Method == "DELETE"
                ? route.FulfillAsync(
                    new()
                    {
                        Status = 503,
                        ContentType = "application/json",
                        Body = """{"detail":"its node is silent"}""",
                    }
                )
                : route.ContinueAsync());
        await page.GotoAsync($"{shared.Host.Origin}/rooms/#key=ann&topic=yard");

        await page.GetByRole(AriaRole.Button, new() { Name = "End" }).ClickAsync();
        await Expect(page.Locator("#end-problem")).ToHaveTextAsync("its node is silent");

        // The page's polls do not overlap, so a second request means that a whole refresh has completed.
        for (var polls = 0; polls < 2; polls++)
            await page.WaitForRequestAsync("**/data/nodes?*");
        await Expect(page.Locator("#end-problem")).ToBeVisibleAsync();
    }

    [BrowserFact]
    public async Task The_admin_page_marks_invisible_presences()
    {
        await using var host = await HostNode.StartAsync();
        await host.Tracker.TrackInvisibleAsync("lobby", "ann", Owner.Connection("c1"));
        var page = await chromium.NewPageAsync();

        await page.GotoAsync($"{host.Url}rooms/#topic=lobby");

        await Expect(page.Locator("#rooms")).ToContainTextAsync("and 1 invisible");
        await Expect(page.Locator("#presences")).ToContainTextAsync("invisible");
        await page.CloseAsync();
    }

    [BrowserFact]
    public async Task Both_pages_stay_below_a_path_base()
    {
        await using var host = await HostNode.StartAsync("--path-base", "/team/presence");
        var prefix = $"{host.Url}team/presence/";
        var page = await chromium.NewPageAsync();
        var urls = new ConcurrentQueue<string>();
        page.Request += (_, request) => urls.Enqueue(request.Url);
        page.WebSocket += (_, socket) => urls.Enqueue(socket.Url.Replace("ws://", "http://", StringComparison.Ordinal));

        await page.GotoAsync($"{prefix}?room=100%25&name=a%2520b");
        await Expect(Row(page, "a%20b")).ToBeVisibleAsync();
        await Expect(page.Locator("#health")).ToHaveTextAsync("ready");
        Assert.Equal(["a%20b"], host.Tracker.List("100%").Keys);

        await host.PutAsync("a%20b", "100%");
        await page.GotoAsync($"{prefix}rooms");
        await page.Locator("#rooms").GetByText("a%20b").ClickAsync();
        await Expect(page.Locator("#presences")).ToContainTextAsync("100%");

        // If a page declares no icon, browsers request one from the root.
        Assert.All(urls.Except([$"{host.Url}favicon.ico"]), url => Assert.StartsWith(prefix, url, StringComparison.Ordinal));
        await page.CloseAsync();
    }

    [BrowserFact]
    public async Task The_page_requests_only_its_own_origin_and_has_a_content_security_policy()
    {
        var requestedUrls = new ConcurrentQueue<string>();
        var page = await chromium.NewPageAsync();
        page.Request += (_, request) => requestedUrls.Enqueue(request.Url);
        page.WebSocket += (_, socket) => requestedUrls.Enqueue(socket.Url.Replace("ws://", "http://", StringComparison.Ordinal));
        await page.GotoAsync($"{shared.Host.Origin}/?room=alone&name=ann");
        await Expect(Node(page, shared.Host)).ToContainTextAsync("up");
        await Expect(Row(page, "ann")).ToBeVisibleAsync();

        Assert.All(requestedUrls, url => Assert.StartsWith(shared.Host.Origin, url, StringComparison.Ordinal));
        Assert.Contains(requestedUrls, url => Hub.IsMatch(url));
        using var response = await shared.Host.Http.GetAsync("/");
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Contains("default-src 'none'", response.Headers.GetValues("Content-Security-Policy").Single(), StringComparison.Ordinal);
    }

    /// <summary>A browser's <c>EventSource</c> stops reconnecting after any status other than 200.</summary>
    [BrowserFact]
    public async Task An_EventSource_over_the_stream_limit_retries_until_a_slot_is_free()
    {
        await using var host = await HostProcess.StartAsync("--event-streams-max", "1");
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{host.Origin}/health/live");
        using (await host.Http.GetStreamAsync("/api/topics/lobby/events"))
        {
            await page.EvaluateAsync(OpenEventStreamScript);
            await page.WaitForFunctionAsync("() => window.refusals > 0");
            Assert.Equal(0, await page.EvaluateAsync<int>("() => window.states"));
        }

        await page.WaitForFunctionAsync("() => window.states > 0");
    }

    /// <summary>Drops the replies to a join and to all later calls.</summary>
    private static Task DropHubRepliesAsync(IPage page, Action joined) => page.RouteWebSocketAsync(Hub, socket =>
        {
            var (server, hasJoined) = (socket.ConnectToServer(), false);
            server.OnMessage(frame =>
            {
                if (!hasJoined || !IsCompletion(frame))
                {
                    socket.Send(frame.Text!);
                }
            });
            socket.OnMessage(frame =>
            {
                if (IsJoin(frame))
                {
                    hasJoined = true;
                    joined();
                }

                server.Send(frame.Text!);
            });
        });

    private static bool IsJoin(IWebSocketFrame frame) => JoinCall.IsMatch(frame.Text ?? "");

    // In SignalR's protocol, a message of type 3 is the reply to a call.
    private static bool IsCompletion(IWebSocketFrame frame) => frame.Text?.Contains("\"type\":3", StringComparison.Ordinal) == true;

    [GeneratedRegex(@"/hubs/presence(\?|$)")]
    private static partial Regex Hub { get; }

    [GeneratedRegex("\"target\":\"(Join|TrackPresence)\"")]
    private static partial Regex JoinCall { get; }
}
