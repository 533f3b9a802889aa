using Microsoft.Playwright;
using PresenceTracker.Tests.Host;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

public sealed class AdminPageTests(Chromium chromium) : HostPageTest(chromium)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    // A request times out after 5 s. The rest is a margin for a busy machine.
    private static readonly LocatorAssertionsToContainTextOptions AfterTimeout = new() { Timeout = 20_000 };

    [BrowserFact]
    public async Task The_page_is_out_of_date_while_its_server_is_paused_or_killed()
    {
        await using var host = await HostProcess.StartAsync();
        var summary = (await OpenAsync(new Uri(host.Url, "rooms/"))).Locator("#summary");
        await Expect(summary).ToContainTextAsync("1 of 1 nodes up");

        host.Pause();
        await Expect(summary).ToContainTextAsync("Out of date since", AfterTimeout);
        await Expect(summary).Not.ToContainTextAsync("nodes up");
        host.Resume();
        await Expect(summary).ToContainTextAsync("1 of 1 nodes up");

        await host.KillAsync();
        await Expect(summary).ToContainTextAsync("is not responding");
    }

    [BrowserFact]
    public async Task Fields_are_trimmed()
    {
        await StartAsync();
        await Server.PutAsync("lobby", "bob");
        await Server.PutAsync("games", "bob");
        var page = await OpenAsync("/rooms/");

        await page.Locator("#ban-topic").FillAsync(" games ");
        await EnterAsync(page.Locator("#ban-key"), "bob ");
        await Expect(page.Locator("#bans")).ToContainTextAsync("bob");
        Assert.NotNull(Server.Tracker.FindBan("games", "bob"));

        await EnterAsync(page.Locator("#user"), " bob ");
        await Expect(page.Locator("#findings")).ToContainTextAsync("bob is banned from room \"games\"");
        await page.Locator("#prefix").FillAsync(" lob");
        await Expect(page.Locator("#rooms tr")).ToContainTextAsync(["lobby"]);
    }

    [BrowserFact]
    public async Task A_typed_key_with_a_space_bans_the_user_who_has_that_key()
    {
        await StartAsync();
        await Server.PutAsync("lobby", "bob");
        await Server.PutAsync("lobby", "bob ");
        var page = await OpenAsync("/rooms/");

        await EnterAsync(page.Locator("#ban-key"), "bob ");

        await Expect(page.Locator("#bans tr")).ToHaveCountAsync(1);
        Assert.Equal(["bob"], Server.Tracker.List("lobby").Keys);
        await Expect(page.Locator("#bans td").First).ToHaveTextAsync("\"bob \"");
    }

    [BrowserFact]
    public async Task A_row_offers_to_ban_its_user_who_may_have_left_by_then()
    {
        await StartAsync();
        await Server.PutAsync("lobby", "bob");
        await Server.PutAsync("lobby", "bob ");
        var page = await OpenAsync("/rooms/#topic=lobby");
        await Expect(page.Locator("#presences tr")).ToHaveCountAsync(2);

        await Button(page, "Ban…").Last.ClickAsync();
        await Server.Tracker.UntrackKeyAsync("lobby", "bob ");
        await page.Keyboard.PressAsync("Enter");

        await Expect(page.Locator("#bans tr")).ToHaveCountAsync(1);
        Assert.NotNull(await Server.Tracker.FindBanAsync("lobby", "bob "));
        Assert.Null(await Server.Tracker.FindBanAsync("lobby", "bob"));
        await Screenshots.TakeAsync(page, "admin-ban");
    }

    [BrowserTheory]
    [InlineData("u-17", "", "all rooms", "Banned u-17 from all rooms, which ended 1 presence.")]
    [InlineData("u-17", "all rooms", "room \"all rooms\"", "Banned u-17 from room \"all rooms\", which ended no presence.")]
    [InlineData("Mary", "", "all rooms", "Banned Mary from all rooms, which ended no presence.")]
    public async Task A_ban_reports_what_it_has_ended_and_no_room_looks_like_all_rooms(string key, string room, string scope, string report)
    {
        await StartAsync();
        await Server.PutAsync("lobby", "u-17", """{"name":"Mary"}""");
        var page = await OpenAsync("/rooms/");

        await page.Locator("#ban-topic").FillAsync(room);
        await EnterAsync(page.Locator("#ban-key"), key);

        await Expect(page.Locator("#ban-result")).ToContainTextAsync(report);
        await Expect(page.Locator("#bans td").Nth(1)).ToHaveTextAsync(scope);
    }

    [BrowserFact]
    public async Task The_selected_room_shows_no_users_after_it_has_emptied()
    {
        await StartAsync();
        await Server.PutAsync("lobby", "bob");
        var page = await OpenAsync("/rooms/");
        await page.Locator("#rooms").GetByText("lobby").ClickAsync();

        await Server.Tracker.UntrackKeyAsync("lobby", "bob");

        await Expect(page.Locator("#rooms td")).ToHaveTextAsync(["lobby", "0", "0"]);
    }

    [BrowserFact]
    public async Task A_server_with_user_tokens_but_no_API_key_names_the_option_instead_of_asking_for_a_key()
    {
        await StartAsync("--jwt-secret", TestJwts.Secret, "--jwt-topics", "lobby");

        var page = await OpenAsync("/rooms/");

        await Expect(page.Locator("#summary")).ToContainTextAsync("--api-key");
        await Expect(page.Locator("#api-key")).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task The_focus_stays_in_a_row_while_it_and_other_rows_change()
    {
        await StartAsync();
        await Server.PutAsync("lobby", "bob");
        var page = await OpenAsync("/rooms/#topic=lobby");
        var bob = page.Locator("#presences").GetByText("bob", new() { Exact = true });
        await bob.FocusAsync();

        await Server.PutAsync("lobby", "ann");
        await Server.PutAsync("lobby", "bob", """{"status":"busy"}""");
        await Expect(page.Locator("#presences tr")).ToContainTextAsync(["ann", "busy"]);
        await Expect(bob).ToBeFocusedAsync();

        await Server.Tracker.UntrackKeyAsync("lobby", "bob");
        await Expect(Button(page, "End").Last).ToBeDisabledAsync();
        await Expect(bob).ToBeFocusedAsync();
        await page.Locator("#user").FocusAsync();
        await Expect(bob).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task A_second_click_on_Unban_lifts_no_other_ban()
    {
        await StartAsync();
        foreach (var key in (string[])["ann", "bob", "cat"])
            await Server.Tracker.BanAsync(key, Hour);
        var page = await OpenAsync("/rooms/");

        await Button(page, "Unban").First.ClickAsync();
        await Expect(Button(page, "Unban")).ToHaveCountAsync(2);
        await page.Mouse.DownAsync();
        await page.Mouse.UpAsync();
        await RefreshedAsync(page);

        Assert.Equal(2, Server.Tracker.ListBans().Count);
        await page.Locator("#ban-key").ClickAsync();
        await Expect(page.Locator("#bans tr")).ToHaveCountAsync(2);
    }

    [BrowserFact]
    public async Task An_error_appears_beside_its_form_and_outlasts_a_refresh()
    {
        await StartAsync();
        var page = await OpenAsync("/rooms/");
        var error = page.GetByRole(AriaRole.Region, new() { Name = "Bans" }).GetByRole(AriaRole.Alert);

        await EnterAsync(page.Locator("#ban-key"), new string('n', 257));
        await Expect(error).ToContainTextAsync("256");
        await RefreshedAsync(page);
        await Expect(error).ToBeInViewportAsync();

        await EnterAsync(page.Locator("#ban-key"), "bob");
        await Expect(page.Locator("#bans")).ToContainTextAsync("bob");
        await Expect(error).ToBeHiddenAsync();
    }

    [BrowserFact]
    public async Task A_search_finds_part_of_a_key_or_a_name_among_5000_users()
    {
        await StartAsync();
        await AddUsersAsync(5_000);
        await Server.PutAsync("lobby", "u-17", """{"name":"Mary Poppins"}""");
        await Server.PutAsync("games", "rosemary");
        var page = await OpenAsync("/rooms/");

        await EnterAsync(page.Locator("#user"), "Mary");

        await Expect(page.Locator("#presences tr")).ToContainTextAsync(["rosemary", "Mary Poppins"]);
        await Expect(page.Locator("#presences tr")).ToHaveCountAsync(2);
    }

    [BrowserFact]
    public async Task Paging_reaches_every_user_and_Back_and_a_reload_keep_the_place()
    {
        await StartAsync();
        await AddUsersAsync(250);
        var page = await OpenAsync("/rooms/");
        var (note, rows) = (page.Locator("#presences-note"), page.Locator("#presences tr"));

        await page.Locator("#rooms").GetByText("lobby").ClickAsync();
        await Expect(note).ToHaveTextAsync("1 to 100 of 250 presences in lobby");
        await Button(page, "Next").ClickAsync();
        await Expect(rows.First).ToContainTextAsync("user-0100");
        await Button(page, "Next").ClickAsync();
        await Expect(rows.Last).ToContainTextAsync("user-0249");
        await Expect(Button(page, "Next")).ToBeDisabledAsync();

        await page.GoBackAsync();
        await Expect(note).ToHaveTextAsync("101 to 200 of 250 presences in lobby");
        await page.ReloadAsync();
        await Expect(rows.First).ToContainTextAsync("user-0100");
    }

    private Task<JsonObject> AddUsersAsync(int count) =>
        Server.PostLinesAsync(string.Join('\n', Enumerable.Range(0, count).Select(n => $$"""{"topic":"lobby","key":"user-{{n:0000}}"}""")));
}
