using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.Tests.Docs;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>Runs the manual's tutorials end to end, most of them on two servers, and some with a server failure.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class QuickStartTests(PackageFolder packages, Chromium chromium) : IClassFixture<Chromium>
{
    [BrowserFact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task The_README_quick_start_works_when_built_from_the_packages()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        var hello = ManualProgram.All.Single(program => program.Name == "Hello");
        await programs.AddAsync(hello.Name, hello.Template, hello.Package!, hello.Files.Select(file => (file.Key, file.Value)));

        var (server, url, _) = await programs.ServeAsync("Hello");
        await using var serverCleanup = server;
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{url}/?name=ann");
        var bob = await browser.OpenAsync($"{url}/?name=bob");
        await ann.ShowsAvatarsAsync("ann, bob");
        await bob.CloseAsync(new() { RunBeforeUnload = true });
        await ann.ShowsAvatarsAsync("ann");
    }

    [BrowserFact]
    public async Task Tutorials_work_when_built_from_the_packages()
    {
        var programs = await packages.ProgramsAsync();
        var tools = Path.Combine(await packages.PackedAsync(), "tools");
        await ConsoleProcess.ExecuteAsync(
            "dotnet",
            "tool",
            "install",
            "PresenceTracker.Host",
            "--tool-path",
            tools,
            "--source",
            await packages.PackedAsync()
        );

        await Task.WhenAll(CheckGameAsync(programs), CheckPagesAsync(programs));
        await CheckComponentsAsync(programs);
        await CheckBackendAsync(programs, Path.Combine(tools, "presence-tracker"));
    }

    [Fact]
    public async Task Tutorials_work_when_built_from_a_clone_of_the_repository()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.FromCloneAsync(folder.FullName);
        await Task.WhenAll(CheckGameAsync(programs), CheckPagesAsync(programs));
    }

    // These run sequentially to limit the CPU load. The game can run in parallel, because it mostly waits.
    private async Task CheckPagesAsync(UserPrograms programs)
    {
        await CheckChatAsync(programs);
        await CheckBlazorAsync(programs);
    }

    private async Task CheckChatAsync(UserPrograms programs)
    {
        var (first, url, node) = await programs.ServeAsync("Chat");
        await using var firstCleanup = first;
        var (second, otherUrl, _) = await programs.ServeAsync("Chat", node);
        await using var secondCleanup = second;
        await using var bot = programs.Start("Bot", url);
        await bot.PrintsAsync("^The bot is in the room");

        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{url}/?name=ann");
        await Expect(ann.Locator("#log")).ToContainTextAsync("bot: Hello ann!");
        var bob = await browser.OpenAsync($"{otherUrl}/?name=bob");
        await Expect(bob.Locator("#log")).ToContainTextAsync("bot: Hello bob!");
        await Expect(bob.Locator("#people")).ToHaveTextAsync("ann, bob, bot");
        var typingShown = Expect(ann.Locator("#typing [role=status]")).ToHaveTextAsync("bob is typing");
        await bob.Locator("input").PressSequentiallyAsync("hi");
        await typingShown;
        await Expect(bob.Locator("#typing [role=status]")).ToBeEmptyAsync();
        await bob.Locator("button").ClickAsync();
        await Expect(ann.Locator("#log")).ToContainTextAsync("bob: hi");
        await Expect(ann.Locator("#typing [role=status]")).ToBeEmptyAsync();

        using var phil = await SocketClient.ConnectAsync(new Uri(url));

        // Expect only the join's reply, because the bot's message may arrive before the presence state.
        await phil.SendAndExpectAsync(
            """["1","1","lobby","phx_join",{"key":"phil"}]""",
            """["1","1","lobby","phx_reply",{"status":"ok","response":{}}]"""
        );
        await phil.SendAsync("""["1","2","lobby","new_msg",{"text":"hello from Phoenix"}]""");
        await Expect(bob.Locator("#log")).ToContainTextAsync("phil: hello from Phoenix");

        await AssertLeaveEndsMessagesAsync(url);

        // The typing indicator must disappear even if the user disconnects while typing.
        await bob.Locator("input").PressSequentiallyAsync("well");
        await second.KillAsync();
        await Expect(bob.Locator("#people")).ToHaveTextAsync("no connection");
        await Expect(ann.Locator("#people")).ToHaveTextAsync("ann, bot, phil");
        await Expect(ann.Locator("#typing [role=status]")).ToBeEmptyAsync();
        string[] expected = ["ann has Joined", "bob has Joined", "phil has Joined", "bob has Left"];
        Assert.Equal(expected, await LinesAsync(bot, expected.Length));
        await bot.WriteLineAsync("");
        await bot.AssertCleanExitAsync();
    }

    private static Task CheckGameAsync(UserPrograms programs) =>
        Docs.GameTutorial.FollowAsync(arguments => programs.Start("Game", arguments));

    /// <summary>A user who has left a room can neither send nor receive its messages.</summary>
    private static async Task AssertLeaveEndsMessagesAsync(string url)
    {
        const string room = "games";
        await using var carl = new HubConnectionBuilder().WithUrl($"{url}/hubs/presence").Build();
        await using var dora = new HubConnectionBuilder().WithUrl($"{url}/hubs/presence").Build();
        var received = new TaskCompletionSource<string>();
        carl.On<string, JsonElement>("presence_message", (_, message) => received.TrySetResult($"{message.GetProperty("payload")}"));
        await Task.WhenAll(carl.StartAsync(), dora.StartAsync()).InTime();
        await dora.InvokeAsync("Join", room, "dora", null).InTime();
        await EnterAsync();
        await carl.InvokeAsync("Leave", room).InTime();

        var refused = await Assert.ThrowsAsync<HubException>(() => SendAsync(carl, "hello"));
        Assert.Contains("Join the topic before you send messages", refused.Message, StringComparison.Ordinal);
        await SendAsync(dora, "to nobody");
        await EnterAsync();
        await SendAsync(dora, "to carl");
        Assert.Equal("to carl", await received.Task.InTime());

        async Task EnterAsync()
        {
            await carl.InvokeAsync("ListenToTopic", room).InTime();
            await carl.InvokeAsync("Join", room, "carl", null).InTime();
        }

        Task SendAsync(HubConnection sender, string text) => sender.InvokeAsync("SendToTopic", room, "new_msg", text).InTime();
    }

    private async Task CheckBlazorAsync(UserPrograms programs)
    {
        var (first, url, node) = await programs.ServeAsync("Online");
        await using var firstCleanup = first;
        var (second, otherUrl, _) = await programs.ServeAsync("Online", node);
        await using var secondCleanup = second;
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{url}/?name=ann");
        var bob = await browser.OpenAsync($"{otherUrl}/?name=bob");
        await Expect(ann.Locator("li")).ToHaveTextAsync(["ann", "bob"]);
        await Expect(bob.Locator("li")).ToHaveTextAsync(["ann", "bob"]);
        await bob.CloseAsync(new() { RunBeforeUnload = true });
        await Expect(ann.Locator("li")).ToHaveTextAsync(["ann"]);
    }

    /// <summary>Checks the manual's custom PresenceList template, PresenceView, and the tutorial's chat.</summary>
    private async Task CheckComponentsAsync(UserPrograms programs)
    {
        var (server, url, _) = await programs.ServeAsync(UserPrograms.Components);
        await using var serverCleanup = server;
        await using var browser = new RemoteBrowser(chromium);
        var ann = await browser.OpenAsync($"{url}/?name=ann");
        await Expect(ann.Locator("li")).ToHaveTextAsync(["ann here", "ann"]);
        await ann.GetByText("I am busy").ClickAsync();
        await Expect(ann.Locator("li")).ToHaveTextAsync(["ann busy", "ann"]);
        await ann.GetByLabel("Message").ClickAsync();
        await RemoteBrowser.TypeAsync(ann, "hello\n\nhow are you\n");
        await Expect(ann.Locator("#log")).ToHaveTextAsync("ann: hello ann: how are you");
    }

    private static async Task CheckBackendAsync(UserPrograms programs, string host)
    {
        string[] anyPorts = ["--urls", "http://127.0.0.1:0", "--node-port", "0"];
        await using var first = new ConsoleProcess(host, anyPorts);
        var addresses = (await first.PrintsAsync(@"serves (\S+); it is node (\S+)")).Groups;
        await using var second = new ConsoleProcess(host, [.. anyPorts, "--seeds", addresses[2].Value]);
        var otherUrl = (await second.PrintsAsync(@"serves (\S+); it is node .* with ")).Groups[1].Value;
        await using var backend = programs.Start("Calls", addresses[1].Value, otherUrl);
        Assert.Equal("alice is in a call with bob\nalice has hung up\n", await backend.ReadToEndAsync());
    }

    /// <summary>Reads the given number of output lines, skipping log lines.</summary>
    private static async Task<List<string>> LinesAsync(ConsoleProcess program, int count)
    {
        List<string> lines = [];
        while (lines.Count < count)
            lines.Add((await program.PrintsAsync(@"^(ann|bob|phil)\b.*$")).Value);
        return lines;
    }
}
