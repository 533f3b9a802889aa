using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.Tests.Docs;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>The page of "Build a chat with SignalR", on a slow network.</summary>
public sealed class ChatTutorialTests(Chromium chromium) : WebServerTest, IClassFixture<Chromium>
{
    private const string Input = "input[name=text]";

    private HubApp _server = null!;

    [BrowserFact]
    public async Task Keys_within_two_seconds_send_one_typing_message_and_the_submit_ends_it()
    {
        await using var browser = new RemoteBrowser(chromium);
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

    [BrowserFact]
    public Task A_line_that_is_typed_before_the_previous_reply_is_complete() =>
        AssertSendsAsync("hello\nhow are you\n", "hello", "how are you");

    [BrowserFact]
    public Task Pressing_Enter_twice_sends_the_line_once() => AssertSendsAsync("hello\n\n", "hello");

    [BrowserFact]
    public async Task A_line_that_is_typed_while_disconnected_is_kept_and_its_failure_is_shown()
    {
        await using var browser = new RemoteBrowser(chromium);
        var page = await OpenAsync(browser);
        browser.LinkOf(page).Partition();
        await Expect(page.Locator("body")).ToContainTextAsync("connection", new() { IgnoreCase = true, UseInnerText = true });

        await RemoteBrowser.TypeAsync(page, "hello\n");

        await Expect(page.Locator("#log")).ToContainTextAsync("Failed to send \"hello\"");
        await Expect(page.Locator(Input)).ToHaveValueAsync("hello");
    }

    [BrowserFact]
    public async Task A_send_that_fails_late_is_shown_and_does_not_replace_the_next_line()
    {
        await using var browser = new RemoteBrowser(chromium);
        var page = await OpenAsync(browser);
        browser.LinkOf(page).DropsRequests = true;

        await RemoteBrowser.TypeAsync(page, "hello\nhow");
        browser.LinkOf(page).Partition();

        await Expect(page.Locator("#log")).ToContainTextAsync("Failed to send \"hello\"");
        await Expect(page.Locator(Input)).ToHaveValueAsync("how");
    }

    [BrowserFact]
    public async Task The_newest_line_of_a_long_chat_is_in_sight_on_a_phone()
    {
        await using var browser = new RemoteBrowser(chromium);
        var page = await OpenAsync(browser);
        await page.SetViewportSizeAsync(360, 500);
        await page.HasStateAsync("#typing", "active");

        for (var line = 1; line <= 30; line++)
            await _server.Tracker.PublishAsync("lobby", "new_msg", new { text = $"{new string('x', 60)} {line}." }, sender: "bob");

        await page.ShowsEndOfAsync("#log", "30.");
    }

    private async Task AssertSendsAsync(string keys, params string[] lines)
    {
        await using var browser = new RemoteBrowser(chromium);
        var page = await OpenAsync(browser);

        await RemoteBrowser.TypeAsync(page, $"{keys}that is the end\n");

        await Expect(page.Locator("#log")).ToContainTextAsync("the end");
        var log = (await page.InnerTextAsync("#log")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(lines.Append("that is the end").Select(line => $"ann: {line}"), log);
    }

    private async Task<IPage> OpenAsync(RemoteBrowser browser)
    {
        _server = DisposeAfterTest(await HubApp.StartAsync(map: Map));
        var page = await browser.OpenAsync($"{_server.Url}?name=ann");
        await Expect(page.Locator("#people")).ToHaveTextAsync("ann");
        await page.FocusAsync(Input);
        return page;
    }

    private static void Map(WebApplication app)
    {
        ElementPages.ServeScripts(app);
        app.MapGet("/", () => Results.Content(Example.All.Single(example => example.File == "Chat/wwwroot/index.html").Text, "text/html"));
    }
}
