using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>The HTTP API and the admin page below a path base.</summary>
public sealed class PathBaseTests(PathBaseTests.Server server) : IClassFixture<PathBaseTests.Server>
{
    private static readonly string[] Names = ["100%", "a%20b", "a b", "a/b", "%2F", "é", "api", ".", ".."];

    private readonly HubApp _app = server.App;

    [Theory]
    [InlineData("/base")]
    [InlineData("/50%25%20off")]
    public async Task Names_are_unchanged(string prefix)
    {
        foreach (var name in Names)
        {
            var escaped = Uri.EscapeDataString(name);
            var path = $"{prefix}/api/topics/{escaped}/presences/{escaped}";
            Assert.StartsWith("HTTP/1.1 200", await SendAsync("PUT", path), StringComparison.Ordinal);
            Assert.Equal([name], _app.Tracker.List(name).Keys);
            Assert.Contains("\"keys\":1", await SendAsync("GET", $"{prefix}/api/topics/{escaped}/count"), StringComparison.Ordinal);
            Assert.Equal(name, (string?)(await _app.GetAsync($"{prefix}/api/keys/-?key={escaped}"))["topics"]![0]);
            Assert.StartsWith("HTTP/1.1 204", await SendAsync("DELETE", path), StringComparison.Ordinal);
            Assert.False(_app.Tracker.IsOnline(name));
        }
    }

    [Theory]
    [InlineData("/base/api/topics/x%/presences", "not percent-encoded UTF-8")]
    [InlineData("/base/api/topics/x/presences?since=%FF", "not percent-encoded UTF-8")]
    [InlineData("/base/api/topics/-/presences?topic=", "must not be empty")]
    public async Task An_invalid_path_is_rejected_with_the_reason(string target, string reason) =>
        Assert.Matches($"(?s)^HTTP/1.1 400.*{reason}", await SendAsync("GET", target));

    [Fact]
    public async Task Names_are_unchanged_in_a_route_group()
    {
        await using var app = await GroupApp.StartAsync();
        using var response = await app.Http.PutAsync("/api/acme/api/topics/100%25/presences/a%2520b", null);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal(["a%20b"], app.Tracker.List("100%").Keys);
    }

    [Theory]
    [InlineData("/acme/api/topics/50%25/presences/ann", "acme:50%")]
    [InlineData("/acme/api/topics/-/presences/ann?topic=a%2Fb", "acme:a/b")]
    [InlineData("/api/v1/topics/a%2520b/presences/ann", "acme:a%20b")]
    public async Task A_path_that_the_application_rewrites_has_the_rewritten_names(string target, string topic)
    {
        Assert.StartsWith("HTTP/1.1 200", await SendAsync("PUT", target), StringComparison.Ordinal);
        Assert.Equal([topic], _app.Tracker.TopicsOf("ann"));
        await _app.Tracker.UntrackKeyAsync(topic, "ann");
    }

    [Fact]
    public async Task Similar_routes_of_the_application_are_left_alone() =>
        Assert.Equal("a b", await _app.Http.GetStringAsync("/base/v2/api/keys/a%20b/"));

    [Fact]
    public async Task Names_are_read_on_a_server_that_has_no_raw_path()
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, "/base/api/topics/raw%2F50%25/presences/b%2520c");
        request.Headers.Add(Server.NoRawPath, "true");
        using var response = await _app.Http.SendAsync(request);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal(["b%20c"], _app.Tracker.List("raw/50%").Keys);
    }

    [Fact]
    public async Task The_admin_page_redirects_without_knowing_the_prefix_of_a_proxy()
    {
        Assert.Contains("Location: ./presence/?a=b\r\n", await SendAsync("GET", "/presence?a=b"), StringComparison.Ordinal);
        Assert.Contains("<title>Presence", await _app.Http.GetStringAsync("/base/presence"), StringComparison.Ordinal);
    }

    private Task<string> SendAsync(string method, string target) => RawHttp.SendAsync(_app.Url, method, target);

    private sealed class GroupApp(WebApplication app) : WebServer(app)
    {
        public static async Task<GroupApp> StartAsync()
        {
            var builder = NewBuilder("akka.loglevel = WARNING", first: null);
            builder.Services.AddPresenceApi(api => api.AllowBackendsWithoutKey = true);
            var app = builder.Build();
            app.MapGroup("/api/{tenant}").MapPresenceApi();
            await app.StartAsync().InTime();
            var started = new GroupApp(app);
            await started.Tracker.Ready.InTime();
            return started;
        }
    }

    public sealed class Server : IAsyncLifetime, IStartupFilter
    {
        /// <summary>A header that makes the server behave like that of <c>WebApplicationFactory</c>.</summary>
        public const string NoRawPath = "No-Raw-Path";

        internal HubApp App { get; private set; } = null!;

        public async Task InitializeAsync() =>
            App = await HubApp.StartAsync(
                add: services => services.Insert(0, ServiceDescriptor.Singleton<IStartupFilter>(this)),
                map: app =>
                {
                    app.Use(
                        (context, next) =>
                        {
                            var path = Regex.Replace(context.Request.Path.Value!, "^/(acme/api|api/v1)/topics/", "/api/topics/acme:");
                            context.Request.Path = new PathString(path);
                            return next(context);
                        }
                    );
                    app.UsePathBase("/base").UsePathBase(new PathString("/50% off")).UseRouting();
                    app.MapPresencePage();
                    app.MapGet("/v2/api/keys/{name}", (string name) => name);
                }
            );

        public async Task DisposeAsync() => await App.DisposeAsync();

        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
            app =>
                next(
                    app.Use(
                        (context, handle) =>
                        {
                            if (context.Request.Headers.ContainsKey(NoRawPath))
                                context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = "";
                            return handle(context);
                        }
                    )
                );
    }
}
