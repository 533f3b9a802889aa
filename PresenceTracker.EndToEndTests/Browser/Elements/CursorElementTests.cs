using Microsoft.Playwright;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

/// <summary>Runs the page of "Show live cursors".</summary>
public sealed class CursorElementTests(Chromium chromium) : ElementTest(chromium)
{
    /// <summary>Shorter than the 15 seconds after which a cursor expires by itself.</summary>
    internal const float BeforeExpiryMs = 10_000;

    private const string Board = "board";
    private const string Message = "presence-cursor";
    private const string Cursor = "[part=cursor]";

    [BrowserFact]
    public async Task A_cursor_reaches_its_last_position_and_disappears_with_its_pointer_or_user()
    {
        await TrackAsync("cat", topic: Board);
        var (ann, bob) = (await OpenBoardAsync("<b>ann"), await OpenBoardAsync("bob"));

        await Tracker.PublishAsync(Board, Message, new { x = 0, y = 0 }, sender: "unlisted");
        foreach (var malformed in (object[])["text", new { x = "0", y = 0 }, new { x = 1e9, y = 0 }])
            await Tracker.PublishAsync(Board, Message, malformed, sender: "cat");
        await ann.Mouse.MoveAsync(100, 150, new() { Steps = 10 });

        await Assertions.Expect(bob.Locator(Cursor)).ToHaveTextAsync("<b>ann");
        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCSSAsync("translate", "100px 150px");
        await Assertions.Expect(ann.Locator(Cursor)).ToHaveCountAsync(0);

        await ann.Mouse.MoveAsync(500, 150);
        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCountAsync(0);
        await ann.Mouse.MoveAsync(100, 150);
        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCountAsync(1);
        await ann.EvaluateAsync("document.querySelector('presence-cursors').join = false");
        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCountAsync(0);
        Assert.Empty(Logged);
    }

    [BrowserFact]
    public async Task A_moving_cursor_disappears_when_its_page_is_left_although_its_user_stays_listed()
    {
        var (ann, bob) = (await OpenBoardAsync("ann"), await OpenBoardAsync("bob"));

        // The element adds its event listeners again, and so after those of the connection.
        await ann.EvaluateAsync("document.querySelector('main').append(document.querySelector('presence-cursors'))");
        await ann.Mouse.MoveAsync(100, 150);
        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCountAsync(1);

        // The last position has no reply yet when the page is left.
        await ann.Mouse.MoveAsync(120, 150);
        await ann.GotoAsync("about:blank");

        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCountAsync(0, new() { Timeout = BeforeExpiryMs });
    }

    [BrowserFact]
    public async Task A_resting_cursor_is_shown_to_a_user_who_joins_later_or_reloads()
    {
        await using var messages = await Tracker.SubscribeMessagesAsync(Board);
        var ann = await OpenBoardAsync("ann");
        await ann.Mouse.MoveAsync(100, 150);
        await messages.Messages().FirstAsync().AsTask().InTime();

        var bob = await OpenBoardAsync("bob");

        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCSSAsync("translate", "100px 150px");
        await bob.ReloadAsync();
        await Assertions.Expect(bob.Locator(Cursor)).ToHaveCSSAsync("translate", "100px 150px");
        Assert.Empty(Logged);
    }

    [BrowserFact]
    public async Task While_a_cursor_position_has_no_reply_only_the_latest_one_waits()
    {
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        MessagesReleased = release.Task;
        await using var messages = await Tracker.SubscribeMessagesAsync(Board);
        var ann = await OpenBoardAsync("ann");

        for (var x = 5; x <= 200; x += 5)
        {
            await ann.Mouse.MoveAsync(x, 100);
            await ann.EvaluateAsync("new Promise(requestAnimationFrame)");
        }

        release.SetResult();
        var positions = messages.Messages().Select(message => message.As<JsonElement>().GetProperty("x").GetDouble());
        Assert.Equal(1, await positions.TakeWhile(x => x < 0.5).CountAsync().AsTask().InTime());
    }

    [BrowserFact]
    public async Task An_invisible_user_sees_cursors_but_sends_none()
    {
        var (ghost, ann) = (await OpenBoardAsync("ghost"), await OpenBoardAsync("ann"));

        await ghost.Mouse.MoveAsync(50, 50);
        await ann.Mouse.MoveAsync(100, 150);

        await Assertions.Expect(ghost.Locator(Cursor)).ToHaveTextAsync("ann");
        Assert.Equal((1, 0), (Traffic.CallsOf("ListenToTopic"), Traffic.CallsOf("SendToTopic")));
    }

    [BrowserFact]
    public async Task A_user_whose_ID_lookup_is_rejected_shares_a_cursor_but_does_not_see_it()
    {
        var (filtered, bob) = (await OpenBoardAsync("filtered"), await OpenBoardAsync("bob"));
        await LogsAsync("Looking up the current user");

        await filtered.Mouse.MoveAsync(50, 50);
        await Assertions.Expect(bob.Locator(Cursor)).ToHaveTextAsync("filtered");
        await bob.Mouse.MoveAsync(100, 150);

        await Assertions.Expect(filtered.Locator(Cursor)).ToHaveTextAsync("bob");
    }

    private async Task<IPage> OpenBoardAsync(string user)
    {
        var page = await OpenAsync(user, Example.InGuide("live-cursors.md").Single().Text, "<style>body { margin: 0 }</style>");
        await page.HasStateAsync("presence-cursors", "active");
        return page;
    }
}
