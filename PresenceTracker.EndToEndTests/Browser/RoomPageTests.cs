using Microsoft.Playwright;
using PresenceTracker.Tests.Host;
using static Microsoft.Playwright.Assertions;
using static PresenceTracker.EndToEndTests.Browser.PresencePage;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The standalone server's first page after bans, kicks and room changes.</summary>
public sealed class RoomPageTests(Chromium chromium) : HostPageTest(chromium)
{
    [BrowserTheory]
    [InlineData(false, null, false)]
    [InlineData(false, "lobby", true)]
    [InlineData(true, null, false)]
    [InlineData(true, null, true)]
    [InlineData(true, "lobby", false)]
    public async Task The_page_is_live_again_after_an_unban(bool hasToken, string? topic, bool reloadsDuringBan)
    {
        await StartAsync(hasToken ? WithTokens : []);
        var page = await OpenAsync(hasToken ? "/" : "/?name=ann");
        if (hasToken)
            await EnterAsync(page.Locator("#api-key"), TestJwts.Hs256());
        await Expect(Row(page, "ann")).ToContainTextAsync("you");

        await Server.Tracker.BanAsync("ann", TimeSpan.FromHours(1), "spam", topic);
        await Expect(page.Locator("#problem")).ToContainTextAsync("spam");
        if (reloadsDuringBan)
            await page.ReloadAsync();
        await Expect(page.Locator("#problem")).ToContainTextAsync("spam");
        await Server.Tracker.UnbanAsync("ann", topic);
        await Server.Tracker.TrackAsync("lobby", "bob", Owner.Connection("c1"));

        await Expect(Row(page, "bob")).ToBeVisibleAsync();
        await Expect(Row(page, "ann")).ToContainTextAsync("you");
        await Expect(page.Locator("[role=alert]:visible")).ToHaveCountAsync(0);
    }

    [BrowserTheory]
    [InlineData("ban from the room")]
    [InlineData("ban")]
    [InlineData("expiry")]
    public async Task A_user_who_has_lost_access_sees_no_names_and_is_not_shown_as_online(string cause)
    {
        await StartAsync(WithTokens);
        await Server.Tracker.TrackAsync("lobby", "bob", Owner.Connection("c1"));
        var page = await OpenAsync("/");
        await Expect(page.Locator("#api-key")).ToBeFocusedAsync();
        var expiry = TimeProvider.System.GetUtcNow().AddSeconds(cause == "expiry" ? 8 : 600).ToUnixTimeSeconds();
        await EnterAsync(page.Locator("#api-key"), TestJwts.Hs256($$"""{"exp":{{expiry}}}"""));
        await Expect(Row(page, "ann")).ToContainTextAsync("you");
        await Server.Tracker.TrackAsync("lobby", "cat", Owner.Connection("c2"));
        await Expect(Log(page)).ToContainTextAsync("cat");

        if (cause != "expiry")
            await Server.Tracker.BanAsync("ann", TimeSpan.FromHours(1), "spam", cause == "ban" ? null : "lobby");

        await Expect(page.Locator("#people > li")).ToHaveCountAsync(0, new() { Timeout = 30_000 });
        await Expect(page.GetByRole(AriaRole.Alert).Last).ToContainTextAsync(cause == "expiry" ? "expired" : "A ban keeps you out");
        await Expect(Log(page)).ToBeEmptyAsync();
        await Expect(page.Locator("#own")).ToBeHiddenAsync();
        await Screenshots.TakeAsync(page, $"room-after-{cause}");
    }

    [BrowserTheory]
    [InlineData("/", "#own-name")]
    [InlineData("/ticket.html", "presence-status >> nth=1")]
    public async Task A_page_joins_as_the_user_that_the_server_reads_from_the_token(string path, string shown)
    {
        await StartAsync([.. WithTokens, "--jwt-user-claim", "oid"]);
        var page = await OpenAsync(path);

        await EnterAsync(page.Locator("#api-key"), TestJwts.Hs256("""{"sub":null,"oid":"bob"}"""));

        await Expect(page.Locator(shown)).ToHaveTextAsync(path == "/" ? "bob" : "Online");
        Assert.Equal(["bob"], Server.Tracker.List("lobby").Keys);
    }

