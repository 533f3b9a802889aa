using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>What happens to an open connection when its token is replaced or expires, or the authorizer fails.</summary>
public sealed class NewTokenTests : WebServerTest
{
    private const string Staff = "realtime-private:staff";

    private readonly FakeTimeProvider _time = TestTokens.NewClock();
    private readonly StaffOnly _authorizer = new();

    private DateTimeOffset Soon => _time.GetUtcNow().AddSeconds(10);

    [Fact]
    public async Task A_Supabase_channel_closes_when_a_new_token_of_the_same_user_lacks_the_role()
    {
        var app = await StartAsync();
        var client = await JoinAsync(app, TestTokens.For("ann", role: "staff"));

        await client.SendAndExpectAsync(
            NewToken(TestTokens.For("ann")),
            """["1","1","realtime:staff","phx_close",{"reason":"Staff only.","code":"Forbidden"}]""",
            Accepted
        );

        await app.Tracker.PublishAsync(Staff, "secret", 1);
        await client.HeartbeatAsync();
    }

    [Fact]
    public async Task A_new_Supabase_token_postpones_the_expiry()
    {
        var app = await StartAsync();
        var client = await JoinAsync(app, TestTokens.For("ann", Soon, "staff"));

        await client.SendAndExpectAsync(NewToken(TestTokens.For("ann", Soon.AddSeconds(10), "staff")), Accepted);
        _time.Advance(TimeSpan.FromSeconds(15));
        await client.HeartbeatAsync();
        _time.Advance(TimeSpan.FromSeconds(5));

        Assert.Contains("\"phx_error\",{\"reason\":\"The token has expired.", await client.ReadAsync(), StringComparison.Ordinal);
        Assert.Null(await client.ReadAsync());
        Assert.Equal("TokenExpired", client.CloseReason);
    }

