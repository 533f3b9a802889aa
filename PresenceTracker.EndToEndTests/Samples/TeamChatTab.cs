using System.Text.RegularExpressions;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>A browser tab of the TeamChat sample. All actions use the keyboard.</summary>
internal sealed class TeamChatTab
{
    /// <summary>
    /// The timeout for a view that makes a node index 100,000 names. In a debug build, that takes several seconds of CPU time, which a busy
    /// machine multiplies.
    /// </summary>
    public const float IndexingTimeoutMs = 120_000;

    private readonly ConcurrentQueue<IWebSocket> _sockets = new();

    private TeamChatTab(IPage page, string userName)
    {
        (Page, UserName) = (page, userName);
        page.WebSocket += (_, socket) => _sockets.Enqueue(socket);
        page.PageError += (_, error) => ScriptErrors.Enqueue(error);
    }

    public IPage Page { get; }

    public string UserName { get; }

    public ConcurrentQueue<string> ScriptErrors { get; } = new();

    /// <summary>Every WebSocket that the tab has opened, oldest first.</summary>
    public IReadOnlyCollection<IWebSocket> Sockets => _sockets;

    public ILocator Banner => Page.Locator(".banner");

    public ILocator ChannelCounts => Page.Locator("nav .count");

    public ILocator MemberList => ByLabel("Member list");

    public ILocator PresentMembers => ByLabel("Present members");

    public ILocator MemberNames => PresentMembers.Locator(".name");

    public ILocator AbsentMembers => ByLabel("Absent members");

    public ILocator FriendStatuses => ByLabel("Friends").Locator("small");

    /// <summary>The messages that the server has stored.</summary>
    public ILocator Messages => Page.Locator("article:not(.pending) p");

    public ILocator PendingMessages => Page.Locator("article.pending p");

    public ILocator Alerts => Page.GetByRole(AriaRole.Alert);

    public ILocator MessageInput => ByLabel("Message");

    public ILocator TypingIndicator => Page.Locator(".typing");

    public ILocator OwnStatus => ByLabel("Your status").Locator("option:checked");

    /// <summary>Opens a tab and signs in. The tab simulates an active user until <see cref="SetIdleAsync"/> is called.</summary>
    /// <param name="prepare">Runs before the page loads.</param>
    public static async Task<TeamChatTab> OpenAsync(Chromium chromium, string url, string userName, Func<IPage, Task>? prepare = null)
    {
        var page = await chromium.NewPageAsync(new() { Locale = "en-US" });
        var tab = new TeamChatTab(page, userName);
        await page.AddInitScriptAsync(
            "setInterval(() => window.isIdle || document.dispatchEvent(new Event('pointermove', { bubbles: true })), 200)"
        );
        await (prepare?.Invoke(page) ?? Task.CompletedTask);
        await page.GotoAsync(url);
        await Expect(page.GetByText("For demonstration only")).ToBeVisibleAsync();
        await Expect(tab.ByLabel("Your name")).ToBeFocusedAsync();
        await page.Keyboard.InsertTextAsync(userName);
        await page.Keyboard.PressAsync("Enter");
        await Expect(tab.ChannelCounts.First).Not.ToBeEmptyAsync(new() { Timeout = IndexingTimeoutMs });
        return tab;
    }

    public ILocator ByLabel(string label) => Page.GetByLabel(label, new() { Exact = true });

    public ILocator MessagesOf(string author) => Page.Locator($"article:not(.pending):has(.name:text-is('{author}')) p");

    public Task<string> ReadUserIdAsync() => Page.EvaluateAsync<string>("sessionStorage.getItem('userId')");

    public Task SetIdleAsync(bool isIdle) => Page.EvaluateAsync("isIdle => window.isIdle = isIdle", isIdle);

    public async Task OpenChannelAsync(string name)
    {
        await Page.Locator($"nav a[href='#{name}']").PressAsync("Enter");
        await Expect(Page.Locator("h1")).ToHaveTextAsync($"#{name}");
    }

    public async Task SendAsync(string text)
    {
        await MessageInput.FillAsync(text);
        await MessageInput.PressAsync("Enter");
        await Expect(Messages.Last).ToHaveTextAsync(text);
    }

    /// <summary>Presses a key in the status selector, and waits until the server has stored the expected status.</summary>
    public async Task ChooseStatusAsync(string key, string expected)
    {
        await ByLabel("Your status").PressAsync(key);
        await HasStoredStatusAsync(expected);
    }

    public Task HasStoredStatusAsync(string expected) =>
        Expect(Page.Locator(".account select:not([aria-busy=true]) option:checked")).ToHaveTextAsync(expected);

    /// <summary>Opens the dialog of a user in a list, and presses one of its buttons.</summary>
    public async Task PressInUserDialogAsync(string list, string userName, string button)
    {
        var dialog = Page.Locator("dialog");
        await ByLabel(list).Locator("button", new() { HasText = userName }).PressAsync("Enter");
        await Expect(dialog.Locator("h2")).ToHaveTextAsync(userName);
        await dialog.GetByText(button, new() { Exact = true }).PressAsync("Enter");
        await Expect(dialog).ToHaveCountAsync(0);
    }

    /// <summary>Waits until both tabs show the same content, and fails with the difference if they never do.</summary>
    public async Task AssertShowsSameAsAsync(TeamChatTab other)
    {
        var waiting = Stopwatch.StartNew();
        string expected;
        string actual;
        do
        {
            (expected, actual) = (await other.ReadContentAsync(), await ReadContentAsync());
        } while (expected != actual && waiting.Elapsed < Tests.Library.Api.Expect.WaitTimeout);

        Assert.Equal(expected, actual);
        Assert.Equal(await other.ReadLastSeenSecondsAsync(), await ReadLastSeenSecondsAsync(), (first, second) =>
            Math.Abs(first - second) < 10
        );
    }

    private Task<double[]> ReadLastSeenSecondsAsync() =>
        Page.Locator(".person time").EvaluateAllAsync<double[]>("times => times.map(time => Date.parse(time.dateTime) / 1000)");

    // A client computes last-seen times from its own clock, so two tabs can round the same time to different minutes.
    private async Task<string> ReadContentAsync() =>
        Regex.Replace(await Page.Locator("body").InnerTextAsync(), "Last seen .*", "Last seen") + await OwnStatus.TextContentAsync();
}
