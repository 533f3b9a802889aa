using System.Text.RegularExpressions;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>Supabase clients send the user's token on the open connection, and not with the request.</summary>
public sealed class SocketTokenTests : SocketTokenTestBase
{
    private const string Track = """{"type":"presence","event":"track","payload":{}}""";
    private const string AuthenticationRequired = "Authentication is required to join a topic.";

    [Fact]
    public async Task The_token_in_a_join_identifies_the_user()
    {
        await using var app = await StartAsync();
        using var client = await SocketClient.ConnectAsync(app.Url);
        await JoinAsync(client, "realtime:1", "user:alice");
        Assert.Contains("\"ok\"", await PushAsync(client, "realtime:1", "presence", Track), StringComparison.Ordinal);
        Assert.Equal(["alice"], app.Tracker.List("realtime:1").Keys);

        await client.SendAsync("""["1","1","realtime:2","phx_join",{"config":{"presence":{"key":"bob"}}}]""");
        await client.ReadRepliesAsync(1);
        Assert.Contains(
            "User alice cannot join as bob: the key must be the user id.",
            await PushAsync(client, "realtime:2", "presence", Track),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Each_token_replaces_the_previous_one_and_a_project_key_is_anonymous()
    {
        await using var app = await StartAsync();
        using var client = await SocketClient.ConnectAsync(app.Url);
        await JoinAsync(client, "realtime:1", "anon");
        await JoinAsync(client, "realtime:2", "anon");
        Assert.Contains(AuthenticationRequired, await PushAsync(client, "realtime:1", "presence", Track), StringComparison.Ordinal);

        Assert.Contains(
            "\"ok\"",
            await PushAsync(client, "realtime:1", "access_token", """{"access_token":"user:alice"}"""),
            StringComparison.Ordinal
        );
        Assert.Contains("\"ok\"", await PushAsync(client, "realtime:1", "presence", Track), StringComparison.Ordinal);
        Assert.Equal(["alice"], app.Tracker.List("realtime:1").Keys);

        Assert.Contains(
            "Limit exceeded for access_token: 32769 characters. Allowed: at most 32768",
            await PushAsync(client, "realtime:1", "access_token", $$"""{"access_token":"{{new string('x', 32769)}}"}"""),
            StringComparison.Ordinal
        );

        // The user signs out.
        Assert.Contains(
            "\"ok\"",
            await PushAsync(client, "realtime:1", "access_token", """{"access_token":"anon"}"""),
            StringComparison.Ordinal
        );
        Assert.Contains(AuthenticationRequired, await PushAsync(client, "realtime:2", "presence", Track), StringComparison.Ordinal);

        await PushAsync(client, "realtime:2", "access_token", """{"access_token":"expired"}""");
        Assert.Contains("TokenExpired", await PushAsync(client, "realtime:2", "presence", Track), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_token_of_another_user_ends_the_presences_and_grants_of_the_previous_user(bool isSentWithJoin)
    {
        await using var app = await StartAsync(new OnlyAliceInTheAttic());
        using var client = await SocketClient.ConnectAsync(app.Url);
        foreach (var topic in (string[])["realtime:1", "realtime:attic"])
        {
            await JoinAsync(client, topic, "user:alice");
            Assert.Contains("\"ok\"", await PushAsync(client, topic, "presence", Track), StringComparison.Ordinal);
        }

        // Neither resending the token nor a failure of the scheme ends the presences.
        await PushAsync(client, "realtime:1", "access_token", """{"access_token":"user:alice"}""");
        await PushAsync(client, "realtime:1", "access_token", """{"access_token":"broken"}""");
        Assert.Equal(2, app.Tracker.GetByKey("alice").Count);

        await (
            isSentWithJoin
                ? JoinAsync(client, "realtime:2", "user:bob")
                : PushAsync(client, "realtime:1", "access_token", """{"access_token":"user:bob"}""")
        );

        Assert.False(app.Tracker.IsOnline("alice"));
        Assert.Contains("unmatched topic", await PushAsync(client, "realtime:attic", "presence", Track), StringComparison.Ordinal);
        Assert.Contains("\"ok\"", await PushAsync(client, "realtime:1", "presence", Track), StringComparison.Ordinal);
        Assert.Equal(["bob"], app.Tracker.List("realtime:1").Keys);
    }

    [Fact]
    public async Task Without_closing_on_expiry_a_client_with_an_expired_token_reads_only_public_channels()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var app = await StartAsync(new OnlyAliceInTheAttic(), services =>
            services
                .AddSingleton<TimeProvider>(time)
                .Configure<PresenceHubOptions>(HubApp.TrustAuthorizer)
                .Configure<PresenceTracker.SignalR.Hubs.PresenceHubOptions>(options => options.CloseOnAuthenticationExpiration = false)
        );
        using var client = await SocketClient.ConnectAsync(app.Url);
        foreach (var topic in (string[])["realtime:attic", "realtime:1"])
        {
            await JoinAsync(client, topic, $"{time.GetUtcNow().AddSeconds(20).ToUnixTimeSeconds()}:alice");
        }

        time.Advance(TimeSpan.FromSeconds(30));

        const string ended = """["1","1","realtime:attic","phx_error",{"reason":"only alice may","code":"Unauthenticated"}]""";
        while (await client.ReadAsync() is var frame && frame != ended)
            Assert.NotNull(frame);
        Assert.Contains("\"ok\"", await PushAsync(client, "realtime:1", "presence", Track), StringComparison.Ordinal);
        await JoinAsync(client, "realtime:attic", "user:alice");
    }

    [Fact]
    public async Task A_member_who_may_now_only_listen_leaves_keeps_listening_and_cannot_broadcast()
    {
        var authorizer = new DemotingAuthorizer();
        await using var app = await StartAsync(authorizer);
        using var client = await SocketClient.ConnectAsync(app.Url);
        var join = """{"config":{"broadcast":{"ack":true}},"access_token":"user:alice"}""";
        await PushAsync(client, "realtime:1", "phx_join", join);
        await PushAsync(client, "realtime:1", "presence", Track);

        authorizer.IsDemoted = true;
        await client.SendAsync("""["1",null,"realtime:1","access_token",{"access_token":"4000000000:alice"}]""");
        await ReadUntilAsync(client, "\"system\".*Listeners cannot join");
        await Expect.UntilAsync(() => !app.Tracker.IsOnline("alice"), "alice to leave");

        Assert.Matches("\"error\".*Forbidden", await PushAsync(client, "realtime:1", "broadcast", """{"event":"said","payload":1}"""));
        await app.Tracker.PublishAsync("realtime:1", "said", "still listening");
        await ReadUntilAsync(client, "still listening");

        authorizer.IsDemoted = false;
        Assert.Contains("\"ok\"", await PushAsync(client, "realtime:1", "presence", Track), StringComparison.Ordinal);
        Assert.True(app.Tracker.IsOnline("alice"));
    }

    /// <summary>Supabase clients sometimes send the project key between two user tokens.</summary>
    [Fact]
    public async Task A_presence_keeps_its_user_after_an_anonymous_token()
    {
        await using var app = await StartAsync(new UserStampingAuthorizer(), services =>
            services.Configure<PresenceHubOptions>(HubApp.TrustAuthorizer)
        );
        using var client = await SocketClient.ConnectAsync(app.Url);
        await JoinAsync(client, "realtime:1", "user:alice");
        await PushAsync(client, "realtime:1", "presence", Track);
        await PushAsync(client, "realtime:1", "access_token", """{"access_token":"anon"}""");

        Assert.Contains(
            "\"ok\"",
            await PushAsync(client, "realtime:1", "presence", """{"type":"presence","event":"track","payload":{"n":2}}"""),
            StringComparison.Ordinal
        );

        await Expect.UntilAsync(
            () => Assert.Single(app.Tracker.GetByKey("alice")).Meta.ToString() == """{"n":2,"by":"alice"}""",
            "her new meta to be listed in her name"
        );
    }

    private static async Task JoinAsync(SocketClient client, string topic, string token)
    {
        await client.SendAsync($$$"""["1","1","{{{topic}}}","phx_join",{"config":{"presence":{"key":""}},"access_token":"{{{token}}}"}]""");
        Assert.Contains("\"status\":\"ok\"", Assert.Single(await client.ReadRepliesAsync(1)), StringComparison.Ordinal);
    }

    private static async Task<string> PushAsync(SocketClient client, string topic, string name, string payload)
    {
        await client.SendAsync($"""["1","2","{topic}","{name}",{payload}]""");
        return Assert.Single(await client.ReadRepliesAsync(1));
    }

    private static async Task ReadUntilAsync(SocketClient client, string pattern)
    {
        while (await client.ReadAsync() is var frame && !Regex.IsMatch(frame!, pattern))
            Assert.DoesNotMatch("phx_close|phx_error", frame);
    }

    private sealed class DemotingAuthorizer : OpenAuthorizer
    {
        public bool IsDemoted { get; set; }

        public override ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken _) =>
            new(IsDemoted ? PresenceAccess.Refused("Listeners cannot join.") : PresenceAccess.Allowed);
    }

    private sealed class UserStampingAuthorizer : OpenAuthorizer
    {
        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken cancellationToken
        )
        {
            var stamped = JsonNode.Parse(meta.ToString())!.AsObject();
            stamped["by"] = caller.UserId;
            return new(Meta.TryParse(stamped.ToJsonString(), out _)!);
        }
    }

    private sealed class OnlyAliceInTheAttic : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(topic == "realtime:attic" && caller.UserId != "alice" ? PresenceAccess.Refused("only alice may") : PresenceAccess.Allowed);
    }
}
