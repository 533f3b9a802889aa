using System.Security.Claims;
using System.Threading.Channels;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>What a hub connection keeps and loses when its token is refreshed, is renewed or expires.</summary>
public sealed class IdentityChangeTests : WebServerTest
{
    private readonly FakeTimeProvider _time = TestTokens.NewClock();
    private volatile string _token = "";
    private HubApp _app = null!;

    [Fact]
    public async Task A_refresh_with_another_tenant_moves_the_user_and_their_events()
    {
        await StartAsync();
        await _app.Tracker.TrackAsync("tenant:b", "bea", Owner.Connection("bea"));
        var events = Channel.CreateUnbounded<string>();
        var ann = await ConnectAsync("/users", Token(seconds: 10, role: "a"), connection =>
        {
            foreach (var name in (string[])["list", "online"])
                connection.On<string>(name, text => events.Writer.TryWrite($"{name} {text}"));
        });
        Assert.Equal("list ann", await events.Reader.ReadAsync().AsTask().InTime());

        _token = Token(seconds: 20, role: "b");
        await ann.RefreshAuthenticationAsync().InTime();

        Assert.Equal("list ann,bea", await events.Reader.ReadAsync().AsTask().InTime());
        Assert.Equal(["tenant:b"], _app.Tracker.TopicsOf("ann"));
        await _app.Tracker.TrackAsync("tenant:a", "abe", Owner.Connection("abe"));
        await _app.Tracker.TrackAsync("tenant:b", "ben", Owner.Connection("ben"));
        Assert.Equal("online ben", await events.Reader.ReadAsync().AsTask().InTime());
    }

    [Theory]
    [InlineData("/rooms")]
    [InlineData("/indirect")]
    public async Task An_own_hub_is_closed_when_its_token_expires_so_that_its_client_reconnects(string path)
    {
        await StartAsync();
        var ann = await ConnectAsync(path, Token(seconds: 10), reconnects: true);
        var reconnected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ann.Reconnected += _ => Task.FromResult(reconnected.TrySetResult());
        await ann.InvokeAsync("Enter").InTime();

        _token = Token(seconds: 100);
        _time.Advance(TimeSpan.FromSeconds(10));

        await reconnected.Task.InTime();
        await ann.InvokeAsync("Enter").InTime();
        Assert.True(_app.Tracker.IsOnline("ann"));
    }

    /// <summary>The scheme accepts the token for its clock skew. A connection that opened would close at once, again and again.</summary>
    [Theory]
    [InlineData("/rooms")]
    [InlineData("/users")]
    public async Task An_own_hub_rejects_a_reconnect_with_the_expired_token(string path)
    {
        await StartAsync();

        var rejected = await Assert.ThrowsAsync<HttpRequestException>(() => ConnectAsync(path, Token(seconds: -1)));

        Assert.Equal(HttpStatusCode.Unauthorized, rejected.StatusCode);
    }

    [Fact]
    public async Task A_connection_without_presence_outlives_its_token_and_a_refresh_restores_its_access()
    {
        await StartAsync();
        var ann = await ConnectAsync("/indirect", Token(seconds: 10));
        await ann.InvokeAsync("Ping").InTime();
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("TokenExpired", (await Assert.ThrowsAsync<HubException>(() => ann.InvokeAsync("Enter").InTime())).GetErrorCode());

        _token = Token(seconds: 100);
        await ann.RefreshAuthenticationAsync().InTime();

        await ann.InvokeAsync("Enter").InTime();
        Assert.True(_app.Tracker.IsOnline("ann"));
    }

    [Fact]
    public async Task A_refresh_in_time_keeps_a_room_beyond_the_first_token()
    {
        await StartAsync();
        var ann = await ConnectAsync("/rooms", Token(seconds: 10));
        await ann.InvokeAsync("Enter").InTime();

        _token = Token(seconds: 100);
        await ann.RefreshAuthenticationAsync().InTime();
        _time.Advance(TimeSpan.FromSeconds(50));

        Assert.True(await ann.InvokeAsync<bool>("IsInRoom").InTime());
    }

    [Fact]
    public async Task The_application_rejects_a_renewal_as_it_rejects_a_refresh()
    {
        await StartAsync();
        var ann = await ConnectAsync("/guarded", Token(seconds: 10));

        Assert.Equal("Forbidden", await RejectionOfRenewalAsync(ann, Token(seconds: 100, role: "suspended")));
        Assert.Equal(10, await ann.InvokeAsync<double?>("RenewPresenceToken", null).InTime());
        Assert.Equal(100, await ann.InvokeAsync<double?>("RenewPresenceToken", Token(seconds: 100)).InTime());
    }

