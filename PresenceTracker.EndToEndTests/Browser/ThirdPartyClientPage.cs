using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>
/// A page that runs an unmodified third-party client library, with a script from <c>Clients</c> that exposes commands on
/// <c>window.person</c>.
/// </summary>
internal sealed class ThirdPartyClientPage
{
    private readonly string _script;

    private ThirdPartyClientPage(IPage page, string script) => (Page, _script) = (page, script);

    public IPage Page { get; }

    /// <param name="script">A file in the <c>Clients</c> folder. It loads its library from <c>/library.js</c>.</param>
    /// <param name="library">The library's path in <c>node_modules</c>.</param>
    /// <param name="query">The query string with the script's parameters.</param>
    /// <param name="initScript">A script that runs before anything else.</param>
    public static Task<ThirdPartyClientPage> OpenAsync(
        Chromium chromium,
        HostProcess host,
        string script,
        string library,
        string query,
        string? initScript = null
    ) => OpenAsync(chromium, host.Url, script, library, query, initScript);

    public static async Task<ThirdPartyClientPage> OpenAsync(
        Chromium chromium,
        Uri host,
        string script,
        string library,
        string query,
        string? initScript = null
    )
    {
        await ThirdPartyClients.InstalledAsync();
        var page = await chromium.NewPageAsync();
        await ServeAsync(page, $"/{script}", Path.Combine(ThirdPartyClients.Folder, script));
        await ServeAsync(page, "/library.js", Path.Combine(ThirdPartyClients.Folder, "node_modules", library));
        await (initScript is null ? Task.CompletedTask : page.AddInitScriptAsync(initScript));

        // The document comes from the node, because Chromium does not let a page that only the test serves connect to loopback.
        await page.GotoAsync($"{host}health/live?{query}");
        var opened = new ThirdPartyClientPage(page, script);
        await opened.StartAsync();
        return opened;
    }

    /// <summary>Reloads the page, which discards the script's state.</summary>
    public async Task ReloadAsync()
    {
        await Page.ReloadAsync();
        await StartAsync();
    }

    public async Task<JsonNode?> InvokeAsync(string command, params string[] arguments) =>
        JsonNode.Parse(
            await Page.EvaluateAsync<string>(
                    "async ([command, ...args]) => JSON.stringify(await window.person[command](...args) ?? null)",
                    new[] { command }.Concat(arguments)
                )
                .InTime()
        );

    private static async Task ServeAsync(IPage page, string path, string file)
    {
        var body = await File.ReadAllTextAsync(file);
        await page.RouteAsync(
            url => new Uri(url).AbsolutePath == path,
            route => route.FulfillAsync(new() { ContentType = "text/javascript", Body = body })
        );
    }

    private async Task StartAsync()
    {
        await Page.AddScriptTagAsync(new() { Url = $"/{_script}", Type = "module" });

        // A module with a top-level await counts as loaded before it has finished running.
        await Page.WaitForFunctionAsync("() => window.person !== undefined");
    }
}
