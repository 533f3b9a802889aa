using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>What the form of a chat example must do on a slow network.</summary>
public abstract class ChatFormTest(Chromium chromium) : WebServerTest, IClassFixture<Chromium>
{
    private protected const string Input = "input[name=text]";

    [BrowserFact]
    public Task A_line_that_is_typed_before_the_previous_reply_is_complete() =>
        AssertSendsAsync("hello\nhow are you\n", "hello", "how are you");

    [BrowserFact]
    public Task Pressing_Enter_twice_sends_the_line_once() => AssertSendsAsync("hello\n\n", "hello");

    [BrowserFact]
    public async Task A_line_that_is_typed_while_disconnected_is_kept_and_its_failure_is_shown()
    {
        await using var browser = NewBrowser();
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
        await using var browser = NewBrowser();
        var page = await OpenAsync(browser);
        browser.LinkOf(page).DropsRequests = true;

        await RemoteBrowser.TypeAsync(page, "hello\nhow");
        browser.LinkOf(page).Partition();

        await Expect(page.Locator("#log")).ToContainTextAsync("Failed to send \"hello\"");
        await Expect(page.Locator(Input)).ToHaveValueAsync("how");
    }

    private protected RemoteBrowser NewBrowser() => new(chromium);

    /// <summary>Starts the server, and returns a page on which ann has joined and can type.</summary>
    private protected abstract Task<IPage> OpenAsync(RemoteBrowser browser);

    /// <summary>The lines of the log, oldest first.</summary>
    private protected abstract Task<IEnumerable<string>> ReadLogAsync(IPage page);

    private async Task AssertSendsAsync(string keys, params string[] lines)
    {
        await using var browser = NewBrowser();
        var page = await OpenAsync(browser);

        await RemoteBrowser.TypeAsync(page, $"{keys}that is the end\n");

        await Expect(page.Locator("#log")).ToContainTextAsync("the end");
        Assert.Equal(lines.Append("that is the end").Select(line => $"ann: {line}"), await ReadLogAsync(page));
    }
}