    /// <summary>SignalR would take the next poll for that of another user, and end the connection with 403.</summary>
    [Theory]
    [InlineData(HttpTransportType.LongPolling, "InvalidRequest")]
    [InlineData(HttpTransportType.ServerSentEvents, "InvalidRequest")]
    [InlineData(HttpTransportType.WebSockets, null)]
    public async Task A_token_without_a_subject_is_renewed_in_place_only_on_a_WebSocket(HttpTransportType transport, string? code)
    {
        await StartAsync(services =>
            services
                .AddSingleton<IClaimsTransformation, RenamesSubject>()
                .Configure<PresenceHubOptions>(options => options.UseUserId(user => user.FindFirstValue("oid")))
        );
        var ann = await ConnectAsync("/hubs/presence", Token(seconds: 10), transport: transport);

        Assert.Equal(code, await RejectionOfRenewalAsync(ann, Token(seconds: 100, role: "other")));
    }

    private static async Task<string?> RejectionOfRenewalAsync(HubConnection connection, string token) =>
        ((HubException?)await Record.ExceptionAsync(() => connection.InvokeAsync("RenewPresenceToken", token).InTime()))?.GetErrorCode();

    private string Token(int seconds, string role = "a") => TestTokens.For("ann", _time.GetUtcNow().AddSeconds(seconds), role);

    private async Task StartAsync(Action<IServiceCollection>? add = null)
    {
        _app = DisposeAfterTest(await HubApp.StartInMemoryAsync(add: Add, map: Map, configure: hub => hub.RenewTokensInPlace = true));

        void Add(IServiceCollection services)
        {
            TestTokens.AddTo(services.AddSingleton<TimeProvider>(_time));
            UsersHub
                .AddTo(services, users => users.TopicSelector = caller => $"tenant:{caller.User!.FindFirstValue(ClaimTypes.Role)}")
                .AddPresenceRooms<RoomsHub, Member>();
            add?.Invoke(services);
        }

        static void Map(WebApplication web)
        {
            web.MapHub<UsersHub>("/users", EnableRefresh);
            web.MapHub<RoomsHub>("/rooms", EnableRefresh);
            web.MapHub<IndirectHub>("/indirect", EnableRefresh);
            web.MapPresenceHub("/guarded", options =>
            {
                EnableRefresh(options);
                options.OnAuthenticationRefresh = refresh => Task.FromResult(!refresh.NewUser.IsInRole("suspended"));
            });
        }

        static void EnableRefresh(HttpConnectionDispatcherOptions options) => options.EnableAuthenticationRefresh = true;
    }

    private async Task<HubConnection> ConnectAsync(
        string path,
        string token,
        Action<HubConnection>? prepare = null,
        bool reconnects = false,
        HttpTransportType transport = HttpTransportType.WebSockets
    )
    {
        _token = token;
        var builder = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(new Uri(_app.Url, path), transport, http => http.AccessTokenProvider = () => Task.FromResult<string?>(_token));
        var connection = DisposeAfterTest((reconnects ? builder.WithAutomaticReconnect() : builder).Build());
        prepare?.Invoke(connection);
        await connection.StartAsync().InTime();
        return connection;
    }

    private sealed record Member;

    private sealed class RoomsHub(HubRooms<Member> rooms) : Hub
    {
        public Task Enter() => rooms.EnterAsync(Context, "board", new());

        public bool IsInRoom() => rooms.Find(Context, "board") is not null;
    }

    /// <summary>Nothing shows that this hub uses presence until it does.</summary>
    private sealed class IndirectHub(IServiceProvider services) : Hub
    {
        public Task Enter() => services.GetRequiredService<HubPresence>().TrackAsync(Context, "desk");

        public string Ping() => Context.ConnectionId;
    }

    private sealed class RenamesSubject : IClaimsTransformation
    {
        public Task<ClaimsPrincipal> TransformAsync(ClaimsPrincipal principal)
        {
            var claims = principal.Claims.Select(claim => claim.Type == ClaimTypes.NameIdentifier ? new Claim("oid", claim.Value) : claim);
            return Task.FromResult(new ClaimsPrincipal(new ClaimsIdentity(claims, principal.Identity!.AuthenticationType)));
        }
    }
}
