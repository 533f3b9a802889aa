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
        <app-room></app-room>
        <app-viewers></app-viewers>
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

    private const string ReactMain = """
        import "presence-tracker-client/elements";
        import { createElement, StrictMode } from "react";
        import { createRoot } from "react-dom/client";
        const root = createRoot(document.querySelector("app-viewers"));
        const Viewers = ({ topic }) => createElement("presence-avatars", { topic, join: true, meta: { activity: "editing" } });
        const setTopic = topic => root.render(createElement(StrictMode, null, createElement(Viewers, { topic })));
        setTopic("lobby");
        Object.assign(window, { setTopic, unmount: () => root.unmount() });
        """;

    private const string HydratedReactMain = """
        import { createElement } from "react";
        import { hydrateRoot } from "react-dom/client";
        import { renderToString } from "react-dom/server";
        import { Viewers } from "./Viewers.jsx";
        const container = document.querySelector("app-viewers");
        const viewers = createElement(Viewers, { topic: "lobby", activity: "editing" });
        container.innerHTML = renderToString(viewers);
        window.hydrate = () => void hydrateRoot(container, viewers);
        """;

    // A file name for each code block of a guide.
    private static readonly string[] VueFiles = ["presence.ts", "Room.vue", "Viewers.vue"];
    private static readonly string[] AngularFiles = ["presence.ts", "room.ts", "viewers.ts"];

    private readonly TestFolder _folder = new();
    private readonly ConcurrentQueue<string> _errors = new();

    [BrowserAndNpmFact]
    public Task The_Vue_component_follows_its_topic() => FollowsTopicAsync("vue.md", VueMain, VueFiles);

    [BrowserAndNpmFact]
    public Task The_Angular_component_follows_its_topic() => FollowsTopicAsync("angular.md", AngularMain, AngularFiles);

    [BrowserAndNpmFact]
    public Task Avatars_follow_their_topic_in_Vue() => AvatarsFollowTopicAsync("vue.md", VueMain, VueFiles);

    [BrowserAndNpmFact]
    public Task Avatars_follow_their_topic_in_Angular() => AvatarsFollowTopicAsync("angular.md", AngularMain, AngularFiles);

    [BrowserAndNpmFact]
    public async Task Avatars_follow_their_topic_in_React()
    {
        await JavaScriptClient.BuiltAsync();
        await AvatarsFollowTopicAsync(guide: null, ReactMain, []);
    }

    [BrowserAndNpmFact]
    public async Task The_React_component_keeps_its_meta_and_its_listener_through_hydration()
    {
        await JavaScriptClient.BuiltAsync();
        _folder.Write("Viewers.jsx", Example.InGuide("react.md").Single(example => example.Text.Contains("<presence-avatars")).Text);
        await using var server = await ServeAsync(guide: null, HydratedReactMain, []);
        await using var browser = new RemoteBrowser(chromium);
        var page = await OpenAsync(browser, server, "ann");
        await page.ShowsAvatarsAsync("ann is editing");

        await page.EvaluateAsync("hydrate()");
        await Assertions.Expect(page.Locator("p")).ToContainTextAsync("1 here");
        await server.Tracker.TrackAsync("lobby", "bob", Owner.Connection("bob"));

        await Assertions.Expect(page.Locator("p")).ToContainTextAsync("2 here");
        await page.ShowsAvatarsAsync("ann is editing, bob");
        Assert.Empty(_errors);
    }

    public void Dispose() => _folder.Dispose();

    private async Task AvatarsFollowTopicAsync(string? guide, string main, string[] files)
    {
        await using var server = await ServeAsync(guide, main.Replace("Room", "Viewers").Replace("room", "viewers"), files);
        await server.Tracker.TrackAsync("games", "bob", Owner.Connection("bob"));
        await using var browser = new RemoteBrowser(chromium);
        var page = await OpenAsync(browser, server, "ann");
        await page.ShowsAvatarsAsync("ann is editing");

        await page.EvaluateAsync("setTopic('games')");
        await page.ShowsAvatarsAsync("ann is editing, bob");

        await page.EvaluateAsync("unmount()");
        await Expect.UntilAsync(() => !server.Tracker.IsOnline("ann"), "Ann to leave both topics");
        Assert.Empty(_errors);
    }

    private async Task FollowsTopicAsync(string guide, string main, string[] files)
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

    private async Task<HubApp> ServeAsync(string? guide, string main, string[] files)
    {
        var blocks = guide is null ? [] : Example.InGuide(guide);
        Assert.Equal(files.Length, blocks.Count);
        foreach (var (file, block) in files.Zip(blocks))
            _folder.Write(file, block.Text);
        _folder.Write("main.js", main);

        await ThirdPartyClients.InstalledAsync();
        await ConsoleProcess.ExecuteAsync("node", Path.Combine(ThirdPartyClients.Folder, "bundle-recipe.mjs"), _folder.FullName);
        return await HubApp.StartAsync("presence.leave-grace = 1 h", map: app =>
        {
            ElementPages.AuthenticateByCookie(app);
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
}
