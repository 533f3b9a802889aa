using PresenceTracker.SignalR.Http;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>On every transport, invalid requests are rejected with a reason and do not affect other clients.</summary>
public sealed class MisbehavingClientTests : WebServerTest
{
    private const string ApiKey = "secret";
    private const string InvalidKey = "Invalid key: __proto__. Expected any other name (option: key).";
    private const string MetaTooLong = "Limit exceeded for meta: 5011 bytes. Allowed: at most 4096 bytes (option: presence.limits.meta).";

    private static readonly string LongText = new('x', 5_000);

    private HubApp _app = null!;
    private SignalRClient _ann = null!;
    private SocketClient _sue = null!;

    /// <summary>Joins two well-behaved clients, one through the hub and one through the socket.</summary>
    public override async Task InitializeAsync()
    {
        _app = DisposeAfterTest(
            await HubApp.StartAsync(
                map: HubApp.SignInByQuery,
                authorizer: new NoCellarAuthorizer(),
                configure: HubApp.TrustAuthorizer,
                add: services => services.Configure<PresenceApiOptions>(api => api.ApiKey = ApiKey)
            )
        );
        _ann = DisposeAfterTest(await SignalRClient.ConnectAsync(_app));
        await _ann.JoinAndReadStateAsync(Room, "ann");
        _sue = DisposeAfterTest(await SocketClient.ConnectAsync(_app.Url));
        await _sue.JoinAsync(Room, """{"key":"sue"}""");
        Assert.Equal(["sue"], (await _ann.NextDiffAsync()).Joins);
    }

    [Fact]
    public async Task Invalid_hub_calls_return_the_reason_and_keep_the_connection_open()
    {
        await using var eve = await SignalRClient.ConnectAsync(_app);
        await eve.AssertRejectedAsync("nobody may enter the cellar", "Join", "cellar", "eve", null);
        await eve.AssertRejectedAsync(MetaTooLong, "Join", Room, "eve", new { text = LongText });
        await eve.AssertRejectedAsync(InvalidKey, "Join", Room, "__proto__", null);
        await eve.AssertRejectedAsync("a JSON object, not String", "Join", Room, "eve", "no object");

        await using (var bob = await SignalRClient.ConnectAsync(new Uri(_app.Hub, "?user=bob")))
        {
            await bob.AssertRejectedAsync("eve is not the key of this user, which is bob", "Join", Room, "eve", null);
        }

        // SignalR itself rejects wrong argument types and unknown methods.
        await eve.GetRejectionAsync("Join", new { no = "topic" }, "eve", null);
        await eve.GetRejectionAsync("Shout", "hello");
        await eve.JoinAndReadStateAsync("room:2", "eve");
        await AssertOthersUnaffectedAsync();
    }

    [Theory]
    [InlineData("no JSON")]
    [InlineData("[1,2,3]")]
    [InlineData("""{"type":1,"target":7,"arguments":[]}""")]
    [InlineData("""{"type":1,"target":"Join","arguments":"no list"}""")]
    public async Task A_malformed_hub_message_closes_only_its_own_connection(string record)
    {
        using var eve = await RawHubSocket.ConnectAsync(_app.Hub);
        Assert.Equal("{}", await eve.ReadRecordAsync());

        await eve.SendAsync(record);

        Assert.StartsWith(
            "{\"type\":7,\"error\":\"Connection closed with an error.\"",
            await eve.ReadRecordAsync(),
            StringComparison.Ordinal
        );
        Assert.Null(await eve.ReadRecordAsync());
        await AssertOthersUnaffectedAsync();
    }

