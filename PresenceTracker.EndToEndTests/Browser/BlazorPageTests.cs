using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Samples;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The Blazor Server sample in a real browser, with each server in its own process.</summary>
public sealed class BlazorPageTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    // Longer than the 20 s that an expectation waits, so a leave that it observes did not wait for the grace.
    private const string LongGrace = "00:00:30";

    // Other tests build programs at the same time, which slows a cold start.
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    // This preset detects a failed node sooner.
    private static readonly string[] LocalPreset = ["--Presence:Hocon", "presence.membership.preset = local"];

    private readonly RemoteBrowser _browser = new(chromium);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _browser.DisposeAsync().AsTask();

    [BrowserFact]
    public async Task Users_on_two_servers_stay_listed_during_a_reload_and_leave_when_the_tab_closes()
    {
        await using var first = Start(LongGrace);
        var (serverOfAnn, node) = await StartedAsync(first);
        await using var second = Start(LongGrace, "--Presence:Seeds:0", node);
        var (serverOfBob, _) = await StartedAsync(second);
        var ann = await OpenAsync(serverOfAnn, "ann");
        var bob = await OpenAsync(serverOfBob, "bob");
        await Expect(Row(bob, "ann")).ToContainTextAsync("here");
        await Expect(Row(ann, "bob")).ToContainTextAsync("here");
        await Expect(ann.Locator("strong")).ToHaveTextAsync("2");

        await ann.GetByText("I am busy").ClickAsync();
        await Expect(Row(bob, "ann")).ToContainTextAsync("busy");
        await Screenshots.TakeAsync(bob, "blazor");

        // A page without a circuit lists the users, but not its own visitor.
        var visitor = await _browser.OpenAsync(serverOfAnn);
        await Expect(visitor.Locator("li")).ToHaveTextAsync(["ann", "bob"]);

        await RecordWhetherAnnIsMissingAsync(bob);
        await ann.ReloadAsync();

        // A busy browser can close the old page late and without its beacon, which then stays for the client timeout and the grace.
        await Expect(Row(bob, "ann")).ToHaveTextAsync(["ann here"], new() { Timeout = 90_000 });
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();
        Assert.False(await bob.EvaluateAsync<bool>("() => !!window.hasMissedAnn"));

        // A user who is kicked through another server sees the reason, and rejoins after a reload.
        await using var moderator = await HubApp.StartAsync($"presence.seeds = [\"{node}\"]", add: WebServer.UseDefaultForwardingTimeout);
        await moderator.Tracker.DisconnectAsync("bob", "please read the rules");
        await Expect(bob.Locator(".presence-removed")).ToHaveTextAsync("please read the rules");
        await Expect(Row(ann, "bob")).ToHaveCountAsync(0);
        await bob.ReloadAsync();
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();

        await ann.CloseAsync(new() { RunBeforeUnload = true });
        await Expect(Row(bob, "ann")).ToHaveCountAsync(0);
        await Expect(bob.Locator("strong")).ToHaveTextAsync("1");
    }

    [Fact]
    public async Task A_user_is_listed_again_after_a_network_outage_and_after_a_back_navigation()
    {
        await using var server = Start(leaveGrace: "00:00:00.5");
        var (address, _) = await StartedAsync(server);
        var bob = await OpenAsync(address, "bob");
        var ann = await OpenAsync(address, "ann");
        await Expect(Row(bob, "ann")).ToBeVisibleAsync();

        _browser.LinkOf(ann).Partition();
        await Expect(Row(bob, "ann")).ToHaveCountAsync(0);
        await ann.EvaluateAsync("() => window.isTheSamePage = true");
        _browser.LinkOf(ann).Heal();
        await Expect(Row(bob, "ann")).ToBeVisibleAsync();
        Assert.True(await ann.EvaluateAsync<bool>("() => window.isTheSamePage"));

        // Chromium keeps Blazor's no-store pages out of its back/forward cache. Other browsers cache them, and raise these events.
        await ann.EvaluateAsync("() => dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true }))");
        await Expect(Row(bob, "ann")).ToHaveCountAsync(0);
        await ann.EvaluateAsync("() => dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))");
        await Expect(Row(bob, "ann")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task A_page_reports_a_killed_server_and_rejoins_when_the_server_restarts()
    {
        await using var first = Start("00:00:00.5", LocalPreset);
        var (serverOfBob, node) = await StartedAsync(first);
        var bob = await OpenAsync(serverOfBob, "bob");
        string[] second = ["--urls", $"http://127.0.0.1:{FreePorts.Take()}", "--Presence:Seeds:0", node, .. LocalPreset];
        IPage ann;
        await using (var killed = Start("00:00:00.5", second))
        {
            ann = await OpenAsync((await StartedAsync(killed)).Address, "ann");
            await Expect(Row(bob, "ann")).ToBeVisibleAsync();
            await killed.KillAsync();
        }

        await Expect(ann.GetByText("Rejoin").Filter(new() { Visible = true })).ToHaveCountAsync(1);
        await Expect(Row(bob, "ann")).ToHaveCountAsync(0);

        // Blazor's own script detects the restart and reloads the page.
        await using var restarted = Start("00:00:00.5", second);
        await StartedAsync(restarted);
        await Expect(Row(bob, "ann")).ToBeVisibleAsync();
        await Expect(Row(ann, "bob")).ToBeVisibleAsync();
    }

    [BrowserFact]
    public async Task A_user_stays_listed_in_one_row_when_another_server_sends_the_next_page_or_a_second_tab()
    {
        await using var first = Start(LongGrace);
        var (serverOfAnn, node) = await StartedAsync(first);
        await using var second = Start(LongGrace, "--Presence:Seeds:0", node);
        var (serverOfBob, _) = await StartedAsync(second);
        var ann = await OpenAsync(serverOfAnn, "ann");
        var bob = await OpenAsync(serverOfBob, "bob");
        await Expect(Row(bob, "ann")).ToBeVisibleAsync();
        await RecordWhetherAnnIsMissingAsync(bob);

        await ann.GotoAsync($"{_browser.LinkOf(bob).Url}?name=ann");
        await Expect(ann.Locator("input")).ToBeEnabledAsync();
        await ann.GetByText("I am busy").ClickAsync();
        await Expect(Row(bob, "ann")).ToContainTextAsync(["busy"]);
        Assert.False(await bob.EvaluateAsync<bool>("() => !!window.hasMissedAnn"));

        // Only a page that has joined can send.
        await (await OpenAsync(serverOfAnn, "ann")).Locator("input:enabled").PressSequentiallyAsync("hi\n");
        await Expect(bob.Locator("#log")).ToHaveTextAsync("ann: hi");
        await Expect(bob.Locator("li")).ToHaveTextAsync(["ann busy", "bob here"]);
    }

    [BrowserFact]
    public async Task The_chat_fits_a_phone_and_keeps_its_newest_line_and_its_input_in_sight()
    {
        await using var server = Start(LongGrace);
        var (address, name) = ((await StartedAsync(server)).Address, new string('W', 40));
        var (reader, ann) = (await OpenAsync(address, name), await OpenAsync(address, "ann"));
        await reader.SetViewportSizeAsync(360, 640);
        await Expect(reader.Locator("input")).ToBeEnabledAsync();

        for (var line = 1; line <= 20; line++)
            await ann.Locator("input:enabled").PressSequentiallyAsync($"Line {line}.\n");

        await reader.ShowsEndOfAsync("#log", "Line 20.");
        await Expect(reader.Locator("input")).ToBeInViewportAsync();
        await Screenshots.TakeAsync(reader, "blazor-chat");
    }

    [BrowserFact]
    public async Task A_blank_or_overlong_name_gets_the_form_and_a_notice()
    {
        await using var server = Start(LongGrace);
        var (address, _) = await StartedAsync(server);

        foreach (var name in (string[])[new('x', 300), "+++"])
        {
            var page = await _browser.OpenAsync($"{address}?name={name}");
            await Expect(page.GetByRole(AriaRole.Alert)).ToHaveTextAsync("Enter a name of up to 40 characters.");
            await Expect(page.GetByLabel("Your name")).ToBeFocusedAsync();

            // The form is prerendered. A script that is still loading when the server stops would be an uncaught error.
            await page.WaitForLoadStateAsync(LoadState.NetworkIdle);
        }
    }

    private static Task RecordWhetherAnnIsMissingAsync(IPage page) =>
        page.EvaluateAsync(
            """
            () => new MutationObserver(() => window.hasMissedAnn ||= !document.querySelector("ul")?.innerText.includes("ann"))
              .observe(document.body, { subtree: true, childList: true })
            """
        );

    private static ConsoleProcess Start(string leaveGrace, params string[] arguments) =>
        SampleProcess.Start(
            "BlazorServer",
            [
                "--urls",
                "http://127.0.0.1:0",
                "--Presence:NodePort",
                $"{FreePorts.Take()}",
                "--Presence:LeaveGrace",
                leaveGrace,
                ReadyNotice.Argument,
                .. arguments,
            ]
        );

    private static async Task<(string Address, string Node)> StartedAsync(ConsoleProcess server)
    {
        // The two lines can come in either order.
        const string Either = $@"^Blazor on (\S+), node (\S+)|{ReadyNotice.Pattern}";
        var (first, second) = (await server.PrintsAsync(Either, StartTimeout), await server.PrintsAsync(Either, StartTimeout));
        var line = first.Groups[1].Success ? first : second;
        return (line.Groups[1].Value + "/", line.Groups[2].Value);
    }

    private static ILocator Row(IPage page, string name) => page.Locator("li").Filter(new() { HasText = name });

    private async Task<IPage> OpenAsync(string server, string name)
    {
        var page = await _browser.OpenAsync($"{server}?name={name}");
        await Expect(Row(page, name)).ToBeVisibleAsync();
        return page;
    }
}
