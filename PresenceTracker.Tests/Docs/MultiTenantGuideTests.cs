using System.Security.Claims;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Host;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.Docs;

/// <summary>The tenants acme and globex have the same user and ticket IDs. Nothing of acme may reach globex.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class MultiTenantGuideTests(HelpDeskCluster cluster) : IClassFixture<HelpDeskCluster>
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private Tracker Moderator => cluster.Moderator.Tracker;

    [Fact]
    public Task No_endpoint_reads_or_sends_in_another_tenant() =>
        ForEachRowAsync(
            "read",
            _ => true,
            async (_, acme, globex, open) =>
            {
                await using var messages = await cluster.Edge.Tracker.SubscribeMessagesAsync(acme.Topic);
                var outsider = globex with { Topic = acme.Topic };

                var probe = await open(outsider);
                await probe.TrySendAsync(outsider, "text");
                await cluster.Edge.Tracker.PublishAsync(acme.Topic, "last", 1);

                Assert.True(probe.Code is "Forbidden" or Probe.NoCode);
                Assert.DoesNotContain(acme.MarkerKey(0), probe.Received, StringComparison.Ordinal);
                Assert.False(cluster.Edge.Tracker.IsOnline(globex.Key));
                Assert.Equal("last", (await messages.Messages().FirstAsync().AsTask().InTime()).Name);
            }
        );

    [Theory]
    [InlineData("ban")]
    [InlineData("kick")]
    [InlineData("sign-out")]
    [InlineData("login")]
    public Task Ending_a_session_does_not_affect_the_same_ID_in_another_tenant(string cause) =>
        ForEachRowAsync(
            cause,
            row => cause != "login" || Joins(row),
            async (row, acme, globex, open) =>
            {
                foreach (var user in row.NeedsPresence ? [acme, globex] : Array.Empty<Visitor>())
                    await cluster.Edge.Tracker.TrackAsync(user.Topic, user.Key, Owner.Connection(user.Key));
                var (unaffected, ended) = (await open(globex), await open(acme));
                Assert.Null(ended.Code);
                await DeliverAsync(row, acme, ended);

                await (
                    cause switch
                    {
                        "ban" => BanAsync(acme),
                        "kick" => Moderator.DisconnectAsync(acme.Key, "spam"),
                        "sign-out" => SignOutAsync(acme),
                        _ => open(acme),
                    }
                );
                if (row.IsRequest)
                    unaffected = await open(globex);
                else
                    await ended.UntilAsync(() => ended.Code is not null);

                await DeliverAsync(row, globex, unaffected);
                Assert.Null(unaffected.Code);
                Assert.Equal(Joins(row) || row.NeedsPresence, cluster.Edge.Tracker.IsOnline(globex.Key));
                Assert.DoesNotContain("acme:", unaffected.Received, StringComparison.Ordinal);
            }
        );

    [Fact]
    public Task A_join_under_the_key_of_another_tenant_does_not_reveal_its_ban() =>
        ForEachRowAsync(
            "key",
            row => row is { Joins: true, TopicPrefix: "room:" },
            async (_, acme, globex, open) =>
            {
                await BanAsync(acme);

                Assert.Equal("Forbidden", (await open(globex with { KeyPrefix = acme.KeyPrefix })).Code);

                await using var page = new PageProbe(watchOnly: false, acme.Key);
                await page.OpenAsync(globex);
                await page.UntilAsync("the key must be the user id.");
                Assert.DoesNotContain("spam", page.Received, StringComparison.Ordinal);
            }
        );

    [Fact]
    public async Task Online_status_and_last_seen_belong_to_one_tenant()
    {
        var (acme, globex) = (UserOf("acme", "seen"), UserOf("globex", "seen"));
        await using var client = await ConnectAsync(acme);
        await client.CallAsync("Join", acme.Topic, null, null);
        await using var other = await ConnectAsync(globex);
        Assert.Equal("""{"acme:seen":true}""", $"{await client.CallAsync("IsOnline", new List<string> { acme.Key })}");
        Assert.Equal("""{"globex:seen":false}""", $"{await other.CallAsync("IsOnline", new List<string> { globex.Key })}");
        Assert.Null(await LastSeenAsync(globex));

        await client.CallAsync("Leave", acme.Topic);

        Assert.NotNull(await LastSeenAsync(acme));
        Assert.Null(await LastSeenAsync(globex));

        async Task<JsonNode?> LastSeenAsync(Visitor user) =>
            (await cluster.Edge.GetAsync($"/api/keys/{user.Key}?access_token={user.Token}"))["lastSeen"];
    }

    [Fact]
    public async Task The_stream_of_all_topics_and_the_operator_routes_reveal_no_other_tenant()
    {
        var (_, globex) = await OpenTicketsAsync("agent-all");
        await using var stream = new HttpProbe("GET /api/events");
        await stream.OpenAsync(globex);
        Assert.Null(stream.Code);
        Assert.DoesNotContain("acme:", stream.Received, StringComparison.Ordinal);

        foreach (var route in cluster.OperatorRoutes)
        {
            await using var probe = new HttpProbe(route);
            await probe.OpenAsync(globex);
            Assert.Equal((route, "Unauthenticated"), (route, probe.Code));
        }
    }

    [Fact]
    public async Task Prerendered_Blazor_views_show_a_ticket_only_to_its_tenant()
    {
        var (acme, globex) = await OpenTicketsAsync("views");

        await CheckAsync<PresenceView, IReadOnlyCollection<ListedKey>>(new() { ["Topic"] = acme.Topic }, users => users);
        await CheckAsync<PresencePageView, ListedPage>(new() { ["Topic"] = acme.Topic }, page => page.Users);
        await CheckAsync<PresenceKeysView, IReadOnlyDictionary<string, ListedKey>>(
            new() { ["Topic"] = acme.Topic, ["Keys"] = acme.MarkerKeys },
            users => users.Values
        );
        await CheckAsync<PresenceCountsView, IReadOnlyDictionary<string, RoomCount>>(
            new() { ["Topics"] = new[] { acme.Topic, globex.Topic }, ["Preview"] = 3 },
            counts => counts.Values.SelectMany(count => count.Users)
        );

        async Task CheckAsync<TView, TResult>(Dictionary<string, object?> parameters, Func<TResult, IEnumerable<ListedKey>> usersOf)
            where TView : IComponent
        {
            RenderFragment<TResult> template = result =>
                html => html.AddContent(0, string.Join(' ', usersOf(result).Select(user => user.Key)));
            parameters["ChildContent"] = template;
            foreach (var viewer in (Visitor[])[acme, globex])
            {
                await using var page = cluster.NewPage(viewer);
                await using var renderer = new HtmlRenderer(page.Services, NullLoggerFactory.Instance);
                var shown = await renderer.Dispatcher.InvokeAsync(async () =>
                    (await renderer.RenderComponentAsync<TView>(ParameterView.FromDictionary(parameters))).ToHtmlString()
                );
                Assert.True(shown.Contains(acme.MarkerKey(0)) == (viewer == acme), $"{typeof(TView).Name} shows {viewer.Key}: {shown}");
            }
        }
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("acme2")]
    [InlineData("acme:x")]
    public async Task A_missing_or_similar_tenant_has_no_access(string? tenant)
    {
        await using var client = await ConnectAsync(UserOf(tenant, "1"));

        await client.AssertRejectedAsync("You do not have access.", "List", "acme:ticket:1");
        await client.AssertRejectedAsync("You do not have access.", "IsOnline", new List<string> { "acme:1" });
    }

    [Fact]
    public Task A_customer_is_listed_as_online_and_can_only_look_up_users_of_the_tenant() =>
        CheckCustomerAsync(cluster.Edge, UserOf("acme", "1").Token);

    [Fact]
    public async Task A_customer_who_has_not_joined_cannot_send_a_message_that_looks_like_the_backends()
    {
        var customer = UserOf("acme", "outside");
        await using var messages = await cluster.Edge.Tracker.SubscribeMessagesAsync(customer.Topic);
        await using var client = await ConnectAsync(customer);

        await client.AssertRejectedAsync("Forbidden", "SendToTopic", customer.Topic, "said", 1);
        var path = $"/api/topics/{customer.Topic}/messages?access_token={customer.Token}";
        Assert.Equal(HttpStatusCode.Forbidden, (await cluster.Edge.Http.PostAsync(path, new StringContent("1"))).StatusCode);
        await client.CallAsync("Join", customer.Topic, null, null);
        await client.CallAsync("SendToTopic", customer.Topic, "said", 1);

        Assert.Equal(customer.Key, (await messages.Messages().FirstAsync().AsTask().InTime()).Sender);
    }

    [Fact]
    public async Task The_documented_token_gives_a_customer_the_same_access_on_the_Host()
    {
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret);
        var claims = Repository.Read("docs", "guides", "multi-tenant.md").Split("```json")[1].Split("```")[0];

        await CheckCustomerAsync(host, TestJwts.Hs256(claims));
    }

    [Fact]
    public async Task An_applications_own_hub_sends_events_only_to_the_agents_of_the_tenant()
    {
        var events = new ConcurrentQueue<string>();
        await using var agent = await ConnectToDeskAsync(UserOf("globex", "agent-1"));
        await Expect.UntilAsync(() => events.Count == 1, "the first list");
        await using var noTenant = await ConnectToDeskAsync(UserOf(null, "agent-1"));
        await using var other = await ConnectToDeskAsync(UserOf("acme", "agent-1"));
        await Expect.UntilAsync(() => events.Count == 2, "the second list");
        await using var customer = await ConnectToDeskAsync(UserOf("globex", "2"));
        await Expect.UntilAsync(() => events.Count == 3, "the customer to come online");

        // Each client receives its events in order, so any leaked event precedes these two.
        await Moderator.TrackAsync("acme:online", "acme:last", Owner.Connection("last"));
        await Expect.UntilAsync(() => events.Contains("acme:agent-1 acme:last"), "the last event of acme");
        await Moderator.TrackAsync("globex:online", "globex:last", Owner.Connection("last"));
        await Expect.UntilAsync(() => events.Contains("globex:agent-1 globex:last"), "the last event of globex");

        Assert.Equal(
            [
                """globex:agent-1 ["globex:agent-1"]""",
                """acme:agent-1 ["acme:agent-1"]""",
                "globex:agent-1 globex:2",
                "acme:agent-1 acme:last",
                "globex:agent-1 globex:last",
            ],
            events
        );

        async Task<HubConnection> ConnectToDeskAsync(Visitor user)
        {
            var connection = new HubConnectionBuilder().WithUrl(new Uri(cluster.Edge.Url, $"/desk?access_token={user.Token}")).Build();
            foreach (var name in (string[])["OnlineUsers", "UserOnline", "UserOffline"])
                connection.On<JsonElement>(name, data => events.Enqueue($"{user.Key} {data}"));
            await connection.StartAsync().InTime();
            return connection;
        }
    }

    private static async Task CheckCustomerAsync(WebServer server, string token)
    {
        await using var client = await SignalRClient.ConnectAsync(new Uri(server.Hub, $"?access_token={token}"));
        await client.CallAsync("Join", "acme:ticket:1", null, null);
        await client.CallAsync("TrackPresence", "acme:online", null, null);

        Assert.Contains("acme:1", $"{await server.GetAsync($"/api/topics/acme:online/presences?keys=acme:1&access_token={token}")}");
        await client.AssertRejectedAsync("Forbidden", "List", "acme:online");
        await client.AssertRejectedAsync("Forbidden", "SendToTopic", "acme:online", "said", 1);
        await client.AssertRejectedAsync("Forbidden", "List", "globex:ticket:1");
        await client.AssertRejectedAsync("Forbidden", "TrackPresence", "globex:online", null, null);
        await client.AssertRejectedAsync(
            "Forbidden",
            "WatchPresenceView",
            "v",
            new { topic = "globex:online", keys = new[] { "globex:1" } }
        );
        await client.AssertRejectedAsync("Forbidden", "SecondsSinceSeen", new List<string> { "acme:1", "globex:1" });
        await client.CallAsync("Leave", "acme:online");
    }

    private static bool Joins(AccessRow row) => row.Joins || row is { Route: AccessRow.Blazor, Kind: "join" };

    private static Task<SignalRClient> ConnectAsync(Visitor user) =>
        SignalRClient.ConnectAsync(new Uri(user.Server.Hub, $"?access_token={user.Token}"));

    private Visitor UserOf(string? tenant, string id, string topicPrefix = "") =>
        new(cluster, $"{topicPrefix}{tenant}:ticket:{id}", id) { Tenant = tenant, KeyPrefix = $"{tenant}:" };

    /// <summary>Puts a marker into each tenant's ticket with this ID, and returns the users with the same ID.</summary>
    private async Task<(Visitor Acme, Visitor Globex)> OpenTicketsAsync(string id, string topicPrefix = "")
    {
        Visitor[] users = [UserOf("acme", id, topicPrefix), UserOf("globex", id, topicPrefix)];
        foreach (var user in users)
            await cluster.Edge.Tracker.TrackAsync(user.Topic, user.MarkerKey(0), Owner.Connection("marks"));
        return (users[0], users[1]);
    }

    private async Task BanAsync(Visitor user)
    {
        await Moderator.BanAsync(user.Key, Hour, "spam");
        await Expect.UntilAsync(() => cluster.Edge.Tracker.FindBan(user.Topic, user.Key) is not null, "the ban to be replicated");
    }

    private Task SignOutAsync(Visitor user) =>
        new DefaultHttpContext
        {
            RequestServices = cluster.Moderator.Services,
            User = new(new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, user.User!), new Claim("tenant", user.Tenant!)], "test")),
        }.SignOutOfPresenceAsync();

    /// <summary>Causes a join and a message in the user's ticket, and waits until a subscription has received one of them.</summary>
    private async Task DeliverAsync(AccessRow row, Visitor user, Probe probe)
    {
        await Moderator.TrackAsync(user.Topic, user.MarkerKey(1), Owner.Connection("marks"));
        await cluster.Edge.Tracker.PublishAsync(user.Topic, "said", user.MarkerKey(1));
        if (!row.IsRequest)
            await probe.UntilAsync(row.HubMethods is ["WatchCount"] ? "\"keys\":2" : user.MarkerKey(1));
    }

    private Task ForEachRowAsync(string name, Func<AccessRow, bool> applies, RowCheck check)
    {
        var rows = cluster.Rows.Where(applies).ToList();
        Assert.NotEmpty(rows);
        return Task.WhenAll(
            rows.Select(
                async (row, index) =>
                {
                    var (acme, globex) = await OpenTicketsAsync(
                        $"{name}-{index:D3}",
                        row.TopicPrefix == "realtime:" ? row.TopicPrefix : ""
                    );
                    List<Probe> probes = [];
                    var failure = await Record.ExceptionAsync(() => check(row, acme, globex, async user =>
                        {
                            probes.Add(row.NewProbe());
                            await probes[^1].OpenAsync(user);
                            return probes[^1];
                        }));
                    await Task.WhenAll(probes.Select(probe => probe.DisposeAsync().AsTask()));
                    Assert.True(
                        failure is null,
                        $"{row.Route}, {row.Kind}: {failure}\n{string.Join("---\n", probes.Select(probe => probe.Received))}"
                    );
                }
            )
        );
    }

    private delegate Task RowCheck(AccessRow row, Visitor acme, Visitor globex, Func<Visitor, Task<Probe>> open);
}
