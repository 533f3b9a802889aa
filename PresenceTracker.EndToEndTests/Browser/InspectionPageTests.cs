using Microsoft.Playwright;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.SignalR.Sessions;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

public sealed class InspectionPageTests(Chromium chromium) : InspectionTest, IClassFixture<Chromium>
{
    private const string Markup = "<img src=x><b>bold</b>";

    [BrowserFact]
    public async Task The_admin_page_shows_why_a_user_of_another_node_is_not_listed()
    {
        UsesSockets = true;
        await StartBothAsync(options => (options.TopicsMax, options.CallsBurst) = (2, 5));
        Database.Topics["staff"] = (PresenceAccess.Refused("This room is for staff only."), PresenceAccess.Allowed);
        Database.Topics[Markup] = (PresenceAccess.Refused(Markup), PresenceAccess.Allowed);
        (Database.Invisible, Database.HiddenFromBob) = (["invisible", "bob", Markup], ["cat"]);
        await JoinAsync("forbidden", "staff");
        await JoinAsync("invisible", "lobby");
        await JoinAsync("hasty", [.. Enumerable.Repeat("lobby", 6)]);
        await JoinAsync("greedy", "lobby", "room:1", "room:2");
        await JoinAsync("banned", "lobby");
        await Tracker.BanAsync("banned", TimeSpan.FromDays(7), "spam");
        await Tracker.BanAsync(Markup, TimeSpan.FromDays(7), Markup, "room:1");
        await JoinAsync(Markup, Markup, "lobby");
        await Tracker.BanAsync("bob", TimeSpan.FromDays(7), "spam", "room:1");
        await JoinAsync("bob", "lobby", "staff", "staff", "room:1");
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{Operator.Url}presence/");
        await page.Locator("#api-key").FillAsync(ApiKey);
        await page.Keyboard.PressAsync("Enter");

        await ExpectAsync(page, "forbidden", $"Hub on {Tracker.Self.Address}", "Forbidden: This room is for staff only.");
        await ExpectAsync(
            page,
            "banned",
            "banned is banned from all rooms",
            "spam",
            "The connection was closed",
            "No connection was found"
        );
        await ExpectAsync(page, "invisible", "invisible is invisible in lobby");
        await ExpectAsync(page, "hasty", "RateLimited", "CallsBurst");
        await ExpectAsync(page, "greedy", "room:1: listed as greedy", "room:2", "LimitExceeded", "TopicsMax");
        await ExpectAsync(
            page,
            Markup,
            $"{Markup} is banned from room \"room:1\"",
            $"Forbidden: {Markup}",
            $"lobby: invisible as {Markup}"
        );
        await Expect(page.Locator("img, b")).ToHaveCountAsync(0);
        await ExpectAsync(page, "bob", "Cannot see cat", "Banned");
        await page.Locator("#inspection").ScreenshotAsync(new() { Path = Path.Combine(Screenshots.Folder, "inspect-user.png") });
        await Screenshots.TakeAsync(page, "inspection");
        await chromium.ClosePagesAsync();
    }

    [BrowserFact]
    public async Task On_a_phone_the_admin_page_needs_no_sideways_scrolling_and_breaks_no_short_word()
    {
        const string Room = "project:7f3c9a52-1d4e-4b8a-9c60-5e2f8d7b1a34";
        UsesSockets = true;
        await StartBothAsync(_ => { });
        await Tracker.BanAsync("bob", TimeSpan.FromDays(7), "Posted advertisements", "room:1");
        await JoinAsync("bob", "lobby", Room, "room:1");
        var page = await chromium.NewPageAsync(
            new()
            {
                ViewportSize = new() { Width = 375, Height = 667 },
            }
        );
        await page.GotoAsync($"{Operator.Url}presence/");
        await page.Locator("#api-key").FillAsync(ApiKey);
        await page.Keyboard.PressAsync("Enter");
        await ExpectAsync(page, "bob", "Banned");
        foreach (var (table, text) in new[] { ("nodes", "this node"), ("rooms", Room), ("presences", Room), ("bans", "Unban") })
            await Expect(page.Locator($"#{table}")).ToContainTextAsync(text);

        await page.ScreenshotAsync(new() { Path = Path.Combine(Screenshots.Folder, "admin-375.png"), FullPage = true });
        var problems = await page.EvaluateAsync<string[]>(
            """
            () => {
                const wide = [document.documentElement, ...document.querySelectorAll('section')]
                    .filter(box => box.scrollWidth > box.clientWidth)
                    .map(box => `too wide: ${box.querySelector('h2').textContent}`);
                const broken = [];
                const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
                while (texts.nextNode()) {
                    for (const word of texts.currentNode.data.matchAll(/(?<!\S)[\w.:]{1,16}(?!\S)/g)) {
                        const range = new Range();
                        range.setStart(texts.currentNode, word.index);
                        range.setEnd(texts.currentNode, word.index + word[0].length);
                        if (range.getClientRects().length > 1) broken.push(`broken: ${word[0]}`);
                    }
                }
                return [...wide, ...broken];
            }
            """
        );
        Assert.True(problems.Length == 0, string.Join(", ", problems));
        await page.CloseAsync();
    }

    private static async Task ExpectAsync(IPage page, string user, params string[] texts)
    {
        await page.Locator("#user").FillAsync(user);
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#inspection")).ToBeVisibleAsync();
        foreach (var text in texts)
            await Expect(page.Locator("#inspection")).ToContainTextAsync(text);
    }

    private async Task JoinAsync(string user, params string[] topics)
    {
        var client = await ConnectAsync(ClientProtocol.Hub, user);
        foreach (var topic in topics)
            await client.ReplyAsync(client.CallAsync(topic, "Join", user, null));
    }
}
