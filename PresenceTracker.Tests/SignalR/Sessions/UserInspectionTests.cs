using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

public sealed class UserInspectionTests : InspectionTest
{
    [Fact]
    public async Task Another_node_reports_the_connections_and_rejections_of_every_endpoint_without_a_token()
    {
        await StartBothAsync();
        Database.HiddenFromBob = ["cat"];
        foreach (var protocol in Enum.GetValues<ClientProtocol>())
        {
            var bob = await ConnectAsync(protocol, "bob", A);
            await bob.ReplyAsync(bob.JoinAsync(Forbid($"{protocol}")));
        }

        var page = await OpenPageAsync("bob");
        await page.Presence.JoinAsync(A);
        await page.Presence.JoinAsync(Forbid("Blazor"));
        var token = $"?access_token={TestTokens.For("bob")}";
        await using var events = await App.WatchAsync(A, token);
        await events.NextAsync();
        using var forbidden = await App.Http.GetAsync(WebServer.PathOf(Forbid("Http"), "presences" + token));
        await ConnectAsync(ClientProtocol.Hub, "ann", A);

        var report = await InspectAsync("bob");

        Assert.Equal(["Blazor", "EventStream", "Hub", "Socket", "Socket"], Column(report["connections"], "endpoint").Order());
        Assert.All(report["connections"]!.AsArray(), connection =>
        {
            var endpoint = (string)connection!["endpoint"]!;
            Assert.Equal(Tracker.Self.Address, (string)connection["node"]!);
            Assert.Equal(endpoint == "Blazor", connection["tokenExpiresAt"] is null);
            Assert.Equal(endpoint == "Blazor" ? "[]" : """["cat"]""", connection["hiddenKeys"]!.ToJsonString());
            Assert.Equal([A], Column(connection["subscriptions"], "topic"));
            Assert.Equal([endpoint == "EventStream" ? "watching" : "listed"], Column(connection["subscriptions"], "state"));
        });
        Assert.Empty(report["unanswered"]!.AsArray());
        Assert.DoesNotContain("bob~", report.ToJsonString(), StringComparison.Ordinal);
        Assert.Equal(5, Database.Topics.Count);
        foreach (var topic in Database.Topics.Keys)
        {
            Assert.Contains(report["rejections"]!.AsArray(), entry =>
                $"{entry!["topic"]} {entry["reason"]}" == $"{topic} Denied by the database."
            );
            string[] parts = ["user 'bob'", $"topic '{topic}'", "Forbidden: Denied by the database."];
            Assert.Contains(Log.Entries, line => line.Level == LogLevel.Debug && parts.All(line.Text.Contains));
        }
    }

    [Fact]
    public async Task A_join_that_waits_for_the_authorizer_is_reported_and_so_is_its_later_revocation()
    {
        await StartBothAsync();
        var (bob, gate) = (await ConnectAsync(ClientProtocol.Phoenix, "bob"), Database.Gates.Hold(A));
        var joining = bob.JoinAsync(A);
        await gate.AskedAsync();

        var waiting = (await InspectAsync("bob"))["connections"]![0]!["subscriptions"]![0]!;
        Assert.Equal(("pending", true), ((string)waiting["state"]!, (bool)waiting["waitsForAuthorizer"]!));

        gate.Release();
        await bob.SucceedsAsync(joining);
        Forbid("a");
        await Tracker.ReauthorizeAndWaitAsync("bob");
        await bob.UntilAsync("phx_close");
        Assert.Equal(["ended"], Column((await InspectAsync("bob"))["rejections"], "action"));
    }

