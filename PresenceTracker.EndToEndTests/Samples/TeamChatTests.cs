using System.Web;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>Uses the TeamChat sample as three users. Each step continues from the last.</summary>
/// <remarks>It runs alone, because a tab that stalls for 12 s misses a token renewal, and its user leaves.</remarks>
[Collection(TeamChatCollection.Name)]
public sealed class TeamChatTests(TeamChatBuild build, Chromium chromium, ITestOutputHelper output) : IClassFixture<Chromium>
{
    private const string CatName = "Cat <img src=x onerror=injected()>";
    private const string Markup = "<b>bold</b> &amp; <script>injected()</script>";

    // Records how many rows a member has after each change of the list.
    private const string CountRowsScript = """
        name => {
          const list = document.querySelector("#members");
          const count = () => [...list.querySelectorAll(".name")].filter(row => row.textContent === name).length;
          window.rowCounts = new Set();
          new MutationObserver(() => window.rowCounts.add(count())).observe(list, { childList: true, subtree: true });
        }
        """;

    private static readonly TimeSpan StartTimeout = TeamChatBuild.StartTimeout;

    private readonly int _port = FreePorts.TakeRange(5);

    private string Url => $"http://127.0.0.1:{_port}/";

    [Fact]
    public async Task Three_users_can_use_every_feature_and_their_pages_recover_when_a_node_is_killed()
    {
        await using var launcher = build.StartLauncher($"--port={_port}", "--TokenSeconds=18", "--IdleSeconds=2");
        try
        {
            await launcher.PrintsAsync("TeamChat is ready", StartTimeout);

            // Consecutive tabs connect to different nodes, so Ada has one on each.
            var ada = await TeamChatTab.OpenAsync(chromium, Url, "Ada");
            var adaSecondTab = await TeamChatTab.OpenAsync(chromium, Url, "Ada");
            var cat = await TeamChatTab.OpenAsync(chromium, Url, CatName);
            var bob = await TeamChatTab.OpenAsync(chromium, Url, "bob");
            await CheckMessagesAsync(ada, bob, cat);
            await CheckStatusesAsync(ada, adaSecondTab, bob);
            await CheckBlockingAsync(ada, bob, cat);
            await CheckAbsentMembersAsync(bob, cat);
            await CheckLargeChannelAsync(adaSecondTab, bob);
            await CheckFindingMembersAsync(adaSecondTab, bob);
            await CheckPhoneLayoutAsync(bob);
            await CheckTokenRenewalAsync(ada);
            await CheckFailoverAsync(launcher, ada, adaSecondTab, bob, cat);
            await CheckSlowNetworkAsync();
            Assert.Empty(new[] { ada, adaSecondTab, bob, cat }.SelectMany(tab => tab.ScriptErrors));
        }
        finally
        {
            // The nodes share the launcher's output, so it ends only when they have stopped too.
            if (!launcher.HasExited)
                launcher.Terminate();
            output.WriteLine(await launcher.ReadToEndAsync(StartTimeout));
        }

        await launcher.AssertCleanExitAsync();
    }

    private async Task CheckSlowNetworkAsync()
    {
        await using var link = new Balancer(new Uri(Url)) { Latency = RemoteBrowser.Latency };
        var dan = await TeamChatTab.OpenAsync(chromium, $"{link.Url}#random", "Dan");
        await dan.MessageInput.FocusAsync();
        await RemoteBrowser.TypeAsync(dan.Page, "good day\n\nhow are you\n");
        foreach (var line in (string[])["how are you", "good day"])
            await Expect(dan.Messages.Filter(new() { HasText = line })).ToHaveTextAsync([line]);

        var post = new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously);
        await dan.Page.RouteAsync("**/messages", route =>
            route.Request.Method == "POST" && post.TrySetResult(route) ? Task.CompletedTask : route.ContinueAsync()
        );
        await RemoteBrowser.TypeAsync(dan.Page, "one\ntwo\nthree");
        await dan.Page.EvaluateAsync("location.hash = ''");
        await Expect(dan.MessageInput).ToBeEmptyAsync();
        await Expect(dan.PendingMessages).ToHaveCountAsync(0);

