using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>A Blazor application from the packages, on two servers.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class AuthenticationRefreshTests(PackageFolder packages, Chromium chromium) : IClassFixture<Chromium>
{
    private const string Server = """
        using System.Security.Claims;
        using Microsoft.AspNetCore.Authentication;

        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddAuthentication().AddCookie();
        builder.Services.AddRazorComponents().AddInteractiveServerComponents().AddPresence();

        var app = builder.Build();
        app.UseAntiforgery();
        app.MapStaticAssets();
        app.MapGet("/login/{name}", (HttpContext http, string name) =>
            http.SignInAsync(new(new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, name)], "login"))));
        app.MapRazorComponents<Online.App>().AddInteractiveServerRenderMode();
        app.Run();
        """;

    // The page exposes the circuit's connection, so that the test need not wait for the timer of the refresh.
    private const string Page = """
        @page "/"
        <!DOCTYPE html>
        <html><body>
        <Room @rendermode="Microsoft.AspNetCore.Components.Web.RenderMode.InteractiveServer" />
        <script src="_framework/blazor.web.js" autostart="false"></script>
        <script>
          Blazor.start({ circuit: { configureSignalR: builder => {
            const build = builder.build.bind(builder);
            builder.build = () => window.connection = build();
          } } });
        </script>
        </body></html>
        """;

    private const string Room = """
        @using Microsoft.AspNetCore.Components.Web
        <PresenceTracker.TrackPresence Topic="lobby" Meta="new { clicks }" />
        <PresenceTracker.Blazor.PresenceList Topic="lobby" Meta="new { clicks }">
            <p id="users">@string.Join(",", context.Keys.Order())</p>
        </PresenceTracker.Blazor.PresenceList>
        <button @onclick="() => clicks++">@clicks</button>
        @code { private int clicks; }
        """;

    [BrowserFact]
    public async Task A_page_rejoins_as_the_user_who_signed_in_in_another_tab()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        await programs.AddAsync(
            "Online",
            "web",
            "PresenceTracker.Blazor",
            ("Program.cs", Server),
            ("App.razor", Page),
            ("Room.razor", Room)
        );
        var seed = FreePorts.Take();
        await using var first = Start(seed);
        var url = await UrlOfAsync(first);
        await using var second = Start(FreePorts.Take());
        var page = await OpenAsync(url, "ann");
        var witness = await OpenAsync(await UrlOfAsync(second), "zoe");
        await Expect(witness.Locator("#users")).ToHaveTextAsync("ann,zoe");

        await (await page.Context.NewPageAsync()).GotoAsync($"{url}/login/bob");
        await page.EvaluateAsync("() => connection.refreshAuthentication()");

        await Expect(witness.Locator("#users")).ToHaveTextAsync("bob,zoe");
        await Expect(page.Locator("#users")).ToHaveTextAsync("bob,zoe");
        await page.ClickAsync("button");
        await Expect(page.Locator("button")).ToHaveTextAsync("1");
        await second.KillAsync();
        await Expect(page.Locator("#users")).ToHaveTextAsync("bob", new() { Timeout = 60_000 });
        await Expect(page.Locator(".presence-removed")).ToHaveCountAsync(0);

        ConsoleProcess Start(int nodePort) =>
            programs.Start(
                "Online",
                "--urls=http://127.0.0.1:0",
                "--environment=Development",
                "--Logging:LogLevel:Microsoft.AspNetCore=Warning",
                $"--contentRoot={folder.FullName}/Online",
                $"--Presence:NodePort={nodePort}",
                $"--Presence:Seeds:0=127.0.0.1:{seed}"
            );
    }

    private static async Task<string> UrlOfAsync(ConsoleProcess server) =>
        (await server.PrintsAsync(@"Now listening on: (\S+)")).Groups[1].Value;

    private async Task<IPage> OpenAsync(string url, string user)
    {
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{url}/login/{user}");
        await page.GotoAsync(url);
        return page;
    }
}