    [Fact]
    public async Task Invalid_socket_joins_return_the_reason_and_keep_the_connection_open()
    {
        using (var bob = await SocketClient.ConnectAsync(_app.Url, "?vsn=2.0.0&user=bob"))
        {
            await bob.AssertRejectedAsync(Room, "phx_join", """{"key":"eve"}""", "eve is not the key of this user, which is bob");
        }

        using var eve = await SocketClient.ConnectAsync(_app.Url);
        await eve.AssertRejectedAsync("cellar", "phx_join", """{"key":"eve"}""", "nobody may enter the cellar");
        await eve.AssertRejectedAsync(Room, "phx_join", $$$"""{"key":"eve","meta":{"text":"{{{LongText}}}"}}""", MetaTooLong, "TooLarge");
        await eve.AssertRejectedAsync(Room, "phx_join", """{"key":"__proto__"}""", InvalidKey, "InvalidRequest");
        await eve.AssertRejectedAsync(
            "realtime:r",
            "phx_join",
            """{"config":{"presence":{"key":"__proto__"}}}""",
            InvalidKey,
            "InvalidRequest"
        );
        await eve.SendAsync("""["1","1","room:2","phx_join",{"key":"eve"}]""");
        Assert.Contains("\"status\":\"ok\"", await eve.ReadAsync(), StringComparison.Ordinal);
        await AssertOthersUnaffectedAsync();
    }

    /// <summary>HTTP callers are backends, so they have no rate limit and may use any key.</summary>
    [Fact]
    public async Task Invalid_HTTP_requests_return_the_reason()
    {
        await Problem.AssertAsync(await PutAsync("eve", "{}"), HttpStatusCode.Unauthorized);
        _app.Http.DefaultRequestHeaders.Authorization = new("Bearer", ApiKey);

        var problem = await Problem.AssertAsync(await PutAsync("__proto__", "{}"), HttpStatusCode.BadRequest);
        Assert.Equal(
            (InvalidKey, "key", "__proto__", "any other name", "key"),
            (Field("detail"), Field("limit"), Field("value"), Field("allowed"), Field("option"))
        );
        await Problem.AssertAsync(await _app.Http.GetAsync("/api/keys/__proto__"), HttpStatusCode.BadRequest);
        await Problem.AssertAsync(await PutAsync("eve", $$"""{"text":"{{LongText}}"}"""), HttpStatusCode.RequestEntityTooLarge);
        await Problem.AssertAsync(await PutAsync("eve", "no JSON"), HttpStatusCode.BadRequest);
        using var lines = new StringContent(
            """
            {"topic":"room:2","key":"__proto__","meta":{}}
            {"topic":"room:2"}
            {"topic":"room:2","key":"eve","meta":{}}
            """
        );
        var outcome = await (await _app.Http.PostAsync("/api/presences", lines)).Content.ReadFromJsonAsync<JsonObject>();

        Assert.Equal((1, 2), ((int)outcome!["tracked"]!, (int)outcome["failed"]!));
        Assert.Equal((1, InvalidKey), ((int)outcome["errors"]![0]!["line"]!, (string)outcome["errors"]![0]!["error"]!));
        Assert.Equal(["eve"], _app.Tracker.List("room:2").Keys);
        await AssertOthersUnaffectedAsync();

        Task<HttpResponseMessage> PutAsync(string key, string meta) =>
            _app.Http.PutAsync($"/api/topics/{Room}/presences/{key}", new StringContent(meta));

        string Field(string member) => (string)problem[member]!;
    }

    /// <summary>Asserts that no extra presence was tracked, and that the well-behaved clients received no events.</summary>
    private async Task AssertOthersUnaffectedAsync()
    {
        Assert.Empty(_app.Tracker.List("cellar"));
        Assert.Equal(["ann", "sue"], _app.Tracker.List(Room).Keys);
        await _app.Tracker.TrackAsync(Room, "last", Owner.Lease(TimeSpan.FromHours(1)));
        Assert.Equal(["last"], (await _ann.NextDiffAsync()).Joins);
        await _sue.ExpectAsync(
            $$$$$"""["1",null,"{{{{{Room}}}}}","presence_diff",{"joins":{"last":{"metas":[{"phx_ref":"*"}]}},"leaves":{}}]"""
        );
    }
}