        // The retry goes to the channel of each line, and keeps their order.
        await (await post.Task.InTime()).AbortAsync();
        await dan.Page.EvaluateAsync("location.hash = 'random'");
        await Expect(dan.Messages).ToHaveTextAsync(["good day", "how are you", "one", "two"]);
        await Expect(dan.MessageInput).ToHaveValueAsync("three");
        Assert.Empty(dan.ScriptErrors);
    }

    private static async Task CheckMessagesAsync(TeamChatTab ada, TeamChatTab bob, TeamChatTab cat)
    {
        await Expect(ada.MemberNames).ToHaveTextAsync(["Ada", "bob", CatName]);
        await Expect(ada.ChannelCounts).ToHaveTextAsync(["3", "100,000", "0", "0"]);

        var typingShown = Expect(bob.TypingIndicator).ToHaveTextAsync($"{CatName} is typing…");
        while (!typingShown.IsCompleted)
            await cat.MessageInput.PressAsync("x", new() { Delay = 100 });
        await typingShown;

        await cat.SendAsync(Markup);
        await bob.SendAsync("Hello");
        await Expect(bob.TypingIndicator).ToBeEmptyAsync();
        await Expect(ada.Messages).ToHaveTextAsync([Markup, "Hello"]);
        await Expect(ada.Page.Locator("article .name")).ToHaveTextAsync([CatName, "bob"]);
        await Expect(ada.Page.Locator("body :is(b, script, [onerror])")).ToHaveCountAsync(0);

        var tooLong = new string('x', 2_001);
        await ada.MessageInput.FillAsync(tooLong);
        await ada.MessageInput.PressAsync("Enter");
        await Expect(ada.Page.GetByRole(AriaRole.Alert)).ToHaveTextAsync("Not sent to #general: A message must have 1 to 2000 characters.");
        await Expect(ada.MessageInput).ToHaveValueAsync(tooLong);
        await ada.SendAsync("Welcome");
    }

    private static async Task CheckStatusesAsync(TeamChatTab ada, TeamChatTab adaSecondTab, TeamChatTab bob)
    {
        await bob.PressInUserDialogAsync("Member list", "Ada", "Add friend");
        await Expect(bob.FriendStatuses).ToHaveTextAsync(["Online"]);

        // A user is away only while all of their tabs are idle.
        await Task.WhenAll(ada.SetIdleAsync(true), adaSecondTab.SetIdleAsync(true));
        await Expect(bob.FriendStatuses).ToHaveTextAsync(["Away"]);
        await Expect(adaSecondTab.OwnStatus).ToHaveTextAsync("Away");
        await ada.SetIdleAsync(false);
        await Expect(bob.FriendStatuses).ToHaveTextAsync(["Online"]);
        await Expect(adaSecondTab.OwnStatus).ToHaveTextAsync("Online");
        await adaSecondTab.SetIdleAsync(false);

        await ada.ChooseStatusAsync("End", "Invisible");
        await Expect(adaSecondTab.OwnStatus).ToHaveTextAsync("Invisible");
        await Expect(bob.FriendStatuses).ToContainTextAsync(["Last seen"]);
        await Expect(bob.MemberNames).ToHaveTextAsync(["bob", CatName]);
        await Expect(bob.AbsentMembers).ToContainTextAsync("AdaLast seen");
        await Expect(bob.ChannelCounts.First).ToHaveTextAsync("2");

        await adaSecondTab.ChooseStatusAsync("ArrowUp", "Do not disturb");
        await Expect(ada.OwnStatus).ToHaveTextAsync("Do not disturb");
        await Expect(bob.FriendStatuses).ToHaveTextAsync(["Do not disturb"]);
        await Expect(bob.MemberList.Locator("small")).ToHaveTextAsync(["Do not disturb", "Online", "Online"]);
    }

    private static async Task CheckBlockingAsync(TeamChatTab ada, TeamChatTab bob, TeamChatTab cat)
    {
        await cat.PressInUserDialogAsync("Member list", "bob", "Add friend");
        await bob.PressInUserDialogAsync("Member list", CatName, "Block");
        await Expect(bob.MemberNames).ToHaveTextAsync(["Ada", "bob"]);
        await Expect(bob.Messages).ToHaveTextAsync(["Hello", "Welcome"]);
        await Expect(cat.MemberNames).ToHaveTextAsync(["Ada", CatName]);
        await Expect(cat.ChannelCounts.First).ToHaveTextAsync("2");
        await Expect(cat.FriendStatuses).ToHaveTextAsync(["Offline"]);
        await Expect(cat.AbsentMembers.Locator("small")).ToHaveTextAsync(["Offline"]);
        await Expect(ada.MemberNames).ToHaveTextAsync(["Ada", "bob", CatName]);

        await bob.PressInUserDialogAsync("Blocked", CatName, "Unblock");
        await Expect(bob.Messages).ToHaveTextAsync([Markup, "Hello", "Welcome"]);
        await Expect(cat.FriendStatuses).ToHaveTextAsync(["Online"]);
    }

    private async Task CheckAbsentMembersAsync(TeamChatTab bob, TeamChatTab cat)
    {
        var absent = bob.AbsentMembers.Locator(".name");
        await bob.OpenChannelAsync("engineering");
        string[] stored = [.. Enumerable.Range(10, 60).Select(number => $"Member {number}")];
        foreach (var name in stored)
        {
            var signIn = await bob.Page.APIRequest.PostAsync($"{Url}api/demo-token", new() { DataObject = new { name } });
            var token = (await signIn.JsonAsync())!.Value.GetProperty("token").GetString();
            Assert.True((await bob.Page.APIRequest.PutAsync($"{Url}api/me/channels/engineering?access_token={token}")).Ok);
        }

        // The first page has bob, who is present, and 49 others.
        await Expect(absent).ToHaveTextAsync(stored[..49]);

        await bob.Page.EvaluateAsync(CountRowsScript, stored[0]);

        // Between two pages, one user comes online and another becomes a member.
        var member = await TeamChatTab.OpenAsync(chromium, $"{Url}#engineering", stored[0]);
        await cat.OpenChannelAsync("engineering");
        await Expect(bob.MemberNames).ToHaveTextAsync(["bob", CatName, stored[0]]);
        Assert.Equal("1", await bob.Page.EvaluateAsync<string>("[...window.rowCounts].join()"));
        await bob.Page.GetByText("Show more members").PressAsync("Enter");
        await Expect(absent).ToHaveTextAsync(stored[1..]);

        // The present members had no rows while they were scrolled out of view.
        await bob.MemberList.PressAsync("Home");
        await Expect(bob.MemberNames).ToHaveTextAsync(["bob", CatName, stored[0]]);
        await bob.Page.EvaluateAsync("window.rowCounts.clear()");
        await member.ByLabel("Sign out").PressAsync("Enter");
        await cat.OpenChannelAsync("general");
        await Expect(bob.MemberNames).ToHaveTextAsync(["bob"]);
        await Expect(absent).ToHaveTextAsync([CatName, .. stored]);
        await Expect(bob.AbsentMembers.Locator("small")).ToContainTextAsync(["Online", "Last seen", "Offline"]);
        Assert.Equal("1", await bob.Page.EvaluateAsync<string>("[...window.rowCounts].join()"));
        var desktop = bob.Page.ViewportSize!;
        await Screenshots.TakeAsync(bob.Page, "team-chat-members");
        await bob.Page.SetViewportSizeAsync(desktop.Width, desktop.Height);

        await bob.ByLabel("Find a member").FillAsync("member 6");
        await Expect(absent).ToHaveTextAsync(stored[50..]);
        await bob.OpenChannelAsync("general");
        await member.Page.CloseAsync();
    }

    private static async Task CheckLargeChannelAsync(TeamChatTab ada, TeamChatTab bob)
    {
        await ada.OpenChannelAsync("community");
        await Expect(bob.ChannelCounts).ToHaveTextAsync(["3", "100,001", "0", "0"]);
        await Expect(ada.Page.Locator("#members .count")).ToHaveTextAsync("100,001", new() { Timeout = TeamChatTab.IndexingTimeoutMs });
        await Expect(ada.MemberNames).ToContainTextAsync(["Ada", "Agile Amber Alpaca", "Agile Amber Badger"]);
        Assert.InRange(await ada.MemberList.GetByText("Simulated").CountAsync(), 29, 69);

        // Scrolling removes the focused row, and the keyboard must keep working.
        var ownRow = ada.MemberList.Locator("button");
        await ownRow.FocusAsync();
        var rowRemoved = Expect(ownRow).ToHaveCountAsync(0);
        while (!rowRemoved.IsCompleted)
            await ada.Page.Keyboard.PressAsync("PageDown", new() { Delay = 200 });
        await rowRemoved;
        await Expect(ada.MemberList).ToBeFocusedAsync();

        await ada.Page.Keyboard.PressAsync("End");
        await Expect(ada.MemberNames.Last).ToHaveTextAsync("Zesty Violet Zebra");
        await Expect(ada.MemberNames.Last).ToBeInViewportAsync();
        await ada.MemberList.PressAsync("Home");
        await Expect(ada.MemberNames.First).ToHaveTextAsync("Ada");
    }

    private static async Task CheckFindingMembersAsync(TeamChatTab ada, TeamChatTab bob)
    {
        await Expect(bob.Page.Locator("nav a[href='#community'] .avatar")).ToHaveTextAsync(["A", "AA", "AB"]);

        var groups = ada.Page.Locator(".groups button");
        await ada.ByLabel("Find a member").PressSequentiallyAsync("amber ÁGILE e ");
        await Expect(ada.MemberNames)
            .ToHaveTextAsync(["Agile Amber Eagle", "Agile Amber Elk"], new() { Timeout = TeamChatTab.IndexingTimeoutMs });
        await Expect(ada.PresentMembers).ToHaveAttributeAsync("aria-busy", "false");
        await Expect(groups).ToHaveTextAsync(["1 Online", "1 Away", "0 Do not disturb"]);
        await groups.Nth(1).PressAsync("Enter");
        await Expect(ada.MemberNames).ToHaveTextAsync(["Agile Amber Eagle"]);
        await groups.Nth(1).PressAsync("Enter");
        await ada.ByLabel("Find a member").ClearAsync();

        await ada.MessageInput.PressSequentiallyAsync("Hi @teal zesty o");
        await Expect(ada.Page.Locator("#mentions[aria-busy=false] .name"))
            .ToHaveTextAsync(["Zesty Teal Orca", "Zesty Teal Otter", "Zesty Teal Owl"]);
        await ada.Page.Keyboard.PressAsync("ArrowDown");
        await ada.Page.Keyboard.PressAsync("Enter");
        await Expect(ada.MessageInput).ToHaveValueAsync("Hi @Zesty Teal Otter ");
        await Expect(ada.ByLabel("Members to mention")).ToBeHiddenAsync();

        // Enter sends the message only while the list is closed.
        foreach (var punctuation in (string[])["!", "?", ", "])
        {
            await ada.MessageInput.FillAsync("Thanks @Zesty");
            await Expect(ada.Page.Locator("#mentions[aria-busy=false]")).ToBeVisibleAsync();
            await ada.Page.Keyboard.TypeAsync(punctuation);
            await Expect(ada.Page.Locator("#mentions[aria-busy=false]")).ToHaveAttributeAsync("hidden", "");
        }

        await ada.MessageInput.ClearAsync();
    }

    private static async Task CheckPhoneLayoutAsync(TeamChatTab tab)
    {
        var desktop = tab.Page.ViewportSize!;
        await Screenshots.TakeAsync(tab.Page, "team-chat");
        await tab.Page.SetViewportSizeAsync(390, 844);
        await tab.ByLabel("Show members").PressAsync("Enter");
        await Expect(tab.MemberNames.First).ToBeInViewportAsync();
        await tab.Page.Keyboard.PressAsync("Escape");
        await Expect(tab.MemberList).ToBeHiddenAsync();

        await tab.ByLabel("Show channels").PressAsync("Enter");
        await tab.OpenChannelAsync("random");
        await Expect(tab.ByLabel("Sidebar")).ToBeHiddenAsync();
        await tab.Page.SetViewportSizeAsync(desktop.Width, desktop.Height);
        await tab.OpenChannelAsync("general");
    }

    /// <summary>The tab keeps its first connection after the token that opened it has expired.</summary>
    private async Task CheckTokenRenewalAsync(TeamChatTab tab)
    {
        var firstToken = HttpUtility.ParseQueryString(new Uri(tab.Sockets.First().Url).Query)["access_token"];
        var expiry = new Microsoft.IdentityModel.JsonWebTokens.JsonWebToken(firstToken).ValidTo;
        await Tests.Library.Api.Expect.UntilAsync(() => DateTime.UtcNow > expiry, "the first token to expire");
        Assert.Equal(401, (await tab.Page.APIRequest.GetAsync($"{Url}api/me?access_token={firstToken}")).Status);

        await tab.SendAsync("Still here");
        Assert.False(Assert.Single(tab.Sockets).IsClosed);
    }

    /// <summary>Kills node 1, restarts it, and kills node 2.</summary>
    private async Task CheckFailoverAsync(
        ConsoleProcess launcher,
        TeamChatTab ada,
        TeamChatTab adaSecondTab,
        TeamChatTab bob,
        TeamChatTab cat
    )
    {
        // A block, an invisible user and a last-seen time must all survive the crash.
        await bob.PressInUserDialogAsync("Member list", CatName, "Add friend");
        await ada.PressInUserDialogAsync("Member list", "bob", "Block");
        await cat.ChooseStatusAsync("End", "Invisible");
        await Expect(bob.FriendStatuses).ToContainTextAsync(["Offline", "Last seen"]);

        // Delays the next token of a tab that loses its connection, so that it stays disconnected and misses a message.
        var mayReconnect = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        TeamChatTab[] oneTabPerNode = [bob, cat];
        foreach (var tab in oneTabPerNode)
        {
            await tab.Page.RouteAsync("**/api/demo-token", async route =>
            {
                if (tab.Sockets.Last().IsClosed)
                    await mayReconnect.Task;
                await route.ContinueAsync();
            });
        }

        await launcher.WriteLineAsync("1");
        await launcher.PrintsAsync("Node 1 is down");
        await Tests.Library.Api.Expect.UntilAsync(
            () => oneTabPerNode.Any(tab => tab.Sockets.Last().IsClosed),
            "a tab to lose its connection"
        );
        var (disconnected, connected) = bob.Sockets.Last().IsClosed ? (bob, cat) : (cat, bob);
        await Expect(disconnected.Banner).ToHaveTextAsync("Connection lost. Reconnecting…");
        await Expect(disconnected.PresentMembers).ToHaveAttributeAsync("aria-busy", "true");
        await connected.SendAsync("Sent during the outage");
        mayReconnect.SetResult();
        await Expect(disconnected.Messages.Last).ToHaveTextAsync("Sent during the outage");

        await AssertRecoveredAsync(adaMovesTo: "random", expectedCounts: ["1", "100,001", "0", "1"]);

        await launcher.WriteLineAsync("1");
        await launcher.PrintsAsync("Node 1 is up", StartTimeout);
        await launcher.WriteLineAsync("2");
        await launcher.PrintsAsync("Node 2 is down");
        await AssertRecoveredAsync(adaMovesTo: "engineering", expectedCounts: ["1", "100,001", "1", "0"]);

        // Ada's first tab was on the killed node. Her previous channel counts her until the other node has detected the crash.
        async Task AssertRecoveredAsync(string adaMovesTo, string[] expectedCounts)
        {
            await ada.OpenChannelAsync(adaMovesTo);
            await Expect(cat.ChannelCounts).ToHaveTextAsync(expectedCounts, new() { Timeout = 60_000 });
            await Expect(bob.ChannelCounts).ToHaveTextAsync(["1", "100,000", "0", "0"]);
            await Expect(bob.MemberNames).ToHaveTextAsync(["bob"]);
            await Expect(bob.FriendStatuses).ToContainTextAsync(["Offline", "Last seen"]);
            await Expect(adaSecondTab.MemberList.Locator("small").First).ToHaveTextAsync("Do not disturb");
            foreach (var tab in new[] { ada, adaSecondTab, bob, cat })
            {
                await Expect(tab.Banner).ToBeEmptyAsync();
                var newTab = await TeamChatTab.OpenAsync(chromium, tab.Page.Url, tab.UserName);
                await tab.AssertShowsSameAsAsync(newTab);
                await newTab.Page.CloseAsync();
            }
        }
    }
}
