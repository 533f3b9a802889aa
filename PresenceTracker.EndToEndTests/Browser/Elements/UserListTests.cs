using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

/// <summary>The "+12" of the avatars, and the list that it opens.</summary>
public sealed class UserListTests(Chromium chromium, ITestOutputHelper output) : ElementTest(chromium)
{
    private const string One = """<presence-avatars topic="room" max="1"></presence-avatars>""";
    private const string Joined = """<presence-avatars topic="room" max="1" join></presence-avatars>""";
    private const string More = "[part=more]";
    private const string Popup = "[part=popup]";

    [BrowserAndNpmFact]
    public async Task The_count_shows_the_activity_of_its_users_and_opens_everyone_who_is_visible()
    {
        await TrackAsync("ann", new { name = "Ann Lee", idle = true });
        await TrackAsync("bob", new { name = "<b>Bob</b>", doNotDisturb = true });
        await TrackAsync("cat", new { avatar = "/picture.svg", idle = true });
        await TrackAsync("zoe");
        var page = await OpenAsync(
            "ghost",
            """
            <h1>Ticket</h1>
            <p><presence-status topic="room" user="ann"></presence-status> <presence-status topic="room" user="bob"></presence-status></p>
            <presence-avatars topic="room" max="3" join meta='{"activity":"spying"}'></presence-avatars>
            """
        );
        await page.ShowsAvatarsAsync("Ann Lee (Away), <b>Bob</b> (Busy), cat (Away), 1 more");
        await page.Locator(Avatars).EvaluateAsync("element => { events = 0; element.addEventListener('presence-change', () => events++) }");

        await TrackAsync("zoe", new { activity = "editing" });
        await Assertions.Expect(page.Locator($"{More} [part=activity]")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "1 more: zoe is editing" }).ClickAsync();

