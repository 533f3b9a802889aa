using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.Tests.Docs;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>The Blazor template with the Auto render mode, set up as the manual says. It downloads the WebAssembly runtime.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class AutoModeTests(PackageFolder packages, Chromium chromium) : IClassFixture<Chromium>
{
    private const string Home = """
        @page "/"
        @rendermode InteractiveAuto
        <p id="mode">@RendererInfo.Name</p>
        <button id="busy" @onclick="@(() => _status = "busy")">Busy</button>
        <OnlineList Status="@_status" />
        <aside><Sidebar /></aside>
        <Chat />
        @code { private string _status = "here"; }
        """;

    private const string SignIn = """
        app.MapGet("/login/{name}", (string name) => Results.SignIn(
            new(new System.Security.Claims.ClaimsIdentity([new(System.Security.Claims.ClaimTypes.NameIdentifier, name)], "test")),
            new() { RedirectUri = "/" }));
        """;

    [Fact]
    public async Task A_signed_in_user_is_listed_and_chats_on_the_server_and_then_in_WebAssembly()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        await programs.AddAutoAsync(FollowManual);
        var (server, url, _) = await programs.ServeAsync("Online/Online");
        await using var serverCleanup = server;
        await using var browser = new RemoteBrowser(chromium);

        // The first visit uses the server while the runtime downloads.
        var ann = await browser.OpenAsync($"{url}/login/ann");
        await Expect(ann.Locator("#mode")).ToHaveTextAsync("Server");
        await Expect(ann.Locator("li")).ToHaveTextAsync(["ann is here"]);
        var bob = await browser.OpenAsync($"{url}/login/bob");
        await Expect(bob.Locator("#mode")).ToHaveTextAsync("Server");
        await Expect(bob.Locator("li")).ToHaveTextAsync(["ann is here", "bob is here"]);

        await ann.WaitForFunctionAsync(
            "() => Object.keys(localStorage).some(key => key.startsWith('blazor-resource-hash:'))",
            null,
            new() { Timeout = 120_000 }
        );
        var sent = new ConcurrentQueue<string>();
        ann.WebSocket += (_, socket) => socket.FrameSent += (_, frame) => sent.Enqueue(frame.Text ?? "");
        await ann.ReloadAsync();
        await Expect(ann.Locator("#mode")).ToHaveTextAsync("WebAssembly", new() { Timeout = 120_000 });
        await Expect(ann.Locator("li")).ToHaveTextAsync(["ann is here", "bob is here"]);
        await ann.Locator("#busy").ClickAsync();
        await bob.Locator("#busy").ClickAsync();
        foreach (var page in new[] { ann, bob })
        {
            await Expect(page.Locator("li")).ToHaveTextAsync(["ann is busy", "bob is busy"]);
            await Expect(page.Locator("aside p"))
                .ToHaveTextAsync(["bob is available", "2 online: ann, bob", "lobby (2)", "support (0)", "bob: online", "carol: offline"]);
            await page.GetByLabel("Message").ClickAsync();
            await RemoteBrowser.TypeAsync(page, "hello");
            await Expect((page == ann ? bob : ann).Locator("#typing")).ToContainTextAsync("is typing");
            await RemoteBrowser.TypeAsync(page, "\nhow are you\n");
            await Expect(page.GetByLabel("Message")).ToBeEmptyAsync();
            await Expect(page.Locator("#log")).ToContainTextAsync($"{(page == ann ? "ann" : "bob")}: how are you");
        }

        foreach (var page in new[] { ann, bob })
        {
            await Expect(page.Locator("#log")).ToHaveTextAsync("ann: hello ann: how are you bob: hello bob: how are you");
            await Expect(page.Locator("#blazor-error-ui")).ToBeHiddenAsync();
        }

        sent.Clear();
        await ann.EvaluateAsync("document.dispatchEvent(new Event('visibilitychange', { bubbles: true }))");
        await Eventually.HoldsAsync("the visible page to check its connection", TimeSpan.FromSeconds(20), () =>
            Task.FromResult(sent.Any(frame => frame.Contains("presence.probe", StringComparison.Ordinal)) ? null : string.Concat(sent))
        );

        await ann.CloseAsync(new() { RunBeforeUnload = true });
        await Expect(bob.Locator("li")).ToHaveTextAsync(["bob is busy"]);
    }

    private static void FollowManual(string folder)
    {
        var examples = Example.All.Where(example => example.Page == "docs/guides/blazor-webassembly.md").ToList();
        var (services, endpoints) = (examples[0].Text.Split("\n\n")[0], examples[0].Text.Split("\n\n")[1]);
        const string Users = """
            builder.Services.AddAuthentication().AddCookie();
            builder.Services.AddSignalR().AddPresence(options => options.AllowTopics("*").AllowStatus());
            """;
        Edit("Online/Program.cs", "var app = ", $"{services}\n{Users}\nvar app = ");
        Edit("Online/Program.cs", "app.Run();", $"{endpoints}\n{SignIn}\napp.Run();");
        Edit("Online.Client/Program.cs", "await builder.Build()", $"{examples[1].Text}\nawait builder.Build()");
        File.WriteAllText(Path.Combine(folder, examples[2].File!), examples[2].Text);
        var sidebar = Example.All.Single(example => example.Page == "docs/guides/blazor-views.md");
        File.WriteAllText(Path.Combine(folder, sidebar.File!), sidebar.Text);
        var chat = Example.All.Single(example => example.File == "Online/Chat.razor");
        File.WriteAllText(Path.Combine(folder, "Online.Client/Chat.razor"), chat.Text);
        File.Delete(Path.Combine(folder, "Online/Components/Pages/Home.razor"));
        File.WriteAllText(Path.Combine(folder, "Online.Client/Home.razor"), Home);

        void Edit(string file, string before, string after) =>
            File.WriteAllText(
                Path.Combine(folder, file),
                File.ReadAllText(Path.Combine(folder, file)).Replace(before, after, StringComparison.Ordinal)
            );
    }
}
