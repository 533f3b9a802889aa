using System.Text.RegularExpressions;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>The page of the TeamChat sample with slow, lost and rejected requests. The tests share two nodes, but no users.</summary>
[Collection(TeamChatCollection.Name)]
public sealed class TeamChatPageTests(TeamChatPageTests.Cluster cluster, Chromium chromium)
    : IClassFixture<TeamChatPageTests.Cluster>,
        IClassFixture<Chromium>,
        IAsyncLifetime
{
    private const int ShownMessages = 50;

    private const string RecordTextsScript = """
        element => {
          window.texts = new Set();
          const record = () => element.textContent && window.texts.add(element.textContent);
          new MutationObserver(record).observe(element, { childList: true, characterData: true, subtree: true });
          record();
        }
        """;

    private readonly List<TeamChatTab> _tabs = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await chromium.ClosePagesAsync();
        Assert.Empty(_tabs.SelectMany(tab => tab.ScriptErrors));
    }

    [Fact]
    public async Task Lines_that_wait_for_the_server_are_marked_and_survive_a_reload()
    {
        var ann = await OpenAsync("Ann");
        var isStalled = true;
        await RouteAsync(ann, "POST", "messages", route => Volatile.Read(ref isStalled) ? Task.CompletedTask : route.ContinueAsync());

        await ann.MessageInput.PressSequentiallyAsync("one\ntwo\nthree\ndraft");
        await Expect(ann.PendingMessages).ToHaveTextAsync(["one", "two", "three"]);
        await Expect(ann.Page.Locator("article.pending small")).ToHaveTextAsync(["Sending…", "Sending…", "Sending…"]);
        await Screenshots.TakeAsync(ann.Page, "team-chat-pending");
        Volatile.Write(ref isStalled, false);
        await ann.Page.ReloadAsync();

        await Expect(ann.MessagesOf("Ann")).ToHaveTextAsync(["one", "two", "three"]);
        await Expect(ann.PendingMessages).ToHaveCountAsync(0);
        await Expect(ann.MessageInput).ToHaveValueAsync("draft");
    }

    /// <param name="status">The load balancer's response for a node that was killed; null for no response.</param>
    [Theory]
    [InlineData("Ben", null)]
    [InlineData("Bea", 502)]
    public async Task A_message_whose_reply_is_lost_is_retried_and_stored_once(string name, int? status)
    {
        var tab = await OpenAsync(name);
        var (attempts, retry) = (0, new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously));
        await RouteAsync(tab, "POST", "messages", async route =>
        {
            if (Interlocked.Increment(ref attempts) == 1)
            {
                await route.FetchAsync();
                await (status is null ? route.AbortAsync() : route.FulfillAsync(new() { Status = status }));
            }
            else if (!retry.TrySetResult(route))
            {
                await route.ContinueAsync();
            }
        });

        await tab.SendAsync("Lunch?");
        await Expect(tab.PendingMessages).ToHaveCountAsync(0);
        await (await retry.Task.InTime()).ContinueAsync();
        await Expect(tab.MessageInput).ToBeEmptyAsync();
        await Expect(tab.Alerts).ToHaveCountAsync(0);

        // The same text is a new message if the user types it again.
        await tab.MessageInput.PressSequentiallyAsync("Lunch?\nAt noon\n");
        await Expect(tab.MessagesOf(name)).ToHaveTextAsync(["Lunch?", "Lunch?", "At noon"]);
    }

    [Fact]
    public async Task The_group_counts_of_a_search_are_marked_if_they_are_lower_bounds()
    {
        var cat = await OpenAsync("Cat", "community");
        var counts = cat.Page.Locator(".groups strong");
        var (exact, lowerBound) = (new Regex(@"^\d+$"), new Regex(@"^\d+\+$"));

        await cat.ByLabel("Find a member").FillAsync("a fox");
        await Expect(cat.Page.Locator("#members .count")).ToHaveTextAsync("100+", new() { Timeout = TeamChatTab.IndexingTimeoutMs });
        await Expect(counts).ToHaveTextAsync([lowerBound, lowerBound, lowerBound]);
        await cat.Page.ScreenshotAsync(new() { Path = Path.Combine(Screenshots.Folder, "team-chat-search.png") });

        // The selected group has fewer than 100 matches.
        await counts.Last.ClickAsync();
        await Expect(counts).ToHaveTextAsync([lowerBound, lowerBound, exact]);

        await cat.ByLabel("Find a member").FillAsync("agile fox");
        await Expect(counts).ToHaveTextAsync([exact, exact, exact]);
    }

    [Fact]
    public async Task Sending_scrolls_to_the_new_message()
    {
        var dan = await OpenAsync("Dan");
        await PostLinesAsync(dan, ShownMessages);
        await Expect(dan.MessagesOf("Dan")).ToHaveCountAsync(ShownMessages);
        await dan.Messages.First.ScrollIntoViewIfNeededAsync();
        await Expect(dan.Messages.Last).Not.ToBeInViewportAsync();

        await dan.SendAsync("Back again");

        await Expect(dan.Messages.Last).ToBeInViewportAsync();
    }

    [Fact]
    public async Task The_messages_of_a_blocked_user_do_not_displace_other_messages()
    {
        var (eve, spammer) = (await OpenAsync("Eve"), await OpenAsync("Spammer"));
        await eve.SendAsync("Hello");
        await PostLinesAsync(spammer, ShownMessages);
        await Expect(eve.MessagesOf("Spammer")).ToHaveCountAsync(ShownMessages);

        await eve.PressInUserDialogAsync("Present members", "Spammer", "Block");
        await Expect(eve.Messages.Last).ToHaveTextAsync("Hello");

        await eve.PressInUserDialogAsync("Blocked", "Spammer", "Unblock");
        await Expect(eve.MessagesOf("Spammer")).ToHaveCountAsync(ShownMessages);
    }

    [Fact]
    public async Task The_second_of_two_quick_status_changes_is_stored()
    {
        var fay = await OpenAsync("Fay");
        var bothChosen = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await RouteAsync(fay, "PUT", "status", async route =>
        {
            await bothChosen.Task;
            await route.ContinueAsync();
        });

        await fay.ByLabel("Your status").PressAsync("ArrowDown");
        await fay.ByLabel("Your status").PressAsync("ArrowDown");
        bothChosen.SetResult();

        await fay.HasStoredStatusAsync("Invisible");
        await Expect((await OpenAsync("Fay")).OwnStatus).ToHaveTextAsync("Invisible");
    }

    [Fact]
    public async Task A_user_who_stops_being_invisible_appears_only_with_the_new_status()
    {
        await using var slowLink = new Balancer(new Uri(cluster.Url)) { Latency = RemoteBrowser.Latency };
        var gus = await TeamChatTab.OpenAsync(chromium, $"{slowLink.Url}", "Gus");
        var friend = await OpenAsync("Gil");
        await friend.PressInUserDialogAsync("Present members", "Gus", "Add friend");
        await gus.ChooseStatusAsync("End", "Invisible");
        await Expect(friend.FriendStatuses).ToContainTextAsync(["Last seen"]);
        await friend.FriendStatuses.EvaluateAsync(RecordTextsScript);

        await gus.ChooseStatusAsync("ArrowUp", "Do not disturb");

        await Expect(friend.FriendStatuses).ToHaveTextAsync(["Do not disturb"]);
        Assert.DoesNotContain("Online", await RecordedTextsAsync(friend));
    }

    [Fact]
    public async Task The_card_of_a_user_whose_status_is_private_shows_no_status()
    {
        // Hal is present, but is a member of no channel.
        var hal = await TeamChatTab.OpenAsync(chromium, cluster.Url, "Hal", page =>
            page.RouteAsync("**/me/channels/*", route => route.AbortAsync())
        );
        var ida = await OpenAsync("Ida");
        await ida.PresentMembers.GetByText("Hal", new() { Exact = true }).ClickAsync();
        var status = ida.Page.Locator("dialog h2 + p");
        await status.EvaluateAsync(RecordTextsScript);

        // A message reaches Ida no sooner than the answer to her earlier request for the status.
        await hal.SendAsync("I am online");
        await Expect(ida.Messages.Last).ToHaveTextAsync("I am online");
        await ida.Page.ScreenshotAsync(new() { Path = Path.Combine(Screenshots.Folder, "team-chat-card.png") });
        await CallApiAsync(ida, "PUT", $"me/contacts/{await hal.ReadUserIdAsync()}", new { relation = "friend" });

        await Expect(status).ToHaveTextAsync("Online");
        Assert.Equal(["Online"], await RecordedTextsAsync(ida));
    }

    [Fact]
    public async Task The_error_of_a_failed_status_change_disappears()
    {
        var joe = await OpenAsync("Joe");
        await RouteAsync(joe, "PUT", "status", route => route.AbortAsync());

        await joe.ByLabel("Your status").PressAsync("End");

        await Expect(joe.Alerts).ToHaveTextAsync(["The server does not respond."]);
        await Expect(joe.OwnStatus).ToHaveTextAsync("Online");
        await Expect(joe.Alerts).ToHaveCountAsync(0);
    }

    [Fact]
    public async Task The_error_of_a_rejected_message_disappears_when_the_text_is_edited()
    {
        var kim = await OpenAsync("Kim");
        await kim.MessageInput.FillAsync(new string('x', 2_001));
        await kim.MessageInput.PressAsync("Enter");
        await Expect(kim.Alerts).ToContainTextAsync(["Not sent"]);
        await Expect(kim.PendingMessages).ToHaveCountAsync(0);

        await kim.MessageInput.PressAsync("Backspace");

        await Expect(kim.Alerts).ToHaveCountAsync(0);
    }

    private static Task<string[]> RecordedTextsAsync(TeamChatTab tab) => tab.Page.EvaluateAsync<string[]>("[...window.texts]");

    private static async Task RouteAsync(TeamChatTab tab, string method, string pathEnd, Func<IRoute, Task> handle) =>
        await tab.Page.RouteAsync($"**/{pathEnd}", route => route.Request.Method == method ? handle(route) : route.ContinueAsync());

    private async Task<TeamChatTab> OpenAsync(string userName, string channel = "general")
    {
        _tabs.Add(await TeamChatTab.OpenAsync(chromium, $"{cluster.Url}#{channel}", userName));
        return _tabs[^1];
    }

    private async Task PostLinesAsync(TeamChatTab author, int count)
    {
        for (var line = 0; line < count; line++)
            await CallApiAsync(author, "POST", "channels/general/messages", new { clientId = $"{line}", text = $"Line {line}" });
    }

    private async Task CallApiAsync(TeamChatTab user, string method, string path, object body)
    {
        var http = user.Page.APIRequest;
        var signIn = await http.PostAsync($"{cluster.Url}api/demo-token", new() { DataObject = new { name = user.UserName } });
        var token = (await signIn.JsonAsync())!.Value.GetProperty("token").GetString();
        var response = await http.FetchAsync($"{cluster.Url}api/{path}?access_token={token}", new() { Method = method, DataObject = body });
        await Expect(response).ToBeOKAsync();
    }

    /// <summary>The launcher, with its two nodes.</summary>
    public sealed class Cluster(TeamChatBuild build) : IAsyncLifetime
    {
        private readonly int _port = FreePorts.TakeRange(5);
        private ConsoleProcess _launcher = null!;

        internal string Url => $"http://127.0.0.1:{_port}/";

        public async Task InitializeAsync()
        {
            _launcher = build.StartLauncher($"--port={_port}");
            await _launcher.PrintsAsync("TeamChat is ready", TeamChatBuild.StartTimeout);
        }

        public async Task DisposeAsync()
        {
            // The nodes share the launcher's output, so it ends only when they have stopped too.
            await using var launcher = _launcher;
            launcher.Terminate();
            await launcher.ReadToEndAsync(TeamChatBuild.StartTimeout);
        }
    }
}
