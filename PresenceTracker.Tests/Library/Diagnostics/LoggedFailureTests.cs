using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Storage;

namespace PresenceTracker.Tests.Library.Diagnostics;

/// <summary>The node calls code of the application and its libraries, whose exceptions can repeat a URL or a connection string.</summary>
public sealed class LoggedFailureTests : IDisposable
{
    private readonly TestFolder _folder = new();
    private readonly RecordingLoggerProvider _log = new(category: "");

    public static TheoryData<string, string> Messages =>
        new()
        {
            { "Proxy 'http://ann:hunter2@proxy:3128/' failed with '503'.", "Proxy 'http://(hidden)@proxy:3128/' failed with '503'." },
            { "Cannot open mysql://ann:hunter's p@ss/hunter@db/chat", "Cannot open mysql://(hidden)@db/chat" },
            { "No tunnel to https://db via http://ann:hunter2@proxy", "No tunnel to https://db via http://(hidden)@proxy" },
            { "GET https://vault/keys?code=hunter2 returned 403", "GET https://vault/keys?(hidden) returned 403" },
            { "Cannot open Server=db;Pwd = \"a;hunter 2\"\nTry again.", "Cannot open Server=db;Pwd = (hidden) Try again." },
            { "Cannot open mysql://ann.lee:1234/hunter@db", "Cannot open mysql://(hidden)@db" },
            { "https://db.example:5432/chat rejected ann@example.com", "https://db.example:5432/chat rejected ann@example.com" },
            { "No route to https://db:5432/chat.", "No route to https://db:5432/chat." },
        };

    [Theory]
    [MemberData(nameof(Messages))]
    public async Task A_failure_of_the_store_is_logged_without_secrets(string message, string logged)
    {
        var store = new FaultyStore(Path.Combine(_folder.FullName, "presence.db"));
        await using var host = await StartAsync(options => options.Store = store);
        await host.Tracker.Ready.InTime();
        store.BeforeBanWrite = store.BeforeLookup = () => throw new IOException(message);

        await host.Tracker.LastSeenAsync("ann");
        await Assert.ThrowsAsync<NotStoredException>(() => host.Tracker.BanAsync("troll", TimeSpan.FromHours(1)));

        await AssertLoggedAsync($"will retry: {logged}");
        await AssertLoggedAsync($"in the store: {logged}");
    }

    [Theory]
    [MemberData(nameof(Messages))]
    public async Task A_failure_of_discovery_is_logged_without_secrets(string message, string logged)
    {
        await using var host = await StartAsync(options => options.DiscoveryCallback = (_, _) => throw new IOException(message));

        await AssertLoggedAsync($"IOException: {logged}");
    }

    [Fact]
    public async Task A_failure_to_configure_Redis_is_logged_without_secrets()
    {
        var cause = new HttpRequestException("Proxy 'http://ann:hunter2@proxy/' failed.");
        var transport = new RedisTransport($"127.0.0.1:{FreePorts.Take()}", _ => throw new InvalidOperationException("No token.", cause));
        using var loggers = new LoggerFactory([_log]);

        await using var node = PresenceNode.Start(new PresenceTrackerOptions { Transport = transport, LoggerFactory = loggers });

        await AssertLoggedAsync("Proxy 'http://(hidden)@proxy/' failed.");
    }

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
    }

    private Task<HostNode> StartAsync(Action<PresenceTrackerOptions> configure) =>
        HostNode.LaunchAsync(services => services.Configure(configure).AddLogging(logging => logging.AddProvider(_log)), arguments: []);

    private async Task AssertLoggedAsync(string text)
    {
        await Expect.UntilAsync(() => Logged().Contains(text, StringComparison.Ordinal) || HasSecret(), text, Logged);
        Assert.False(HasSecret(), Logged());

        bool HasSecret() => Logged().Contains("hunter", StringComparison.Ordinal);
        string Logged() => string.Join('\n', _log.Entries);
    }
}
