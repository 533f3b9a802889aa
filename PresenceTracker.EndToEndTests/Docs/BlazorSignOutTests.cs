using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Packages;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>Real circuits, in an application that adds presence only to Blazor.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class BlazorSignOutTests(Chromium chromium) : IClassFixture<Chromium>
{
    private const string SignIn = """
        using System.Security.Claims;
        using Microsoft.AspNetCore.Authentication;

        builder.Services.AddAuthentication().AddCookie();
        builder.Services.AddRazorComponents().AddInteractiveServerComponents().AddPresence();

        app.MapGet("/in", (HttpContext http) => http.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann")], "test"))));
        app.MapGet("/out", (HttpContext http) => http.SignOutAsync());
        """;

    private const string Page = """
        @page "/"
        @rendermode InteractiveServer
        <PresenceTracker.Blazor.PresenceList Topic="lobby"><p id="tabs">@context.MetaCount</p></PresenceTracker.Blazor.PresenceList>
        """;

    [BrowserFact]
    public async Task A_sign_out_ends_the_presence_of_another_tab_and_not_that_of_another_browser()
    {
        using var application = await TemplateApplication.CreateAsync("blazor", "--empty");
        foreach (var name in (string[])["PresenceTracker.Blazor", "PresenceTracker.Blazor.Client", "PresenceTracker.SignalR.Client"])
            application.AddItem($"""<Reference Include="{name}" HintPath="{Path.Combine(AppContext.BaseDirectory, name)}.dll" />""");
        application.Paste(SignIn);
        application.Write("Components/Pages/Home.razor", Page);
        await application.BuildAsync();
        await using var server = application.Start("--urls=http://127.0.0.1:0", "--environment=Development", "--Presence:InMemory=true");
        var url = (await server.PrintsAsync(@"Now listening on: (\S+)")).Groups[1].Value;
        var (laptop, phone) = (await OpenAsync(url), await OpenAsync(url));
        await Assertions.Expect(phone.Locator("#tabs")).ToHaveTextAsync("2");

        await (await laptop.Context.NewPageAsync()).GotoAsync($"{url}/out");

        await Assertions.Expect(laptop.Locator(".presence-removed")).ToContainTextAsync("signed out");
        await Assertions.Expect(phone.Locator("#tabs")).ToHaveTextAsync("1");
    }

    private async Task<IPage> OpenAsync(string url)
    {
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{url}/in");
        await page.GotoAsync(url);
        return page;
    }
}
