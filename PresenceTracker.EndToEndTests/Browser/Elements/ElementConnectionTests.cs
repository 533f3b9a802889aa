using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

/// <summary>The elements on connections that drop, end, or cannot use WebSockets.</summary>
public sealed class ElementConnectionTests(Chromium chromium) : ElementTest(chromium)
{
    private const string Body = """
        <presence-avatars topic="room" user="ann" join></presence-avatars><presence-status user="ann"></presence-status><button>OK</button>
        """;

    // The 3 seconds for which a drawing stays never end, so no result depends on the machine's speed.
    private const string EndlessHold = """
        <script>
          const start = setTimeout;
          window.setTimeout = (action, delay) => start(action, delay === 3000 ? 1e9 : delay);
        </script>
        """;

    [BrowserFact]
    public async Task A_short_reconnect_moves_nothing_but_is_reported_at_once()
    {
        var page = await OpenActiveAsync();
        await page.EvaluateAsync(
            """
            const button = document.querySelector("button");
            places = new Set([button.offsetLeft]);
            addEventListener("presence-change", () => places.add(button.offsetLeft));
            """
        );

        Browser.LinkOf(page).Partition();
        await page.HasStateAsync(Avatars, "disconnected");
        await Assertions.Expect(page.Locator(Avatars)).ToHaveJSPropertyAsync("count", 0);
        Browser.LinkOf(page).Heal();

        await page.WaitForFunctionAsync("document.querySelectorAll(':state(active)').length === 2");
        Assert.Equal(1, await page.EvaluateAsync<int>("places.size"));
    }

    [BrowserFact]
    public async Task A_ban_clears_the_drawing_at_once()
    {
        await TrackAsync("bob");
        var page = await OpenActiveAsync();

        await Tracker.BanAsync("ann", TimeSpan.FromHours(1));

        await page.ShowsAvatarsAsync("");
    }

    [BrowserFact]
    public async Task A_sign_out_clears_the_drawing_of_an_idle_tab_at_once()
    {
        await TrackAsync("bob");
        var page = await OpenActiveAsync();
        await page.Locator(Avatars).EvaluateAsync("element => element.idleAfter = 1");
        await page.ShowsAvatarsAsync("ann (Away), bob");

        await page.EvaluateAsync("fetch('/sign-out', { method: 'POST' })");

        await page.ShowsAvatarsAsync("");
    }

    [BrowserFact]
    public async Task Another_user_or_topic_clears_the_drawing_during_a_reconnect()
    {
        var page = await OpenActiveAsync();
        var status = page.Locator("presence-status");
        Browser.LinkOf(page).Partition();
        await page.HasStateAsync(Avatars, "disconnected");

        await page.Locator(Avatars).EvaluateAsync("element => element.topic = 'other'");
        await page.ShowsAvatarsAsync("");
        await Assertions.Expect(status).ToHaveTextAsync("Online");

        await page.Locator(Avatars).EvaluateAsync("element => element.user = 'bob'");
        await Assertions.Expect(status).ToHaveTextAsync("");
    }

    [BrowserFact]
    public Task The_logged_option_connects_with_server_sent_events() => NegotiatesAsync(blocksEvents: false);

    [BrowserFact]
    public Task The_logged_option_connects_with_long_polling() => NegotiatesAsync(blocksEvents: true);

    private async Task NegotiatesAsync(bool blocksEvents)
    {
        IsBlocked = request => request.Headers.Upgrade.Count > 0 || (blocksEvents && request.Headers.Accept == "text/event-stream");
        var page = await OpenAsync("ann", Body);
        await LogsAsync("configure({ negotiate: true })");

        await page.EvaluateAsync($$"""import("{{Script}}").then(({ configure }) => configure({ negotiate: true }))""");
        await page.ShowsAvatarsAsync("ann");
        await TrackAsync("bob");

        await page.ShowsAvatarsAsync("ann, bob");
    }

    private async Task<IPage> OpenActiveAsync()
    {
        var page = await OpenAsync("ann", Body, EndlessHold);
        await Assertions.Expect(page.GetByLabel("ann")).ToBeVisibleAsync();
        await Assertions.Expect(page.Locator("presence-status")).ToHaveTextAsync("Online");
        return page;
    }
}
