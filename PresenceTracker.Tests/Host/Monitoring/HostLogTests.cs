using Microsoft.Extensions.Logging;
using PresenceTracker.Host.Monitoring;

namespace PresenceTracker.Tests.Host.Monitoring;

/// <summary>Client errors are returned to the client, and do not fill the log.</summary>
public sealed class HostLogTests : WebServerTest
{
    private readonly RecordingLoggerProvider _log = new(category: "");
    private HostNode _node = null!;

    /// <summary>Log entries that an operator would have to investigate.</summary>
    private IEnumerable<string> WarningsAndErrors =>
        _log
            .Entries.Where(entry => entry.Exception is not null || entry.Level >= LogLevel.Warning)
            .Select(entry => $"{entry.Level} {entry.Category}: {entry.Text}\n{entry.Exception}");

    private ILoggerFactory Loggers => _node.Services.GetRequiredService<ILoggerFactory>();

    public override async Task InitializeAsync()
    {
        // A separate cluster name avoids the warning about unconnected trackers in the same process, which other tests start.
        _node = DisposeAfterTest(await HostNode.StartAsync("--cluster-name", "quiet"));
        Loggers.AddProvider(_log);
    }

    [Fact]
    public async Task A_rejected_hub_call_is_not_logged()
    {
        await using var hub = new HubConnectionBuilder().WithUrl(_node.Hub).Build();
        await hub.StartAsync().InTime();

        (string Method, object?[] Arguments)[] calls =
        [
            ("Join", ["", "alice", null]),
            ("Join", ["room:1", null, null]),
            ("Join", ["room:1", "alice", 1]),
            ("Join", ["room:1"]),
            ("Join", [1, 2, 3]),
            ("Leave", ["room:1"]),
            ("Update", ["room:1", null]),
            ("List", [null]),
            ("Nothing", []),
        ];
        foreach (var (method, arguments) in calls)
        {
            await Assert.ThrowsAsync<HubException>(() => hub.InvokeCoreAsync<object>(method, arguments).InTime());
        }

        Assert.Equal([], WarningsAndErrors);
    }

    /// <summary>The log is the only clue, because the browser hides the response from the page.</summary>
    [Fact]
    public async Task A_rejected_origin_is_logged_once_with_the_option_that_allows_it()
    {
        const string Site = "http://localhost:5173";
        for (var attempts = 0; attempts < 2; attempts++)
        {
            Assert.Matches("^HTTP/1.1 403", await RawHttp.SendAsync(_node.Url, "GET", "/hubs/presence", "", $"Origin: {Site}"));
        }

        Assert.Equal(
            [$"Rejected a cross-origin request from {Site}. If this is your site, add it to --allowed-origins"],
            _log.Entries.Where(entry => entry.Level >= LogLevel.Warning).Select(entry => entry.Text)
        );
    }

    [Fact]
    public async Task An_unexpected_exception_in_a_hub_method_is_logged_once()
    {
        var filter = new HubErrorLog(Loggers.CreateLogger<HubErrorLog>());
        var call = new HubInvocationContext(
            context: null!,
            serviceProvider: null!,
            hub: null!,
            typeof(PresenceTracker.SignalR.Hubs.PresenceHub).GetMethod("List")!,
            []
        );
        var error = new InvalidOperationException("broken");

        Assert.Same(
            error,
            await Assert.ThrowsAsync<InvalidOperationException>(() => filter.InvokeMethodAsync(call, _ => throw error).AsTask())
        );
        await Assert.ThrowsAsync<HubException>(() => filter.InvokeMethodAsync(call, _ => throw new HubException("refused")).AsTask());

        var entry = Assert.Single(_log.Entries, entry => entry.Level >= LogLevel.Warning);
        Assert.Equal((LogLevel.Error, "The hub method List failed", (Exception)error), (entry.Level, entry.Text, entry.Exception));
    }

    [Fact]
    public async Task Bad_requests_leave_nothing_in_the_log()
    {
        const string Presence = "/api/topics/room:1/presences/alice";
        (string Method, string Target, string Body)[] requests =
        [
            ("PUT", Presence, "{"),
            ("PUT", Presence, "[]"),
            ("PUT", Presence, "{\"a\":" + new string('[', 3_000)),
            ("PUT", Presence + "?lease=soon", ""),
            ("PUT", Presence + "?owner=%FF", ""),
            ("PUT", Presence + "?lease=1s&lease=2s", ""),
            ("PUT", "/api/topics/%FF/presences/k", ""),
            ("PUT", "/api/topics//presences/k", ""),
            ("DELETE", Presence, ""),
            ("POST", "/api/presences", "hello\n{}\n[1]"),
            ("POST", "/api/presences?lease=soon", "{}"),
            ("POST", "/api/nodes", ""),
            ("GET", "/api/keys/", ""),
            ("GET", "/api/nothing", ""),
            ("GET", "/api/topics/x/presences?nodes=perhaps", ""),
            ("GET", "/api/topics/" + new string('x', 513) + "/events", ""),
            ("OPTIONS", "*", ""),
            ("CONNECT", "a:1", ""),
            ("NONSENSE", "/", ""),
            ("GET", "no path", ""),
            ("POST", "/hubs/presence", "hello"),
            ("GET", "/hubs/presence?id=unknown", ""),
        ];
        foreach (var (method, target, body) in requests)
        {
            // A bulk request can return 200 with an error for each line.
            var answer = await RawHttp.SendAsync(_node.Url, method, target, body);
            Assert.Matches("^HTTP/1.1 (4|200 OK)", answer);
        }

        await Problem.AssertAsync(
            await _node.Http.PutAsync(Presence, new ByteArrayContent(new byte[5_000])),
            HttpStatusCode.RequestEntityTooLarge
        );
        await RawHttp.SendAsync(_node.Url, "PUT", Presence, "nonsense\r\n", "Transfer-Encoding: chunked");
        Assert.Equal(HttpStatusCode.OK, (await _node.Http.GetAsync("/health/ready")).StatusCode);
        Assert.Equal([], WarningsAndErrors);
    }
}
