using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>An automatic request renews no cookie and starts no sign-in. The application's own requests still do both.</summary>
public sealed class CookieSignInTests : CookieTestBase
{
    private static readonly string[] ConnectionRequests =
    [
        Negotiate,
        "GET /hubs/presence?id=unknown",
        "GET /hubs/presence?id=unknown&presence_start=true",
        "HEAD /hubs/presence",
        "HEAD /hubs/presence?presence_start=true",
        "POST /derived/negotiate",
        "POST /own/negotiate?presence_client=0123456789abcdef.1",
        "GET /socket/websocket",
        "GET /socket/longpoll?vsn=2.0.0",
        "GET /api/topics/room/events",
        "GET /api/events",
    ];

    private static readonly string[] OtherRequests =
    [
        "GET /me",
        "GET /me?presence_client=0123456789abcdef.1",
        "POST /own/negotiate",
        "GET /api/own",
        "GET /presence/",
    ];

    [Theory]
    [InlineData(SignInSetup.None)]
    [InlineData(SignInSetup.TicketStore | SignInSetup.AuthenticatesBeforeRouting | SignInSetup.PresenceAddedFirst)]
    public async Task Only_requests_other_than_connections_extend_a_sign_in(SignInSetup setup)
    {
        await StartAsync(setup, map: MapApiAndPage);
        List<string> extending = [];

        foreach (var request in ConnectionRequests.Concat(OtherRequests))
        {
            await SignInAsync();
            App.Advance(9);
            var response = await SendAsync(request);
            App.Advance(9);
            var isExtended = await IsSignedInAsync();
            Assert.Equal(isExtended, response.Headers.Contains("Set-Cookie"));
            if (isExtended)
                extending.Add(request);
        }

        Assert.Equal(OtherRequests, extending);
    }

    [Theory]
    [InlineData(SignInSetup.AuthenticatesBeforeRouting)]
    [InlineData(SignInSetup.OpenIdConnect | SignInSetup.PresenceAddedFirst)]
    [InlineData(SignInSetup.OpenIdConnect | SignInSetup.AuthenticatesBeforeRouting)]
    public async Task An_anonymous_connection_gets_401_and_other_requests_are_sent_to_the_sign_in_page(SignInSetup setup)
    {
        await StartAsync(setup, map: MapApiAndPage);

        foreach (var request in ConnectionRequests)
        {
            var response = await SendAsync(request);
            Assert.Equal((request, HttpStatusCode.Unauthorized, null), (request, response.StatusCode, response.Headers.Location));
        }

        Assert.Empty(Cookies.GetAllCookies());
        Assert.Empty(App.StartedSignIns);
        foreach (var request in OtherRequests)
            Assert.Matches("^/(Account/Login|provider)$", (await SendAsync(request)).Headers.Location?.AbsolutePath);
        Assert.Equal(HttpStatusCode.Redirect, (await SendAsync("GET /presence/")).StatusCode);
    }

    /// <summary>SignalR's client repeats the query of the connection's first request in each refresh.</summary>
    [Fact]
    public async Task An_authentication_refresh_does_not_extend_the_sign_in()
    {
        await StartAsync(map: app => app.MapPresenceHub("/live", options => options.EnableAuthenticationRefresh = true));
        await SignInAsync();

        Assert.False(await ExtendsSignInAsync(() => SendAsync("POST /live/refresh?presence_start=true")));
    }

    [Fact]
    public async Task A_forbidden_connection_gets_403_and_does_not_extend_the_sign_in()
    {
        await StartAsync(map: app => app.MapPresenceSocket("/staff/websocket").RequireAuthorization(policy => policy.RequireRole("staff")));
        await SignInAsync();
        App.Advance(9);

        Assert.Equal(HttpStatusCode.Forbidden, (await SendAsync("GET /staff/longpoll")).StatusCode);

        App.Advance(9);
        Assert.False(await IsSignedInAsync());
    }

    [Fact]
    public async Task A_connection_request_notices_a_changed_security_stamp_and_deletes_the_cookie()
    {
        await StartAsync();
        await SignInAsync();
        App.Ann.SecurityStamp = "changed";
        App.Advance(9);

        Assert.Equal(HttpStatusCode.Unauthorized, (await SendAsync(Negotiate)).StatusCode);
        Assert.Empty(Cookies.GetAllCookies());
    }

    [Theory]
    [InlineData(SignInSetup.None, false, "refresh_token")]
    [InlineData(SignInSetup.None, true, "refresh_token")]
    [InlineData(SignInSetup.None, true, "jwt")]
    [InlineData(SignInSetup.TicketStore, false, "refresh_token")]
    [InlineData(SignInSetup.TicketStore | SignInSetup.AuthenticatesBeforeRouting, true, "jwt")]
    public async Task A_token_that_a_cookie_event_rotates_is_saved_without_extending_the_sign_in(
        SignInSetup setup,
        bool usesClaim,
        string name
    )
    {
        var events = new TokenRotation(usesClaim, name);
        await StartAsync(setup, services =>
            services.AddSingleton(events).ConfigureApplicationCookie(cookie => cookie.EventsType = typeof(TokenRotation))
        );
        await SignInAsync();
        App.Advance(9);

        await SendAsync(Negotiate);
        await SendAsync(Negotiate);

        Assert.Equal(["sliding True", "token ", "sliding True", "token +"], events.Calls);
        App.Advance(9);
        Assert.False(await IsSignedInAsync());
    }

