using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Browser.Elements;

/// <summary>Runs the scripts in <c>Scenarios</c> in three browser engines. A function whose name is capitalized is a scenario.</summary>
public sealed class ElementScenarioTests(Chromium chromium, Firefox firefox, WebKit webKit, ITestOutputHelper output)
    : IClassFixture<Chromium>,
        IClassFixture<Firefox>,
        IClassFixture<WebKit>
{
    private const string Page =
        """<!DOCTYPE html><body><script>run = async name => (await import("/scenarios/index.js")).run(name)</script>""";
    private const string JavaScript = "text/javascript";

    private static readonly string Folder = Path.Combine(Repository.Root, "PresenceTracker.EndToEndTests/Browser/Elements/Scenarios");

    public static TheoryData<string> Scenarios =>
        [
            .. Directory
                .GetFiles(Folder)
                .SelectMany(file => Regex.Matches(File.ReadAllText(file), @"(?<=function )[A-Z]\w+"))
                .Select(name => name.Value),
        ];

    [BrowserTheory]
    [MemberData(nameof(Scenarios))]
    public Task In_Chromium(string scenario) => RunAsync(scenario, async (url, expression) =>
        {
            var page = await chromium.NewPageAsync();
            await using var context = page.Context;
            await page.GotoAsync($"{url}");
            return await page.EvaluateAsync<string>(expression);
        });

    [BrowserTheory(Firefox.DriverPath)]
    [MemberData(nameof(Scenarios))]
    public Task In_Firefox(string scenario) => RunAsync(scenario, firefox.EvaluateAsync);

    [BrowserTheory(WebKit.DriverPath)]
    [MemberData(nameof(Scenarios))]
    public Task In_WebKit(string scenario) => RunAsync(scenario, webKit.EvaluateAsync);

    private static async Task<IResult> ReadGridAsync()
    {
        await ThirdPartyClients.InstalledAsync();
        var path = Path.Combine(ThirdPartyClients.Folder, "node_modules/ag-grid-community/dist/ag-grid-community.min.js");
        return Results.File(path, JavaScript);
    }

    private async Task RunAsync(string scenario, Func<Uri, string, Task<string>> evaluate)
    {
        await using var server = await HubApp.StartAsync(map: app =>
        {
            ElementPages.ServeScripts(app);
            app.MapGet("/", () => Results.Text(Page, "text/html"));
            app.MapGet("/scenarios/{file}", (string file) => Results.File(Path.Combine(Folder, file), JavaScript));
            app.MapGet("/ag-grid.js", ReadGridAsync);
            app.MapGet("/picture.svg", () =>
                Results.Text(Repository.Read("PresenceTracker.Host", "wwwroot", "favicon.svg"), "image/svg+xml")
            );
        });

        if (await evaluate(server.Url, $"window.run('{scenario}')") is { Length: > 0 } figure)
            Figures.Print(output, figure);
    }
}
