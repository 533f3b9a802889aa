using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Clients;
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
        var ann = await OpenAsync(server, "<b>ann");
        await ann.EvaluateAsync("started.then(() => {})");
        var bob = await OpenAsync(server, "bob");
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
        await Task.WhenAll(ann.CloseAsync(), bob.CloseAsync());
    }

    [BrowserAndNpmFact]
    public async Task A_resting_cursor_is_shown_to_a_user_who_joins_later_or_reloads()
    {
        await using var server = await ServeAsync("live-cursors.md", CursorsMain, ["cursors.js"]);
        await using var messages = await server.Tracker.SubscribeMessagesAsync("board");
        var ann = await OpenAsync(server, "ann");
        await ann.EvaluateAsync("started.then(() => {})");
        await ann.Mouse.MoveAsync(100, 150);
        await messages.Messages().FirstAsync().AsTask().InTime();

        var bob = await OpenAsync(server, "bob");

        await Assertions.Expect(bob.Locator("span")).ToHaveCSSAsync("left", "100px");
        await bob.ReloadAsync();
        await Assertions.Expect(bob.Locator("span")).ToHaveCSSAsync("top", "150px");
        Assert.Empty(_errors);
        await Task.WhenAll(ann.CloseAsync(), bob.CloseAsync());
    }

    public void Dispose() => _folder.Dispose();

    private async Task FollowsTopicAsync(string guide, string main, params string[] files)
    {
        await using var server = await ServeAsync(guide, main, files);
        var page = await OpenAsync(server, "ann");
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
        await page.CloseAsync();
    }

    /// <param name="files">A file name for each code block of the guide.</param>
    private async Task<HubApp> ServeAsync(string guide, string main, string[] files)
    {
        var blocks = Example.InGuide(guide);
        Assert.Equal(files.Length, blocks.Count);
        foreach (var (file, block) in files.Zip(blocks))
            _folder.Write(file, block.Text);
        _folder.Write("main.js", main);

        await ThirdPartyClients.InstalledAsync();
        await ConsoleProcess.ExecuteAsync("node", Path.Combine(ThirdPartyClients.Folder, "bundle-recipe.mjs"), _folder.FullName);
        return await HubApp.StartAsync("presence.leave-grace = 1 h", map: app =>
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

    private async Task<IPage> OpenAsync(HubApp server, string user)
    {
        var page = await chromium.NewPageAsync();
        page.PageError += (_, error) => _errors.Enqueue(error);
        page.Console += (_, message) =>
        {
            if (message.Type is "error" or "warning")
                _errors.Enqueue(message.Text);
        };
        await page.Context.AddCookiesAsync([
            new()
            {
                Name = "user",
                Value = user,
                Url = $"{server.Url}",
            },
        ]);
        await page.GotoAsync($"{server.Url}");
        return page;
    }
}
