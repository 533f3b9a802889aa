using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>Bundles the code of a guide with its framework, and runs it in Chromium.</summary>
public sealed class BrowserRecipeTests(Chromium chromium) : IClassFixture<Chromium>, IDisposable
{
    private const string Html = """
        <!DOCTYPE html>
        <link rel="icon" href="data:,">
        <body style="margin: 0">
        <app-room style="display: block; position: relative; width: 400px; height: 200px"></app-room>
        <script src="page.js"></script>
        """;

    private const string VueMain = """
        import { createApp, h, ref } from "vue";
        import Room from "./Room.vue";
        const topic = ref("lobby");
        const app = createApp(() => h(Room, { topic: topic.value }));
        app.mount("app-room");
        Object.assign(window, { setTopic: next => topic.value = next, unmount: () => app.unmount() });
        """;

    private const string AngularMain = """
        import "@angular/compiler";
        import { bootstrapApplication } from "@angular/platform-browser";
        import { Room } from "./room";
        bootstrapApplication(Room).then(({ components: [room] }) =>
          Object.assign(window, { setTopic: next => room.instance.topic.set(next), unmount: () => room.destroy() }));
        """;

    private const string CursorsMain = """
        import { PresenceClient } from "presence-tracker-client";
        import { shareCursors } from "./cursors.js";
        const userId = document.cookie.split("=")[1];
        window.started = shareCursors(PresenceClient.connect("/hubs/presence"), "board", userId, document.querySelector("app-room"));
        """;

    private readonly TestFolder _folder = new();
    private readonly ConcurrentQueue<string> _errors = new();

    [BrowserAndNpmFact]
    public Task The_Vue_component_follows_its_topic() => FollowsTopicAsync("vue.md", VueMain, "presence.ts", "Room.vue");

    [BrowserAndNpmFact]
    public Task The_Angular_component_follows_its_topic() => FollowsTopicAsync("angular.md", AngularMain, "presence.ts", "room.ts");

    [BrowserAndNpmFact]
    public async Task A_cursor_reaches_its_last_position_and_disappears_with_its_user()
    {
        await using var server = await ServeAsync("live-cursors.md", CursorsMain, ["cursors.js"]);
        await using var browser = new RemoteBrowser(chromium);
        var ann = await OpenAsync(browser, server, "<b>ann");
        await ann.EvaluateAsync("started.then(() => {})");
        var bob = await OpenAsync(browser, server, "bob");
        await bob.EvaluateAsync("started.then(() => {})");

        await server.Tracker.PublishAsync("board", "cursor", new { x = 0, y = 0 }, sender: "unlisted");
        await ann.Mouse.MoveAsync(100, 150, new() { Steps = 10 });

        await Assertions.Expect(bob.Locator("span")).ToHaveTextAsync("↖ <b>ann");
        await Assertions.Expect(bob.Locator("span")).ToHaveCSSAsync("left", "100px");
        await Assertions.Expect(bob.Locator("span")).ToHaveCSSAsync("top", "150px");
        await Assertions.Expect(ann.Locator("span")).ToHaveCountAsync(0);

        await ann.EvaluateAsync("started.then(stop => stop())");
        await Assertions.Expect(bob.Locator("span")).ToHaveCountAsync(0);
        Assert.Empty(_errors);
    }

    [BrowserAndNpmFact]
    public async Task A_resting_cursor_is_shown_to_a_user_who_joins_later_or_reloads()
    {
        await using var server = await ServeAsync("live-cursors.md", CursorsMain, ["cursors.js"]);
        await using var messages = await server.Tracker.SubscribeMessagesAsync("board");
        await using var browser = new RemoteBrowser(chromium);
        var ann = await OpenAsync(browser, server, "ann");
        await ann.EvaluateAsync("started.then(() => {})");
        await ann.Mouse.MoveAsync(100, 150);
        await messages.Messages().FirstAsync().AsTask().InTime();

        var bob = await OpenAsync(browser, server, "bob");

        await Assertions.Expect(bob.Locator("span")).ToHaveCSSAsync("left", "100px");
        await bob.ReloadAsync();
        await Assertions.Expect(bob.Locator("span")).ToHaveCSSAsync("top", "150px");
        Assert.Empty(_errors);
    }

