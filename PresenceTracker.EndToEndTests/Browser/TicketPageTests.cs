using Microsoft.Playwright;
using PresenceTracker.Tests.Host;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The standalone server's page with the custom elements.</summary>
public sealed class TicketPageTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private const string ApiKey = "secret-key";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => chromium.ClosePagesAsync();

    [BrowserAndNpmFact]
    public async Task The_first_page_links_to_a_ticket_whose_HTML_also_works_in_another_page()
    {
        await using var host = await HostNode.StartAsync("--path-base", "/live");
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{host.Url}live/");
        await ann.GetByText("Open the shared ticket").ClickAsync();
        var bob = await OpenAsBobAsync(ann);
        await SeesBobAsync(ann, bob);
        await Screenshots.TakeAsync(ann, "ticket");
        await ann.PassesAxeAsync();

        var html = await bob.Locator("#source").TextContentAsync();
        await bob.GotoAsync("about:blank");
        await ann.ShowsAvatarsAsync("ann");
        await bob.GotoAsync($"{browser.LinkOf(ann).Url}live/health/live?name=bob");
        await bob.EvaluateAsync("html => document.body.replaceChildren(document.createRange().createContextualFragment(html))", html);
        await SeesBobAsync(ann, bob);
    }

    [BrowserFact]
    public async Task With_the_shown_command_a_saved_copy_has_two_users_in_two_windows()
    {
        using var folder = new TestFolder();
        await using var host = await HostNode.StartAsync("--path-base", "/live", "--allowed-origins", "file://,null");
        var ticket = await chromium.NewPageAsync();
        await ticket.GotoAsync($"{host.Url}live/ticket.html");
        var options = $"--urls {host.Url.GetLeftPart(UriPartial.Authority)} --path-base /live --allowed-origins \"file://,null\"";
        await Expect(ticket.Locator("#command")).ToHaveTextAsync($"dotnet run --project PresenceTracker.Host -- {options}");
        var copy = new Uri(folder.Write("copy.html", (await ticket.Locator("#source").TextContentAsync())!));

        var (first, second) = (await chromium.NewPageAsync(), await chromium.NewPageAsync());
        await Task.WhenAll(first.GotoAsync($"{copy}"), second.GotoAsync($"{copy}"));

        await Expect(first.Locator("presence-avatars").GetByLabel("guest")).ToHaveCountAsync(2);
    }

    [BrowserFact]
    public async Task Neither_loading_nor_a_short_reconnect_moves_the_page()
    {
        // The 3 seconds of a short reconnect never end, so the result does not depend on the machine's speed.
        const string Watch = """
            moves = [];
            new PerformanceObserver(list => moves.push(...list.getEntries().flatMap(shift => shift.sources)
              .map(({ currentRect, previousRect }) => currentRect.y - previousRect.y).filter(Boolean))).observe({ type: "layout-shift" });
            const start = setTimeout;
            window.setTimeout = (action, delay) => start(action, delay === 3000 ? 1e9 : delay);
            """;
        await using var host = await HostNode.StartAsync();
        await using var browser = new RemoteBrowser(chromium);
        var page = await browser.OpenAsync($"{host.Url}ticket.html", prepare: opened => opened.AddInitScriptAsync(Watch));
        await Expect(page.Locator("presence-status")).ToHaveTextAsync(["Online", "Offline"]);

        browser.LinkOf(page).Partition();
        await page.HasStateAsync("presence-avatars", "disconnected");
        browser.LinkOf(page).Heal();
        await page.HasStateAsync("presence-avatars", "active");

        Assert.Equal("", await page.EvaluateAsync<string>("moves.join()"));
    }

    [BrowserFact]
    public async Task The_first_page_and_the_ticket_show_the_same_status()
    {
        await using var host = await HostNode.StartAsync();
        await using var browser = new RemoteBrowser(chromium);
        var (ann, bob) = (await browser.OpenAsync($"{host.Url}ticket.html"), await browser.OpenAsync($"{host.Url}?name=bob"));

        foreach (var status in (string[])["Busy", "Away", "Online"])
        {
            await bob.GetByText(status, new() { Exact = true }).ClickAsync();
            await Expect(ann.Locator("presence-status")).ToHaveTextAsync(["Online", status]);
        }

        await Expect(bob.Locator("#people .state")).ToHaveTextAsync(["online", "online"]);
        await Expect(bob.Locator("#people .extra")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task The_API_key_is_required_and_appears_in_no_URL_or_HTML()
    {
        await using var host = await HostNode.StartAsync("--api-key", ApiKey);
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{host.Url}ticket.html");
        var urls = new ConcurrentQueue<string>();
        ann.Request += (_, request) => urls.Enqueue(request.Url);
        ann.WebSocket += (_, socket) => urls.Enqueue(socket.Url);
        await Expect(ann.Locator("#api-key")).ToBeFocusedAsync();
        Assert.False(host.Tracker.IsOnline("ann"));

        await EnterAsync(ann, ApiKey);
        await SeesBobAsync(ann, await OpenAsBobAsync(ann));

        Assert.Contains(urls, url => url.Contains("access_token=", StringComparison.Ordinal));
        Assert.DoesNotContain(ApiKey, string.Concat(urls) + await ann.ContentAsync(), StringComparison.Ordinal);
    }

    [BrowserFact]
    public async Task A_token_decides_the_user_and_the_rooms()
    {
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret, "--jwt-topics", "room:*");
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{host.Url}?room=room:1");
        await ann.GetByLabel("user token").FillAsync(TestJwts.Hs256());
        await ann.Keyboard.PressAsync("Enter");
        await ann.GetByText("Open the shared ticket").ClickAsync();
        var bob = await browser.OpenAsync($"{host.Url}ticket.html?room=room:1&name=admin");
        await EnterAsync(bob, TestJwts.Hs256("""{"sub":"bob"}"""));
        await SeesBobAsync(ann, bob);

        await bob.FillAsync("#room", "staff");
        await bob.Keyboard.PressAsync("Enter");

        await Expect(bob.Locator("#problem")).ToContainTextAsync("staff");
        Assert.Empty(host.Tracker.List("staff").Keys);
        await Screenshots.TakeAsync(bob, "ticket-rejected");
    }

    [BrowserFact]
    public async Task Names_stay_text_and_an_outage_is_reported_until_it_ends()
    {
        const string Name = "\"><img id=injected>$&";
        await using var host = await HostNode.StartAsync();
        await using var browser = new RemoteBrowser(chromium);
        var page = await browser.OpenAsync($"{host.Url}ticket.html?room={Uri.EscapeDataString(Name)}&name={Uri.EscapeDataString(Name)}");
        await page.ShowsAvatarsAsync(Name);
        await Expect(page.Locator("#injected")).ToHaveCountAsync(0);

        browser.LinkOf(page).Partition();
        await Expect(page.Locator("#problem")).ToContainTextAsync("is not responding");
        browser.LinkOf(page).Heal();
        await Expect(page.Locator("#problem")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task A_paused_server_is_reported_before_the_connection_times_out()
    {
        await using var host = await HostProcess.StartAsync();
        await using var browser = new RemoteBrowser(chromium);
        var page = await browser.OpenAsync($"{host.Url}ticket.html");
        await page.ShowsAvatarsAsync("ann");

        host.Pause();
        await Expect(page.Locator("#problem")).ToContainTextAsync("is not responding", new() { Timeout = 20_000 });
        host.Resume();

        await Expect(page.Locator("#problem")).ToBeHiddenAsync();
        await page.ShowsAvatarsAsync("ann");
    }

    [BrowserFact]
    public async Task A_rejection_after_an_outage_replaces_the_message_about_the_outage()
    {
        await using var host = await HostNode.StartAsync();
        await using var browser = new RemoteBrowser(chromium);
        var page = await browser.OpenAsync($"{host.Url}ticket.html");
        await page.ShowsAvatarsAsync("ann");
        browser.LinkOf(page).Partition();
        await Expect(page.Locator("#problem")).ToContainTextAsync("is not responding");

        // The page must not depend on a moment without any error, which a rejected connection does not have.
        await page.EvaluateAsync("addEventListener('presence-change', event => event.detail.error || event.stopPropagation(), true)");
        await host.Tracker.BanAsync("ann", TimeSpan.FromHours(1), reason: "spam");
        browser.LinkOf(page).Heal();

        await Expect(page.Locator("#problem")).ToContainTextAsync("spam");
    }

    private static Task<IPage> OpenAsBobAsync(IPage page) =>
        page.RunAndWaitForPopupAsync(() => page.GetByText("Open this ticket as bob").ClickAsync());

    private static async Task EnterAsync(IPage page, string credential)
    {
        await page.GetByLabel("API key or user token").FillAsync(credential);
        await page.Keyboard.PressAsync("Enter");
        await page.HasStateAsync("presence-avatars", "active");
    }

    private static async Task SeesBobAsync(IPage ann, IPage bob)
    {
        await Task.WhenAll(ann.HasStateAsync("presence-typing", "active"), bob.HasStateAsync("presence-typing", "active"));
        await ann.ShowsAvatarsAsync("ann, bob");
        await Expect(ann.Locator("presence-status")).ToHaveTextAsync(["Online", "Online"]);
        await bob.HoverAsync("textarea");
        await ann.ShowsCursorOnAsync("textarea", "bob");
        await bob.FillAsync("textarea", "hi");
        await Expect(ann.Locator("presence-typing")).ToHaveTextAsync("bob is typing");
        await Expect(ann.Locator("#problem")).ToBeHiddenAsync();
    }
}
