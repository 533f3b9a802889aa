using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

public sealed class AvatarElementTests(Chromium chromium) : ElementTest(chromium)
{
    [BrowserFact]
    public async Task Names_stay_text_and_malformed_metas_fall_back_to_the_key()
    {
        await TrackAsync("bob", new { name = "<b>Bob</b>" });
        await TrackAsync("bob", new { activity = "editing" });
        await TrackAsync(
            "cat",
            new
            {
                name = new { toString = 1 },
                avatar = "http://[",
                activity = 7,
            }
        );
        var page = await OpenAsync("ann", """<presence-avatars topic="room"></presence-avatars>""");
        await page.ShowsAvatarsAsync("<b>Bob</b> is editing, cat");

        var tooltip = page.Locator("[part=tooltip]:visible");
        await page.Keyboard.PressAsync("Tab");
        await Assertions.Expect(tooltip).ToHaveTextAsync("<b>Bob</b> is editing");
        await page.GetByLabel("cat").HoverAsync();
        await Assertions.Expect(tooltip).ToHaveTextAsync("cat");
        await page.Keyboard.PressAsync("Escape");
        await Assertions.Expect(tooltip).ToHaveCountAsync(0);
        Assert.False(Tracker.IsOnline("ann"));
        Assert.Empty(Logged);
    }

    [BrowserFact]
    public async Task Initials_replace_a_picture_that_is_broken_or_whose_origin_is_not_allowed()
    {
        var page = await OpenAsync("ann", """<presence-avatars topic="room"></presence-avatars>""");
        var otherOrigin = $"{Browser.LinkOf(await OpenAsync("ann", "")).Url}";
        await TrackAsync("bob", new { avatar = "/picture.svg" });
        await TrackAsync("cat", new { avatar = "/missing.svg" });
        await TrackAsync("dan", new { avatar = $"{otherOrigin}picture.svg" });

        await LogsAsync("imageOrigins");
        await Assertions.Expect(page.Locator("[part=face]")).ToHaveTextAsync(["", "C", "D"]);

        await page.EvaluateAsync($$"""import("{{Script}}").then(({ configure }) => configure({ imageOrigins: ["{{otherOrigin}}"] }))""");
        await Assertions.Expect(page.Locator("[part=picture]")).ToHaveCountAsync(2);
    }

    [BrowserFact]
    public async Task Exclude_self_subtracts_the_signed_in_user_unless_they_are_invisible()
    {
        const string Body = """<presence-avatars topic="room" max="1" join exclude-self></presence-avatars>""";
        await Task.WhenAll(TrackAsync("bob"), TrackAsync("cat"));

        var (ann, zoe, ghost) = (await OpenAsync("ann", Body), await OpenAsync("zoe", Body), await OpenAsync("ghost", Body));

        await ann.ShowsAvatarsAsync("bob, 2 more");
        await zoe.ShowsAvatarsAsync("ann, 2 more");
        await ghost.ShowsAvatarsAsync("ann, 3 more");
    }

    [BrowserFact]
    public async Task A_list_of_300_uses_one_socket_and_few_frames()
    {
        await TrackAsync("bob", topic: "row:300");

        var page = await OpenAsync("ann", Rows(300));

        await page.ShowsAvatarsAsync([.. Enumerable.Repeat("", 299), "bob"]);
        Assert.Equal(1, Traffic.Sockets);
        Assert.InRange(Traffic.Sent.Count, 1, 19);
    }

    [BrowserFact]
    public async Task The_visible_rows_of_a_list_of_1200_show_their_viewers()
    {
        await Task.WhenAll(TrackAsync("bob", topic: "row:1"), TrackAsync("cat", topic: "row:1200"));
        var page = await OpenAsync("ann", Rows(1200) + "<p><presence-avatars topic=row:1 hidden></presence-avatars>");
        await Assertions.Expect(page.GetByLabel("bob")).ToBeInViewportAsync();

        await page.EvaluateAsync("scrollTo(0, document.body.scrollHeight)");

        await Assertions.Expect(page.GetByLabel("cat")).ToBeInViewportAsync();
        await page.HasStateAsync("presence-avatars[hidden]", "active");
        Assert.Empty(Logged);
    }

    [BrowserFact]
    public async Task Avatars_and_typing_in_a_room_of_3000_receive_under_10_KB()
    {
        await Task.WhenAll(Enumerable.Range(0, 3000).Select(index => TrackAsync($"user{index}", new { name = $"User {index}" })));
        var page = await OpenAsync("ann", """<presence-avatars topic="room" join></presence-avatars><presence-typing topic="room">""");
        await Assertions.Expect(page.Locator("[part=more]")).ToHaveTextAsync("+2,996");
        await page.HasStateAsync("presence-typing", "active");

        await Tracker.PublishAsync(Room, "typing", new { }, sender: "user2999");

        await Assertions.Expect(page.GetByRole(AriaRole.Status)).ToHaveTextAsync("User 2999 is typing");
        Assert.InRange(Traffic.Received.Sum(frame => frame.Length), 1, 10_000);
    }

    private static string Rows(int count) =>
        string.Concat(
            Enumerable
                .Range(1, count)
                .Select(row => $"""<p><presence-avatars topic="row:{row}" max="10" exclude-self></presence-avatars>""")
        );
}
