using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Library.Actors;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Support;

/// <summary>An in-process web server and node, with a client for its HTTP API. Disposing it shuts it down.</summary>
internal abstract class WebServer : IAsyncDisposable
{
    private readonly WebApplication _app;

    /// <param name="app">An application that is already started.</param>
    protected WebServer(WebApplication app)
    {
        _app = app;
        Url = app.Services.GetRequiredService<IServer>() is TestServer server ? InMemoryServers.Add(server) : new Uri(app.Urls.Single());
        Http = new HttpClient(InMemoryServers.HandlerFor(Url)) { BaseAddress = Url, Timeout = Expect.WaitTimeout };
    }

    public Uri Url { get; }

    public Uri Hub => new(Url, "/hubs/presence");

    public HttpClient Http { get; }

    public IServiceProvider Services => _app.Services;

    public Tracker Tracker => Services.GetRequiredService<Tracker>();

    public PresenceNode Node => Services.GetRequiredService<PresenceNode>();

    public static string PathOf(string topic, string rest) => $"/api/topics/{Uri.EscapeDataString(topic)}/{rest}";

    public static string PathOf(string topic, string key, string query) => PathOf(topic, $"presences/{Uri.EscapeDataString(key)}{query}");

    /// <summary>Restores the product's timeout for forwarded calls, for a test in which another node may not answer.</summary>
    public static void UseDefaultForwardingTimeout(IServiceCollection services) =>
        services.Configure<PresenceTrackerOptions>(options => options.ForwardingTimeout = new LeaseOptions().AnswerWait);

    public async Task<JsonObject> GetAsync(string path) => (await Http.GetFromJsonAsync<JsonObject>(path))!;

    /// <returns>The ref of the tracked presence.</returns>
    public async Task<string> PutAsync(string topic, string key, string meta = "{}", string query = "?lease=1h")
    {
        using var response = await Http.PutAsync(PathOf(topic, key, query), new StringContent(meta));
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        return (string)(await response.Content.ReadFromJsonAsync<JsonObject>())!["ref"]!;
    }

    public async Task<JsonObject> PostLinesAsync(string lines, string query = "?lease=1h")
    {
        using var response = await Http.PostAsync("/api/presences" + query, new ByteArrayContent(Encoding.UTF8.GetBytes(lines)));
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        return (await response.Content.ReadFromJsonAsync<JsonObject>())!;
    }

    public Task<EventReader> WatchAsync(string topic, string query = "") => EventReader.OpenAsync(Http, PathOf(topic, "events" + query));

    /// <summary>Crashes a shard. The default number of crashes exceeds the restart limit, so the shard stays down.</summary>
    public async Task BreakShardAsync(int shard, int crashes = 3)
    {
        var actor = await Node.System.ActorSelection($"{ActorPaths.Root}/shard-{shard}").ResolveOne(Expect.WaitTimeout);
        for (var crash = 0; crash < crashes; crash++)
        {
            actor.Tell(Crash.Delivery);
        }
    }

    public Task StopAsync() => _app.StopAsync();

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        InMemoryServers.Remove(Url);
        await _app.DisposeAsync();
    }

    /// <summary>Creates the builder of an application with a presence node.</summary>
    /// <param name="hocon">The node's settings.</param>
    /// <param name="first">The server to use as a seed, or null to start a new cluster.</param>
    /// <param name="url">The URL to listen on, or null for a test server and a node without sockets.</param>
    protected static WebApplicationBuilder NewBuilder(string hocon, WebServer? first, string? url = "http://127.0.0.1:0")
    {
        var builder = WebApplication.CreateSlimBuilder();
        if (url is null)
            builder.WebHost.UseTestServer();
        else
            builder
                .WebHost.UseUrls(url)
                .ConfigureKestrel(kestrel => kestrel.ConfigureEndpointDefaults(SmallBufferConnection.LimitSendBuffers));
        builder.Logging.ClearProviders();
        ReflectedHubCalls.AddTo(builder.Services);

        // Otherwise each test that stops one of several nodes would wait for a drain.
        builder.Services.Configure<PresenceHubOptions>(options => options.DrainTimeout = TimeSpan.Zero);
        builder.Services.AddPresenceTracker(options =>
        {
            options.NodePort = 0;
            options.AllowBansWithoutStore = true;
            options.Hocon = url is null ? hocon + InMemoryTransport.Hocon : hocon;
            options.ForwardingTimeout = Expect.WaitTimeout;
            if (first is not null)
                options.Seeds.Add(first.Tracker.Self.Address);
        });
        return builder;
    }
}
