using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.Tests.SignalR.Page;

/// <summary>The admin page, protected by an application's authorization policy.</summary>
public sealed class PresencePageTests
{
    [Fact]
    public async Task Authorized_users_can_use_the_page_without_the_API_key()
    {
        await using var app = await HubApp.StartAsync(
            add: services =>
            {
                services.AddPresenceApi(api => api.ApiKey = "secret");
                services.AddAuthentication("query").AddScheme<AuthenticationSchemeOptions, QueryUserHandler>("query", null);
                services.AddAuthorizationBuilder().AddPolicy("everyone", policy => policy.RequireAuthenticatedUser());
            },
            map: app =>
            {
                app.UseAuthentication();
                app.UseAuthorization();
                app.MapPresencePage("/staff").RequireAuthorization("everyone");
                app.MapPresencePage("/open");
            }
        );
        await app.Tracker.TrackAsync("room:1", "ann", Owner.Connection("c1"));

        Assert.Equal(HttpStatusCode.Unauthorized, (await app.Http.GetAsync("/staff/")).StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await app.Http.GetAsync("/staff/data/topics")).StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await app.Http.GetAsync("/open/data/topics")).StatusCode);

        Assert.Contains("<title>Presence", await app.Http.GetStringAsync("/staff?user=op"), StringComparison.Ordinal);
        Assert.Equal("""{"topics":[{"topic":"room:1","keys":1,"metas":1}]}""", await app.Http.GetStringAsync("/staff/data/topics?user=op"));
        using var ended = await app.Http.DeleteAsync("/staff/data/presences?key=ann&user=op");
        Assert.Equal(1, (int)(await ended.Content.ReadFromJsonAsync<JsonObject>())!["ended"]!);
        Assert.False(app.Tracker.IsOnline("ann"));
    }

    /// <summary>Authenticates each request as the user in its <c>user</c> query parameter.</summary>
    private sealed class QueryUserHandler(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logger, UrlEncoder encoder)
        : AuthenticationHandler<AuthenticationSchemeOptions>(options, logger, encoder)
    {
        protected override Task<AuthenticateResult> HandleAuthenticateAsync() =>
            Task.FromResult(
                Request.Query["user"].ToString() is { Length: > 0 } user
                    ? AuthenticateResult.Success(
                        new AuthenticationTicket(
                            new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, user)], Scheme.Name)),
                            Scheme.Name
                        )
                    )
                    : AuthenticateResult.NoResult()
            );
    }
}