    [BrowserAndNpmFact]
    public async Task While_a_cursor_position_has_no_reply_only_the_latest_one_waits()
    {
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = await ServeAsync("live-cursors.md", CursorsMain, ["cursors.js"], new HeldMessages(release.Task));
        await using var messages = await server.Tracker.SubscribeMessagesAsync("board");
        await using var browser = new RemoteBrowser(chromium);
        var ann = await OpenAsync(browser, server, "ann");
        await ann.EvaluateAsync("started.then(() => {})");

        for (var x = 5; x <= 200; x += 5)
        {
            await ann.Mouse.MoveAsync(x, 100);
            await ann.EvaluateAsync("new Promise(requestAnimationFrame)");
        }

        release.SetResult();
        var positions = messages.Messages().Select(message => message.As<JsonElement>().GetProperty("x").GetDouble());
        Assert.Equal(1, await positions.TakeWhile(x => x < 0.5).CountAsync().AsTask().InTime());
    }

    public void Dispose() => _folder.Dispose();

    private async Task FollowsTopicAsync(string guide, string main, params string[] files)
    {
        await using var server = await ServeAsync(guide, main, files);
        await using var browser = new RemoteBrowser(chromium);
        var page = await OpenAsync(browser, server, "ann");
        await Assertions.Expect(page.Locator("li")).ToHaveTextAsync(["ann"]);

        await server.Tracker.TrackAsync("lobby", "bob <b>", Owner.Connection("bob"));
        await Assertions.Expect(page.Locator("li")).ToHaveTextAsync(["ann", "bob <b>"]);

        await page.EvaluateAsync("setTopic('presence:bans')");
        await Assertions.Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("is reserved");

        // The first of these topics is left before the server has answered its join.
        await page.EvaluateAsync("setTopic('skipped'); setTimeout(setTopic, 0, 'games')");
        await Expect.UntilAsync(() => server.Tracker.TopicsOf("ann") is ["games"], "Ann to be only in the last topic");
        await Assertions.Expect(page.Locator("li")).ToHaveTextAsync(["ann"]);

        await page.EvaluateAsync("unmount()");
        await Expect.UntilAsync(() => !server.Tracker.IsOnline("ann"), "Ann to leave");
        Assert.Empty(_errors);
    }

    /// <param name="files">A file name for each code block of the guide.</param>
    private async Task<HubApp> ServeAsync(string guide, string main, string[] files, IPresenceAuthorizer? authorizer = null)
    {
        var blocks = Example.InGuide(guide);
        Assert.Equal(files.Length, blocks.Count);
        foreach (var (file, block) in files.Zip(blocks))
            _folder.Write(file, block.Text);
        _folder.Write("main.js", main);

        await ThirdPartyClients.InstalledAsync();
        await ConsoleProcess.ExecuteAsync("node", Path.Combine(ThirdPartyClients.Folder, "bundle-recipe.mjs"), _folder.FullName);
        return await HubApp.StartAsync("presence.leave-grace = 1 h", authorizer: authorizer, map: app =>
        {
            app.Use(
                (context, next) =>
                {
                    context.User = new(
                        new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, context.Request.Cookies["user"]!)], "cookie")
                    );
                    return next(context);
                }
            );
            app.MapGet("/", () => Results.Content(Html, "text/html"));
            app.MapGet("/page.js", () => Results.File(Path.Combine(_folder.FullName, "page.js"), "text/javascript"));
        });
    }

    private Task<IPage> OpenAsync(RemoteBrowser browser, HubApp server, string user) => browser.OpenAsync($"{server.Url}", user, page =>
        {
            page.Console += RecordProblem;
            return Task.CompletedTask;
        });

    private void RecordProblem(object? page, IConsoleMessage message)
    {
        if (message.Type is "error" or "warning")
            _errors.Enqueue(message.Text);
    }

    private sealed class HeldMessages(Task released) : StandardPresenceAuthorizer
    {
        public override async ValueTask<TopicMessage> StampMessageAsync(
            PresenceCaller caller,
            TopicMessage message,
            CancellationToken token
        )
        {
            await released;
            return message;
        }
    }
}
