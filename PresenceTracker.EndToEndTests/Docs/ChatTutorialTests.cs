using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>The page of "Build a chat with SignalR".</summary>
public sealed class ChatTutorialTests(Chromium chromium) : ChatFormTest(chromium)
{
    private HubApp _server = null!;

    [BrowserFact]
    public async Task Keys_within_two_seconds_send_one_typing_message_and_the_submit_ends_it()
    {
        await using var browser = NewBrowser();
        var page = await OpenAsync(browser);
        await using var messages = await _server.Tracker.SubscribeMessagesAsync("lobby");
        await page.HasStateAsync("#typing", "active");
        await page.EvaluateAsync("() => { const now = performance.now(); performance.now = () => now; }");

        await RemoteBrowser.TypeAsync(page, "hello\n");

        Assert.Equal(
            ["""typing {"isTyping":true}""", """typing {"isTyping":false}""", """new_msg {"text":"hello"}"""],
            await messages.Messages().Take(3).Select(sent => $"{sent.Name} {sent.As<JsonElement>()}").ToListAsync().AsTask().InTime()
        );
    }

    private protected override async Task<IPage> OpenAsync(RemoteBrowser browser)
    {
        _server = DisposeAfterTest(await HubApp.StartAsync(map: Map));
        var page = await browser.OpenAsync($"{_server.Url}?name=ann");
        await Assertions.Expect(page.Locator("#people")).ToHaveTextAsync("ann");
        await page.FocusAsync(Input);
        return page;
    }

    private protected override async Task<IEnumerable<string>> ReadLogAsync(IPage page) =>
        (await page.InnerTextAsync("#log")).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static void Map(WebApplication app)
    {
        ElementPages.ServeScripts(app);
        app.MapGet("/", () => Results.Content(Example.All.Single(example => example.File == "Chat/wwwroot/index.html").Text, "text/html"));
    }
}
