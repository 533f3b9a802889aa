using Microsoft.AspNetCore.Routing;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;
using PresenceTracker.Host.Tokens;

namespace PresenceTracker.Tests.Host.Security;

/// <summary>A Host with <c>--jwt-secret</c>, as its users and its backend see it.</summary>
public sealed class UserTokenTests(UserTokenTests.TokenHost host) : IClassFixture<UserTokenTests.TokenHost>
{
    private const string ApiKey = "the-api-key";

    private static readonly string[] UserRequests =
    [
        "POST /hubs/presence/negotiate",
        "GET /hubs/presence",
        "GET /socket/websocket",
        "GET /api/topics/room:1/presences",
        "GET /api/topics/room:1/count",
        "GET /api/topics/room:1/events",
        "POST /api/topics/room:1/messages",
    ];

    private static readonly Dictionary<string, (string Token, string Code, string Reason)> Invalid = new()
    {
        ["missing"] = ("", "Unauthenticated", "requires a user token"),
        ["not a JWT"] = ("a.b.c", "Unauthenticated", "well-formed JWT"),
        ["unsigned"] = (TestJwts.Sign(new { alg = "none" }, TestJwts.Payload(), _ => []), "Unauthenticated", "signed with HS256"),
        ["no signature"] = (TestJwts.Sign(new { alg = "HS256" }, TestJwts.Payload(), _ => []), "Unauthenticated", "signature"),
        ["other algorithm"] = (TestJwts.Sign(new { alg = "RS256" }, TestJwts.Payload(), _ => [1]), "Unauthenticated", "signed with HS256"),
        ["other key"] = (TestJwts.Hs256(secret: new string('x', 32)), "Unauthenticated", "signature"),
        ["other audience"] = (TestJwts.Hs256("""{"aud":"shop"}"""), "Unauthenticated", "audience"),
        ["other issuer"] = (TestJwts.Hs256("""{"iss":"https://other.example"}"""), "Unauthenticated", "issuer"),
        ["expired"] = (TestJwts.Hs256($$"""{"exp":{{DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 31}}}"""), "TokenExpired", "expired at"),
        ["no exp"] = (TestJwts.Hs256("""{"exp":null}"""), "Unauthenticated", "no exp"),
        ["no sub"] = (TestJwts.Hs256("""{"sub":null}"""), "Unauthenticated", "no sub"),
        ["misspelled claim"] = (TestJwts.Hs256("""{"presence":{"joins":["*"]}}"""), "Unauthenticated", "Unknown member 'joins'"),
        ["empty array"] = (TestJwts.Hs256("""{"presence":[]}"""), "Unauthenticated", "must be a JSON object"),
        ["inner wildcard"] = (TestJwts.Hs256("""{"presence":{"join":["a*b"]}}"""), "Unauthenticated", "Invalid pattern 'a*b'"),
    };

    public static TheoryData<string> InvalidTokens => [.. Invalid.Keys];

    private HostNode Node => host.Node;