    [Fact]
    public async Task A_ban_reaches_a_connection_that_has_dropped_its_token()
    {
        var app = await StartAsync(options => options.AllowAnonymous = true);
        var client = await JoinAsync(app, TestTokens.For("bob"), "lobby");
        await client.SendAndExpectAsync(NewToken("anon").Replace("staff", "lobby"), Accepted.Replace("staff", "lobby"));

        await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1), topic: "realtime-private:lobby");

        Assert.Matches("\"phx_close\".*\"Banned\"", await client.ReadAsync());
    }

    /// <summary>An authentication refresh replaces the principal of the connection, as the hub of this test does.</summary>
    [Fact]
    public async Task A_hub_connection_is_authorized_with_its_current_principal()
    {
        var app = await StartAsync(map: app => app.MapHub<RefreshingHub>("/refreshing"));
        var client = DisposeAfterTest(
            await SignalRClient.ConnectAsync(new Uri(app.Url, $"/refreshing?access_token={TestTokens.For("ann", role: "staff")}"))
        );
        await client.CallAsync("List", Staff);

        await client.CallAsync("Refresh", "guest");
        Assert.False((await client.CallAsync("IsStaff")).GetBoolean());
        await client.AssertRejectedAsync("Staff only.", "Join", Staff, null, null);

        await client.CallAsync("Refresh", "staff");
        await client.JoinAndReadStateAsync(Staff, "ann");
        // The server can close the connection before it replies.
        await Record.ExceptionAsync(() => client.CallAsync("Refresh", "former"));
        Assert.Contains("Staff only.", (await client.CloseErrorAsync())!.Message, StringComparison.Ordinal);
        Assert.Empty(app.Tracker.List(Staff));
    }

    [Theory]
    [InlineData("POST", "/hubs/presence/negotiate")]
    [InlineData("GET", "/api/topics/lobby/events")]
    [InlineData("GET", "/api/topics/lobby/count")]
    public async Task A_token_that_is_only_valid_through_clock_skew_is_rejected(string method, string path)
    {
        var app = await StartAsync();
        var token = TestTokens.For("ann", _time.GetUtcNow() - (TestTokens.ClockSkew / 2));

        using var refused = await app.Http.SendAsync(new HttpRequestMessage(new HttpMethod(method), $"{path}?access_token={token}"));

        Assert.Equal("TokenExpired", (string?)(await Problem.AssertAsync(refused, HttpStatusCode.Unauthorized))["code"]);
    }

    [Fact]
    public async Task An_option_keeps_connections_open_after_expiry()
    {
        var app = await StartAsync(options => options.CloseOnAuthenticationExpiration = false);
        var query = $"access_token={TestTokens.For("ann", Soon, "staff")}";
        var hub = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Hub, "?" + query)));
        var socket = DisposeAfterTest(await SocketClient.ConnectAsync(app.Url, "?vsn=2.0.0&" + query));
        await hub.CallAsync("List", Staff);
        await socket.HeartbeatAsync();

        _time.Advance(TimeSpan.FromSeconds(20));

        await hub.CallAsync("List", Staff);
        await socket.HeartbeatAsync();
    }

    [Fact]
    public async Task A_socket_that_must_authenticate_and_does_not_is_closed()
    {
        var app = await StartAsync(options => options.AllowAnonymous = false);
        var user = await JoinAsync(app, TestTokens.For("ann", role: "staff"));
        var anonymous = DisposeAfterTest(await SocketClient.ConnectAsync(app.Url));
        await anonymous.HeartbeatAsync();

        _time.Advance(TimeSpan.FromSeconds(30));

        while (await anonymous.ReadAsync() is not null) { }

        Assert.Equal("Unauthenticated", anonymous.CloseReason);
        await user.HeartbeatAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_subscription_ends_if_the_authorizer_throws_or_hangs_when_it_is_asked_again(bool hangs)
    {
        var app = await StartAsync();
        var client = await JoinAsync(app, TestTokens.For("ann", role: "staff"));
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _authorizer.BeforeDecision = () =>
        {
            asked.SetResult();
            return hangs ? new TaskCompletionSource().Task : throw new InvalidOperationException("The database is down.");
        };

        await app.Tracker.ReauthorizeAsync("ann");
        await asked.Task.InTime();
        if (hangs)
            _time.Advance(TimeSpan.FromSeconds(5));

        Assert.Matches("\"phx_error\".*\"Unavailable\"", await client.ReadAsync());
    }

    [Fact]
    public async Task A_ban_during_the_authorization_of_a_watch_ends_it()
    {
        var app = await StartAsync();
        var (asked, answer) = (new TaskCompletionSource(), new TaskCompletionSource());
        _authorizer.BeforeDecision = () =>
        {
            asked.TrySetResult();
            return answer.Task;
        };
        var client = DisposeAfterTest(await SocketClient.ConnectAsync(app.Url, $"?vsn=2.0.0&access_token={TestTokens.For("bob")}"));
        await client.SendAsync("""["1","1","lobby","phx_join",{}]""");
        await asked.Task.InTime();
        var enforced = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        app.Tracker.BanChanged += (_, _) => enforced.TrySetResult();

        await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1), topic: "lobby");
        await enforced.Task.InTime();
        answer.SetResult();

        Assert.Matches("phx_reply.*\"Banned\"", await client.ReadAsync());
        await client.HeartbeatAsync();
    }

    [Fact]
    public async Task A_long_polling_hub_connection_cannot_take_on_another_user()
    {
        var app = await StartAsync(options => options.AllowAnonymous = true);
        var token = "";
        var client = DisposeAfterTest(
            new HubConnectionBuilder()
                .WithUrl(app.Hub, HttpTransportType.LongPolling, http =>
                    http.HttpMessageHandlerFactory = inner => new TokenHandler(() => token, inner)
                )
                .Build()
        );
        var closed = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Closed += reason => Task.FromResult(closed.TrySetResult(reason));
        await client.StartAsync().InTime();
        await client.InvokeAsync("List", "lobby").InTime();

        // The answer ends the current poll, and the next one has the token.
        token = TestTokens.For("bob", role: "staff");
        for (var n = 0; n < 3; n++)
            Assert.NotNull(await Record.ExceptionAsync(() => client.InvokeAsync("List", Staff).InTime()));

        // SignalR itself rejects the request.
        Assert.Contains("403 (Forbidden)", (await closed.Task.InTime())!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_message_is_not_sent_if_its_sender_is_banned_during_the_upload()
    {
        var app = await StartAsync();
        await app.Tracker.TrackAsync("lobby", "bob", Owner.Connection("c1"));

        var answer = await RawHttp.SendAsync(
            app.Url,
            "POST",
            $"/api/topics/lobby/messages?access_token={TestTokens.For("bob")}",
            "1\r\n1\r\n",
            async () =>
            {
                await app.Http.GetStringAsync("/api/nodes");
                await app.Tracker.BanAsync("bob", TimeSpan.FromHours(1), topic: "lobby");
                return "0\r\n\r\n";
            },
            "Transfer-Encoding: chunked"
        );

        Assert.Contains("\"Banned\"", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_list_is_not_returned_if_its_caller_is_banned_during_the_call()
    {
        var app = await StartAsync();
        var client = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Hub, $"?access_token={TestTokens.For("bob")}")));
        _authorizer.BeforeDecision = () => app.Tracker.BanAsync("bob", TimeSpan.FromHours(1), topic: "lobby");

        await client.AssertRejectedAsync("banned until", "List", "lobby");
    }

    [Fact]
    public async Task Invalid_Supabase_tokens_are_rate_limited_and_a_repeated_one_is_free()
    {
        var app = await StartAsync(options =>
        {
            options.CallsBurst = 4;
            options.AllowAnonymous = true;
        });
        var client = await JoinAsync(app, "anon", "lobby");

        foreach (var token in (string[])["anon", "anon", "anon", "bad1", "bad2", "bad3"])
        {
            await client.SendAsync(NewToken(token).Replace("staff", "lobby"));
            Assert.Contains(token == "bad3" ? "RateLimited" : "\"ok\"", await client.ReadAsync(), StringComparison.Ordinal);
        }
    }

    private static string Accepted => """["1","2","realtime:staff","phx_reply",{"status":"ok","response":{}}]""";

    private static string NewToken(string token) => $$"""["1","2","realtime:staff","access_token",{"access_token":"{{token}}"}]""";

    private async Task<HubApp> StartAsync(Action<PresenceHubOptions>? configure = null, Action<WebApplication>? map = null) =>
        DisposeAfterTest(
            await HubApp.StartAsync(authorizer: _authorizer, configure: configure, map: map, add: services =>
                TestTokens.AddTo(services.AddSingleton<TimeProvider>(_time))
            )
        );

    private async Task<SocketClient> JoinAsync(HubApp app, string token, string channel = "staff")
    {
        var client = DisposeAfterTest(await SocketClient.ConnectAsync(app.Url));
        await client.SendAsync($$"""["1","1","realtime:{{channel}}","phx_join",{"config":{"private":true},"access_token":"{{token}}"}]""");
        Assert.Contains("\"ok\"", await client.ReadAsync(), StringComparison.Ordinal);
        Assert.Contains("presence_state", await client.ReadAsync(), StringComparison.Ordinal);
        return client;
    }

    private sealed class StaffOnly : OpenAuthorizer
    {
        public Func<Task> BeforeDecision { get; set; } = () => Task.CompletedTask;

        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => MayListAsync(caller, topic, cancellationToken);

        public override async ValueTask<PresenceAccess> MayListAsync(
            PresenceCaller caller,
            string topic,
            CancellationToken cancellationToken
        )
        {
            await BeforeDecision();
            return topic != Staff || caller.User!.IsInRole("staff") ? PresenceAccess.Allowed : PresenceAccess.Refused("Staff only.");
        }
    }

    private sealed class TokenHandler(Func<string> token, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Authorization = new("Bearer", token());
            return base.SendAsync(request, cancellationToken);
        }
    }

    private sealed class RefreshingHub(HubPresence presence) : PresenceHub(presence)
    {
        public bool IsStaff() => Context.User!.IsInRole("staff");

        public void Refresh(string role) =>
            Context.Features.Get<IConnectionUserFeature>()!.User = new ClaimsPrincipal(
                new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, "ann"), new Claim(ClaimTypes.Role, role)], "token")
            );
    }
}
