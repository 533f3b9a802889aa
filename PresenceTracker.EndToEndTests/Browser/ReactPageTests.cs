using PresenceTracker.EndToEndTests.Clients;
using static Microsoft.Playwright.Assertions;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>The React hooks in a page that is rendered on the server and hydrated in StrictMode, with React's development build.</summary>
public sealed class ReactPageTests(Chromium chromium) : IClassFixture<Chromium>
{
    [BrowserAndNpmFact]
    public async Task A_page_connects_and_joins_once_and_follows_its_props()
    {
        await JavaScriptClient.BuiltAsync();
        using var folder = new TestFolder();
        var script = JavaScriptClient.SupportFile("build-react-page.js");
        await ConsoleProcess.ExecuteAsync("node", script, folder.FullName);
        await using var host = await HostNode.StartAsync("--leave-grace", "1h");
        await using var lobby = await host.Tracker.SubscribeAsync("lobby");
        var page = await chromium.NewPageAsync();
        var (sockets, errors) = (0, new ConcurrentQueue<string>());
        page.WebSocket += (_, _) => Interlocked.Increment(ref sockets);

        // The document comes from the node, because Chromium does not let a page that only the test serves connect to loopback.
        await page.GotoAsync($"{host.Url}health/live");
        await page.SetContentAsync(await File.ReadAllTextAsync(Path.Combine(folder.FullName, "page.html")));
        await Expect(page.Locator("#users")).ToHaveTextAsync("loading");
        page.PageError += (_, error) => errors.Enqueue(error);
        page.Console += (_, message) =>
        {
            var isAboutFavicon = message.Location.Contains("favicon", StringComparison.Ordinal);
            if (message.Type is "error" or "warning" && !isAboutFavicon)
                errors.Enqueue(message.Text);
        };
        await page.AddScriptTagAsync(new() { Path = Path.Combine(folder.FullName, "page.js") });
        await Expect(page.Locator("#users")).ToHaveTextAsync("ann here");
        await Expect(page.Locator("#count")).ToHaveTextAsync("1");

        await host.PutAsync("elsewhere", "bob");
        await Expect(page.Locator("#friends")).ToHaveTextAsync("bob is online; friends: bob");
        await page.EvaluateAsync("() => setProps({ status: 'busy' })");
        await Expect(page.Locator("#users")).ToHaveTextAsync("ann busy");

        await page.EvaluateAsync("() => setProps({ topic: 'games' })");
        await Tests.Library.Api.Expect.UntilAsync(() => host.Tracker.List("games").Contains("ann"), "ann to be in the other topic");
        List<PresenceEventKind> events = [];
        while (!events.Contains(PresenceEventKind.Left))
            events.AddRange((await lobby.NextAsync()).Events.Select(next => next.Kind));
        Assert.Equal([PresenceEventKind.Joined, PresenceEventKind.Updated, PresenceEventKind.Left], events);

        await page.EvaluateAsync("() => setProps({ topic: 'presence:bans' })");
        await Expect(page.Locator("#users")).ToHaveTextAsync("ReservedName");
        Assert.Equal(1, sockets);
        Assert.StartsWith("PresenceTracker: The subscription to \"presence:bans\" failed", Assert.Single(errors), StringComparison.Ordinal);
        await page.CloseAsync();
    }
}