    [BrowserFact]
    public async Task The_notice_of_a_removal_ends_with_the_next_join_and_an_error_with_its_correction()
    {
        await StartAsync();
        var page = await OpenAsync("/?name=ann");
        await Expect(Row(page, "ann")).ToContainTextAsync("you");
        await Server.Tracker.UntrackKeyAsync("lobby", "ann");
        await Expect(page.Locator("#notice")).ToBeVisibleAsync();

        await JoinButton(page).ClickAsync();
        await Expect(Row(page, "ann")).ToContainTextAsync("you");
        await Expect(page.Locator("#notice")).ToBeHiddenAsync();

        await Button(page, "Leave").ClickAsync();
        await EnterAsync(page.Locator("#name"), new string('n', 257));
        await Expect(page.Locator("#problem")).ToContainTextAsync("256");
        await page.Locator("#name").FillAsync("ann");
        await Expect(page.Locator("#problem")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task The_ticket_page_shows_a_removed_user_how_to_rejoin()
    {
        await StartAsync();
        var page = await OpenAsync("/ticket.html?name=ann");
        await Expect(page.Locator("presence-status").First).ToHaveTextAsync("Online");

        await Server.Tracker.UntrackKeyAsync("lobby", "ann");
        await Expect(page.Locator("#notice")).ToContainTextAsync("Reload the page to join again.");
        await page.ReloadAsync();

        await Expect(page.Locator("presence-status").First).ToHaveTextAsync("Online");
    }

    [BrowserTheory]
    [InlineData("/?name=ann", true, "bob")]
    [InlineData("/?name=ann", false, "bob")]
    [InlineData("/ticket.html?name=ann", true, "Online")]
    public async Task The_reason_for_a_kick_or_a_removal_is_shown_until_it_is_dismissed(string path, bool isKick, string shownForBob)
    {
        await StartAsync();
        var page = await OpenAsync(path);
        await Tests.Library.Api.Expect.UntilAsync(() => Server.Tracker.IsOnline("ann"), "ann");

        await (
            isKick
                ? Server.Tracker.DisconnectAsync("ann", "Read the rules.")
                : Server.Tracker.UntrackKeyAsync("lobby", "ann", "Read the rules.")
        );
        var notice = page.GetByText("Reason: Read the rules.");
        await Expect(notice).ToBeVisibleAsync();
        await Server.PutAsync("lobby", "bob");
        await Expect(page.Locator("#people strong, presence-status").Last).ToHaveTextAsync(shownForBob);

        await Expect(notice).ToBeVisibleAsync();
        await Button(page, "Dismiss").ClickAsync();
        await Expect(notice).ToBeHiddenAsync();
    }

    [BrowserTheory]
    [InlineData("/", "#people", """{"id":1234567890123456789}""", "1234567890123456789")]
    [InlineData("/rooms/#topic=lobby", "#presences", """{"ids":[1234567890123456789,1e400]}""", "[1234567890123456789,1e400]")]
    [InlineData("/", "#people", """{"device":{"os":"iOS"},"name":7}""", """device: {"os":"iOS"}, name: 7""")]
    public async Task A_meta_is_shown_as_it_was_written(string path, string list, string meta, string shown)
    {
        await StartAsync();
        await Server.PutAsync("lobby", "ann", meta);

        var page = await OpenAsync(path);

        await Expect(page.Locator(list)).ToContainTextAsync(shown);
    }

    [BrowserFact]
    public async Task Another_room_starts_without_the_activity_and_the_search_of_the_previous_one()
    {
        await StartAsync();
        await Server.PostLinesAsync(
            string.Join('\n', Enumerable.Range(100, 250).Select(n => $$"""{"topic":"lobby","key":"user {{n}}"}"""))
        );
        await Server.PutAsync("games", "bob");
        var page = await OpenAsync("/");
        await Expect(page.Locator("#people > li")).ToHaveCountAsync(200);
        await Server.PutAsync("lobby", "Zoë");
        await Expect(Log(page)).ToContainTextAsync("Zoë joined");
        await page.Locator("#find").FillAsync("zo");
        await Expect(page.Locator("#people strong")).ToHaveTextAsync(["Zoë"]);

        await EnterAsync(page.Locator("#room"), "games");

        await Expect(page.Locator("#people strong")).ToHaveTextAsync(["bob"]);
        await Expect(page.Locator("#find")).ToHaveValueAsync("");
        await Expect(Log(page)).ToBeEmptyAsync();

        await EnterAsync(page.Locator("#room"), "lobby");
        await Button(page, "Show more").ClickAsync();
        await Expect(page.Locator("#people > li")).ToHaveCountAsync(251);
    }

    [BrowserFact]
    public async Task The_second_click_of_a_double_click_does_not_undo_a_join()
    {
        await StartAsync();
        var page = await OpenAsync("/");
        await page.Locator("#name").FillAsync("ann");
        await JoinButton(page).ClickAsync();
        await Button(page, "Leave").HoverAsync();

        await page.Mouse.DownAsync(new() { ClickCount = 2 });
        await page.Mouse.UpAsync(new() { ClickCount = 2 });

        await Expect(page.Locator("#own")).ToBeVisibleAsync();
        await Expect(Row(page, "ann")).ToContainTextAsync("you");
    }

    [BrowserTheory]
    [InlineData("/", ".node-title strong")]
    [InlineData("/rooms/", "#nodes td")]
    public async Task Selected_text_survives_a_refresh(string path, string selector)
    {
        await StartAsync();
        var page = await OpenAsync(path);
        await page.Locator(selector).First.SelectTextAsync();

        await RefreshedAsync(page);

        Assert.StartsWith(Server.Tracker.Self.Address, await page.EvaluateAsync<string>("`${getSelection()}`"), StringComparison.Ordinal);
    }
}
