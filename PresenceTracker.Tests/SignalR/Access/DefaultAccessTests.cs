using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>What clients can reach in an application that has few or no access rules.</summary>
public sealed class DefaultAccessTests : WebServerTest
{
    private const string Closed = "This topic is not open to clients.";
    private const string NeedsUser = "requires authentication";

    [Fact]
    public async Task An_anonymous_client_of_an_application_with_a_cookie_sign_in_reads_nothing()
    {
        var app = await StartAsync(services =>
        {
            services.AddAuthentication().AddCookie();
            services.AddSignalR().AddPresence(options => options.AllowTopics("room:*").AllowStatus());
        });
        var guest = await ConnectAsync(app, user: null);

        foreach (var method in (string[])["Watch", "WatchCount", "List", "ListenToTopic"])
            await guest.AssertRejectedAsync(NeedsUser, method, Room);
        await guest.AssertRejectedAsync(NeedsUser, "SecondsSinceSeen", (object)new[] { "ann" });

        Assert.Contains("AllowAnonymousReads(\"room:1\")", Assert.Single(app.Log.Entries).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_user_reaches_only_named_topics_and_the_log_names_the_missing_rule_once()
    {
        var app = await StartWithUsersAsync(signalR => signalR.AddPresence(options => options.AllowTopics("room:*", "user:{sub}")));
        var bob = await ConnectAsync(app, "bob");

        await bob.JoinAsync(Room, "bob");
        await bob.CallAsync("ListenToTopic", "user:bob");
        await bob.AssertRejectedAsync(Closed, "ListenToTopic", "user:ann");
        await bob.AssertRejectedAsync(Closed, "Join", "user:cat", null, null);

        Assert.Contains("AllowTopics(\"user:ann\")", Assert.Single(app.Log.Entries).Text, StringComparison.Ordinal);
        await bob.AssertRejectedAsync("status", "IsOnline", (object)new[] { "ann" });
        Assert.Contains("AllowStatus()", app.Log.Entries.Last().Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(false, "*")]
    [InlineData(true, "*")]
    public async Task Rooms_online_users_and_private_channels_are_closed_until_a_rule_names_them(bool hasUsers, string? pattern)
    {
        var app = await StartGuardedAsync(hasUsers, pattern is null ? [] : [pattern]);
        var bob = await ConnectAsync(app, "bob");

        await bob.JoinAsync("lobby", "bob");
        foreach (var topic in (string[])["room:board", "online", "realtime-private:board"])
        {
            await bob.AssertRejectedAsync(Closed, "Join", topic, "bob", null);
            await bob.AssertRejectedAsync(Closed, "ListenToTopic", topic);
        }

        Assert.Contains(Closed, await JoinPrivateChannelAsync(app), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_named_room_or_private_channel_is_open(bool hasUsers)
    {
        var app = await StartGuardedAsync(hasUsers, ["room:*", "online", "realtime-private:*"]);
        var bob = await ConnectAsync(app, "bob");

        await bob.CallAsync("Watch", "room:board");
        await bob.CallAsync("Watch", "online");

        Assert.Contains("\"status\":\"ok\"", await JoinPrivateChannelAsync(app), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Topics_that_a_selector_chooses_are_closed_without_authentication()
    {
        var app = await StartAsync(services =>
            services
                .AddSignalR()
                .AddPresence<OwnHub>(users => users.TopicSelector = _ => "tenant:1")
                .AddPresence(options => options.AllowAnonymousReads("lobby"))
        );

        await (await ConnectAsync(app, user: null)).AssertRejectedAsync(Closed, "Watch", "tenant:1");
    }

    [Theory]
    [InlineData("all topics")]
    [InlineData("all topics public")]
    [InlineData("rule for joining")]
    public async Task Topics_that_a_selector_chooses_are_closed_to_a_rule_that_does_not_name_them(string rule)
    {
        var app = await StartWithUsersAsync(signalR =>
        {
            signalR.AddPresence<OwnHub>(users => users.TopicSelector = _ => "tenant:1");
            _ = rule switch
            {
                "all topics" => signalR.AddPresence(options => options.AllowTopics("*")).Services,
                "all topics public" => signalR.AddPresence(options => options.AllowAnonymousReads("*")).Services,
                _ => signalR.Services.AddPresenceAuthorizer<GuestRules>(),
            };
        });

        await (await ConnectAsync(app, "bob")).AssertRejectedAsync(Closed, "Watch", "tenant:1");

        Assert.Contains("bypasses", Assert.Single(app.Log.Entries).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_named_topic_is_open_in_an_application_with_a_selector()
    {
        var app = await StartWithUsersAsync(signalR =>
            signalR.AddPresence<OwnHub>(users => users.TopicSelector = _ => "tenant:1").AddPresence(options => options.AllowTopics("doc:*"))
        );

        await (await ConnectAsync(app, "bob")).JoinAsync("doc:1", "bob");

        Assert.Single(app.Tracker.List("doc:1"));
    }

    [Fact]
    public async Task The_log_names_the_rules_that_an_anonymous_status_lookup_lacks()
    {
        var app = await StartWithUsersAsync(signalR => signalR.AddPresence(options => options.AllowStatus()));

        await (await ConnectAsync(app, user: null)).AssertRejectedAsync(NeedsUser, "IsOnline", (object)new[] { "ann" });

        Assert.Contains("AllowAnonymous = true", Assert.Single(app.Log.Entries).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_own_hub_needs_no_list_of_topics_and_gives_anonymous_clients_nothing()
    {
        var app = await StartWithUsersAsync(
            signalR =>
                signalR
                    .AddPresenceRooms<OwnHub, Member>()
                    .AddPresence<OwnHub>(users => users.OnUserList = (client, ids) => client.SendAsync("said", string.Join(',', ids))),
            web => web.MapHub<OwnHub>("/hubs/presence")
        );
        var ann = await ConnectAsync(app, "ann");
        Assert.Equal("ann", (await ann.NextAsync()).Topic);

        await ann.CallAsync("Enter", "board");
        await ann.CallAsync("Play", "game:1");
        await app.Tracker.ReauthorizeAsync("ann");
        await ann.CallAsync("Play", "game:2");
        Assert.Equal(["game:1", "game:2", "online", "room:board"], app.Tracker.TopicsOf("ann"));

        var guest = await ConnectAsync(app, user: null);
        await guest.AssertRejectedAsync("Sign in to use this room.", "Enter", "board");
        await guest.AssertRejectedAsync("Sign in to use this room.", "Members", "board");
        Assert.Contains(app.Log.Entries, entry => entry.Text.Contains("AllowAnonymousReads(\"online\")", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_topic_that_a_derived_hub_names_is_open_only_as_far_as_its_method_goes()
    {
        var app = await StartWithUsersAsync(
            signalR => signalR.AddPresence(options => options.AllowTopics("lobby")),
            web => web.MapHub<DerivedHub>("/hubs/presence")
        );
        var (ann, bob) = (await ConnectAsync(app, "ann"), await ConnectAsync(app, "bob"));

        await ann.CallAsync("Play");
        await ann.CallAsync("ListenToTopic", "game");
        await ann.CallAsync("SendToTopic", "game", "move", 1);
        await bob.CallAsync("Spectate");
        await bob.CallAsync("Track");

        foreach (var topic in (string[])["game", "tracked"])
        {
            foreach (var method in (string[])["ListenToTopic", "Watch", "WatchCount", "List"])
                await bob.AssertRejectedAsync(Closed, method, topic);
            await bob.AssertRejectedAsync(Closed, "Join", topic, null, null);
            await bob.AssertRejectedAsync(Closed, "SendToTopic", topic, "move", 1);
            await bob.AssertRejectedAsync(Closed, "WatchPresenceView", "page", new { topic, limit = 10 });
        }
    }

    [Fact]
    public async Task An_authorizer_that_admits_guests_needs_no_list_and_opens_no_room_to_the_built_in_hub()
    {
        var app = await StartWithUsersAsync(
            signalR =>
                signalR
                    .AddPresenceRooms<OwnHub, Member>()
                    .AddPresence(options => options.AllowAnonymous = true)
                    .Services.AddPresenceAuthorizer<GuestRules>(),
            web =>
            {
                web.MapPresenceHub();
                web.MapHub<OwnHub>("/own");
            }
        );
        var guest = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Url, "/own")));

        await guest.CallAsync("Enter", "board");

        Assert.Single(app.Tracker.List("room:board"));
        await (await ConnectAsync(app, user: null)).AssertRejectedAsync(Closed, "Watch", "room:board");
        await (await ConnectAsync(app, "bob")).AssertRejectedAsync(Closed, "Join", "room:board", null, null);
    }

    [Fact]
    public async Task An_own_route_gets_the_answer_of_the_hub_about_reading_a_topic()
    {
        var app = await StartWithUsersAsync(
            signalR =>
                signalR
                    .AddPresenceRooms<OwnHub, Member>()
                    .AddPresence(options => options.AllowTopics("chat:*", "user:{sub}").AllowAnonymousReads("lobby")),
            web =>
            {
                web.MapPresenceHub();
                web.MapGet("/history", (HttpContext context, string topic) => context.MayReadPresenceTopicAsync(topic));
            }
        );
        await app.Tracker.BanAsync("bob", TimeSpan.FromMinutes(1), topic: "chat:banned");

        List<string> readable = [];
        foreach (var user in (string?[])[null, "bob"])
        {
            var client = await ConnectAsync(app, user);
            var token = user is null ? "" : TestTokens.For(user);
            foreach (var topic in (string[])["chat:1", "chat:banned", "user:bob", "user:ann", "room:1", "lobby", Tracker.BansTopic, ""])
            {
                var mayRead = bool.Parse(await app.Http.GetStringAsync($"/history?topic={topic}&access_token={token}"));
                Assert.Equal(mayRead, await Record.ExceptionAsync(() => client.CallAsync("ListenToTopic", topic)) is null);
                if (mayRead)
                    readable.Add($"{user} {topic}");
            }
        }

        Assert.Equal([" lobby", "bob chat:1", "bob user:bob", "bob lobby"], readable);
    }

    [Fact]
    public async Task A_direct_call_of_an_authorizer_without_a_rule_for_topics_allows_no_topic()
    {
        var access = await new StandardPresenceAuthorizer().MayListAsync(new("connection", "bob", User: null), "user:ann", default);

        Assert.Contains("MayReadPresenceTopicAsync", access.Reason, StringComparison.Ordinal);
    }

    /// <summary>SignalR applies the fallback policy to each hub method that has any attribute, even on an anonymous endpoint.</summary>
    [Fact]
    public async Task Under_a_fallback_policy_the_methods_of_an_anonymous_presence_hub_stay_callable()
    {
        var app = await StartWithUsersAsync(
            signalR =>
                signalR
                    .AddPresence(options => options.AllowTopics(Room).AllowAnonymousReads(Room))
                    .Services.AddAuthorizationBuilder()
                    .SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireRole("staff").Build()),
            web => web.MapPresenceHub().AllowAnonymous()
        );
        var (visitor, bob) = (await ConnectAsync(app, user: null), await ConnectAsync(app, "bob"));
        await visitor.CallAsync("Watch", Room);
        await bob.JoinAsync(Room, "bob");

        foreach (var method in typeof(PresenceHub).GetMethods().Where(method => method.DeclaringType == typeof(PresenceHub)))
        {
            var arguments = Array.ConvertAll(method.GetParameters(), parameter => SampleOf(parameter.ParameterType));
            var error = await Record.ExceptionAsync(() => bob.CallAsync(method.Name, arguments));
            Assert.DoesNotMatch("unauthorized|binding|due to an error", error?.Message ?? "");
        }

        static object? SampleOf(Type type) =>
            type.Name switch
            {
                nameof(String) => "0123456789abcdef",
                nameof(Int32) => 0,
                nameof(JsonElement) => new { },
                _ => type == typeof(IReadOnlyList<string>) ? Array.Empty<string>() : null,
            };
    }

    [Fact]
    public async Task Named_topics_and_an_authorizer_both_restrict_a_client()
    {
        var app = await StartWithUsersAsync(signalR =>
            signalR.AddPresence(options => options.AllowTopics("room:*")).Services.AddPresenceAuthorizer<NotBob>()
        );
        var (ann, bob) = (await ConnectAsync(app, "ann"), await ConnectAsync(app, "bob"));

        await ann.CallAsync("Watch", Room);
        await ann.AssertRejectedAsync(Closed, "Watch", "other");
        await bob.AssertRejectedAsync("Not Bob.", "List", Room);
        await bob.AssertRejectedAsync("Not Bob.", "ListenToTopic", Room);
    }

    [Theory]
    [InlineData("--api-key", "secret")]
    [InlineData("--jwt-secret", Host.TestJwts.Secret)]
    public async Task A_standalone_server_with_credentials_serves_anonymous_callers_only_its_public_topics(string option, string secret)
    {
        var closed = DisposeAfterTest(await HostNode.StartAsync(option, secret));
        string[] reads = ["presences", "count", "events?messages=true"];
        foreach (var path in reads.Select(read => WebServer.PathOf(Room, read)).Append("/api/nodes"))
            Assert.Equal((path, HttpStatusCode.Unauthorized), (path, await StatusAsync(closed, path)));

        var host = DisposeAfterTest(await HostNode.StartAsync(option, secret, "--public-topics", "lobby,room:*"));
        foreach (var read in reads)
        {
            Assert.Equal(HttpStatusCode.OK, await StatusAsync(host, WebServer.PathOf(Room, read)));
            Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(host, WebServer.PathOf("user:ann", read)));
        }

        using var sent = await host.Http.PostAsync(WebServer.PathOf(Room, "messages"), new StringContent("1"));
        Assert.Equal(HttpStatusCode.Unauthorized, sent.StatusCode);

        static async Task<HttpStatusCode> StatusAsync(WebServer server, string path)
        {
            using var response = await server.Http.GetAsync(path, HttpCompletionOption.ResponseHeadersRead);
            return response.StatusCode;
        }
    }

    private static async Task<string?> JoinPrivateChannelAsync(WebServer app)
    {
        using var socket = await SocketClient.ConnectAsync(app.Url, $"?vsn=2.0.0&access_token={TestTokens.For("bob")}");
        await socket.SendAsync("""["1","1","realtime:board","phx_join",{"config":{"private":true}}]""");
        return await socket.ReadAsync();
    }

    private Task<DefaultsApp> StartGuardedAsync(bool hasUsers, string[] topics) =>
        StartAsync(services =>
        {
            if (hasUsers)
                TestTokens.AddTo(services);
            var signalR = services.AddSignalR().AddPresenceRooms<OwnHub, Member>().AddPresence<OwnHub>();
            if (topics is not [])
                signalR.AddPresence(options => options.AllowTopics(topics));
        });

    private Task<DefaultsApp> StartWithUsersAsync(Action<ISignalRServerBuilder> add, Action<WebApplication>? map = null) =>
        StartAsync(
            services =>
            {
                TestTokens.AddTo(services);
                add(services.AddSignalR());
            },
            map
        );

    private async Task<DefaultsApp> StartAsync(Action<IServiceCollection> add, Action<WebApplication>? map = null)
    {
        map ??= app =>
        {
            app.MapPresenceHub();
            app.MapPresenceSocket();
        };
        return DisposeAfterTest(await DefaultsApp.StartAsync(builder => add(builder.Services), map));
    }

    private async Task<SignalRClient> ConnectAsync(WebServer app, string? user) =>
        DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri(app.Hub, user is null ? "" : $"?access_token={TestTokens.For(user)}")));

    private sealed record Member;

    private sealed class OwnHub(HubPresence presence, IServiceProvider services) : Hub
    {
        private HubRooms<Member> Rooms => services.GetRequiredService<HubRooms<Member>>();

        public Task Enter(string room) => Rooms.EnterAsync(Context, room, new());

        public Task Members(string room) => Rooms.ListAsync(Context, room);

        public async Task Play(string game)
        {
            await presence.ListAsync(Context, game);
            await presence.ListenAsync(Context, game);
            await presence.WatchViewAsync(Context, game, ViewQuery.ForPage(game, offset: 0, limit: 10));
            await presence.JoinAsync(Context, game, key: null);
            await presence.SendAsync(Context, game, "move", 1);
        }
    }

    private sealed class DerivedHub : PresenceHub
    {
        private readonly HubPresence _presence;

        public DerivedHub(HubPresence presence)
            : base(presence) => _presence = presence;

        public Task Play() => _presence.JoinAsync(Context, "game", key: null);

        public Task Spectate() => _presence.WatchAsync(Context, "game");

        public Task Track() => _presence.TrackAsync(Context, "tracked");
    }

    private sealed class GuestRules : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            key == caller.ConnectionId ? MayAccessTopicAsync(caller, topic, token) : base.MayJoinAsync(caller, topic, key, token);
    }

    // Defers to the rule for listing, whose default in turn asks this rule.
    private sealed class NotBob : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
            key == "bob" ? new(PresenceAccess.Refused("Not Bob.")) : MayListAsync(caller, topic, token);
    }
}
