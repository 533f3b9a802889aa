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

    private static Task ClickAsync(IPage page, string button) =>
        page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    private async Task<IPage> SitAsync(string url, string name)
    {
        var page = await chromium.NewPageAsync();
        await page.GotoAsync(url);
        await Expect(page.Locator("#notice")).ToBeEmptyAsync();
        await page.GetByLabel("Your name").FillAsync(name);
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
