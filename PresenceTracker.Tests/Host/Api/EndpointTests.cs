namespace PresenceTracker.Tests.Host.Api;

[Collection(SharedHostCollection.Name)]
public sealed class EndpointTests(SharedHost host)
{
    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic();

    [Fact]
    public async Task A_tracked_presence_is_listed_counted_and_found_until_it_is_deleted()
    {
        var first = await _node.PutAsync(_topic, "alice", """{"device":"phone"}""");
        await _node.PutAsync(_topic, "alice", """{ "device" : "laptop" }""", "?lease=1h&owner=desk");
        await _node.PutAsync(_topic, "bob", "");

        var listed = await _node.GetAsync(HostNode.PathOf(_topic, "presences"));
        Assert.Equal(["alice", "bob"], listed.Select(entry => entry.Key));
        Assert.Equal($$"""{"device":"phone","phx_ref":"{{first}}"}""", listed["alice"]!["metas"]![0]!.ToJsonString());
        Assert.Equal(2, listed["alice"]!["metas"]!.AsArray().Count);
        Assert.Equal("""{"keys":2,"metas":3}""", (await _node.GetAsync(HostNode.PathOf(_topic, "count"))).ToJsonString());
        Assert.Equal(
            [_topic],
            (await _node.GetAsync("/api/keys/alice"))["topics"]!.AsArray().Select(topic => (string)topic!).Where(topic => topic == _topic)
        );

        Assert.Equal(HttpStatusCode.NoContent, (await _node.Http.DeleteAsync(HostNode.PathOf(_topic, "alice", "?owner=desk"))).StatusCode);
        Assert.Equal(HttpStatusCode.NoContent, (await _node.Http.DeleteAsync(HostNode.PathOf(_topic, "alice", ""))).StatusCode);
        var gone = await Problem.AssertAsync(await _node.Http.DeleteAsync(HostNode.PathOf(_topic, "alice", "")), HttpStatusCode.NotFound);
        Assert.Contains("lease:http", (string)gone["detail"]!, StringComparison.Ordinal);
        Assert.Equal("""{"keys":1,"metas":1}""", (await _node.GetAsync(HostNode.PathOf(_topic, "count"))).ToJsonString());
    }

    [Fact]
    public async Task The_topics_are_listed_page_by_page()
    {
        var topics = Enumerable.Range(1, 3).Select(i => $"{_topic}/{i}").ToArray();
        foreach (var topic in topics)
        {
            await _node.PutAsync(topic, "alice");
        }

        await _node.PutAsync(topics[0], "bob");
        var prefix = $"/api/topics?prefix={Uri.EscapeDataString(_topic + "/")}";

        Assert.Equal(
            $$"""{"topics":[{"topic":"{{topics[0]}}","keys":2,"metas":2},{"topic":"{{topics[1]}}","keys":1,"metas":1}]}""",
            (await _node.GetAsync($"{prefix}&limit=2")).ToJsonString()
        );
        Assert.Equal(
            [topics[2]],
            (await _node.GetAsync($"{prefix}&after={Uri.EscapeDataString(topics[1])}"))["topics"]!
                .AsArray()
                .Select(topic => (string)topic!["topic"]!)
        );
        foreach (var limit in (string[])["0", "1001", "-1", "many"])
        {
            var refused = await Problem.AssertAsync(await _node.Http.GetAsync($"{prefix}&limit={limit}"), HttpStatusCode.BadRequest);
            Assert.Equal("1 to 1000", (string)refused["allowed"]!);
        }
    }

    [Fact]
    public async Task A_repeated_put_changes_the_ref_only_if_the_meta_changes()
    {
        var first = await _node.PutAsync(_topic, "alice", """{"n":1}""");

        Assert.Equal(first, await _node.PutAsync(_topic, "alice", """{ "n": 1.0 }"""));
        Assert.NotEqual(first, await _node.PutAsync(_topic, "alice", """{"n":2}"""));
    }

    [Fact]
    public async Task A_lease_that_is_not_renewed_ends()
    {
        await using var events = await _node.WatchAsync(_topic);
        await events.NextAsync("presence_state");

        await _node.PutAsync(_topic, "alice", query: "?lease=1s");

        Assert.NotNull((await events.NextAsync("presence_diff"))["joins"]!["alice"]);
        Assert.NotNull((await events.NextAsync("presence_diff"))["leaves"]!["alice"]);
    }