        await Assertions.Expect(page.Locator("[part=name]")).ToHaveTextAsync(["Ann Lee", "<b>Bob</b>", "cat", "zoe"]);
        await Assertions.Expect(page.Locator("[part=details]")).ToHaveTextAsync(["Away", "Busy", "Away", "editing"]);
        Assert.Equal(0, await page.EvaluateAsync<int>("events"));
        await TrackAsync("dan");
        await Assertions.Expect(page.Locator("[part=name]")).ToHaveTextAsync(["Ann Lee", "<b>Bob</b>", "cat", "dan", "zoe"]);
        await page.PassesAxeAsync();
        await Screenshots.TakeAsync(page, "user-list");
        Assert.Empty(Logged);
    }

    [BrowserFact]
    public async Task The_list_opens_and_closes_by_keyboard_mouse_and_touch_without_clicking_its_row()
    {
        await TrackUsersAsync(3);
        var page = await OpenAsync("ann", $"""<h1>Tickets</h1><div onclick="this.remove()">{One}</div><input>""");
        var (more, popup) = (page.Locator(More), page.Locator(Popup));
        await page.ShowsAvatarsAsync("User 0, 2 more");

        await page.Keyboard.PressAsync("Tab");
        await page.Keyboard.PressAsync("Enter");
        await Assertions.Expect(popup).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("Escape");
        await Assertions.Expect(more).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("Space");
        await Assertions.Expect(more).ToHaveAttributeAsync("aria-expanded", "true");
        await page.Keyboard.PressAsync("Tab");
        await Assertions.Expect(page.Locator("input")).ToBeFocusedAsync();
        await Assertions.Expect(popup).ToHaveCountAsync(0);

        await more.ClickAsync();
        await popup.ClickAsync();
        await more.ClickAsync();
        await Assertions.Expect(popup).ToHaveCountAsync(0);

        await TapAsync(more);
        await Assertions.Expect(popup).ToBeVisibleAsync();
        await TapAsync(page.Locator("h1"));
        await Assertions.Expect(popup).ToHaveCountAsync(0);
    }

    [BrowserFact]
    public async Task A_room_of_100000_costs_under_10_KB_for_the_avatars_and_under_20_KB_for_the_list()
    {
        await TrackUsersAsync(100_000);
        await TrackAsync("u000023", new { activity = "editing" });
        var page = await OpenAsync("ann", """<presence-avatars topic="room" join></presence-avatars>""");
        await page.ShowsAvatarsAsync("ann, User 0, User 1, User 2, User 3, 99,996 more: User 23 is editing");
        var closedBytes = Traffic.Received.Sum(frame => frame.Length);
        Assert.Equal(2, Traffic.CallsOf("WatchPresenceView"));

        await page.ClickAsync(More);
        await Assertions.Expect(page.GetByText("User 35")).ToBeAttachedAsync();

        var listBytes = Traffic.Received.Sum(frame => frame.Length) - closedBytes;
        Figures.Print(output, $"the avatars received {closedBytes} bytes, and the list {listBytes}");
        Assert.InRange(closedBytes, 1, 10_000);
        Assert.InRange(listBytes, 1, 20_000);
        await page.Keyboard.PressAsync("End");
        await Assertions.Expect(page.GetByText("User 99999")).ToBeInViewportAsync();
        await page.Keyboard.PressAsync("Escape");
        await Expect.UntilAsync(() => Traffic.CallsOf("UnwatchPresenceView") == 1, "the list's view to close");
    }

    [BrowserFact]
    public async Task The_count_is_a_plain_label_if_the_server_allows_only_the_first_users()
    {
        AllowsView = query => query.GetProperty("offset").GetInt32() == 0;
        await TrackUsersAsync(3);
        var page = await OpenAsync("ann", Joined);

        await page.GetByRole(AriaRole.Img, new() { Name = "3 more" }).ClickAsync();
        await TrackAsync("zoe");

        await page.ShowsAvatarsAsync("ann, 4 more");
        await Assertions.Expect(page.Locator(Popup)).ToHaveCountAsync(0);
        Assert.Equal(2, Traffic.CallsOf("WatchPresenceView"));
        Assert.Empty(Logged);
    }

    [BrowserFact]
    public async Task Every_count_of_a_long_table_is_a_plain_label_if_the_server_allows_only_the_first_users()
    {
        AllowsView = query => !query.TryGetProperty("offset", out var offset) || offset.GetInt32() == 0;

        var page = await OpenAsync("ann", await FillRowsAsync(15, max: 1));

        await Assertions.Expect(page.GetByRole(AriaRole.Img, new() { Name = "1 more" })).ToHaveCountAsync(15);
    }

    [BrowserFact]
    public async Task A_denial_of_the_next_users_or_a_last_seen_time_requests_no_token_and_does_not_reconnect()
    {
        const string NewTokens = $$"""
            <script type="module">
              import { configure } from "{{Script}}";
              window.tokens = 0;
              configure({ getToken: () => `token-${++window.tokens}` });
            </script>
            """;
        AllowsView = query => !query.TryGetProperty("offset", out var offset) || offset.GetInt32() == 0;
        await TrackUsersAsync(3);
        var page = await OpenAsync("ann", $"{Joined}<presence-status topic=room user=secret></presence-status>", NewTokens);
        await Assertions.Expect(page.GetByRole(AriaRole.Img, new() { Name = "3 more" })).ToBeVisibleAsync();
        await TrackAsync("secret");
        await Assertions.Expect(page.Locator("presence-status")).ToHaveTextAsync("Online");

        Assert.Equal((1, 1), (await page.EvaluateAsync<int>("tokens"), Traffic.Sockets));

        // An element cannot do without its own data, so a new token is worth a try.
        await page.EvaluateAsync("document.querySelector('presence-status').removeAttribute('topic')");
        await page.WaitForFunctionAsync("tokens > 1");
    }

    [BrowserFact]
    public async Task The_list_scrolls_as_far_as_the_server_allows_and_then_shows_an_error()
    {
        AllowsView = query => query.GetProperty("offset").GetInt32() < 100;
        await TrackUsersAsync(300);
        var page = await OpenAsync("ann", Joined);
        await page.ClickAsync(More);
        Task ScrollToAsync(int row) => page.Locator(Popup).EvaluateAsync($"list => list.scrollTop = {row} * 44");

        await Assertions.Expect(page.GetByText("User 35")).ToBeAttachedAsync();
        await ScrollToAsync(35);
        await Assertions.Expect(page.GetByText("User 40")).ToBeInViewportAsync();
        await ScrollToAsync(200);
        await Assertions.Expect(page.GetByText("Could not load more users")).ToBeInViewportAsync();
        await ScrollToAsync(0);

        await Assertions.Expect(page.GetByRole(AriaRole.Alert)).ToBeEmptyAsync();
        await page.HasStateAsync(Avatars, "active");
    }

    [BrowserFact]
    public async Task Three_hundred_counts_show_their_activity_with_one_socket_and_few_frames()
    {
        var page = await OpenAsync("ann", await FillRowsAsync(300, max: 1));

        await page.ShowsAvatarsAsync([.. Enumerable.Repeat("User 0, 1 more: zoe is editing", 300)]);
        Assert.Equal(1, Traffic.Sockets);
        Assert.InRange(Traffic.Sent.Count(frame => frame.Contains("target", StringComparison.Ordinal)), 1, 19);
    }

    private static async Task TapAsync(ILocator target)
    {
        var (box, session) = ((await target.BoundingBoxAsync())!, await target.Page.Context.NewCDPSessionAsync(target.Page));
        object[] points = [new { x = box.X + (box.Width / 2), y = box.Y + (box.Height / 2) }];
        foreach (var type in (string[])["touchStart", "touchEnd"])
            await session.SendAsync("Input.dispatchTouchEvent", new() { ["type"] = type, ["touchPoints"] = points });
    }
}
