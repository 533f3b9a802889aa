using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Host.Api;

/// <summary>A write does what it says, or is rejected.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class UnknownInputTests(SharedHost host)
{
    private const string Ban = "PUT /api/bans?key=KEY&seconds=600";
    private const string Unban = "DELETE /api/bans?key=KEY";
    private const string Remove = "DELETE /api/presences?key=KEY";
    private const string RemoveOwner = "DELETE /api/presences?owner=KEY";
    private const string Untrack = "DELETE /api/topics/TOPIC/presences/KEY?";
    private const string Track = "PUT /api/topics/TOPIC-new/presences/KEY?lease=1h";
    private const string Bulk = "POST /api/presences?lease=1h";
    private const string Line = """{"topic":"TOPIC-new","key":"KEY"}""";

    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic();
    private readonly string _key = $"{Guid.NewGuid():N}";

    [Theory]
    [InlineData(Ban + "&topik=TOPIC", "topik", "key, seconds, topic, reason")]
    [InlineData(Ban + "&channel=", "channel", "topic")]
    [InlineData(Ban + "&topic[]=TOPIC", "topic[]", "topic")]
    [InlineData(Ban + "&amp;topic=TOPIC", "amp;topic", "topic")]
    [InlineData(Unban + "&topik=TOPIC", "topik", "key, topic")]
    [InlineData(Remove + "&onwer=a", "onwer", "owner")]
    [InlineData(RemoveOwner + "&user=bob", "user", "key")]
    [InlineData(Untrack + "onwer=other", "onwer", "owner")]
    [InlineData("DELETE /rooms/data/presences?key=KEY&topik=TOPIC", "topik", "topic")]
    [InlineData(Track + "&invisble=true", "invisble", "invisible")]
    [InlineData(Track + "&hidden", "hidden", "invisible")]
    [InlineData(Track + "&ttl=60", "ttl", "lease")]
    [InlineData(Bulk + "&invisble=true", "invisble", "lease, owner, invisible")]
    [InlineData("GET /api/bans?user=KEY", "user", "key")]
    [InlineData("GET /api/presences?topic=TOPIC&user=KEY", "user", "key")]
    [InlineData("GET /api/topics?prefx=TOPIC", "prefx", "prefix")]
    [InlineData("GET /api/topics/TOPIC/presences?user=KEY", "user", "keys")]
    public async Task An_unknown_parameter_is_rejected_with_those_of_the_route(string request, string sent, string expected)
    {
        var detail = await AssertRejectedAsync(request, request.StartsWith(Bulk, StringComparison.Ordinal) ? Text(Line) : null);

        Assert.Contains($"'{sent}'", detail, StringComparison.Ordinal);
        Assert.Contains(expected, detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Ban + "&topic=TOPIC&TOPic=other", "topic")]
    [InlineData(Ban + "&key=bob", "key")]
    [InlineData(Ban + "&reason=a&reason=b", "reason")]
    [InlineData("DELETE /api/last-seen?key=KEY&key=bob", "key")]
    [InlineData("PUT /api/topics/-/presences/KEY?topic=a&topic=b", "topic")]
    [InlineData("POST /api/topics/TOPIC/messages?name=a&name=b", "name")]
    [InlineData(Track + "&owner=&owner=b", "owner")]
    [InlineData(Track + "&topic=other", "topic")]
    [InlineData(Untrack + "key=bob", "key")]
    public async Task A_parameter_with_two_values_is_rejected(string request, string name) =>
        Assert.Contains($"'{name}' has more than one value", await AssertRejectedAsync(request, null), StringComparison.Ordinal);

    [Theory]
    [InlineData(Ban, """{"topik":"TOPIC"}""")]
    [InlineData(Ban, "TOPIC")]
    [InlineData(Ban, "{}")]
    [InlineData(Unban, """{"in":"TOPIC"}""")]
    [InlineData(Remove, "topik=TOPIC")]
    [InlineData("DELETE /rooms/data/presences?key=KEY", """{"topik":"TOPIC"}""")]
    public async Task A_ban_an_unban_and_a_removal_reject_any_body(string request, string body)
    {
        Assert.Contains("does not accept a body", await AssertRejectedAsync(request, Text(body)), StringComparison.Ordinal);
        Assert.Contains("does not accept a body", await AssertRejectedAsync(request, Chunked(body)), StringComparison.Ordinal);
    }

    /// <summary>Node's <c>http.request</c> sends a PUT in this way.</summary>
    [Fact]
    public async Task A_ban_with_an_empty_chunked_body_is_accepted()
    {
        using var response = await SendAsync(Ban, Chunked(""));

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Theory]
    [InlineData(Ban + "&topic=", null)]
    [InlineData(Ban + "&topic", null)]
    [InlineData(Ban + "&topic=&topic=", null)]
    [InlineData(Unban + "&topic=", null)]
    [InlineData(Remove + "&topic=", null)]
    [InlineData(Remove + "&owner=", null)]
    [InlineData(RemoveOwner + "&key=", null)]
    [InlineData(Track + "&invisible=", null)]
    [InlineData(Track, "invisible=true")]
    [InlineData(Bulk, """{"topic":"TOPIC-new","key":"KEY","hidden":true}""")]
    [InlineData(Bulk, """{"invisible":true,"presences":[""" + Line + "]}")]
    public async Task An_empty_parameter_or_an_unknown_member_of_a_bulk_item_is_rejected(string request, string? body) =>
        await AssertRejectedAsync(request, body is null ? null : Text(body));

    [Fact]
    public async Task A_track_keeps_a_meta_whose_fields_are_named_like_parameters()
    {
        const string Fields = """{"topic":"news","key":"C","owner":"bob","invisible":true}""";

        await AssertAcceptedAsync(Track, Fields);
        await AssertAcceptedAsync(Bulk, $$"""{"topic":"TOPIC","key":"KEY","meta":{{Fields}}}""");

        Assert.Equal([Fields, Fields], _node.Tracker.GetByKey(_key).Select(presence => $"{presence.Meta}"));
    }

    [Theory]
    [InlineData(Untrack, """{"topic":"cats","key":"C","owner":"bob"}""")]
    [InlineData(Untrack + "lease=30s&invisible=false", null)]
    [InlineData(Untrack + "topic=TOPIC", null)]
    [InlineData("DELETE /api/topics/-/presences/-?topic=TOPIC&topic=TOPIC&key=KEY", null)]
    public async Task A_lease_ends_with_the_URL_and_the_body_that_tracked_it(string request, string? body)
    {
        await _node.PutAsync(_topic, _key);

        await AssertAcceptedAsync(request, body);

        Assert.Empty(_node.Tracker.GetByKey(_key));
    }

    [Fact]
    public async Task An_equal_repetition_counts_as_one_value()
    {
        await AssertAcceptedAsync(Track + "&owner=web&OWNER=w%65b", null);
        await AssertAcceptedAsync(Bulk + "&owner=web&owner=web", """{"topic":"TOPIC","key":"KEY"}""");
        Assert.Equal(["lease:web", "lease:web"], _node.Tracker.GetByKey(_key).Select(presence => presence.Owner));

        await AssertAcceptedAsync(Untrack + "owner=web&owner=web", null);
        await AssertAcceptedAsync(Ban + "&topic=TOPIC&topic=TOPIC", null);
        Assert.Equal(_topic, _node.Tracker.FindBan(_topic, _key)?.Topic);

        await AssertAcceptedAsync(Unban + "&topic=TOPIC&topic=TOPIC", null);
        await AssertAcceptedAsync("DELETE /api/last-seen?key=KEY&key=KEY", null);
        Assert.Null(_node.Tracker.FindBan(_topic, _key));
    }

    [Theory]
    [InlineData("_=1700000000", null)]
    [InlineData("access_token=abc&apikey=abc", null)]
    [InlineData("", "")]
    public async Task Every_route_accepts_a_cache_buster_credentials_and_an_empty_body(string query, string? body)
    {
        foreach (var operation in await ApiOperation.ListAsync(_node))
        {
            using var response = await operation.SendAsync(_node, operation.Needed, query, body is null ? null : Text(body));
            Assert.True(response.IsSuccessStatusCode, $"{operation.Id}: {response.StatusCode}");
        }
    }

    [Fact]
    public async Task Writes_and_filtered_reads_reject_an_unknown_parameter_and_other_reads_warn_once_without_revealing_it()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Http");
        await using var node = await HostNode.StartAsync(services => services.AddSingleton<ILoggerProvider>(log), []);
        var operations = await ApiOperation.ListAsync(node);
        string[] filtered = ["FindPresences", "ListBans", "ListPresences", "ListTopics", "WatchTopics"];
        var reads = operations.FindAll(operation => operation.Method == HttpMethod.Get && !filtered.Contains(operation.Id));

        foreach (var operation in operations)
        {
            foreach (var query in (string[])["secret1", "ttl=secret2"])
            {
                using var response = await operation.SendAsync(node, operation.Needed, query);
                var expected = reads.Contains(operation) ? HttpStatusCode.OK : HttpStatusCode.BadRequest;
                Assert.Equal((operation.Id, expected), (operation.Id, response.StatusCode));
            }
        }

        Assert.Equal(reads.Count, log.Entries.Count);
        Assert.All(reads.Zip(log.Entries), pair =>
        {
            Assert.Contains($"GET {pair.First.Path}.", pair.Second.Text, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", pair.Second.Text, StringComparison.Ordinal);
        });
    }

    private StringContent Chunked(string body)
    {
        var content = Text(body);
        content.Headers.ContentLength = null;
        return content;
    }

    private StringContent Text(string body) => new(Fill(body), Encoding.UTF8, "application/json");

    private string Fill(string text) =>
        text.Replace("TOPIC", _topic, StringComparison.Ordinal).Replace("KEY", _key, StringComparison.Ordinal);

    private async Task<HttpResponseMessage> SendAsync(string line, HttpContent? body)
    {
        var parts = Fill(line).Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]) { Content = body };
        return await _node.Http.SendAsync(request);
    }

    private async Task AssertAcceptedAsync(string request, string? body)
    {
        using var response = await SendAsync(request, body is null ? null : Text(body));
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Also asserts that the key's presences and bans have not changed.</summary>
    /// <returns>The error message.</returns>
    private async Task<string> AssertRejectedAsync(string request, HttpContent? body)
    {
        if (request.StartsWith(Unban, StringComparison.Ordinal))
            await _node.Tracker.BanAsync(_key, TimeSpan.FromHours(1));
        else
            await Task.WhenAll(_node.PutAsync(_topic, _key), _node.PutAsync($"{_topic}-2", _key, query: $"?lease=1h&owner={_key}"));
        var before = State();

        using var response = await SendAsync(request, body);

        var problem = await Problem.AssertAsync(response, HttpStatusCode.BadRequest);
        Assert.Equal(before, State());
        return (string)problem["detail"]!;

        (int, int) State() => (_node.Tracker.GetByKey(_key).Count, _node.Tracker.ListBans().Count(ban => ban.Key == _key));
    }
}
