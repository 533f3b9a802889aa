using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.SignalR.Client;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>
/// "Keep a chat history" in Blazor Server, WebAssembly and React, on two servers, with a round trip of 300 ms and 20 lines per second in
/// each room. A load repairs every earlier loss, so the pages are compared with the database after each step.
/// </summary>
[Collection(UserProgramCollection.Name)]
public sealed class ChatHistoryTests(PackageFolder packages, Chromium chromium, ITestOutputHelper output)
    : WebServerTest,
        IClassFixture<Chromium>
{
    private const string FirstRoom = ChatHistoryApplication.FirstRoom;

    // The database returns this many lines, as the guide suggests. A page has at least these, and all later ones.
    private const int LoadedLines = 100;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    // Ports that survive a restart: two for HTTP, and two for the nodes.
    private readonly int[] _ports = [.. Enumerable.Range(0, 4).Select(_ => FreePorts.Take())];
    private readonly ConsoleProcess[] _servers = new ConsoleProcess[2];
    private readonly List<Balancer> _links = [];
    private readonly List<PresenceRoom> _senders = [];
    private readonly Dictionary<string, IPage> _pages = [];
    private readonly ConcurrentQueue<string> _pageErrors = new();
    private ChatHistoryDatabase _database = null!;
    private Func<int, string[]> _argumentsOf = null!;
    private UserPrograms _programs = null!;
    private int _sent;
    private int _typed;

    [Fact]
    public async Task Every_page_ends_with_each_saved_line_once_and_in_order()
    {
        using var folder = new TestFolder();
        _programs = await ChatHistoryApplication.BuildAsync(folder.FullName, await packages.PackedAsync());
        _database = new ChatHistoryDatabase(folder.FullName);
        _argumentsOf = server =>
            [
                $"--urls={UrlOf(server)}",
                $"--Presence:NodePort={_ports[2 + server]}",
                $"--Presence:Seeds:0=127.0.0.1:{_ports[2]}",
                $"--Presence:Seeds:1=127.0.0.1:{_ports[3]}",
                $"--ConnectionStrings:Chat={_database.ConnectionString}",
                $"--contentRoot={Path.Combine(folder.FullName, "Online", "Online")}",
                "--environment=Development",
            ];
        await Task.WhenAll(StartServerAsync(0), StartServerAsync(1));
        await Task.WhenAll(AddSenderAsync(FirstRoom, 0), AddSenderAsync(FirstRoom, 1), AddSenderAsync("b", 0), AddSenderAsync("b", 1));
        await CheckPrerenderingAsync();
        await CheckTypingNamesAsync();

        await StepAsync("opening", () =>
            Task.WhenAll(
                from path in (string[])["server", "webassembly", "react.html"]
                from server in (int[])[0, 1]
                select OpenAsync(path, server)
            )
        );
        await StepAsync("typing", () => EachPageAsync(SayAsync));
        foreach (var clicks in (int[])[1, 3])
            await StepAsync($"{clicks} room changes", () =>
                EachPageAsync(page => page.Locator("#change").ClickAsync(new() { ClickCount = clicks }))
            );
        await StepAsync("a stall in WebAssembly", () => RetryAfterStallAsync(_pages["webassembly@0"]));
        await StepAsync("a paused circuit", () => Task.WhenAll(PauseAsync(_pages["server@0"]), PauseAsync(_pages["server@1"])));
        await StepAsync("kill -9", KillDuringSaveAsync);
        await StepAsync("the restart", () => StartServerAsync(1));
        foreach (var server in (int[])[0, 1])
            await StepAsync($"the deployment of server {server}", () => DeployAsync(server));
        await StepAsync("typing", () => EachPageAsync(SayAsync));
        await chromium.ClosePagesAsync();
        Assert.True(_pageErrors.IsEmpty, $"Uncaught errors:\n{string.Join('\n', _pageErrors)}");
    }

    private async Task SayAsync(IPage page)
    {
        var text = $"hi {Interlocked.Increment(ref _typed)}.";
        await page.GetByLabel("Message").ClearAsync();
        await RemoteBrowser.TypeAsync(page, text);
        await page.Keyboard.TypeAsync("\n\n");
        await Eventually.HoldsAsync($"{page.Url} to show {text} once", Timeout, async () =>
            await page.Locator("body").TextContentAsync() is var shown && shown!.Split($"Ann: {text}").Length == 2 ? null : shown
        );
    }

    private Task EachPageAsync(Func<IPage, Task> action) => Task.WhenAll(_pages.Values.Select(action));

    private Uri UrlOf(int server) => new($"http://127.0.0.1:{_ports[server]}");

    /// <summary>The components of "Show friends, pages and counts" are never blank, and show a relative time in Tokyo.</summary>
    private async Task CheckPrerenderingAsync()
    {
        var carol = new PresenceRoom(NewClient("carol", 0), "online");
        await new PresenceRoom(NewClient("bob", 0), "online").TrackAsync().InTime();
        await carol.TrackAsync().InTime();
        await carol.LeaveAsync().InTime();
        foreach (var path in (string[])["server", "webassembly"])
        {
            var page = await NewPageAsync(UrlOf(0));
            await page.AddInitScriptAsync(
                """
                new MutationObserver(() => {
                  const shown = ["bob is available", " online: ", "support (0)", "bob: online"].filter(text => document.body?.textContent.includes(text));
                  const isComplete = shown.length === 4 && document.querySelector("li") !== null;
                  window.wasBlank ||= window.wasComplete && !isComplete;
                  window.wasComplete ||= isComplete;
                }).observe(document, { subtree: true, childList: true });
                """
            );
            await page.GotoAsync($"{UrlOf(0)}{path}");
            await Expect(page.Locator("#change")).ToBeEnabledAsync(new() { Timeout = (float)Timeout.TotalMilliseconds });
            await Expect(page.Locator("li")).ToContainTextAsync(["ann"]);
            await Expect(page.Locator("aside")).ToContainTextAsync(new Regex(@"carol: seen (just now|\d min ago)"));
            Assert.True(await page.EvaluateAsync<bool>("() => window.wasComplete && !window.wasBlank"), path);
            await page.CloseAsync();
        }
    }

    private async Task CheckTypingNamesAsync()
    {
        var (ann, dan) = (await NewPageAsync(UrlOf(0)), await NewPageAsync(UrlOf(1), "Dan"));
        await Task.WhenAll(ann.GotoAsync($"{UrlOf(0)}typing/Ann Lee"), dan.GotoAsync($"{UrlOf(1)}typing/Dan Kim"));
        await Eventually.HoldsAsync("each user to see only the other's name", Timeout, async () =>
        {
            await Task.WhenAll(ann.GetByLabel("Message").PressAsync("x"), dan.GetByLabel("Message").PressAsync("x"));
            var shown = string.Join(
                '|',
                (string[])[.. await ann.Locator("i").AllTextContentsAsync(), .. await dan.Locator("i").AllTextContentsAsync()]
            );
            return shown == "Dan Kim is typing…|Ann Lee is typing…" ? null : shown;
        });
        await Task.WhenAll(ann.CloseAsync(), dan.CloseAsync());
    }

    /// <summary>Sends lines during the action and shortly after it, and then compares each page with the database.</summary>
    private async Task StepAsync(string step, Func<Task> action)
    {
        using var end = new CancellationTokenSource();
        var sending = Task.WhenAll(_senders.Select(room => SendUntilAsync(room, end.Token)));
        await MoreLinesAsync();
        await action();
        await MoreLinesAsync();
        await end.CancelAsync();
        await sending.WaitAsync(Timeout);
        foreach (var (name, page) in _pages)
            await Eventually.HoldsAsync($"{name} to show the saved lines after {step}", Timeout, () => DifferenceAsync(page));
        output.WriteLine($"[figure] After {step}: {_pages.Count} pages equal the database, which has {_database.Count} lines");
    }

    private async Task<string?> DifferenceAsync(IPage page)
    {
        const string read =
            "() => ['#change:enabled', '[role=log] p'].flatMap(all => [...document.querySelectorAll(all)].map(one => one.textContent))";
        try
        {
            if (await page.EvaluateAsync<string[]>(read) is not [(FirstRoom or "b") and var room, .. var shown])
                return "a page that is not interactive";

            var saved = _database.LinesOf(room).TakeLast(Math.Max(shown.Length, LoadedLines)).ToList();
            return saved.SequenceEqual(shown)
                ? null
                : $"{shown.Length} of {saved.Count} lines, without {string.Join(", ", saved.Except(shown))}";
        }
        catch (PlaywrightException reloading)
        {
            return reloading.Message;
        }
    }

    private Task MoreLinesAsync()
    {
        var expected = _database.Count + 40;
        return Eventually.HoldsAsync("more lines", Timeout, () =>
            Task.FromResult(_database.Count >= expected ? null : $"{_database.Count} lines")
        );
    }

    private async Task SendUntilAsync(PresenceRoom room, CancellationToken end)
    {
        // A send fails while its server is down.
        List<Task> sends = [];
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!end.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
            sends.Add(Record.ExceptionAsync(() => room.SendAsync("new_msg", new { text = $"line {Interlocked.Increment(ref _sent)}" })));
        await Task.WhenAll(sends);
    }

    private async Task RetryAfterStallAsync(IPage page)
    {
        var link = _links.Single(link => link.Url.IsBaseOf(new Uri(page.Url)));
        link.DropsRequests = true;
        await page.GetByLabel("Message").PressSequentiallyAsync("stalled\ndraft");
        link.Partition();
        link.Heal();
        await Expect(page.Locator("[data-state=unconfirmed] > q")).ToHaveTextAsync("stalled");

        // Each room has its own draft and unsent lines.
        await page.Locator("#change").ClickAsync();
        await Expect(page.GetByLabel("Message")).ToBeEmptyAsync();
        await Expect(page.Locator("q")).ToHaveCountAsync(0);

        await page.ReloadAsync(new() { Timeout = (float)Timeout.TotalMilliseconds });
        await page.Locator(".presence-unsent").GetByText("Retry").ClickAsync(new() { Timeout = (float)Timeout.TotalMilliseconds });
        await Expect(page.Locator("q")).ToHaveCountAsync(0);
        await Expect(page.GetByLabel("Message")).ToHaveValueAsync("draft");
        Assert.Single(_database.LinesOf(FirstRoom), "Ann: stalled");
    }

    private async Task PauseAsync(IPage page)
    {
        await page.EvaluateAsync("() => { window.isSamePage = true; return Blazor.pauseCircuit(); }");
        await MoreLinesAsync();
        Assert.True(await page.EvaluateAsync<bool>("async () => await Blazor.resumeCircuit() && window.isSamePage"));
    }

    /// <summary>Kills the second server when it has saved a line, but not delivered it.</summary>
    private async Task KillDuringSaveAsync()
    {
        _ = _senders[1].SendAsync("new_msg", new { text = "stuck" });
        await Eventually.HoldsAsync("the save", Timeout, () =>
            Task.FromResult(_database.LinesOf(FirstRoom).Contains("Bot1: stuck") ? null : "no line")
        );
        RouteTo(0);
        await _servers[1].KillAsync();
    }

    private async Task DeployAsync(int server)
    {
        RouteTo(1 - server);
        _servers[server].Terminate();
        await _servers[server].AssertCleanExitAsync();
        await StartServerAsync(server);
    }

    private void RouteTo(int server) => _links.ForEach(link => link.Preferred = UrlOf(server));

    private async Task StartServerAsync(int server)
    {
        var process = _servers[server] = DisposeAfterTest(_programs.Start("Online/Online", _argumentsOf(server)));
        await process.PrintsAsync("Application started", Timeout);

        // The process blocks if its output is not read.
        _ = Record.ExceptionAsync(async () => output.WriteLine(await process.ReadToEndAsync(TimeSpan.FromHours(1))));
    }

    private Uri NewLink(int server)
    {
        var link = new Balancer(UrlOf(server)) { Latency = RemoteBrowser.Latency };
        _links.Add(DisposeAfterTest(link));
        return link.Url;
    }

    private PresenceHubClient NewClient(string user, int server)
    {
        var url = new Uri(NewLink(server), "hubs/presence");
        var connection = new HubConnectionBuilder().WithUrl(url, HttpTransportType.WebSockets, options =>
            (options.SkipNegotiation, options.Headers["Cookie"]) = (true, $"user={user}")
        );
        var client = new PresenceHubClient(connection.Build());
        client.Start();
        return DisposeAfterTest(client);
    }

    private Task AddSenderAsync(string room, int server)
    {
        _senders.Add(new PresenceRoom(NewClient($"Bot{server}", server), room));
        return _senders[^1].TrackAsync().WaitAsync(Timeout);
    }

    private async Task<IPage> NewPageAsync(Uri url, string user = "Ann")
    {
        var page = await chromium.NewPageAsync(new() { TimezoneId = "Asia/Tokyo" });
        page.PageError += (_, error) => _pageErrors.Enqueue($"{page.Url}: {error}");
        await page.Context.AddCookiesAsync([
            new()
            {
                Name = "user",
                Value = user,
                Url = $"{url}",
            },
        ]);
        return page;
    }

    private async Task OpenAsync(string path, int server)
    {
        var url = NewLink(server);
        var page = await NewPageAsync(url);
        lock (_pages)
            _pages[$"{path}@{server}"] = page;
        await page.GotoAsync($"{url}{path}", new() { Timeout = (float)Timeout.TotalMilliseconds });
        await Expect(page.Locator("#change")).ToBeEnabledAsync(new() { Timeout = (float)Timeout.TotalMilliseconds });
    }
}
