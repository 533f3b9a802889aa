using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace PresenceTracker.Tests.SignalR.Http;

/// <summary>Routes of the application that look like those of the HTTP API.</summary>
public sealed class ApplicationRouteTests
{
    [Theory]
    [InlineData("/presence", "/api/keys", "/api/keys/", "/api/keys/")]
    [InlineData("/presence", "/api/keys/{id}", "/api/keys/-?key=a", "/api/keys/-")]
    [InlineData("/presence", "/api/keys/{id}", "/x/../api/keys/a", "/api/keys/a")]
    [InlineData("/presence", "/api/{**rest}", "/api/topics/../count", "/api/count")]
    [InlineData("/presence", "/{**rest}", "/api/keys/", "/api/keys/")]
    [InlineData("", "/api/keys", "/api/keys/", "/api/keys/")]
    [InlineData("", "/v2/api/keys/{id}", "/base/v2/api/keys/-?key=a", "/v2/api/keys/-")]
    [InlineData(null, "/{**rest}", "/api/keys/-?key=a", "/api/keys/-")]
    public async Task A_request_for_the_applications_route_is_unchanged(string? group, string route, string target, string path)
    {
        await using var app = await RoutedApp.StartAsync(group, route);

        Assert.Contains($"own({path})", await RawHttp.SendAsync(app.Url, "GET", target), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/presence", "/presence/{**rest}", "/presence", 403)]
    [InlineData("/presence", "/api/{**rest}", "/base/presence", 403)]
    [InlineData("/presence", "/{**rest}", "/alias", 403)]
    [InlineData("/{tenant}", "/api/{**rest}", "/acme", 403)]
    [InlineData("", "/api/{**rest}", "/base", 403)]
    [InlineData("", "/base/{**rest}", "/base", 403)]
    [InlineData("", "/{tenant:guid}/api/{**rest}", "/base", 403)]
    [InlineData("/presence", "/base/{**rest}", "/base/presence", 403)]
    [InlineData("/presence", "/alias/{**rest}", "/alias", 400)]
    public async Task A_name_in_the_query_cannot_bypass_the_applications_middleware(string group, string route, string prefix, int status)
    {
        await using var app = await RoutedApp.StartAsync(group, route);

        using var response = await app.Http.GetAsync($"{prefix}/api/topics/-/count?topic=secret");

        Assert.Equal(status, (int)response.StatusCode);
        Assert.Equal(0, (int)(await app.GetAsync($"{prefix}/api/topics/open/count"))["keys"]!);
    }

    [Theory]
    [InlineData("/api/topics/-/count/", 403)]
    [InlineData("/base/api/topics/-/presences/", 403)]
    [InlineData("/base/x/../api/topics/-/count", 400)]
    [InlineData("/base/%61pi/topics/-/count", 400)]
    public async Task An_unusual_path_does_not_hide_a_name_from_the_applications_middleware(string path, int status)
    {
        await using var app = await RoutedApp.StartAsync(group: "", "/own");

        Assert.StartsWith($"HTTP/1.1 {status}", await RawHttp.SendAsync(app.Url, "GET", $"{path}?topic=secret"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/API/Events")]
    [InlineData("/api/events/{id?}")]
    [InlineData("/api/keys/{id}")]
    public async Task A_route_of_the_API_stops_the_start_unless_the_API_has_a_prefix(string route)
    {
        var conflict = await Assert.ThrowsAsync<InvalidOperationException>(() => RoutedApp.StartAsync(group: "", route));

        Assert.Contains($"'{route}'", conflict.Message, StringComparison.Ordinal);
        Assert.Contains("app.MapGroup(\"/presence\").MapPresenceApi()", conflict.Message, StringComparison.Ordinal);
        await using var app = await RoutedApp.StartAsync("/presence", route);
    }

    [Fact]
    public async Task The_applications_status_code_pages_are_problem_details()
    {
        await using var app = await RoutedApp.StartAsync(group: null, "/own");

        using var response = await app.Http.GetAsync("/missing");

        Assert.Equal("application/problem+json", response.Content.Headers.ContentType?.MediaType);
    }

    private sealed class RoutedApp(WebApplication app) : WebServer(app)
    {
        /// <param name="group">Null to leave the API unmapped.</param>
        public static async Task<RoutedApp> StartAsync(string? group, string ownRoute)
        {
            var builder = NewBuilder("akka.loglevel = WARNING", first: null);
            builder.Services.AddPresenceApi(api => api.AllowBackendsWithoutKey = true);
            var app = builder.Build();
            app.UseStatusCodePages().Use(GuardAndRewriteAsync).UsePathBase("/base").UseRouting();
            app.MapGet(ownRoute, (HttpRequest request) => $"own({request.Path})");
            if (group is not null)
                app.MapGroup(group).MapPresenceApi();
            try
            {
                await app.StartAsync().InTime();
            }
            catch (InvalidOperationException)
            {
                await app.DisposeAsync();
                throw;
            }

            var started = new RoutedApp(app);
            await started.Tracker.Ready.InTime();
            return started;
        }

        private static Task GuardAndRewriteAsync(HttpContext context, RequestDelegate next)
        {
            if (context.Request.Path.StartsWithSegments("/alias", out var rest))
                context.Request.Path = "/presence" + rest;
            var isSecret = context.Request.Path.Value!.Contains("secret", StringComparison.Ordinal);
            return isSecret ? Results.StatusCode(StatusCodes.Status403Forbidden).ExecuteAsync(context) : next(context);
        }
    }
}