    [Fact]
    public async Task A_bearer_challenge_still_reaches_the_client()
    {
        await StartAsync(SignInSetup.OpenIdConnect, services =>
            services
                .Configure<AuthorizationOptions>(options =>
                    options.DefaultPolicy = new AuthorizationPolicyBuilder("Bearer", "OpenIdConnect").RequireAuthenticatedUser().Build()
                )
                .AddAuthentication()
                .AddJwtBearer()
        );

        var response = await SendAsync(Negotiate);

        Assert.Equal((HttpStatusCode.Unauthorized, "Bearer"), (response.StatusCode, $"{response.Headers.WwwAuthenticate}"));
    }

    [Fact]
    public async Task An_authentication_service_of_the_application_stays_in_use()
    {
        await StartAsync(add: services => services.AddScoped<IAuthenticationService, OwnService>());

        Assert.Equal(HttpStatusCode.PaymentRequired, (await SendAsync("GET /me")).StatusCode);
        Assert.Equal(HttpStatusCode.PaymentRequired, (await SendAsync(Negotiate)).StatusCode);
    }

    [Fact]
    public async Task An_application_without_authentication_gets_no_authentication_service()
    {
        var app = DisposeAfterTest(await HubApp.StartAsync(url: null, validatesServices: true));
        using var scope = app.Services.CreateScope();

        Assert.Null(scope.ServiceProvider.GetService<IAuthenticationService>());
    }

    [Fact]
    public void Without_the_wrapper_the_application_can_add_its_own_service_later()
    {
        var services = new ServiceCollection().AddPresenceApi().DisablePresenceAuthenticationWrapper();
        services.AddSignalR().AddPresence();

        services.TryAddScoped<IAuthenticationService, OwnService>();

        Assert.Equal(typeof(OwnService), services.Single(each => each.ServiceType == typeof(IAuthenticationService)).ImplementationType);
    }

    [Theory]
    [InlineData(SignInSetup.None)]
    [InlineData(SignInSetup.PresenceAddedFirst)]
    public async Task Without_the_wrapper_a_connection_is_redirected_and_extends_the_sign_in(SignInSetup setup)
    {
        await StartAsync(setup, services => services.DisablePresenceAuthenticationWrapper());
        Assert.NotNull((await SendAsync(Negotiate)).Headers.Location);

        await SignInAsync();

        Assert.True(await ExtendsSignInAsync(() => SendAsync(Negotiate)));
    }

    [Theory]
    [InlineData(HttpTransportType.WebSockets)]
    [InlineData(HttpTransportType.LongPolling)]
    public async Task The_client_reports_an_expired_cookie_and_recovers_after_a_sign_in(HttpTransportType transport)
    {
        App = DisposeAfterTest(await SignInApp.StartAsync(SignInSetup.None, "http://127.0.0.1:0"));
        await SignInAsync();
        var builder = new HubConnectionBuilder().WithUrl(App.Hub, transport, http =>
            (http.Cookies, http.SkipNegotiation) = (Cookies, transport == HttpTransportType.WebSockets)
        );
        var client = DisposeAfterTest(new PresenceHubClient(builder.Build()));
        await client.StartAsync().InTime();
        await new PresenceRoom(client, Room).JoinAsync().InTime();

        App.Advance(17);

        await Expect.UntilAsync(() => client.Error?.GetErrorCode() == "Unauthenticated", "the code", () => $"{client.Error}");
        await SignInAsync();
        await Expect.UntilAsync(() => client.Status == PresenceConnectionStatus.Connected, "the client to reconnect");
    }

    [Fact]
    public async Task StartAsync_throws_the_HTTP_error_of_a_rejected_negotiation()
    {
        await StartAsync();
        var client = DisposeAfterTest(new PresenceHubClient(InMemoryServers.ConnectionBuilder().WithUrl(App.Hub).Build()));

        var error = await Assert.ThrowsAsync<HttpRequestException>(() => client.StartAsync().InTime());

        Assert.Equal(HttpStatusCode.Unauthorized, error.StatusCode);
    }

    private static void MapApiAndPage(WebApplication app)
    {
        app.MapPresenceApi().RequireAuthorization().MapGet("own", _ => Task.CompletedTask);
        app.MapPresencePage().RequireAuthorization();
    }

    private sealed class TokenRotation(bool usesClaim, string name) : CookieAuthenticationEvents
    {
        public ConcurrentQueue<string> Calls { get; } = new();

        public override Task CheckSlidingExpiration(CookieSlidingExpirationContext context)
        {
            Calls.Enqueue($"sliding {context.ShouldRenew}");
            return Task.CompletedTask;
        }

        public override Task ValidatePrincipal(CookieValidatePrincipalContext context)
        {
            var token = context.Properties.GetTokenValue(name) ?? context.Principal!.FindFirstValue(name);
            Calls.Enqueue($"token {token}");
            if (usesClaim)
                context.ReplacePrincipal(new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, "ann"), new(name, $"{token}+")], "test")));
            else
                context.Properties.StoreTokens([new() { Name = name, Value = $"{token}+" }]);
            context.ShouldRenew = true;
            return Task.CompletedTask;
        }
    }

    private sealed class OwnService(
        IAuthenticationSchemeProvider schemes,
        IAuthenticationHandlerProvider handlers,
        IClaimsTransformation transform,
        IOptions<AuthenticationOptions> options
    ) : AuthenticationService(schemes, handlers, transform, options)
    {
        public override Task ChallengeAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
            Results.StatusCode(StatusCodes.Status402PaymentRequired).ExecuteAsync(context);
    }
}