    [Fact]
    public async Task The_nodes_parameter_adds_the_node_to_each_meta()
    {
        await _node.PutAsync(_topic, "alice", """{"phx_node":"mine"}""");

        Assert.Equal("mine", (string)MetaOf(await _node.GetAsync(HostNode.PathOf(_topic, "presences")))["phx_node"]!);
        Assert.Equal(
            _node.Tracker.Self.Address,
            (string)MetaOf(await _node.GetAsync(HostNode.PathOf(_topic, "presences?nodes=true")))["phx_node"]!
        );
    }

    [Fact]
    public async Task The_node_list_describes_the_local_node()
    {
        await _node.PutAsync(_topic, "alice");

        var listed = await _node.GetAsync("/api/nodes");

        Assert.Equal(_node.Tracker.Self.Address, (string)listed["self"]!);
        var self = Assert.Single(listed["nodes"]!.AsArray())!;
        Assert.Equal(_node.Tracker.Self.Address, (string)self["address"]!);
        Assert.Equal("up", (string)self["state"]!);
        Assert.True((bool)self["self"]!);
        Assert.Matches("^[0-9]+-[0-9a-f]{16}$", (string)self["incarnation"]!);
        Assert.Equal(8, self["contexts"]!.AsArray().Count);
        Assert.Equal(0, (int)self["lag"]!);
        Assert.True((int)self["presences"]! > 0);
        Assert.Equal("""{"messages":0,"bytes":0}""", self["sent"]!.ToJsonString());
        Assert.Equal("""{"messages":0,"bytes":0}""", self["received"]!.ToJsonString());
    }

    [Fact]
    public async Task Readiness_lists_quarantined_nodes_only_for_a_caller_with_the_API_key()
    {
        await using var node = await HostNode.StartAsync("--api-key", "secret");

        node.Http.DefaultRequestHeaders.Authorization = null;
        Assert.Equal("""{"status":"ready","quarantinedCount":0}""", await node.Http.GetStringAsync("/health/ready"));
        node.Http.DefaultRequestHeaders.Authorization = new("Bearer", "secret");
        Assert.Equal("""{"status":"ready","quarantinedCount":0,"quarantined":[]}""", await node.Http.GetStringAsync("/health/ready"));
    }

    [Theory]
    [InlineData("/health/live", "live")]
    [InlineData("/health/ready", "ready")]
    public async Task Health_checks_respond_to_GET_and_HEAD(string path, string status)
    {
        Assert.Equal(status, (string)(await _node.GetAsync(path))["status"]!);

        // Some load balancers probe with HEAD.
        using var request = new HttpRequestMessage(HttpMethod.Head, path);
        using var answer = await _node.Http.SendAsync(request);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
    }

    [Fact]
    public async Task Metrics_are_served_in_the_Prometheus_format()
    {
        await _node.PutAsync(_topic, "alice");

        var metrics = await _node.Http.GetStringAsync("/metrics");
        Assert.Contains("service_name=\"PresenceTracker\"", metrics, StringComparison.Ordinal);

        Assert.Matches("(?m)^presence_presences\\{[^}]*\\} [1-9]", metrics);
    }

    [Fact]
    public async Task A_client_can_join_with_MessagePack_and_stateful_reconnect()
    {
        await using var game = new HubConnectionBuilder().WithUrl(_node.Hub).AddMessagePackProtocol().WithStatefulReconnect().Build();
        await game.StartAsync().InTime();

        await game.InvokeAsync<string>("Join", _topic, "ann", new Dictionary<string, object> { ["level"] = 7 }).InTime();

        Assert.Equal("""{"level":7}""", Assert.Single(_node.Tracker.List(_topic)).Meta.ToString());
    }

    [Fact]
    public async Task The_OpenAPI_document_has_a_summary_for_every_route()
    {
        var paths = (await _node.GetAsync("/openapi/v1.json"))["paths"]!.AsObject();

        string[] expected =
        [
            "/api/bans",
            "/api/connections",
            "/api/events",
            "/api/keys/{key}",
            "/api/last-seen",
            "/api/nodes",
            "/api/presences",
            "/api/topics",
            "/api/topics/{topic}/count",
            "/api/topics/{topic}/events",
            "/api/topics/{topic}/messages",
            "/api/topics/{topic}/presences",
            "/api/topics/{topic}/presences/{key}",
            "/health/live",
            "/health/ready",
        ];
        Assert.Equal(expected, paths.Select(path => path.Key).Order(StringComparer.Ordinal));
        Assert.All(paths.SelectMany(path => path.Value!.AsObject()), operation => Assert.NotNull(operation.Value!["summary"]));
    }

    private static JsonNode MetaOf(JsonObject listed) => listed["alice"]!["metas"]![0]!;
}
