using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Docs;

namespace PresenceTracker.EndToEndTests.Samples;

public sealed class RoomChatTests(Chromium chromium) : ChatFormTest(chromium)
{
    [BrowserFact]
    public async Task Pages_on_two_servers_show_the_room_through_a_switch_a_reconnect_a_pause_and_a_kill()
    {
        await using var browser = NewBrowser();
        var first = await StartAsync();
        var second = await StartAsync("--Presence:Seeds:0", first.Node);
        var zoe = await EnterAsync(browser, first.Url, "zoe");
        var ann = await EnterAsync(browser, second.Url, "ann");
        await ShowAsync("zoe, ann", zoe, ann);
        await RemoteBrowser.TypeAsync(ann, "hello\n");
        await Assertions.Expect(zoe.Locator("#log")).ToHaveTextAsync("ann: hello");

        await SwitchAsync(ann, "attic");
        await Task.WhenAll(ShowAsync("zoe", zoe), ShowAsync("ann", ann));
        await SwitchAsync(ann, "lobby");
        await ShowAsync("zoe, ann", zoe, ann);

        browser.LinkOf(zoe).Partition();
        await ShowAsync("ann", ann);
        browser.LinkOf(zoe).Heal();
        await ShowAsync("ann, zoe", zoe, ann);

        second.Process.Pause();
        await ShowAsync("zoe", zoe);
        second.Process.Resume();
        await ShowAsync("ann, zoe", zoe, ann);

        await second.Process.KillAsync();
        await ShowAsync("zoe", zoe);
    }

    private protected override async Task<IPage> OpenAsync(RemoteBrowser browser) =>
        await EnterAsync(browser, (await StartAsync()).Url, "ann");

    private protected override async Task<IEnumerable<string>> ReadLogAsync(IPage page) =>
        await page.Locator("#log li").AllTextContentsAsync();

    private static async Task<IPage> EnterAsync(RemoteBrowser browser, string url, string name)
    {
        var page = await browser.OpenAsync(url);
        await page.GetByLabel("Your name").FocusAsync();
        await RemoteBrowser.TypeAsync(page, $"{name}\n");
        await Assertions.Expect(page.Locator(Input)).ToBeFocusedAsync();
        return page;
    }

    private static async Task SwitchAsync(IPage page, string room)
    {
        await page.GetByLabel("Room").FillAsync(room);
        await page.GetByRole(AriaRole.Button, new() { Name = "Enter" }).ClickAsync();
    }

    private static Task ShowAsync(string names, params IPage[] pages) =>
        Task.WhenAll(pages.Select(page => Assertions.Expect(page.Locator("#roster")).ToHaveTextAsync(names, new() { Timeout = 60_000 })));

    private async Task<(ConsoleProcess Process, string Url, string Node)> StartAsync(params string[] arguments)
    {
        var server = DisposeAfterTest(SampleProcess.Start("RoomChat", ["--urls", "http://127.0.0.1:0", .. arguments]));
        var started = await server.PrintsAsync(@"^Chat on (\S+), node (\S+)");
        return (server, started.Groups[1].Value, started.Groups[2].Value);
    }
}