    [Fact]
    public async Task The_report_is_bounded_and_a_flood_of_rejections_keeps_the_first_cause()
    {
        await StartBothAsync();
        for (var tab = 0; tab < 21; tab++)
            await ConnectAsync(ClientProtocol.Hub, "bob", A);
        var bob = await ConnectAsync(ClientProtocol.Phoenix, "bob");
        await bob.ReplyAsync(bob.JoinAsync(Forbid("first\nline")));
        for (var call = 0; call < 30; call++)
            await bob.ReplyAsync(bob.JoinAsync(call + new string('x', 900)));

        var report = await InspectAsync("bob");

        Assert.Equal((22, 20, 8), ((int)report["count"]!, report["connections"]!.AsArray().Count, report["rejections"]!.AsArray().Count));
        Assert.Contains("realtime:first\nline", Column(report["rejections"], "topic"));
        Assert.Equal(257, Column(report["rejections"], "topic").Max(topic => topic.Length));
        Assert.Contains(Log.Entries, line => line.Text.Contains(@"first\u000aline", StringComparison.Ordinal));

        var rejections = App.Services.GetRequiredService<SessionRegistry>().Rejections;
        Time.Advance(TimeSpan.FromSeconds(1));
        for (var anonymous = 0; anonymous < 1_000; anonymous++)
            rejections.Refused($"connection-{anonymous}", userId: null, new(PresenceErrorCode.Forbidden, ""), A, key: "bob");
        Assert.Contains("realtime:first\nline", Column((await InspectAsync("bob"))["rejections"], "topic"));

        for (var user = 0; user < 500; user++)
            rejections.Refused("connection", $"user-{user}", new(PresenceErrorCode.Forbidden, ""), A, key: null);
        Assert.DoesNotContain("bob", Column((await InspectAsync("bob"))["rejections"], "userId"));
    }

    [Fact]
    public async Task A_key_that_is_not_the_user_ID_finds_the_connection_and_the_bans_of_its_user()
    {
        await StartBothAsync();
        App.Services.GetRequiredService<IOptions<PresenceHubOptions>>().Value.AllowOtherKeys = true;
        await Operator.Tracker.BanAsync("bob", TimeSpan.FromDays(7), "spam", B);
        var bob = await ConnectAsync(ClientProtocol.Hub, "bob");
        await bob.SucceedsAsync(bob.CallAsync(A, "Join", "nickname", null));

        var report = await InspectAsync("nickname");

        Assert.Equal(["bob"], Column(report["connections"], "userId"));
        Assert.Equal([B], Column(report["bans"], "topic"));
    }

    [Fact]
    public async Task A_node_that_does_not_answer_is_named()
    {
        await StartBothAsync(ofOperator: options => options.InspectionTimeout = TimeSpan.FromMilliseconds(50));
        await InspectAsync("bob");
        await ConnectAsync(ClientProtocol.Hub, "bob", A);
        var session = App.Services.GetRequiredService<SessionRegistry>().All.Single();

        // The node cannot read the session while this holds its lock.
        var report = await Task.Factory.StartNew(
            () => session.Driver.Read(_ => InspectAsync("bob").GetAwaiter().GetResult()),
            default,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

        Assert.Equal($"[\"{Tracker.Self.Address}\"]", report["unanswered"]!.ToJsonString());
        Assert.Equal(0, (int)report["count"]!);
    }

    [Fact]
    public async Task The_route_needs_a_key_to_inspect_and_is_closed_in_an_application_without_an_API_key()
    {
        await StartBothAsync();

        Assert.Equal(HttpStatusCode.Forbidden, (await App.Http.GetAsync("/api/connections?key=bob")).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await Operator.Http.GetAsync("/api/connections")).StatusCode);
    }

    private static IEnumerable<string> Column(JsonNode? rows, string member) => rows!.AsArray().Select(row => (string)row![member]!);

    private Task<JsonObject> InspectAsync(string key) => Operator.GetAsync($"/api/connections?key={key}");

    private string Forbid(string name)
    {
        Database.Topics[$"realtime:{name}"] = (DatabaseAuthorizer.Denied, DatabaseAuthorizer.Denied);
        return $"realtime:{name}";
    }
}
