using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Http.Routing;

namespace PresenceTracker.Tests.SignalR.Http;

/// <summary>An application's endpoint filter can read a request's values by their position, so new parameters go last.</summary>
public sealed class EndpointFilterTests
{
    [Fact]
    public async Task A_filter_finds_each_value_of_a_request_at_a_stable_position()
    {
        // Each value of a request is the name of its parameter. The underscore marks an argument that is not a value.
        (string Method, string Path, string Arguments)[] routes =
        [
            ("GET", "topics", "prefix after limit"),
            ("GET", "topics/topic/presences", "topic nodes since _ keys offset limit prefix group"),
            ("GET", "topics/topic/count", "topic"),
            ("GET", "topics/topic/events", "topic nodes since messages"),
            ("POST", "topics/topic/messages", "topic name sender"),
            ("PUT", "topics/topic/presences/key", "topic key lease owner invisible"),
            ("DELETE", "topics/topic/presences/key", "topic key owner"),
            ("GET", "keys/key", "key"),
            ("GET", "events", "prefix"),
            ("POST", "presences", "lease owner invisible"),
            ("GET", "presences", "topic key owner invisible"),
            ("DELETE", "presences", "topic key owner reason disconnect"),
            ("GET", "bans", "key"),
            ("PUT", "bans", "key seconds topic reason"),
            ("DELETE", "bans", "key topic"),
            ("GET", "connections", "key"),
            ("DELETE", "last-seen", "key"),
        ];
        await using var app = await FilteredApp.StartAsync();

        foreach (var (method, path, arguments) in routes)
        {
            var query = string.Join('&', arguments.Split(' ').Select(name => $"{name}={name}"));
            using var request = new HttpRequestMessage(new(method), $"/api/{path}?{query}");
            request.Headers.Authorization = new("Bearer", "secret");
            using var response = await app.Http.SendAsync(request);
            Assert.StartsWith($"{arguments} ", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }

    /// <summary>Its filter answers every request with the arguments.</summary>
    private sealed class FilteredApp(WebApplication app) : WebServer(app)
    {
        public static async Task<FilteredApp> StartAsync()
        {
            var builder = NewBuilder("akka.loglevel = WARNING", first: null, url: null);
            builder.Services.AddPresenceApi(options => options.ApiKey = "secret");
            var app = builder.Build();
            var filtered = app.MapGroup("").AddEndpointFilter((call, _) => new(string.Concat(call.Arguments.Select(Describe))));
            filtered.MapPresenceApi();
            await app.StartAsync().InTime();
            return new FilteredApp(app);
        }

        private static string Describe(object? argument) =>
            argument switch
            {
                string[] values => $"{string.Join(',', values)} ",
                string or PathName => $"{argument} ",
                _ => "_ ",
            };
    }
}
