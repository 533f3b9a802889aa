using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A newer hub method meets the rules that an application has for the method that it stands for.</summary>
public sealed class HubFilterTests : HubFilterTestBase
{
    private static readonly string[] Friends = ["bob", "cat"];
    private static readonly string[] Topics = ["lobby", Room];

    [Fact]
    public async Task A_filter_that_denies_either_name_denies_the_call()
    {
        var denied = "";
        var client = await ConnectAsync(DelegateHubFilter.Denying(call => call.HubMethodName == denied));
        (string Older, string Newer, object?[] Arguments)[] calls =
        [
            ("Join", "TrackPresence", [Room, "ann", null]),
            ("Watch", "WatchPresenceView", ["view", new { topic = Room, limit = 5 }]),
            ("Watch", "WatchPresenceView", ["view", new { topic = Room, keys = Friends }]),
            ("WatchCount", "WatchPresenceView", ["view", new { topics = Topics }]),
            ("SubscribeKeys", "WatchPresenceKeys", [Friends, 0, 2]),
        ];

        foreach (var (older, newer, arguments) in calls)
        {
            denied = older;
            await client.AssertRejectedAsync($"'{newer}' on the server. HubException: Denied.", newer, arguments);
            await client.AssertRejectedAsync("Denied.", newer.ToUpperInvariant(), arguments);
            denied = newer;
            await client.AssertRejectedAsync("Denied.", newer, arguments);
            denied = "";
            await client.CallAsync(newer, arguments);
        }
    }

    [Fact]
    public async Task A_filter_of_one_hub_that_denies_a_topic_denies_its_views()
    {
        var filter = DelegateHubFilter.Denying(call => call.HubMethodArguments is [Room, ..]);
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.AddSignalR().AddHubOptions<PresenceHub>(hub => hub.AddFilter(filter))
        );
        await using var client = await SignalRClient.ConnectAsync(app);

