using Microsoft.Playwright;

namespace PresenceTracker.Tests.Browser;

/// <summary>One headless Chromium for all tests of a class. It starts when the first page is requested.</summary>
public class Chromium : IAsyncLifetime
{
    internal const string PathVariable = "PRESENCE_CHROMIUM";

    // Generous, because other tests run in parallel.
    private const float TimeoutMs = 20_000;

    private IPlaywright? _playwright;
    private IBrowser? _browser;

    internal static string Path { get; } = Environment.GetEnvironmentVariable(PathVariable) ?? "/usr/bin/chromium";

    /// <summary>The headless shell if it is installed, because the full browser spends seconds of CPU time on each new window.</summary>
    protected virtual string Executable => File.Exists(HeadlessShellPath) ? HeadlessShellPath : Path;

    private static string HeadlessShellPath => $"{Path}-headless-shell";

    public Task InitializeAsync()
    {
        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null)
        {
            await _browser.DisposeAsync();
        }

        _playwright?.Dispose();
    }

    /// <summary>Closes all pages. Left open, they would keep polling, reconnecting and painting during later tests.</summary>
    internal Task ClosePagesAsync() => Task.WhenAll((_browser?.Contexts ?? []).ToArray().Select(context => context.CloseAsync()));

    /// <summary>Opens a page in a new browser context, which shares no cookies or storage with other pages.</summary>
    internal async Task<IPage> NewPageAsync(BrowserNewContextOptions? options = null)
    {
        _playwright ??= await Playwright.CreateAsync();

        // Chromium's sandbox does not run as root, which is the usual user in containers. Only this repository's pages are opened.
        // Playwright disables the back/forward cache by default, but real browsers have it.
        _browser ??= await _playwright.Chromium.LaunchAsync(
            new()
            {
                ExecutablePath = Executable,
                Args = ["--no-sandbox"],
                IgnoreDefaultArgs = ["--disable-back-forward-cache"],
            }
        );
        var context = await _browser.NewContextAsync(options);
        return await context.NewPageAsync();
    }
}

/// <summary>The full browser, for tests of the back/forward cache.</summary>
public sealed class FullChromium : Chromium
{
    protected override string Executable => Path;
}
