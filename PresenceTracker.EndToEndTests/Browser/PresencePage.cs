using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Opens the Host's home page and locates its elements.</summary>
internal static class PresencePage
{
    /// <summary>Opens a page and waits until it shows its node as ready.</summary>
    public static async Task<IPage> OpenAsync(
        this Chromium chromium,
        HostProcess host,
        string path,
        BrowserNewContextOptions? options = null
    )
    {
        var page = await chromium.NewPageAsync(options);
        await page.GotoAsync(host.Origin + path);
        await Expect(page.Locator("#health")).ToHaveTextAsync("ready");
        return page;
    }

    public static ILocator JoinButton(IPage page) => page.GetByRole(AriaRole.Button, new() { Name = "Join" });

    /// <summary>A user's row in the room's list.</summary>
    public static ILocator Row(IPage page, string key) =>
        page.Locator("#people > li").Filter(new() { Has = page.GetByText(key, new() { Exact = true }) });

    public static ILocator Log(IPage page) => page.Locator("#log");

    /// <summary>The log entries of one kind: <c>joined</c>, <c>left</c>, <c>updated</c>, <c>arrived</c> or <c>departed</c>.</summary>
    /// <remarks>The last two are for one device of a user who has another.</remarks>
    public static ILocator Lines(IPage page, string kind) => page.Locator($"#log > li.{kind}");

    public static ILocator Node(IPage page, HostProcess host) => page.Locator($"[data-address='{host.NodeAddress}']");
}