    [Theory]
    [MemberData(nameof(InvalidTokens))]
    public async Task An_invalid_token_is_rejected_on_every_endpoint_with_the_reason(string kind)
    {
        var (token, code, reason) = Invalid[kind];
        foreach (var request in UserRequests.Append("GET /socket/longpoll?vsn=2.0.0"))
        {
            using var response = await SendAsync(request, token);
            var body = (await response.Content.ReadFromJsonAsync<JsonObject>())!;
            var status = request.Contains("longpoll", StringComparison.Ordinal) ? 403 : 401;
            Assert.Equal((request, status, code), (request, (int)body["status"]!, (string?)body["code"]));
            Assert.Contains(reason, (string)(body["detail"] ?? body["reason"])!, StringComparison.Ordinal);
        }

        var reply = JsonNode.Parse((await JoinRealtimeAsync("lobby", token))!)![4]!;
        Assert.Equal(("error", code), ((string?)reply["status"], (string?)reply["response"]!["code"]));
        Assert.Contains(token == "" ? "requires authentication" : reason, (string)reply["response"]!["reason"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_meta_of_a_renewed_Supabase_token_replaces_that_of_the_previous_one()
    {
        using var client = await ConnectRealtimeAsync();
        await SendAsync("phx_join", new { config = new { }, access_token = TokenWith("""{"name":"Dee","role":"staff"}""") });
        await SendAsync("presence", new { @event = "track", payload = new { device = "phone" } });

        await SendAsync("access_token", new { access_token = TokenWith("""{"name":"Dora"}""") });

        await Expect.UntilAsync(() => $"{Node.Tracker.List("realtime:renewed").Single().Meta}".Contains("Dora"), "the new meta");
        var listed = Assert.Single(Node.Tracker.List("realtime:renewed"));
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse("""{"device":"phone","name":"Dora"}"""), listed.Meta.As<JsonObject>()), $"{listed}");

        static string TokenWith(string meta) =>
            TestJwts.Hs256($$$"""{"sub":"dee","presence":{"join":"realtime:renewed","meta":{{{meta}}} }}""");

        async Task SendAsync(string name, object payload)
        {
            await client.SendAsync(JsonSerializer.Serialize<object[]>(["1", "1", "realtime:renewed", name, payload]));
            Assert.Contains("\"status\":\"ok\"", Assert.Single(await client.ReadRepliesAsync(1)), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(24_400, HttpStatusCode.OK, HttpStatusCode.OK, "keys")]
    [InlineData(24_600, HttpStatusCode.Unauthorized, HttpStatusCode.Unauthorized, "32768")]
    [InlineData(60_000, HttpStatusCode.RequestUriTooLong, HttpStatusCode.RequestHeaderFieldsTooLarge, "32768")]
    public async Task A_token_can_have_up_to_32_KiB(int claimLength, HttpStatusCode inQuery, HttpStatusCode inHeader, string text)
    {
        const string Request = "GET /api/topics/user:ann/count";
        var token = TestJwts.Hs256($$"""{"groups":"{{new string('g', claimLength)}}"}""");

        Assert.Equal((inQuery, inHeader), (await StatusAsync($"{Request}?access_token={token}", ""), await StatusAsync(Request, token)));
        Assert.Contains(text, await TextAsync($"{Request}?access_token={token}", ""), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejection_is_counted_with_its_reason()
    {
        var early = TestJwts.Hs256($$"""{"nbf":{{DateTimeOffset.UtcNow.AddMinutes(5).ToUnixTimeSeconds()}}}""");

        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync("GET /api/topics/user:ann/count", early));

        await Eventually.HoldsAsync("the rejection to be counted", TimeSpan.FromSeconds(10), async () =>
            (await TextAsync("GET /metrics", ApiKey))
                .Split('\n')
                .Any(line =>
                    line.StartsWith("presence_tokens_rejected_total", StringComparison.Ordinal)
                    && line.Contains("reason=\"not_yet_valid\"", StringComparison.Ordinal)
                )
                ? null
                : "no such series"
        );
    }

    [Fact]
    public async Task A_token_is_accepted_as_the_authToken_of_phoenix()
    {
        var token = TestJwts.Hs256();
        using var socket = new System.Net.WebSockets.ClientWebSocket();
        socket.Options.AddSubProtocol("phoenix");
        socket.Options.AddSubProtocol($"base64url.bearer.phx.{Convert.ToBase64String(Encoding.UTF8.GetBytes(token)).TrimEnd('=')}");
        using var poll = new HttpRequestMessage(HttpMethod.Get, "/socket/longpoll?vsn=2.0.0");
        poll.Headers.Add("X-Phoenix-AuthToken", token);

        await socket.ConnectAsync(new Uri($"ws://{Node.Url.Authority}/socket/websocket?vsn=2.0.0"), default).InTime();
        using var opened = await Node.Http.SendAsync(poll);

        Assert.Equal("phoenix", socket.SubProtocol);
        Assert.NotNull((await opened.Content.ReadFromJsonAsync<JsonObject>())!["token"]);
    }

    [Fact]
    public async Task Every_other_route_with_data_needs_the_API_key()
    {
        var routes = Node
            .Services.GetRequiredService<EndpointDataSource>()
            .Endpoints.OfType<RouteEndpoint>()
            .Select(endpoint => (Path: "/" + endpoint.RoutePattern.RawText!.TrimStart('/'), endpoint.Metadata))
            .Where(route => route.Path.Split('/') is [_, "api" or "metrics", ..] or [_, "rooms", "data", ..])
            .Select(route => $"{route.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods[0] ?? "GET"} {route.Path}")
            .Select(request =>
                request.Replace("{topic}", "room:1", StringComparison.Ordinal).Replace("{key}", "bob", StringComparison.Ordinal)
            )
            .Except(UserRequests)
            .ToList();
        Assert.Superset(new HashSet<string> { "GET /api/nodes", "GET /api/events", "GET /metrics", "PUT /api/bans" }, routes.ToHashSet());

        foreach (var request in routes)
        {
            foreach (var token in new[] { "", TestJwts.Hs256("""{"presence":{"join":"*","friends":"*"}}""") })
            {
                Assert.Equal((request, HttpStatusCode.Unauthorized), (request, await StatusAsync(request, token)));
            }
        }

        foreach (var request in new[] { "GET /api/nodes", "GET /api/topics", "GET /metrics", "PUT /api/topics/leased/presences/bob" })
        {
            Assert.Equal((request, HttpStatusCode.OK), (request, await StatusAsync(request, ApiKey)));
        }

        Assert.Equal(HttpStatusCode.OK, await StatusAsync("GET /health/ready", ""));
    }

    [Fact]
    public async Task The_presence_claim_decides_what_a_user_can_do()
    {
        await using var ann = await ConnectAsync(
            TestJwts.Hs256("""{"presence":{"join":["room:7","team:3:*"],"list":["lobby"],"friends":["bob"],"meta":{"name":"Ann"}}}""")
        );

        await ann.CallAsync("Join", "room:7", null, new { name = "Boss", device = "phone" });
        await ann.CallAsync("Join", "team:3:chat", "ann", null);
        await ann.CallAsync("SendToTopic", "room:7", "hello", 1);
        await ann.CallAsync("List", "team:3:other");
        await ann.CallAsync("Watch", "lobby");
        await ann.CallAsync("IsOnline", (object)new[] { "bob" });

        var presence = Assert.Single(Node.Tracker.List("room:7"));
        Assert.Equal(
            ("ann", "Ann", "phone"),
            (presence.Key, (string?)presence.Meta.As<JsonObject>()!["name"], (string?)presence.Meta.As<JsonObject>()!["device"])
        );
        const string Forbidden = "ForbiddenHubException";
        await ann.AssertRejectedAsync(Forbidden, "Join", "team:3:x", "bob", null);
        await ann.AssertRejectedAsync(Forbidden, "Join", "room:70", null, null);
        await ann.AssertRejectedAsync(Forbidden, "Join", "lobby", null, null);
        await ann.AssertRejectedAsync(Forbidden, "Join", "user:ann", null, null);
        await ann.AssertRejectedAsync(Forbidden, "SendToTopic", "lobby", "hello", 1);
        await ann.AssertRejectedAsync(Forbidden, "ListenToTopic", "team:4:chat");
        await ann.AssertRejectedAsync(Forbidden, "IsOnline", (object)new[] { "bob", "carol" });
    }

    [Fact]
    public async Task A_token_without_the_claim_gets_the_default_topics_and_its_sub_is_taken_literally()
    {
        const string NameIdentifier = System.Security.Claims.ClaimTypes.NameIdentifier;
        var token = TestJwts.Hs256($$"""{"sub":"*","{{NameIdentifier}}":"bob"}""");
        await using var star = await ConnectAsync(token);

        await star.CallAsync("Join", "user:*", null, null);

        Assert.Equal(["*"], Node.Tracker.List("user:*").Keys);
        await star.AssertRejectedAsync("ForbiddenHubException", "Join", "user:bob", null, null);
        await star.AssertRejectedAsync("ForbiddenHubException", "IsOnline", (object)new[] { "bob" });
        Assert.Equal(HttpStatusCode.OK, await StatusAsync($"GET /api/topics/user:*/count?access_token={token}", ""));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync("GET /api/topics/user:bob/count", token));
        Assert.Contains("\"status\":\"ok\"", await JoinRealtimeAsync("lobby", token), StringComparison.Ordinal);
        Assert.Contains("Forbidden", await JoinRealtimeAsync("vault", token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backend_still_joins_under_any_key_and_bans_over_HTTP()
    {
        await using var backend = await ConnectAsync(ApiKey);
        await backend.JoinAsync("anywhere", "anyone");
        var eve = TestJwts.Hs256("""{"sub":"eve"}""");

        Assert.Equal(HttpStatusCode.OK, await StatusAsync("PUT /api/bans?key=eve&seconds=600&reason=spam", ApiKey));
        var ban = Assert.Single(JsonNode.Parse(await TextAsync("GET /api/bans", ApiKey))!["bans"]!.AsArray())!;
        Assert.Equal(("eve", null, "spam"), ((string?)ban["key"], (string?)ban["topic"], (string?)ban["reason"]));
        Assert.Contains("\"Banned\"", await TextAsync("GET /api/topics/user:eve/count", eve), StringComparison.Ordinal);

        Assert.Equal(HttpStatusCode.NoContent, await StatusAsync("DELETE /api/bans?key=eve", ApiKey));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync("GET /api/topics/user:eve/count", eve));
        Assert.Equal("""{"count":0,"bans":[]}""", await TextAsync("GET /api/bans", ApiKey));
        foreach (var query in new[] { "key=eve", "key=eve&seconds=10m", "seconds=1", "key=eve&seconds=1&topic=" })
        {
            Assert.Equal((query, HttpStatusCode.BadRequest), (query, await StatusAsync($"PUT /api/bans?{query}", ApiKey)));
        }
    }

    [Fact]
    public async Task The_token_command_prints_a_token_that_the_Host_accepts()
    {
        var token = TokenCommand.Run([
            "--user",
            "cleo",
            "--join",
            "printed:*",
            "--meta",
            """{"role":"guest"}""",
            .. TokenHost.TokenOptions,
        ]);
        await using var cleo = await ConnectAsync(token);

        await cleo.CallAsync("Join", "printed:1", null, null);

        Assert.Equal(["cleo {\"role\":\"guest\"}"], Node.Tracker.List("printed:1").Select(presence => $"{presence.Key} {presence.Meta}"));
        Assert.Contains(
            "--jwt-secret",
            Assert.Throws<HostStartException>(() => TokenCommand.Run(["--user", "ann"])).Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("at least 32 bytes", "--jwt-secret", "twelve-bytes")]
    [InlineData("is empty", "--jwt-secret", "")]
    [InlineData("without comments", "--jwt-secret", "# this one is in use since the first of March\n" + TestJwts.Secret)]
    [InlineData("differs from the API key", "--jwt-secret", TestJwts.Secret, "--api-key", TestJwts.Secret)]
    [InlineData("require --jwt-audience", "--jwt-issuer", TestJwts.Issuer)]
    [InlineData("requires --jwt-issuer", "--jwt-keys-url", "https://issuer.example/keys", "--jwt-audience", "a")]
    [InlineData("an https:// URL", "--jwt-keys-url", "http://issuer.example/keys", "--jwt-audience", "a")]
    [InlineData("an https:// URL", "--jwt-issuer", "http://issuer.example", "--jwt-audience", "a")]
    [InlineData("requires --jwt-audience", "--jwt-secret", TestJwts.Secret, "--jwt-audience-claim", "azp")]
    [InlineData("cannot be iss", "--jwt-secret", TestJwts.Secret, "--jwt-audience-claim", "iss", "--jwt-audience", "a")]
    [InlineData("separated by commas", "--jwt-secret", TestJwts.Secret, "--jwt-audience", ",")]
    [InlineData("separated by commas", "--jwt-issuer", "https://a.example https://b.example", "--jwt-audience", "a")]
    [InlineData("one claim", "--jwt-secret", TestJwts.Secret, "--jwt-user-claim", "sub,oid")]
    [InlineData("need a key", "--jwt-topics", "room:*")]
    [InlineData("Invalid pattern '*:room'", "--jwt-secret", TestJwts.Secret, "--jwt-topics", "*:room")]
    [InlineData("--insecure cannot", "--jwt-secret", TestJwts.Secret, "--insecure")]
    public void Invalid_token_options_fail_startup(string expected, params string[] arguments)
    {
        var message = Assert.Throws<HostStartException>(() => HostApplication.ReadSettings(arguments)).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain(TestJwts.Secret, message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_an_API_key_the_backend_routes_are_closed_and_each_line_is_a_secret()
    {
        var second = new string('2', 32);
        await using var node = await HostNode.StartAsync("--jwt-secret", $"{TestJwts.Secret}\r\n\r\n{second}\r\n", "--jwt-topics", "*");

        using var write = await node.Http.PutAsync("/api/topics/room/presences/bob", null);
        using var read = await node.Http.GetAsync($"/api/topics/room/count?access_token={TestJwts.Hs256(secret: second)}");

        Assert.Equal((HttpStatusCode.Unauthorized, HttpStatusCode.OK), (write.StatusCode, read.StatusCode));
    }

    [Fact]
    public async Task The_selected_claims_replace_the_name_and_avatar_of_a_user_but_not_those_of_a_backend()
    {
        string[] claims = ["--jwt-name-claim=profile.full_name", "--jwt-avatar-claim=picture"];
        await using var node = await HostNode.StartAsync([
            "--api-key",
            ApiKey,
            "--jwt-secret",
            TestJwts.Secret,
            "--jwt-topics=*",
            .. claims,
        ]);
        (string Token, string Meta)[] cases =
        [
            (TestJwts.Hs256("""{"profile":{"full_name":"Ann"},"picture":"/a.png"}"""), """{"name":"Ann","avatar":"/a.png"}"""),
            (TestJwts.Hs256("""{"name":"Other","picture":7}"""), "{}"),
            (TestJwts.Hs256("""{"profile":{"full_name":"Ann"},"presence":{"join":["*"],"meta":{"name":"A"}}}"""), """{"name":"A"}"""),
            (ApiKey, """{"name":"Boss","avatar":"/b.png"}"""),
        ];

        foreach (var (index, (token, meta)) in cases.Index())
        {
            await using var client = await SignalRClient.ConnectAsync(new Uri(node.Hub, $"?access_token={token}"));
            await client.JoinAsync($"room:{index}", "ann", new { name = "Boss", avatar = "/b.png" });
            Assert.Equal(meta, $"{Assert.Single(node.Tracker.List($"room:{index}")).Meta}");
        }
    }

    private Task<SignalRClient> ConnectAsync(string token) => SignalRClient.ConnectAsync(new Uri(Node.Hub, $"?access_token={token}"));

    private Task<SocketClient> ConnectRealtimeAsync() =>
        SocketClient.ConnectToAsync(new Uri($"ws://{Node.Url.Authority}/realtime/v1/websocket?vsn=2.0.0&apikey=anon"));

    private async Task<string?> JoinRealtimeAsync(string channel, string token)
    {
        using var client = await ConnectRealtimeAsync();
        await client.SendAsync($$"""["1","1","realtime:{{channel}}","phx_join",{"config":{},"access_token":"{{token}}"}]""");
        return await client.ReadAsync();
    }

    private async Task<HttpStatusCode> StatusAsync(string request, string token)
    {
        using var response = await SendAsync(request, token);
        return response.StatusCode;
    }

    private async Task<string> TextAsync(string request, string token)
    {
        using var response = await SendAsync(request, token);
        return await response.Content.ReadAsStringAsync();
    }

    private async Task<HttpResponseMessage> SendAsync(string request, string token)
    {
        using var message = new HttpRequestMessage(HttpMethod.Parse(request.Split(' ')[0]), request.Split(' ')[1]);
        if (token != "")
            message.Headers.Add("Authorization", $"Bearer {token}");
        return await Node.Http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
    }

    public sealed class TokenHost : IAsyncLifetime
    {
        internal static string[] TokenOptions { get; } =
        ["--jwt-secret", TestJwts.Secret, "--jwt-issuer", TestJwts.Issuer, "--jwt-audience", TestJwts.Audience];

        internal HostNode Node { get; private set; } = null!;

        public async Task InitializeAsync() =>
            Node = await HostNode.StartAsync(["--api-key", ApiKey, "--jwt-topics", "user:{sub},realtime:lobby", .. TokenOptions]);

        public async Task DisposeAsync() => await Node.DisposeAsync();
    }
}
