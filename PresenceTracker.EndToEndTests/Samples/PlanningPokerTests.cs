using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Samples;

public sealed class PlanningPokerTests(Chromium chromium) : WebServerTest, IClassFixture<Chromium>
{
    private static readonly LocatorAssertionsToHaveTextOptions AfterFailure = new() { Timeout = 60_000 };

    [BrowserFact]
    public async Task A_table_on_two_servers_hides_votes_and_survives_a_reload_and_the_loss_of_its_first_server()
    {
        var first = await StartAsync();
        var second = await StartAsync("--Presence:Seeds:0", first.Node);
        var zoe = await SitAsync(first.Url, "zoe");
        await Expect(zoe.Locator("#seats")).ToHaveTextAsync("…zoe");
        var ann = await SitAsync(second.Url, "ZOE");
        await Expect(ann.Locator("#notice")).ToHaveTextAsync("That name is taken at this table.");
        await Expect(ann.Locator("#tables")).ToHaveTextAsync("sprint: 1 of 4 seats taken");
        await ann.GetByLabel("Your name").FillAsync("ann");
        await ann.GetByRole(AriaRole.Button, new() { Name = "Sit down" }).DblClickAsync();

        await zoe.GetByLabel("Next story").FillAsync("Sign-in");
        await ClickAsync(zoe, "Start round");
        await Expect(ann.Locator("#title")).ToHaveTextAsync("sprint: Sign-in");
        await Task.WhenAll(ClickAsync(zoe, "5"), ClickAsync(ann, "8"));
        await Expect(zoe.Locator("#seats")).ToHaveTextAsync("5zoe✓ann");
        await zoe.ReloadAsync();
        await Expect(zoe.Locator("#seats")).ToHaveTextAsync("5zoe✓ann");
        await ClickAsync(zoe, "Reveal");
        await Expect(ann.Locator("#seats")).ToHaveTextAsync("5zoe8ann");
        await ann.SetViewportSizeAsync(390, 700);
        await ann.ScreenshotAsync(new() { Path = Path.Combine(Repository.Root, "artifacts", "screenshots", "planning-poker.png") });

        await first.Process.KillAsync();
        await Expect(zoe.Locator("#notice")).ToContainTextAsync("Reconnecting");
        await Expect(ann.Locator("#seats")).ToHaveTextAsync("8ann", AfterFailure);
        var bob = await SitAsync(second.Url, "bob");
        await Expect(bob.Locator("#title")).ToHaveTextAsync("sprint: Sign-in");
        await ClickAsync(ann, "Close table");
        await Expect(bob.Locator("#notice")).ToHaveTextAsync("ann has closed the table.");
        await Expect(bob.Locator("#tables li")).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task A_guest_gets_past_a_failed_first_connection_a_blank_name_a_change_of_tables_and_double_clicks()
    {
        var server = await StartAsync();
        await using var browser = new RemoteBrowser(chromium);
        var attempts = 0;
        var ann = await browser.OpenAsync(server.Url, prepare: page =>
            page.RouteAsync("**/negotiate*", route => ++attempts == 1 ? route.AbortAsync() : route.ContinueAsync())
        );
        await Expect(ann.Locator("#notice")).ToBeEmptyAsync();
        await ann.Keyboard.TypeAsync(" \n");
        await Expect(ann.Locator("#notice")).ToHaveTextAsync("Enter your name of up to 60 characters.");
        await ann.Keyboard.TypeAsync("ann\n");
        await ann.GetByLabel("Next story").FillAsync("Sign-in");
        await ann.Keyboard.PressAsync("Enter");
        await Expect(ann.Locator("#title")).ToHaveTextAsync("sprint: Sign-in");
        await ann.GetByLabel("Next story").FillAsync("A draft");
        await ann.Locator("#notice")
            .EvaluateAsync("notice => new MutationObserver(() => notices += notice.textContent).observe(notice, { childList: true })");

        await ann.Locator("#leave").EvaluateAsync("button => { window.notices = ''; button.click(); button.click(); }");
        await ann.Locator("[name=table]").FillAsync("retro");
        await ClickAsync(ann, "Sit down");

        await Expect(ann.Locator("#title")).ToHaveTextAsync("retro");
        Assert.Equal("", await ann.EvaluateAsync<string>("window.notices"));
        await Expect(ann.GetByLabel("Next story")).ToBeEmptyAsync();
        await ann.ReloadAsync();
        await Expect(ann.Locator("#title")).ToHaveTextAsync("retro");
    }

    [BrowserFact]
    public async Task A_vote_outlasts_a_lost_network_and_each_page_shows_the_state_of_its_round_and_table()
    {
        var first = await StartAsync();
        var second = await StartAsync("--Presence:Seeds:0", first.Node);
        var zoe = await SitAsync(first.Url, "zoe", table: "Sprint");
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync(second.Url);
        await ann.GetByLabel("Your name").FillAsync("ann");
        await ann.Locator("[name=table]").FillAsync("another");
        await ClickAsync(ann, "sprint: 1 of 4 seats taken");
        await ClickAsync(ann, "8");
        await Expect(zoe.Locator("#seats")).ToHaveTextAsync("…zoe✓ann");

        browser.LinkOf(ann).Partition();
        await Expect(ann.Locator("#notice")).ToContainTextAsync("Reconnecting");
        await ClickAsync(zoe, "Reveal in 10 s");
        await Expect(zoe.Locator("#phase")).ToContainTextAsync("Revealing in");
        await Expect(zoe.Locator("#phase")).ToHaveTextAsync("Revealed", AfterFailure);
        await Expect(zoe.Locator("#seats")).ToHaveTextAsync("…zoe8ann");
        browser.LinkOf(ann).Heal();
        await Expect(ann.Locator("#notice")).ToBeEmptyAsync(new() { Timeout = 60_000 });
        Assert.Equal("Revealed", await ann.Locator("#phase").TextContentAsync());
        await ann.ScreenshotAsync(
            new() { Path = Path.Combine(Repository.Root, "artifacts", "screenshots", "planning-poker-revealed.png") }
        );

        await ann.GetByLabel("Next story").FillAsync(" ");
        await ClickAsync(ann, "Start round");
        await Expect(ann.Locator("#notice")).ToContainTextAsync("Enter a story");
        await zoe.GetByLabel("Next story").FillAsync("Search");
        await ClickAsync(zoe, "Start round");
        await Expect(ann.Locator("#phase")).ToHaveTextAsync("Voting");
        await Expect(ann.Locator("#notice")).ToBeEmptyAsync();
        await ann.EvaluateAsync("connection.invoke('Reveal', shown.round - 1)");
        await ClickAsync(ann, "3");
        await Expect(zoe.Locator("#seats")).ToHaveTextAsync("…zoe✓ann");

        browser.LinkOf(ann).Partition();
        await ClickAsync(zoe, "Close table");
        await Expect(zoe.Locator("#notice")).ToHaveTextAsync("zoe has closed the table.");
        browser.LinkOf(ann).Heal();
        await Expect(ann.Locator("#notice")).ToHaveTextAsync("This table has been closed.", AfterFailure);
        await Expect(ann.Locator("#tables li")).ToHaveCountAsync(0);
    }

    private static Task ClickAsync(IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    private async Task<IPage> SitAsync(string url, string name, string table = "sprint")
    {
        var page = await chromium.NewPageAsync();
        await page.GotoAsync(url);
        await Expect(page.Locator("#notice")).ToBeEmptyAsync();
        await page.GetByLabel("Your name").FillAsync(name);
        await page.Locator("[name=table]").FillAsync(table);
        await ClickAsync(page, "Sit down");
        return page;
    }

    private async Task<(ConsoleProcess Process, string Url, string Node)> StartAsync(params string[] arguments)
    {
        var (url, port) = ($"http://127.0.0.1:{FreePorts.Take()}", FreePorts.Take());
        string[] settings = ["--urls", url, "--Presence:NodePort", $"{port}", ReadyNotice.Argument];
        var server = DisposeAfterTest(SampleProcess.Start("PlanningPoker", [.. settings, .. arguments]));
        await server.PrintsAllAsync(["^Poker on ", ReadyNotice.Pattern]);
        return (server, url, $"127.0.0.1:{port}");
    }
}
