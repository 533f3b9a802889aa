using System.Security.Claims;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Authorization and rate limits of hub calls.</summary>
public sealed class AccessTests
{
    private const string NoUserId =
        "The authenticated user has no id: the claim NameIdentifier is missing. "
        + "Add that claim, or call UseUserId in AddPresence with a function that returns an id for this user.";

    [Fact]
    public async Task The_authorizer_controls_joins_lists_watches_and_metas()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new LobbyOnlyAuthorizer());
        await using var alice = await SignalRClient.ConnectAsync(app);
        await alice.AssertRejectedAsync("alice has no role in lobby", "Join", "lobby", "alice", new { role = "moderator" });
        Assert.Empty(app.Tracker.List("lobby"));

        await alice.JoinAndReadStateAsync("lobby", "alice", new { device = "phone" });
        await alice.AssertRejectedAsync("alice has no role in lobby", "Update", "lobby", new { role = "moderator" });
        await alice.AssertRejectedAsync("alice may not enter cellar", "Join", "cellar", "alice", null);
        await alice.AssertRejectedAsync("cellar is private", "List", "cellar");
        await alice.AssertRejectedAsync("admin is nobody's friend", "SubscribeKeys", (object)new[] { "admin" });
        await alice.AssertRejectedAsync("admin is nobody's friend", "IsOnline", (object)new[] { "bob", "admin" });

        Assert.Equal("""{"device":"phone"}""", $"{app.Tracker.List("lobby").Single().Meta}");
        Assert.Empty(app.Tracker.List("cellar"));
        Assert.Equal("""{"bob":false}""", (await alice.CallAsync("IsOnline", (object)new[] { "bob" })).GetRawText());
    }

    [Fact]
    public async Task By_default_a_user_must_join_as_its_id()
    {
        var policy = new AllTopics();
        var user = new PresenceCaller("c1", "alice", new ClaimsPrincipal());

        Assert.Null((await policy.MayJoinAsync(user, "room:1", "alice", default)).Reason);
        Assert.Equal(
            "User alice cannot join as bob: the key must be the user id.",
            (await policy.MayJoinAsync(user, "room:1", "bob", default)).Reason
        );
    }

    [Fact]
    public async Task By_default_an_authenticated_user_without_an_id_cannot_join()
    {
        var policy = new StandardPresenceAuthorizer();
        var signedIn = new ClaimsIdentity([new Claim("email", "alice@example.org")], "Bearer");
        var user = new PresenceCaller("c1", UserId: null, new ClaimsPrincipal([new ClaimsIdentity(), signedIn]));

        Assert.Equal(NoUserId, (await policy.MayJoinAsync(user, "room:1", "alice", default)).Reason);
        Assert.Equal(NoUserId, (await new ClaimsPresenceAuthorizer("*").MayJoinAsync(user, "room:1", "alice", default)).Reason);
    }

    [Fact]
    public async Task A_join_without_a_key_or_a_user_id_names_the_claim_and_the_option()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: web =>
            web.Use(next =>
                context =>
                {
                    context.User = new(new ClaimsIdentity([new Claim(ClaimTypes.Name, @"CORP\alice")], "Negotiate"));
                    return next(context);
                }
            )
        );
        await using var alice = await SignalRClient.ConnectAsync(app);

        await alice.AssertRejectedAsync(NoUserId, "Join", "room:1", null, null);
    }

    [Fact]
    public async Task An_anonymous_client_cannot_join_when_authentication_is_configured()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddAuthentication().AddCookie());
        await using var guest = await SignalRClient.ConnectAsync(app);

        await guest.AssertRejectedAsync("Authentication is required to join a topic.", "Join", "room:1", "alice", null);
        await guest.AssertRejectedAsync("requires authentication", "Watch", "room:1");
    }

    [Fact]
    public async Task An_authenticated_user_joins_without_naming_a_key()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: HubApp.SignInByQuery);
        await using var alice = await SignalRClient.ConnectAsync(new Uri(app.Hub, "?user=alice"));

        await alice.CallAsync("Join", "room:1", null, null);
        Assert.Equal(["alice"], (await alice.NextAsync()).Keys);
        await alice.AssertRejectedAsync("User alice cannot join as bob", "Join", "room:2", "bob", null);
    }

    [Fact]
    public async Task A_user_banned_from_a_topic_cannot_read_it_on_any_transport()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: HubApp.SignInByQuery);
        await app.Tracker.BanAsync("bob", TimeSpan.FromMinutes(5), "spam", "room:1");
        await using var bob = await SignalRClient.ConnectAsync(new Uri(app.Hub, "?user=bob"));

        foreach (var method in (string[])["Watch", "WatchCount", "List", "ListenToTopic"])
        {
            await bob.AssertRejectedAsync("banned until", method, "room:1");
            await bob.CallAsync(method, "room:2");
        }

        await bob.AssertRejectedAsync("banned until", "SendToTopic", "room:1", "said", "hello");
        using var socket = await SocketClient.ConnectAsync(app.Url, "?vsn=2.0.0&user=bob");
        await socket.SendAsync("""["1","1","room:1","phx_join",{}]""");
        Assert.Contains("banned until", await socket.ReadAsync(), StringComparison.Ordinal);
        foreach (var path in (string[])["presences", "count", "events"])
        {
            using var refused = await app.Http.GetAsync($"/api/topics/room:1/{path}?user=bob", HttpCompletionOption.ResponseHeadersRead);
            Assert.Contains(
                "banned until",
                (string?)(await Problem.AssertAsync(refused, HttpStatusCode.Forbidden))["detail"],
                StringComparison.Ordinal
            );
            using var answered = await app.Http.GetAsync($"/api/topics/room:1/{path}?user=ann", HttpCompletionOption.ResponseHeadersRead);
            Assert.Equal(HttpStatusCode.OK, answered.StatusCode);
        }
    }

    [Fact]
    public async Task The_rate_limit_rejects_joins_and_lists_but_allows_leaves_and_keeps_the_connection_open()
    {
        await using var app = await HubApp.StartInMemoryAsync(configure: options =>
            (options.CallsBurst, options.CallsPerSecond) = (5, 0.001)
        );
        await using var alice = await SignalRClient.ConnectAsync(app);
        await using var bob = await SignalRClient.ConnectAsync(app);
        await alice.JoinAndReadStateAsync("room:1", "alice", new { n = 0 });
        await alice.CallAsync("Leave", "room:1");
        await alice.CallAsync("List", "room:1");
        await alice.JoinAndReadStateAsync("room:2", "alice");
        await alice.JoinAndReadStateAsync("room:1", "alice");
        await alice.CallAsync("List", "room:1");

        const string TooFast = "Rate limit exceeded for calls of a connection. Allowed: at most 5 at once and 0.001 per second";
        await alice.AssertRejectedAsync(TooFast, "Join", "room:3", "alice", null);
        await alice.AssertRejectedAsync(TooFast, "List", "room:1");
        await alice.AssertRejectedAsync("has not joined room:3", "Leave", "room:3");
        await alice.CallAsync("Leave", "room:2");
        await alice.CallAsync("Update", "room:1", new { n = 1 });

        await bob.JoinAndReadStateAsync("room:1", "bob");
        Assert.Equal(["alice", "bob"], app.Tracker.List("room:1").Keys);
        Assert.Empty(app.Tracker.List("room:2"));
        Assert.Empty(app.Tracker.List("room:3"));
    }

    [Fact]
    public async Task The_first_listen_after_a_join_is_exempt_from_the_rate_limit()
    {
        await using var app = await HubApp.StartInMemoryAsync(configure: options =>
            (options.CallsBurst, options.CallsPerSecond) = (1, 0.001)
        );
        await using var alice = await SignalRClient.ConnectAsync(app);
        await alice.JoinAndReadStateAsync("room:1", "alice");

        await alice.CallAsync("ListenToTopic", "room:1");

        await alice.CallAsync("UnlistenToTopic", "room:1");
        await alice.AssertRejectedAsync("Rate limit exceeded for calls of a connection", "ListenToTopic", "room:1");
    }

    [Fact]
    public void A_token_bucket_refills_over_time_up_to_its_burst_size()
    {
        var bucket = new TokenBucket(burst: 2, perSecond: 10);
        Assert.Equal([true, true, false], Take(3, TimeSpan.Zero));
        Assert.Equal([false], Take(1, TimeSpan.FromMilliseconds(99)));
        Assert.Equal([true, false], Take(2, TimeSpan.FromMilliseconds(101)));
        Assert.Equal([true, true, false], Take(3, TimeSpan.FromHours(1)));

        List<bool> Take(int times, TimeSpan now) => [.. Enumerable.Range(0, times).Select(_ => bucket.TryTake(now))];
    }

    private sealed class AllTopics : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(PresenceAccess.Allowed);
    }
}