        await client.AssertRejectedAsync("Denied.", "WatchPresenceView", "view", new JsonObject { ["TOPIC"] = Room, ["limit"] = 5 });
        await client.AssertRejectedAsync("Denied.", "WatchPresenceView", "view", new { topics = Topics });
        await client.CallAsync("WatchPresenceView", "view", new { topic = "lobby", limit = 5 });
    }

    [Fact]
    public async Task A_filter_sees_the_whole_of_a_friends_list_that_arrives_in_parts()
    {
        var client = await ConnectAsync(
            DelegateHubFilter.Denying(call => call.HubMethodArguments is [IReadOnlyList<string> { Count: > 3 }])
        );

        await client.CallAsync("WatchPresenceKeys", Friends, 0, 4);

        await client.AssertRejectedAsync("Denied.", "WatchPresenceKeys", Topics, 2, 4);
    }

    [Fact]
    public async Task A_filter_sees_the_outcome_of_the_real_call()
    {
        ConcurrentQueue<object?> joined = [];
        var client = await ConnectAsync(
            new(
                async (call, next) =>
                {
                    var result = await next(call);
                    if (call.HubMethodName == "Join")
                        joined.Enqueue(result);
                    return result;
                }
            )
        );

        await client.AssertRejectedAsync("ForbiddenHubException", "TrackPresence", "cellar", "ann", null);
        var joinedRef = await client.CallAsync("TrackPresence", Room, "ann", null);

        Assert.Equal(joinedRef.GetString(), Assert.Single(joined));
    }

    /// <summary>Such a filter could add the connection to the topic's SignalR group.</summary>
    [Fact]
    public async Task A_filter_sees_a_read_succeed_only_if_the_authorizer_allows_it()
    {
        ConcurrentQueue<string> succeeded = [];
        var filter = new DelegateHubFilter(
            async (call, next) =>
            {
                var result = await next(call);
                if (call.HubMethodArguments is [var subject])
                    succeeded.Enqueue($"{call.HubMethodName} {(subject is IEnumerable<string> keys ? string.Join(',', keys) : subject)}");
                return result;
            }
        );
        var client = await ConnectAsync(filter, new NoSecretAuthorizer());
        string[] mixed = ["secret", "open"];

        await client.AssertRejectedAsync("ForbiddenHubException", "WatchPresenceView", "page", new { topic = "secret", limit = 5 });
        await client.CallAsync("WatchPresenceView", "counts", new { topics = mixed, preview = 1 });
        await client.CallAsync("WatchPresenceKeys", mixed, 0, 4);
        await client.CallAsync("WatchPresenceKeys", mixed, 0, 2);
        await client.CallAsync("WatchPresenceKeys", Friends, 0, 2);

        Assert.Equal(["WatchCount open", "Watch open", "SubscribeKeys open", "SubscribeKeys bob,cat"], succeeded);
    }

    [Fact]
    public async Task With_a_filter_a_view_counts_as_one_call_and_does_not_reach_the_authorizer_above_the_limit()
    {
        var authorizer = new NoSecretAuthorizer();
        await using var app = await HubApp.StartInMemoryAsync(
            add: DelegateHubFilter.Denying(_ => false).AddTo,
            authorizer: authorizer,
            configure: options => (options.CallsBurst, options.CallsPerSecond) = (2, 0.001)
        );
        await using var client = await SignalRClient.ConnectAsync(app);
        await client.CallAsync("WatchPresenceView", "first", new { topics = Topics });
        await client.CallAsync("WatchPresenceView", "second", new { topics = Topics });

        await client.AssertRejectedAsync("RateLimitedHubException", "WatchPresenceView", "third", new { topic = "late", limit = 1 });

        Assert.DoesNotContain("late", authorizer.Checked);
    }

    [Theory]
    [InlineData(HttpTransportType.WebSockets)]
    [InlineData(HttpTransportType.LongPolling)]
    public async Task A_derived_hub_keeps_its_method_names_and_the_claims_that_it_adds(HttpTransportType transport)
    {
        await using var app = await HubApp.StartInMemoryAsync(map: routes =>
        {
            HubApp.SignInByQuery(routes);
            routes.Use(AddTokenIdAsync);
            routes.MapHub<MutingHub>("/muting");
        });
        await using var client = await SignalRClient.ConnectOverAsync(new Uri(app.Url, "/muting?user=ann"), transport);

        // Each reply ends a poll, and the next poll has another token.
        for (var poll = 0; poll < 3; poll++)
            Assert.True((await client.CallAsync("muted")).GetBoolean());

        static Task AddTokenIdAsync(HttpContext context, RequestDelegate next)
        {
            context.User.Identities.First().AddClaim(new("jti", $"{Guid.NewGuid()}"));
            return next(context);
        }
    }

    [Fact]
    public async Task A_filter_that_rewrites_arguments_must_rewrite_those_of_the_newer_method_too()
    {
        HashSet<string> rewritten = ["Join"];
        var client = await ConnectAsync(
            new(
                (call, next) =>
                    next(
                        rewritten.Contains(call.HubMethodName)
                            ? new(
                                call.Context,
                                call.ServiceProvider,
                                call.Hub,
                                call.HubMethod,
                                ["acme:room", .. call.HubMethodArguments.Skip(1)]
                            )
                            : call
                    )
            )
        );

        await client.AssertRejectedAsync("InvalidRequestHubException", "TrackPresence", Room, "ann", null);
        rewritten.Add("TrackPresence");
        await client.CallAsync("TrackPresence", Room, "ann", null);

        Assert.Empty(App.Tracker.List(Room));
        Assert.Single(App.Tracker.List("acme:room"));
    }

    [Fact]
    public async Task A_filter_that_drops_Join_without_an_error_stops_TrackPresence()
    {
        var client = await ConnectAsync(new((call, next) => call.HubMethodName == "Join" ? default : next(call)));

        await client.AssertRejectedAsync("InvalidRequestHubException", "TrackPresence", Room, "ann", null);
        Assert.Empty(App.Tracker.List(Room));
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_filter_that_holds_a_lock_during_each_call_does_not_block_the_connection()
    {
        using var gate = new SemaphoreSlim(1);
        var client = await ConnectAsync(
            new(
                async (call, next) =>
                {
                    await gate.WaitAsync();
                    try
                    {
                        return await next(call);
                    }
                    finally
                    {
                        gate.Release();
                    }
                }
            )
        );

        await client.AssertRejectedAsync("Call Join instead", "TrackPresence", Room, "ann", null);

        await client.JoinAsync("lobby", "ann");
        await client.CallAsync("WatchPresenceView", "counts", new { topics = (string[])[Room, "lobby"] });
        await client.CallAsync("WatchPresenceKeys", Friends, 0, 2);
        Assert.Empty(App.Tracker.List(Room));
    }

    [Fact]
    public async Task The_client_falls_back_if_a_filter_allows_only_basic_methods()
    {
        await ConnectAsync(AllowList());
        var client = DisposeAfterTest(InMemoryServers.NewClient($"{App.Hub}"));
        client.Friends.Add("ann");
        client.Start();

        await new PresenceRoom(client, Room).TrackAsync("ann").InTime();

        await Expect.UntilAsync(() => client.Friends.Online.Contains("ann"), "ann to be online");
    }

    [Fact]
    public async Task A_derived_hub_whose_own_method_has_the_name_of_a_built_in_one_fails_at_startup()
    {
        var error = await Assert.ThrowsAsync<NotSupportedException>(() =>
            HubApp.StartInMemoryAsync(map: routes => routes.MapHub<NamesakeHub>("/own"))
        );

        Assert.Contains("'TrackPresence'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_Authorize_attribute_on_Join_cannot_be_bypassed()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: routes => routes.MapHub<MembersHub>("/members"));
        await using var client = InMemoryServers.NewClient($"{app.Url}members");
        client.Start();

        var error = await Assert.ThrowsAsync<HubException>(() => new PresenceRoom(client, Room).TrackAsync("ann").InTime());

        Assert.Contains("unauthorized", error.Message, StringComparison.Ordinal);
    }

    private sealed class NoSecretAuthorizer : OpenAuthorizer
    {
        public ConcurrentQueue<string> Checked { get; } = [];

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken)
        {
            Checked.Enqueue(topic);
            return MayWatchAsync(caller, [topic], cancellationToken);
        }

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(keys.Contains("secret") ? PresenceAccess.Refused("It is secret.") : PresenceAccess.Allowed);
    }

    private sealed class MutingHub(HubPresence presence) : PresenceHub(presence)
    {
        public override Task OnConnectedAsync()
        {
            Context.User!.Identities.First().AddClaim(new("muted", "true"));
            return base.OnConnectedAsync();
        }

        [HubMethodName("muted")]
        public bool IsMuted() => Context.User!.HasClaim("muted", "true");
    }

    private sealed class NamesakeHub(HubPresence presence) : PresenceHub(presence)
    {
        public object? TrackPresence(string page) => Context.Items["location"] = $"page {page}";
    }

    private sealed class MembersHub(HubPresence presence) : PresenceHub(presence)
    {
        [Authorize]
        public override Task<string> Join(string topic, string? key, JsonElement? meta) => base.Join(topic, key, meta);
    }
}
