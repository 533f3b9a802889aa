using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Docs;

namespace PresenceTracker.EndToEndTests.Samples;

public sealed class ChatServerPageTests(Chromium chromium) : ChatFormTest(chromium)
{
    private protected override async Task<IPage> OpenAsync(RemoteBrowser browser)
    {
        var server = DisposeAfterTest(SampleProcess.Start("ChatServer", "--urls", "http://127.0.0.1:0"));
        var page = await browser.OpenAsync((await server.PrintsAsync(@"^Chat on (\S+), node")).Groups[1].Value);
        await page.EvaluateAsync("() => { window.alert = text => { throw new Error(text); }; }");
        await page.GetByLabel("Your name").FocusAsync();

        // The second Enter arrives while the page is connecting.
        await RemoteBrowser.TypeAsync(page, "ann\n\n");
        await Assertions.Expect(page.Locator(Input)).ToBeFocusedAsync();
        return page;
    }

    private protected override async Task<IEnumerable<string>> ReadLogAsync(IPage page) =>
        (await page.Locator("#log li:has(b)").AllTextContentsAsync()).Reverse();
}
