using Microsoft.Playwright;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>A test of the standalone server's pages, with a server of its own. It fails if a page has an uncaught error.</summary>
public abstract class HostPageTest(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _errors = new();
    private HostNode? _host;

    private protected static string[] WithTokens => ["--api-key", "secret", "--jwt-secret", TestJwts.Secret, "--jwt-topics", "lobby"];

    private protected HostNode Server => _host!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        var errors = _errors.ToArray();
        await chromium.ClosePagesAsync();
        if (_host is not null)
            await _host.DisposeAsync();
        Assert.True(errors is [], $"Uncaught errors:\n{string.Join('\n', errors)}");
    }

    private protected static ILocator Button(IPage page, string name) =>
        page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private protected static async Task EnterAsync(ILocator field, string text)
    {
        await field.FillAsync(text);
        await field.PressAsync("Enter");
    }

    /// <summary>Waits until the page has refreshed its nodes. Its polls do not overlap, so a second request proves that.</summary>
    private protected static async Task RefreshedAsync(IPage page)
    {
        for (var polls = 0; polls < 2; polls++)
            await page.WaitForRequestAsync(request => request.Url.Contains("/nodes", StringComparison.Ordinal));
    }

    private protected async Task StartAsync(params string[] arguments) => _host = await HostNode.StartAsync(arguments);

    private protected Task<IPage> OpenAsync(string path) => OpenAsync(new Uri(Server.Url, path));

    private protected async Task<IPage> OpenAsync(Uri url)
    {
        var page = await chromium.NewPageAsync();
        page.PageError += (_, error) => _errors.Enqueue(error);
        await page.GotoAsync(url.AbsoluteUri);
        return page;
    }
}
