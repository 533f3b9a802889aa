using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>The hub method <c>RenewPresenceToken</c>.</summary>
public sealed class HubTokenRenewalTests : WebServerTest
{
    private readonly FakeTimeProvider _time = TestTokens.NewClock();
    private readonly TaskCompletionSource<Exception?> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HubConnection _connection = null!;

    [Theory]
    [InlineData(10)]
    [InlineData(1000)]
    public async Task The_connection_closes_when_the_renewed_token_expires(int firstLifetime)
    {
        await ConnectAsync(Token(firstLifetime));
        Assert.Equal(firstLifetime, await RenewAsync(null));

        Assert.Equal(100, await RenewAsync(Token(seconds: 100)));
        _time.Advance(TimeSpan.FromSeconds(99));
        Assert.Equal(1, await RenewAsync(null));
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Contains("expired", (await _closed.Task.InTime())!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(1000)]
    public async Task Polls_with_the_first_token_do_not_undo_a_renewal(int firstLifetime)
    {
        await ConnectAsync(Token(firstLifetime), transport: HttpTransportType.LongPolling);

        await RenewAsync(Token(seconds: 100));

        for (var poll = 0; poll < 3; poll++)
            Assert.Equal(100, await RenewAsync(null));
    }

    [Fact]
    public async Task A_rejected_token_leaves_the_previous_one_in_place()
    {
        // With two schemes there is no default one, so the scheme of the endpoint's policy must be used.
        var apiKey = Token(seconds: 500);
        await ConnectAsync(Token(seconds: 10), "/staff", services =>
            services
                .Configure<PresenceApiOptions>(api => api.ApiKey = apiKey)
                .AddAuthentication(options => options.DefaultScheme = null)
                .AddScheme<AuthenticationSchemeOptions, TestTokens>("other", null)
        );

        Assert.Equal("Forbidden", await RejectionAsync(Token(seconds: 100, role: "guest")));
        Assert.Equal("Unauthenticated", await RejectionAsync(Token(seconds: -100)));
        Assert.Equal("TokenExpired", await RejectionAsync(Token(seconds: -1)));
        Assert.Equal("Unavailable", await RejectionAsync("ann~makes-the-scheme-throw~staff"));
        Assert.Equal("InvalidRequest", await RejectionAsync(apiKey));

        Assert.Equal(10, await RenewAsync(null));
        Assert.Equal(100, await RenewAsync(Token(seconds: 100)));
    }

    [Theory]
    [InlineData("bob", "staff")]
    [InlineData("ann", "guest")]
    [InlineData(null, "")]
    public async Task A_token_with_another_user_id_closes_the_connection(string? firstUser, string firstRole)
    {
        var first = firstUser is null ? null : Token(seconds: 10, firstUser, firstRole);
        await ConnectAsync(first, add: services => services.AddSingleton<IUserIdProvider, RoleAsUserId>());

        await Assert.ThrowsAnyAsync<Exception>(() => RenewAsync(Token(seconds: 100)));

        Assert.Contains("user has changed", (await _closed.Task.InTime())!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/plain")]
    [InlineData("/expiring")]
    public async Task An_endpoint_whose_expiry_is_left_to_SignalR_cannot_renew(string path)
    {
        await ConnectAsync(Token(seconds: 10), path);

        Assert.Equal("InvalidRequest", await RejectionAsync(Token(seconds: 100)));
    }

    [Fact]
    public async Task A_connection_with_an_identity_from_middleware_cannot_renew()
    {
        await ConnectAsync(Token(seconds: 10), "/hubs/presence?muted=true");

        Assert.Equal("InvalidRequest", await RejectionAsync(Token(seconds: 100)));
        Assert.Equal(10, await RenewAsync(null));
    }

    [Fact]
    public async Task Renewals_are_rate_limited()
    {
        await ConnectAsync(Token(seconds: 10), add: services =>
            services.PostConfigure<PresenceHubOptions>(options => options.CallsBurst = 1)
        );
        await RenewAsync(Token(seconds: 100));

        Assert.Equal("RateLimited", await RejectionAsync(Token(seconds: 200)));
    }

    private static void MapHubs(WebApplication app)
    {
        app.Use(
            (context, next) =>
            {
                if (context.Request.Query.ContainsKey("muted"))
                    context.User.AddIdentity(new ClaimsIdentity([new Claim(ClaimTypes.Role, "muted")]));
                return next(context);
            }
        );
        app.MapPresenceHub("/staff").RequireAuthorization(policy => policy.AddAuthenticationSchemes("token").RequireRole("staff"));
        app.MapPresenceHub("/expiring", options => options.CloseOnAuthenticationExpiration = true);
        app.MapHub<PresenceHub>("/plain");
    }

    private string Token(int seconds, string user = "ann", string role = "staff") =>
        TestTokens.For(user, _time.GetUtcNow().AddSeconds(seconds), role);

    private Task<double?> RenewAsync(string? token) => _connection.InvokeAsync<double?>("RenewPresenceToken", token).InTime();

    private async Task<string?> RejectionAsync(string token) =>
        (await Assert.ThrowsAsync<HubException>(() => RenewAsync(token))).GetErrorCode();

    private async Task ConnectAsync(
        string? token,
        string path = "/hubs/presence",
        Action<IServiceCollection>? add = null,
        HttpTransportType transport = HttpTransportType.WebSockets
    )
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(map: MapHubs, add: AddServices, configure: options => options.RenewTokensInPlace = true)
        );
        _connection = DisposeAfterTest(
            InMemoryServers
                .ConnectionBuilder()
                .WithUrl(new Uri(app.Url, path), transport, http => http.AccessTokenProvider = () => Task.FromResult(token))
                .Build()
        );
        _connection.Closed += error => Task.FromResult(_closed.TrySetResult(error));
        await _connection.StartAsync().InTime();

        void AddServices(IServiceCollection services)
        {
            TestTokens.AddTo(services.AddSingleton<TimeProvider>(_time));
            add?.Invoke(services);
        }
    }

    private sealed class RoleAsUserId : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => connection.User.FindFirstValue(ClaimTypes.Role);
    }
}
