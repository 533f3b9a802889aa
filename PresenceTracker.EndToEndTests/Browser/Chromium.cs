using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The pages of a test class. All classes share one headless Chromium, which starts when the first page is requested.</summary>
public class Chromium : IAsyncLifetime
{
    internal const string PathVariable = "PRESENCE_CHROMIUM";

    // Generous, because the browser shares the machine with several servers.
    private const float TimeoutMs = 20_000;

    // The driver closes the browsers when the test process exits.
    private static readonly Lazy<Task<IPlaywright>> Driver = new(Playwright.CreateAsync);
    private static readonly ConcurrentDictionary<string, Lazy<Task<IBrowser>>> Browsers = new();

    private readonly ConcurrentQueue<IBrowserContext> _contexts = new();

    internal static string Path { get; } = Environment.GetEnvironmentVariable(PathVariable) ?? "/usr/bin/chromium";

    /// <summary>The headless shell if it is installed, because the full browser spends seconds of CPU time on each new window.</summary>
    protected virtual string Executable => File.Exists(HeadlessShellPath) ? HeadlessShellPath : Path;

    private static string HeadlessShellPath => $"{Path}-headless-shell";

    public Task InitializeAsync()
    {
        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        return Task.CompletedTask;
    }

    public Task DisposeAsync() => ClosePagesAsync();

    /// <summary>Closes all pages. Left open, they would keep polling, reconnecting and painting during later tests.</summary>
    internal async Task ClosePagesAsync()
    {
        while (_contexts.TryDequeue(out var context))
            await context.CloseAsync();
    }

    /// <summary>Opens a page in a new browser context, which shares no cookies or storage with other pages.</summary>
    internal async Task<IPage> NewPageAsync(BrowserNewContextOptions? options = null)
    {
        var browser = await Browsers.GetOrAdd(Executable, executable => new(() => LaunchAsync(executable))).Value;
        var context = await browser.NewContextAsync(options);
        _contexts.Enqueue(context);
        return await context.NewPageAsync();
    }

    // Chromium's sandbox does not run as root, which is the usual user in containers. Only this repository's pages are opened.
    // Playwright disables the back/forward cache by default, but real browsers have it.
    private static async Task<IBrowser> LaunchAsync(string executable) =>
        await (await Driver.Value).Chromium.LaunchAsync(
            new()
            {
                ExecutablePath = executable,
                Args = ["--no-sandbox"],
                IgnoreDefaultArgs = ["--disable-back-forward-cache"],
            }
        );
}

/// <summary>The full browser, for tests of the back/forward cache.</summary>
public sealed class FullChromium : Chromium
{
    protected override string Executable => Path;
}
