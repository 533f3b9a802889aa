namespace PresenceTracker.Tests.Host.Api;

/// <summary>An invalid request gets problem details that name the cause, and changes nothing.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class BadRequestTests(SharedHost host)
{
    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic();

    [Theory]
    [InlineData("30")]
    [InlineData("")]
    [InlineData("s")]
    [InlineData("0s")]
    [InlineData("-5s")]
    [InlineData("500ms")]
    [InlineData("soon")]
    [InlineData("25h")]
    [InlineData("86401s")]
    [InlineData("999999999999999s")]
    public async Task An_invalid_lease_is_rejected(string lease)
    {
        var problem = await AssertRejectedAsync(HttpStatusCode.BadRequest, "{}", "?lease=" + Uri.EscapeDataString(lease));

        Assert.Equal(("lease", lease), ((string)problem["limit"]!, (string)problem["value"]!));
        Assert.Equal("a duration between 1 s and 1 d, for example 30s, 5m or 00:00:30", (string)problem["allowed"]!);
        await Problem.AssertAsync(
            await _node.Http.PostAsync($"/api/presences?lease={Uri.EscapeDataString(lease)}", new StringContent("{}")),
            HttpStatusCode.BadRequest
        );
    }

    [Theory]
    [InlineData("1s")]
    [InlineData("86400s")]
    [InlineData("5m")]
    [InlineData("24h")]
    [InlineData("1d")]
    [InlineData("1.5h")]
    [InlineData("1500ms")]
    [InlineData("1m30s")]
    [InlineData("00:00:30")]
    [InlineData("PT30S")]
    [InlineData("+30+seconds+")]
    public async Task A_lease_from_one_second_to_one_day_is_accepted_in_every_duration_format(string lease) =>
        await _node.PutAsync(_topic, "alice", query: "?lease=" + lease);

    [Theory]
    [InlineData("[]", "not Array")]
    [InlineData("null", "not Null")]
    [InlineData("{", "not valid JSON")]
    [InlineData("hello", "not valid JSON")]
    [InlineData("{\"a\":1,\"a\":2}", "duplicate")]
    [InlineData("{\"phx_ref\":\"x\"}", "phx_ref")]
    [InlineData("{\"a\":\"\\ud800\"}", "surrogate")]
    public async Task An_invalid_meta_is_rejected_with_the_cause(string body, string cause) =>
        Assert.Contains(
            cause,
            (string)(await AssertRejectedAsync(HttpStatusCode.BadRequest, body))["detail"]!,
            StringComparison.OrdinalIgnoreCase
        );

    [Fact]
    public async Task A_body_that_is_not_utf8_is_refused() =>
        await AssertRejectedAsync(HttpStatusCode.BadRequest, new ByteArrayContent([.. "{\"a\":\""u8, 0xff, .. "\"}"u8]));

    [Fact]
    public async Task A_body_of_3000_levels_is_refused() =>
        await AssertRejectedAsync(HttpStatusCode.BadRequest, "{\"a\":" + new string('[', 3_000));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_meta_of_5_KB_is_too_large_with_or_without_Content_Length(bool hasContentLength)
    {
        var body = new ByteArrayContent(new byte[5_000]);
        using var request = new HttpRequestMessage(HttpMethod.Put, HostNode.PathOf(_topic, "alice", "")) { Content = body };
        request.Headers.TransferEncodingChunked = !hasContentLength;

        var problem = await Problem.AssertAsync(await _node.Http.SendAsync(request), HttpStatusCode.RequestEntityTooLarge);

        Assert.Equal(
            ("meta", "at most 4096 bytes", "presence.limits.meta"),
            ((string)problem["limit"]!, (string)problem["allowed"]!, (string)problem["option"]!)
        );
        AssertTopicIsEmpty();
    }

    [Theory]
    [InlineData("PUT", "meta")]
    [InlineData("POST", "body")]
    public async Task A_body_of_100_MB_is_refused_before_it_is_sent(string method, string limit)
    {
        var path = method == "PUT" ? HostNode.PathOf(_topic, "alice", "") : "/api/presences";
        using var request = new HttpRequestMessage(new HttpMethod(method), path) { Content = new UnsentContent(100_000_000) };
        request.Headers.ExpectContinue = true;

        // By default, HttpClient sends the body anyway if the server has not answered within a second.
        using var handler = new SocketsHttpHandler { Expect100ContinueTimeout = Timeout.InfiniteTimeSpan };
        using var http = new HttpClient(handler) { BaseAddress = _node.Url, Timeout = Expect.WaitTimeout };

        var problem = await Problem.AssertAsync(await http.SendAsync(request), HttpStatusCode.RequestEntityTooLarge);

        Assert.Equal((limit, "100000000 bytes"), ((string)problem["limit"]!, (string)problem["value"]!));
        AssertTopicIsEmpty();
    }

    /// <summary>Most clients send the whole body before they read the response, which a connection reset would discard.</summary>
    [Theory]
    [InlineData("PUT", "meta", false)]
    [InlineData("PUT", "meta", true)]
    [InlineData("POST", "body", false)]
    [InlineData("POST", "body", true)]
    public async Task A_client_that_sends_all_of_a_100_MB_body_still_receives_the_413(string method, string limit, bool hasContentLength)
    {
        var path = method == "PUT" ? HostNode.PathOf(_topic, "alice", "") : "/api/presences";
        using var request = new HttpRequestMessage(new HttpMethod(method), path)
        {
            Content = new ByteArrayContent(RawHttp.InvalidItems(100_000_000)),
        };
        request.Headers.TransferEncodingChunked = !hasContentLength;

        var problem = await Problem.AssertAsync(await _node.Http.SendAsync(request), HttpStatusCode.RequestEntityTooLarge);

        Assert.Equal(limit, (string)problem["limit"]!);
        AssertTopicIsEmpty();
    }

    [Theory]
    [InlineData("GET", "/api/nothing", HttpStatusCode.NotFound)]
    [InlineData("POST", "/api/nodes", HttpStatusCode.MethodNotAllowed)]
    [InlineData("PUT", "/api/topics/x/presences/k?owner=", HttpStatusCode.BadRequest)]
    [InlineData("GET", "/api/topics/x/events?nodes=perhaps", HttpStatusCode.BadRequest)]
    public async Task Errors_are_problem_details_regardless_of_the_Accept_header(string method, string target, HttpStatusCode expected)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), target);
        request.Headers.Accept.ParseAdd("text/event-stream");

        await Problem.AssertAsync(await _node.Http.SendAsync(request), expected);
    }

    [Theory]
    [InlineData("PUT", "/api/topics/x%/presences/k", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics/x%FF/presences/k", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics/x%ED%A0%80/presences/k", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics//presences/k", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics/x/presences/", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics/-/presences/k?topic=", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics/x/presences/k?owner=%FF", HttpStatusCode.BadRequest)]
    [InlineData("DELETE", "/api/topics/x/presences/k?owner=%FF", HttpStatusCode.BadRequest)]
    [InlineData("POST", "/api/presences?owner=%FF", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics/x/presences/k?owner=", HttpStatusCode.BadRequest)]
    [InlineData("DELETE", "/api/topics/x/presences/k?owner=", HttpStatusCode.BadRequest)]
    [InlineData("POST", "/api/presences?owner=", HttpStatusCode.BadRequest)]
    [InlineData("POST", "/Api/Presences?owner=%FF", HttpStatusCode.BadRequest)]
    [InlineData("PUT", "/api/topics/x/presences/k?lease=1s&lease=2s", HttpStatusCode.BadRequest)]
    [InlineData("GET", "/api/topics/x/presences?nodes=perhaps", HttpStatusCode.BadRequest)]
    [InlineData("GET", "/api/keys/", HttpStatusCode.BadRequest)]
    [InlineData("GET", "/api/nothing", HttpStatusCode.NotFound)]
    [InlineData("GET", "/api/topics/x", HttpStatusCode.NotFound)]
    [InlineData("POST", "/api/nodes", HttpStatusCode.MethodNotAllowed)]
    [InlineData("PATCH", "/api/presences", HttpStatusCode.MethodNotAllowed)]
    [InlineData("GET", "/api/presences", HttpStatusCode.BadRequest)]
    [InlineData("DELETE", "/api/presences?topic=room:1", HttpStatusCode.BadRequest)]
    [InlineData("DELETE", "/api/presences?key=", HttpStatusCode.BadRequest)]
    public async Task An_invalid_path_query_or_method_gets_problem_details(string method, string target, HttpStatusCode expected)
    {
        // Stop Uri from normalizing the path.
        var uri = new Uri(
            _node.Url.GetLeftPart(UriPartial.Authority) + target,
            new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }
        );
        using var request = new HttpRequestMessage(new HttpMethod(method), uri);

        await Problem.AssertAsync(await _node.Http.SendAsync(request), expected);
    }

    [Theory]
    [InlineData(8_200, 10, HttpStatusCode.RequestUriTooLong, "at most 8192 bytes of path and query")]
    [InlineData(100_000, 10, HttpStatusCode.RequestUriTooLong, "at most 8192 bytes of path and query")]
    [InlineData(10, 33_000, HttpStatusCode.RequestHeaderFieldsTooLarge, "at most 100 with 32768 bytes")]
    public async Task An_oversized_URL_or_header_is_rejected_with_the_limit(int target, int header, HttpStatusCode expected, string allowed)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/api/nodes?" + new string('x', target))
        {
            Headers = { { "X-Long", new string('x', header) } },
        };

        var problem = await Problem.AssertAsync(await _node.Http.SendAsync(request), expected);

        Assert.Equal(allowed, (string)problem["allowed"]!);
    }

    [Theory]
    [InlineData("GET", "/api/topics/x/presences?nodes=1")]
    [InlineData("DELETE", "/api/presences?key=nobody&disconnect=1")]
    public async Task An_invalid_boolean_parameter_is_rejected_with_the_allowed_values(string method, string target)
    {
        var problem = await Problem.AssertAsync(
            await _node.Http.SendAsync(new HttpRequestMessage(new HttpMethod(method), target)),
            HttpStatusCode.BadRequest
        );

        Assert.Equal("true or false", (string)problem["allowed"]!);
    }

    [Fact]
    public async Task An_oversized_key_or_owner_is_rejected()
    {
        var key = await Problem.AssertAsync(
            await _node.Http.PutAsync(HostNode.PathOf(_topic, new string('k', 257), ""), null),
            HttpStatusCode.BadRequest
        );
        var owner = await Problem.AssertAsync(
            await _node.Http.PutAsync(HostNode.PathOf(_topic, "alice", "?owner=" + new string('o', 256)), null),
            HttpStatusCode.BadRequest
        );

        Assert.Equal("key", (string)key["limit"]!);
        Assert.Equal("owner", (string)owner["limit"]!);
        await Problem.AssertAsync(await _node.Http.GetAsync("/api/keys/" + new string('k', 257)), HttpStatusCode.BadRequest);
        AssertTopicIsEmpty();
    }

    private Task<JsonObject> AssertRejectedAsync(HttpStatusCode status, string body, string query = "") =>
        AssertRejectedAsync(status, new ByteArrayContent(Encoding.UTF8.GetBytes(body)), query);

    private async Task<JsonObject> AssertRejectedAsync(HttpStatusCode status, HttpContent body, string query = "")
    {
        var problem = await Problem.AssertAsync(await _node.Http.PutAsync(HostNode.PathOf(_topic, "alice", query), body), status);
        AssertTopicIsEmpty();
        return problem;
    }

    private void AssertTopicIsEmpty() => Assert.Equal(0, _node.Tracker.Count(_topic).Metas);
}

/// <summary>A body that declares its length, and throws if it is sent.</summary>
internal sealed class UnsentContent(long length) : HttpContent
{
    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        throw new InvalidOperationException("the server asked for the body");

    protected override bool TryComputeLength(out long computed)
    {
        computed = length;
        return true;
    }
}
