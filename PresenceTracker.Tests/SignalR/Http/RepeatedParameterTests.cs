using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace PresenceTracker.Tests.SignalR.Http;

/// <summary>The API acts on a repeated parameter only as the application's middleware has seen it.</summary>
public sealed class RepeatedParameterTests
{
    [Theory]
    [InlineData("/api/bans?seconds=60&key=admin&key=admin")]
    [InlineData("/api/bans?seconds=60&key=admin&KEY=%61dmin")]
    [InlineData("/base/API/Bans/?seconds=60&key=admin&key=admin")]
    public async Task A_repetition_does_not_get_around_middleware_that_runs_before_routing(string url)
    {
        await using var app = await GuardedApp.StartAsync();

        using var response = await app.Http.PutAsync(url, content: null);

        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
    }

    [Theory]
    [InlineData("/orders")]
    [InlineData("/shop/api/bans")]
    public async Task The_routes_of_the_application_keep_their_query(string path)
    {
        await using var app = await GuardedApp.StartAsync();

        using var response = await app.Http.DeleteAsync($"{path}?key=a&key=a");

        Assert.Equal("?key=a&key=a", await response.Content.ReadAsStringAsync());
    }

    private sealed class GuardedApp(WebApplication app) : WebServer(app)
    {
        public static async Task<GuardedApp> StartAsync()
        {
            var builder = NewBuilder("akka.loglevel = WARNING", first: null, url: null);
            builder.Services.AddPresenceApi(api => api.AllowBackendsWithoutKey = true);
            var app = builder.Build();
            app.UsePathBase("/base");
            app.Use((http, next) => http.Request.Query["key"] == "admin" ? Results.StatusCode(403).ExecuteAsync(http) : next(http));
            app.UseRouting();
            app.MapPresenceApi();
            foreach (var path in (string[])["/orders", "/shop/api/bans"])
                app.MapDelete(path, (HttpRequest request) => request.QueryString.Value);
            await app.StartAsync().InTime();
            return new GuardedApp(app);
        }
    }
}
