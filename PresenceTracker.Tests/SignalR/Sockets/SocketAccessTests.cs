using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>Sockets have the same authorization and rate limits as the hub. A rejected call does not close the connection.</summary>
public sealed class SocketAccessTests
{
    [Fact]
    public async Task The_authorizer_decides_about_joins_and_watches()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new LobbyOnlyAuthorizer());
        using var client = await SocketClient.ConnectAsync(app.Url);

        await client.AssertRejectedAsync("cellar", "phx_join", """{"key":"ann"}""", "ann may not enter cellar");
        await client.AssertRejectedAsync("cellar", "phx_join", "{}", "cellar is private");
        await client.AssertRejectedAsync("lobby", "phx_join", """{"key":"admin"}""", "admin may not enter lobby");
        await client.AssertRejectedAsync("lobby", "phx_join", """{"key":"ann","meta":{"role":"moderator"}}""", "ann has no role in lobby");
        await client.AssertRejectedAsync("realtime:cellar", "phx_join", "{}", "realtime:cellar is private");
        await client.JoinAsync("lobby", """{"key":"ann"}""", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");

        Assert.Empty(app.Tracker.List("cellar"));
        Assert.Empty(app.Tracker.List("realtime:cellar"));
    }

    [Fact]
    public async Task Supabase_clients_are_authorized_when_they_track()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new OnlyAnnAuthorizer());
        using var ann = await SocketClient.ConnectAsync(app.Url);
        using var bob = await SocketClient.ConnectAsync(app.Url);
        await JoinRealtimeAsync(bob, """{"config":{"presence":{"key":"bob"}}}""");
        await JoinRealtimeAsync(ann, """{"config":{"presence":{"key":"ann"}}}""");

        const string Track = """{"type":"presence","event":"track","payload":{"n":1}}""";
        await bob.AssertRejectedAsync("realtime:r", "presence", Track, "bob is not ann");
        await ann.SendAndExpectInAnyOrderAsync(
            Frame("realtime:r", "presence", Track),
            """["1","1","realtime:r","phx_reply",{"status":"ok","response":{}}]""",
            """["1",null,"realtime:r","presence_diff",{"joins":{"ann":{"metas":[{"n":1,"phx_ref":"*"}]}},"leaves":{}}]"""
        );
        await bob.ExpectAsync(
            """["1",null,"realtime:r","presence_diff",{"joins":{"ann":{"metas":[{"n":1,"phx_ref":"*"}]}},"leaves":{}}]"""
        );
        Assert.Equal(["ann"], app.Tracker.List("realtime:r").Keys);
    }

    [Fact]
    public async Task By_default_an_authenticated_user_can_only_join_under_their_user_id()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: HubApp.SignInByQuery);
        using var client = await SocketClient.ConnectAsync(app.Url, "?vsn=2.0.0&user=alice");

        await client.AssertRejectedAsync(
            "room:1",
            "phx_join",
            """{"key":"bob"}""",
            "User alice cannot join as bob: the key must be the user id."
        );
        await JoinRealtimeAsync(client, """{"config":{"presence":{"key":"bob"}}}""");
        await client.AssertRejectedAsync(
            "realtime:r",
            "presence",
            """{"type":"presence","event":"track","payload":{}}""",
            "User alice cannot join as bob: the key must be the user id."
        );
        await client.JoinAsync("room:1", """{"key":"alice"}""", """{"alice":{"metas":[{"phx_ref":"*"}]}}""");
        Assert.Empty(app.Tracker.List("realtime:r"));

        // Without a key, the user id is used.
        using var unnamed = await SocketClient.ConnectAsync(app.Url, "?vsn=2.0.0&user=alice");
        await JoinRealtimeAsync(unnamed, """{"config":{"presence":{"key":""}}}""");
        await unnamed.SendAsync(Frame("realtime:r", "presence", """{"type":"presence","event":"track","payload":{}}"""));
        await unnamed.ReadRepliesAsync(1);
        Assert.Equal(["alice"], app.Tracker.List("realtime:r").Keys);
    }

    [Fact]
    public async Task An_exception_in_the_authorizer_rejects_the_join_and_is_logged()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Socket");
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new ThrowingAuthorizer(), add: services =>
            services.AddLogging(logging => logging.AddProvider(log))
        );
        using var client = await SocketClient.ConnectAsync(app.Url);

        await client.AssertRejectedAsync("room:1", "phx_join", """{"key":"ann"}""", "join crashed", "InternalError");

        Assert.Equal((LogLevel.Error, "Failed to handle the event phx_join of a socket client"), await log.NextAsync());
        await client.HeartbeatAsync();
        Assert.Empty(app.Tracker.List("room:1"));
    }

    [Fact]
    public async Task A_disconnected_client_leaves_even_if_the_authorizer_hangs()
    {
        var authorizer = new HangingAuthorizer();
        await using var app = await HubApp.StartInMemoryAsync("presence.leave-grace = 0 s", authorizer: authorizer);
        using (var client = await SocketClient.ConnectAsync(app.Url))
        {
            await client.JoinAsync("room:1", """{"key":"ann"}""", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
            await client.SendAsync("""["1","1","silent","phx_join",{"key":"ann"}]""");
            await authorizer.Asked.InTime();
        }

        await Expect.UntilAsync(() => !app.Tracker.List("room:1").Contains("ann"), "the client to leave");
    }

    /// <summary>The first join's state can still be in flight when the rejected join removes the channel.</summary>
    [Fact]
    public async Task A_rejected_rejoin_does_not_close_the_connection()
    {
        const int Count = 100;
        await using var app = await HubApp.StartInMemoryAsync(configure: options => options.CallsBurst = 2 * Count);
        using var client = await SocketClient.ConnectAsync(app.Url);
        for (var n = 0; n < Count; n++)
        {
            await client.SendAsync("""["1","1","room:1","phx_join",{}]""");
            await client.SendAsync("""["2","2","room:1","phx_join",{"key":"__proto__"}]""");
            await client.ReadRepliesAsync(2);
        }
    }

    [Fact]
    public async Task Joins_over_the_rate_limit_are_rejected_without_affecting_other_clients()
    {
        const int Burst = 5;
        await using var app = await HubApp.StartInMemoryAsync(configure: options =>
            (options.CallsBurst, options.CallsPerSecond) = (Burst, 0.001)
        );
        using var greedy = await SocketClient.ConnectAsync(app.Url);
        using var other = await SocketClient.ConnectAsync(app.Url);
        await other.JoinAsync("room:2", "{}", "{}");
        for (var n = 1; n <= 10 * Burst; n++)
        {
            await greedy.SendAsync($$$"""["{{{n}}}","{{{n}}}","room:1","phx_join",{"key":"greedy","meta":{"n":{{{n}}}}}]""");
        }

        var replies = await greedy.ReadRepliesAsync(10 * Burst);

        const string TooFast = "Rate limit exceeded for calls of a connection. Allowed: at most 5 at once and 0.001 per second";
        Assert.All(replies.Take(Burst), reply => Assert.Contains("\"status\":\"ok\"", reply, StringComparison.Ordinal));
        Assert.All(replies.Skip(Burst), reply => Assert.Contains(TooFast, reply, StringComparison.Ordinal));
        Assert.Equal("""{"n":5}""", Assert.Single(app.Tracker.List("room:1")).Meta.ToString());
        await other.HeartbeatAsync();
        await other.JoinAsync("room:1", "{}", """{"greedy":{"metas":[{"n":5,"phx_ref":"*"}]}}""");

        // Updates and leaves are not rate limited, so a client can always leave.
        await greedy.SendAsync("""["5","u","room:1","presence_update",{"meta":{"n":6}}]""");
        await greedy.SendAsync("""["5","l","room:1","presence_leave",{}]""");
        await greedy.SendAsync("""["5","l","room:1","phx_leave",{}]""");
        Assert.All(await greedy.ReadRepliesAsync(3), reply => Assert.Contains("\"status\":\"ok\"", reply, StringComparison.Ordinal));
        Assert.Empty(app.Tracker.List("room:1"));
        await greedy.SendAsync("""["9","9","room:1","phx_join",{}]""");
        Assert.Contains(TooFast, Assert.Single(await greedy.ReadRepliesAsync(1)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Untracking_closes_the_channel_if_the_client_may_not_list_the_topic()
    {
        await using var app = await HubApp.StartInMemoryAsync(
            authorizer: new MembersOnlyAuthorizer(),
            configure: options => (options.CallsBurst, options.CallsPerSecond) = (1, 0.001),
            // The server closes a connection if revoking its access takes too long. The fake clock prevents that timeout.
            add: services => services.AddSingleton<TimeProvider>(new FakeTimeProvider())
        );
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.JoinAsync("room:1", """{"key":"ann"}""");

        await client.SendAsync("""["1","2","room:1","presence_leave",{}]""");

        Assert.Contains("\"status\":\"ok\"", Assert.Single(await client.ReadRepliesAsync(1)), StringComparison.Ordinal);
        var last = await client.ReadAsync();
        while (last!.Contains("presence_diff", StringComparison.Ordinal))
            last = await client.ReadAsync();
        Assert.Equal("""["1","1","room:1","phx_close",{"reason":"room:1 is for its members","code":"Forbidden"}]""", last);
        await app.Tracker.PublishAsync("room:1", "bell", 1);
        await client.HeartbeatAsync();
    }

    /// <summary>phoenix.js leaves with the ref of the rejected join.</summary>
    [Fact]
    public async Task A_leave_after_a_rate_limited_rejoin_ends_the_presence()
    {
        await using var app = await HubApp.StartInMemoryAsync(configure: options =>
            (options.CallsBurst, options.CallsPerSecond) = (1, 0.001)
        );
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.JoinAsync("room:1", """{"key":"ann"}""");
        await client.SendAsync("""["2","2","room:1","phx_join",{"key":"ann"}]""");
        Assert.Contains("\"status\":\"error\"", await client.ReadAsync(), StringComparison.Ordinal);

        await client.SendAndExpectAsync(
            """["2","3","room:1","phx_leave",{}]""",
            """["2","3","room:1","phx_reply",{"status":"ok","response":{}}]""",
            """["1","1","room:1","phx_close",{}]"""
        );

        Assert.Empty(app.Tracker.List("room:1"));
    }

    [Fact]
    public async Task An_origin_that_the_application_does_not_allow_is_rejected()
    {
        await using var app = await HubApp.StartAsync(add: services =>
            services.Configure<WebSocketOptions>(options => options.AllowedOrigins.Add("https://chat.example"))
        );
        Assert.Null(await RefusalAsync("https://chat.example"));
        Assert.Equal(HttpStatusCode.Forbidden, await RefusalAsync("https://other.example"));

        async Task<HttpStatusCode?> RefusalAsync(string origin)
        {
            using var socket = new ClientWebSocket();
            socket.Options.SetRequestHeader("Origin", origin);
            socket.Options.CollectHttpResponseDetails = true;
            var refused = await Record.ExceptionAsync(() =>
                socket.ConnectAsync(SocketClient.UrlOf(app.Url, "?vsn=2.0.0"), default).InTime()
            );
            return refused is null ? null : socket.HttpStatusCode;
        }
    }

    [Fact]
    public void Mapping_the_socket_without_the_presence_services_throws()
    {
        var app = WebApplication.CreateSlimBuilder().Build();

        var missing = Assert.Throws<InvalidOperationException>(() => app.MapPresenceSocket());

        Assert.Contains("AddSignalR().AddPresence()", missing.Message, StringComparison.Ordinal);
    }

    private static Task JoinRealtimeAsync(SocketClient client, string parameters) =>
        client.SendAndExpectAsync(
            Frame("realtime:r", "phx_join", parameters),
            """["1","1","realtime:r","phx_reply",{"status":"ok","response":{"postgres_changes":[]}}]""",
            """["1",null,"realtime:r","presence_state",{}]"""
        );

    private static string Frame(string topic, string name, string payload) => $"[\"1\",\"1\",\"{topic}\",\"{name}\",{payload}]";

    private sealed class MembersOnlyAuthorizer : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(PresenceAccess.Refused($"{topic} is for its members"));
    }

    private sealed class ThrowingAuthorizer : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => throw new InvalidOperationException("no answer today");
    }
}
