using Microsoft.Playwright;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Opens pages through a slow network. Disposing it closes them, and fails the test if one had an uncaught error.</summary>
internal sealed class RemoteBrowser(Chromium chromium) : IAsyncDisposable
{
    /// <summary>The delay in each direction.</summary>
    public static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(150);

    private readonly Dictionary<IPage, Balancer> _links = [];
    private readonly ConcurrentQueue<string> _errors = new();

    /// <summary>Types into the focused element at a person's speed.</summary>
    public static Task TypeAsync(IPage page, string text) => page.Keyboard.TypeAsync(text, new() { Delay = 100 });

    /// <param name="user">The value of the cookie <c>user</c>; null for no cookie.</param>
    /// <param name="prepare">Runs before the page loads.</param>
    public async Task<IPage> OpenAsync(string address, string? user = null, Func<IPage, Task>? prepare = null)
    {
        var (page, url) = (await chromium.NewPageAsync(), new Uri(address));
        var link = _links[page] = new Balancer(url) { Latency = Latency };
        page.PageError += (_, error) => _errors.Enqueue(error);
        await (prepare?.Invoke(page) ?? Task.CompletedTask);
        if (user is not null)
            await page.Context.AddCookiesAsync([
                new()
                {
                    Name = "user",
                    Value = user,
                    Url = $"{link.Url}",
                },
            ]);
        await page.GotoAsync($"{new Uri(link.Url, url.PathAndQuery)}");
        return page;
    }

    public Balancer LinkOf(IPage page) => _links[page];

    public async ValueTask DisposeAsync()
    {
        var errors = _errors.ToArray();
        foreach (var (page, link) in _links)
        {
            await page.CloseAsync();
            await link.DisposeAsync();
        }

        Assert.True(errors is [], $"Uncaught errors:\n{string.Join('\n', errors)}");
    }
}
