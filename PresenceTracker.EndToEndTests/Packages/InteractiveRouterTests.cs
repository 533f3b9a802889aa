using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>The server of the Blazor tutorial, with an interactive router and several pages that join the same topic.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class InteractiveRouterTests(PackageFolder packages, Chromium chromium) : IClassFixture<Chromium>
{
    private const string PrintEvents = """
        await app.StartAsync();
        Console.ReadLine(); // Until the test has read the startup log.
        await using var lobby = await app.Services.GetRequiredService<PresenceTracker.Tracker>().SubscribeAsync("lobby");
        Console.WriteLine("subscribed");
        await foreach (var diff in lobby.Diffs())
            foreach (var change in diff.Events) Console.WriteLine($"event {change.Kind}");
        """;

    private const string Imports = """
        @using Microsoft.AspNetCore.Components.Routing
        @using Microsoft.AspNetCore.Components.Web
        @using PresenceTracker
        @using PresenceTracker.Blazor
        """;

    private const string App = """
        <!DOCTYPE html>
        <base href="/">
        <body><Routes @rendermode="RenderMode.InteractiveServer" /><script src="_framework/blazor.web.js"></script></body>
        """;

    private const string Routes = """
        <Router AppAssembly="typeof(App).Assembly"><Found Context="route"><RouteView RouteData="route" /></Found></Router>
        """;

    private static readonly string[] Components = ["TrackPresence", "TrackPresence", "PresenceView", "PresenceList"];

    [BrowserFact]
    public async Task A_user_stays_listed_from_page_to_page_and_leaves_on_a_page_without_the_topic()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        var tutorial = ManualProgram.All.Single(program => program.Name == "Online");
        await programs.AddAsync(
            tutorial.Name,
            tutorial.Template,
            tutorial.Package!,
            [
                ("Program.cs", tutorial.Files["Program.cs"].Replace("app.Run();", PrintEvents)),
                ("_Imports.razor", Imports),
                ("App.razor", App),
                ("Routes.razor", Routes),
                ("Away.razor", "@page \"/away\""),
                .. Components.Select((component, number) => ($"Page{number}.razor", PageWith(component, number))),
            ]
        );
        var (server, url, _) = await programs.ServeAsync(tutorial.Name);
        await using var serverCleanup = server;
        await server.WriteLineAsync("");
        await server.PrintsAsync("^subscribed");
        await using var browser = new RemoteBrowser(chromium);
        var page = await browser.OpenAsync($"{url}/0");
        Assert.Equal("Joined", await NextEventAsync());

        for (var change = 0; change < 12; change++)
        {
            await page.ClickAsync($"#after{change % Components.Length}");
            Assert.Equal("Updated", await NextEventAsync());
        }

        await page.ClickAsync("#after0 + a");
        Assert.Equal("Left", await NextEventAsync());

        async Task<string> NextEventAsync() => (await server.PrintsAsync(@"^event (\w+)")).Groups[1].Value;
    }

    private static string PageWith(string component, int number) =>
        $$"""
            @page "/{{number}}"
            <{{component}} Topic="lobby" Key="ann" Meta="@(new { number = {{number}} })" />
            @if (RendererInfo.IsInteractive)
            {
                <a id="after{{number}}" href="{{(number + 1) % Components.Length}}">Next</a> <a href="away">Away</a>
            }
            """;
}
