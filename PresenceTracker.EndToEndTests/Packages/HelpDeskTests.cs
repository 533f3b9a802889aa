using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>The unchanged HelpDesk sample, built from the packages, on two nodes.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class HelpDeskTests(PackageFolder packages, Chromium chromium) : IClassFixture<Chromium>
{
    [BrowserAndNpmFact]
    public async Task Agents_on_two_nodes_see_each_other_by_name_in_all_four_elements()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        await programs.AddHelpDeskAsync();
        var (first, url, node) = await programs.ServeAsync(HelpDeskApplication.Name);
        await using var firstCleanup = first;
        var (second, otherUrl, _) = await programs.ServeAsync(HelpDeskApplication.Name, node);
        await using var secondCleanup = second;
        await using var browser = new RemoteBrowser(chromium);

        var (ann, bob) = (await SignInAsync(browser, url, "Ann"), await SignInAsync(browser, $"{otherUrl}/tickets/1", "Bob"));
        await ann.ShowsAvatarsAsync("Bob", "", "");
        await Expect(ann.Locator("main presence-status")).ToHaveTextAsync(["Online", "Online", "Offline"]);
        await InspectAsync(ann, "help-desk-list");
        await ClickAsync(ann, "Refund for a double payment");
        await CheckCursorAndReplyAsync(ann, bob);
        await CheckConflictingEditsAsync(ann, bob);
        await CheckAwayAsync(ann, bob);
        await CheckAccessAndSignOutAsync(await SignInAsync(browser, url, "Eve"), bob);

        await second.KillAsync();
        await ann.ShowsAvatarsAsync("");
        await Expect(ann.Locator("main presence-status")).ToContainTextAsync("Last seen");
    }

    private static async Task<IPage> SignInAsync(RemoteBrowser browser, string url, string name)
    {
        var page = await browser.OpenAsync(url);
        await ClickAsync(page, name);
        await Expect(page.Locator("header presence-status")).ToHaveTextAsync("Online");
        return page;
    }

    private static Task ClickAsync(IPage page, string text) => page.GetByText(text, new() { Exact = true }).ClickAsync();

    /// <summary>Leaves the page at a phone's width.</summary>
    private static async Task InspectAsync(IPage page, string name)
    {
        await Screenshots.TakeAsync(page, name);
        await page.PassesAxeAsync();
    }

    private static async Task CheckCursorAndReplyAsync(IPage ann, IPage bob)
    {
        await Task.WhenAll(ann.HasStateAsync("presence-typing", "active"), bob.ShowsAvatarsAsync("Ann"));
        await bob.HoverAsync("main button");
        await ann.ShowsCursorOnAsync("main button", "Bob");
        await bob.FillAsync("textarea", "<b>Refunded</b>");
        await Expect(ann.Locator("presence-typing")).ToHaveTextAsync("Bob is typing");
        await InspectAsync(ann, "help-desk-ticket");

        // Only Bob's page has the reply above the button.
        await ClickAsync(bob, "Send");
        await Expect(bob.Locator("blockquote").Last).ToHaveTextAsync("Bob: <b>Refunded</b>");
        await bob.HasStateAsync("presence-cursors", "active");
        await bob.HoverAsync("main a");
        await ann.ShowsCursorOnAsync("main a", "Bob");
    }

    private static async Task CheckConflictingEditsAsync(IPage ann, IPage bob)
    {
        await Task.WhenAll(ClickAsync(ann, "Edit ticket"), ClickAsync(bob, "Edit ticket"));
        await Task.WhenAll(ann.FillAsync("#Title", "Refunded"), bob.FillAsync("#Title", "Rejected"));
        await ann.ShowsAvatarsAsync("Bob is editing");
        await InspectAsync(ann, "help-desk-edit");

        await ClickAsync(ann, "Save");
        await Expect(ann.Locator("h1")).ToHaveTextAsync("Refunded");
        await ClickAsync(bob, "Save");
        await Expect(bob.Locator("main")).ToContainTextAsync("This ticket has changed since you opened the form.");
    }

    private static async Task CheckAwayAsync(IPage ann, IPage bob)
    {
        await bob.Clock.InstallAsync();
        await ClickAsync(bob, "Cancel");
        await ann.ShowsAvatarsAsync("Bob");
        await bob.HasStateAsync("presence-cursors", "active");

        await bob.Clock.RunForAsync(61_000);
        await ann.ShowsAvatarsAsync("Bob (Away)");
        await Expect(ann.Locator("main presence-status")).ToHaveTextAsync("Away");
        await bob.Keyboard.PressAsync("Tab");
        await ann.ShowsAvatarsAsync("Bob");
    }

    private static async Task CheckAccessAndSignOutAsync(IPage eve, IPage bob)
    {
        var otherTab = await eve.Context.NewPageAsync();
        foreach (var path in (string[])["tickets/1", "tickets/1/edit"])
        {
            Assert.Equal(404, (await otherTab.GotoAsync($"{eve.Url}{path}"))!.Status);
            await Expect(otherTab.Locator("h1")).ToHaveTextAsync("You cannot open this ticket");
        }

        await InspectAsync(otherTab, "help-desk-denied");
        await otherTab.GotoAsync($"{eve.Url}tickets/2");
        await bob.Locator("presence-avatars").EvaluateAsync("element => element.topic = 'ticket:2'");
        await bob.ShowsAvatarsAsync("Eve");

        await ClickAsync(eve, "Sign out");
        await Task.WhenAll(bob.ShowsAvatarsAsync(""), otherTab.ShowsAvatarsAsync(""));
    }
}
