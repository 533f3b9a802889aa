using System.IO.Compression;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Tests.Host.Api;

/// <summary>A part of a request that the API does not read never widens a call.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class IgnoredInputTests(SharedHost host)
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
    [InlineData(Ban + "&channel=TOPIC", "channel", "topic")]
    [InlineData(Ban + "&Room=TOPIC", "Room", "topic")]
    [InlineData(Ban + "&room_id=7", "room_id", "topic")]
    [InlineData(Ban + "&channelName=TOPIC", "channelName", "topic")]
    [InlineData(Ban + "&channel=&channel=TOPIC", "channel", "topic")]
    [InlineData(Ban + "&ban[topic]=TOPIC", "ban[topic]", "topic")]
    [InlineData(Remove + "&filter[topic]=TOPIC", "filter[topic]", "topic")]
    [InlineData(Remove + "&presence[topic]=TOPIC", "presence[topic]", "topic")]
    [InlineData(Remove + "&topic[in]=TOPIC", "topic[in]", "topic")]
    [InlineData(Ban + "&topics=TOPIC", "topics", "topic")]
    [InlineData(Ban + "&topic[]=TOPIC", "topic[]", "topic")]
    [InlineData(Ban + "&topic%5B0%5D=TOPIC", "topic[0]", "topic")]
    [InlineData(Ban + "&filter[topic]=TOPIC", "filter[topic]", "topic")]
    [InlineData(Ban + "&topicFilter=TOPIC", "topicFilter", "topic")]
    [InlineData(Ban + "&target_topic=TOPIC", "target_topic", "topic")]
    [InlineData(Ban + "&amp;topic=TOPIC", "amp;topic", "topic")]
    [InlineData(Ban + "&topic=TOPIC&TOPic=other", "topic", "topic")]
    [InlineData(Ban + "&key=bob", "key", "key")]
    [InlineData(Unban + "&channel=TOPIC", "channel", "topic")]
    [InlineData(Remove + "&channel=TOPIC", "channel", "topic")]
    [InlineData(Remove + "&disconnect=true&rooms[]=TOPIC", "rooms[]", "topic")]
    [InlineData(Remove + "&prefix=room:", "prefix", "topic")]
    [InlineData(Remove + "&connectionId=c1", "connectionId", "owner")]
    [InlineData(Remove + "&owners=a", "owners", "owner")]
    [InlineData(RemoveOwner + "&user=bob", "user", "key")]
    [InlineData(RemoveOwner + "&user_ids[]=bob", "user_ids[]", "key")]
    [InlineData(RemoveOwner + "&keys=bob,cat", "keys", "key")]
    [InlineData(Untrack + "owner[]=other", "owner[]", "owner")]
    [InlineData("DELETE /api/last-seen?key=KEY&key=bob", "key", "key")]
    [InlineData("DELETE /rooms/data/presences?key=KEY&channel=TOPIC", "channel", "topic")]
    [InlineData("PUT /api/topics/-/presences/KEY?topic=a&topic=b", "topic", "topic")]
    [InlineData(Track + "&hidden=true", "hidden", "invisible")]
    [InlineData(Track + "&hidden", "hidden", "invisible")]
    [InlineData(Track + "&isInvisible=1", "isInvisible", "invisible")]
    [InlineData(Track + "&visible=false", "visible", "invisible")]
    [InlineData(Track + "&visibility=hidden", "visibility", "invisible")]
    [InlineData(Track + "&hidden=false&hidden=true", "hidden", "invisible")]
    [InlineData(Track + "&owner=a&owner=b", "owner", "owner")]
    [InlineData(Bulk + "&hidden=true", "hidden", "invisible")]
    public async Task A_query_parameter_that_was_meant_to_narrow_a_call_is_rejected(string request, string sent, string expected)
    {
        var detail = await AssertRejectedAsync(request, request.StartsWith(Bulk, StringComparison.Ordinal) ? Text(Line) : null);

        Assert.Contains($"'{sent}'", detail, StringComparison.OrdinalIgnoreCase);
        Assert.Contains($"'{expected}'", detail, StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData(Ban, """{"topic":"TOPIC"}""", "application/json", "topic")]
    [InlineData(Ban, """{"Topic":"TOPIC"}""", "application/x-www-form-urlencoded", "Topic")]
    [InlineData(Ban, """{"reason":"spam","channel":"TOPIC"}""", "text/plain", "channel")]
    [InlineData(Ban, """{"topics":["TOPIC"]}""", "application/json", "topics")]
    [InlineData(Ban, """{"ban":{"topic":"TOPIC"}}""", "application/json", "topic")]
    [InlineData(Unban, """{"data":{"channel":"TOPIC"}}""", "application/json", "channel")]
    [InlineData(Ban, "<ban><topic><id>7</id></topic></ban>", "application/xml", "topic")]
    [InlineData(Remove, """{"data":{"where":{"or":[{"topic":"TOPIC"}]}}}""", "application/json", "topic")]
    [InlineData(Remove, """{"project":{"id":7},"room":{"id":7}}""", "application/json", "room")]
    [InlineData(Remove, """[{"project":{"id":7}},{"topic":"TOPIC"}]""", "application/json", "topic")]
    [InlineData(Untrack, """{"filter":{"owner":"other"}}""", "application/json", "owner")]
    [InlineData(Ban, """[{"params":{"topic":7}}]""", "application/json", "topic")]
    [InlineData(Ban, """{"seconds":60}""", "application/json", "seconds")]
    [InlineData(Ban, "'{topic:TOPIC}'", "application/json", "topic")]
    [InlineData(Ban, "\"{\\\"topic\\\":\\\"TOPIC\\\"}\"", "application/json", "topic")]
    [InlineData(Ban, "reason=spam&topic=TOPIC", "application/x-www-form-urlencoded", "topic")]
    [InlineData(Ban, "<ban><topic>TOPIC</topic></ban>", "application/xml", "topic")]
    [InlineData(Ban, "topic%5B%5D=TOPIC", "application/json", "topic[]")]
    [InlineData(Ban + "&topic=TOPIC", """{"topic":"other"}""", "application/json", "topic")]
    [InlineData(Unban, """{"topic":"TOPIC"}""", "application/json", "topic")]
    [InlineData(Remove, """{"topic":"TOPIC"}""", "application/json", "topic")]
    [InlineData(Remove + "&disconnect=true", "topic=TOPIC", "application/x-www-form-urlencoded", "topic")]
    [InlineData(Remove + "&disconnect=true", """{"presence":{"topic":"TOPIC"}}""", "application/json", "topic")]
    [InlineData(Remove + "&disconnect=true", """{"topics":[]}""", "application/json", "topics")]
    [InlineData(Remove, """{"targets":[{"session":7}]}""", "application/json", "session")]
    [InlineData(Remove, "presence[topic]=TOPIC", "application/x-www-form-urlencoded", "presence[topic]")]
    [InlineData(RemoveOwner, """{"presence":{"key":"bob"}}""", "application/json", "key")]
    [InlineData(Ban, """{"topics":[]}""", "application/json", "topics")]
    [InlineData(RemoveOwner, """{"userId":"bob"}""", "application/json", "userId")]
    [InlineData(Untrack, """{"owner":"other"}""", "application/json", "owner")]
    public async Task A_parameter_in_an_unread_body_is_rejected(string request, string body, string contentType, string sent) =>
        Assert.Contains($"'{sent}' in the body", await AssertRejectedAsync(request, Text(body, contentType)), StringComparison.Ordinal);

    [Fact]
    public async Task A_parameter_is_found_in_a_multipart_compressed_or_UTF_16_body()
    {
        const string Json = """{"topic":"room"}""";
        using var compressed = new MemoryStream();
        await using (var gzip = new GZipStream(compressed, CompressionMode.Compress))
            await gzip.WriteAsync(Encoding.UTF8.GetBytes(Json));
        HttpContent[] bodies =
        [
            new MultipartFormDataContent { { new StringContent("spam"), "reason" }, { new StringContent("room"), "\"topic\"" } },
            new ByteArrayContent(compressed.ToArray()),
            new StringContent(Json, Encoding.Unicode),
        ];

        foreach (var body in bodies)
            Assert.Contains("'topic' in the body", await AssertRejectedAsync(Ban, body), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unread_body_that_is_too_large_to_check_is_rejected() =>
        await AssertRejectedAsync(Ban, Text(new string(' ', 65_536) + "topic=a"), HttpStatusCode.RequestEntityTooLarge);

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

    [Theory]
    [InlineData("", null)]
    [InlineData("", "{}")]
    [InlineData("", "Spam in the room: twice")]
    [InlineData("", """{"topic":null,"reason":"topic: spam"}""")]
    [InlineData("", """{"key":"KEY","seconds":600}""")]
    [InlineData("", """{"topic":"","tags":[],"room":{}}""")]
    [InlineData("", "topic=&reason=spam&channel=")]
    [InlineData("", "--b\r\nContent-Disposition: form-data; name=topic\r\n\r\n\r\n--b--\r\n")]
    [InlineData("", """{"moderator":{"key":"cat","seconds":5}}""")]
    [InlineData("&channel=", null)]
    [InlineData("&key=KEY&seconds=600", null)]
    [InlineData("&user=moderator&request_id=7&api_key=1", null)]
    public async Task A_ban_without_any_topic_applies_everywhere(string query, string? body)
    {
        await AssertAcceptedAsync(Ban + query, body);

        Assert.NotNull(_node.Tracker.FindBan("any", _key));
    }

    [Theory]
    [InlineData("&Topic=TOPIC", null)]
    [InlineData("&topic=TOPIC&channel=web", null)]
    [InlineData("&topic=TOPIC", """{"topic":"","report":{"topic":"cats"}}""")]
    [InlineData("&topic=TOPIC", """{"topic":"TOPIC"}""")]
    [InlineData("&topic=TOPIC%26%2C+x", "topic=TOPIC%26%2C+x&key=KEY")]
    public async Task A_ban_with_its_topic_in_the_query_applies_to_that_topic(string query, string? body)
    {
        await AssertAcceptedAsync(Ban + query, body);

        Assert.StartsWith(_topic, Assert.Single(_node.Tracker.ListBans(), ban => ban.Key == _key).Ban.Topic, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("&hidden=false")]
    [InlineData("&visible=true")]
    [InlineData("&hidden=&visible=")]
    [InlineData("&lease=1h&invisible=false&invisible=false")]
    [InlineData("&device=phone&session_id=7&user=bob&channel=web")]
    public async Task A_track_keeps_a_meta_whose_fields_are_named_like_parameters(string query)
    {
        const string Fields = """{"topic":"news","key":"C","owner":"bob","hidden":true}""";

        await AssertAcceptedAsync(Track + query, Fields);
        await AssertAcceptedAsync(Bulk + query, $$"""{"topic":"TOPIC","key":"KEY","meta":{{Fields}}}""");
        await AssertAcceptedAsync("POST /api/topics/TOPIC/messages?" + query, Fields);

        Assert.Equal([Fields, Fields], _node.Tracker.GetByKey(_key).Select(presence => $"{presence.Meta}"));
    }

    [Theory]
    [InlineData(Untrack, """{"topic":"cats","key":"C"}""")]
    [InlineData(Untrack, """{"project":{"key":"P","owner":"bob"},"owner":""}""")]
    [InlineData(Untrack + "topic=a&topic=b&owners=", null)]
    [InlineData("DELETE /api/topics/-/presences/-?topic=TOPIC&topic=TOPIC&key=KEY&key=", """{"topic":"cats"}""")]
    [InlineData(Remove + "&key=KEY&channel=&disconnect=true&disconnect=true", null)]
    [InlineData(Untrack, """{"project":{"topic":"cats"},"owners":[]}""")]
    [InlineData(Untrack, "project[owner]=bob")]
    [InlineData(Remove + "&topic=TOPIC", """{"project":{"key":"P","topic":"cats"},"topics":[]}""")]
    [InlineData("DELETE /rooms/data/presences?key=KEY&channel=", """{"project":{"key":"P"}}""")]
    public async Task A_part_that_could_not_change_the_result_does_not_prevent_a_removal(string request, string? body)
    {
        await _node.PutAsync(_topic, _key);

        await AssertAcceptedAsync(request, body);

        Assert.Empty(_node.Tracker.GetByKey(_key));
    }

    [Fact]
    public async Task An_equal_repetition_counts_as_one_value()
    {
        await AssertAcceptedAsync(Track + "&owner=web&OWNER=w%65b", null);
        await AssertAcceptedAsync(Bulk + "&owner=&owner=web&owner=web", """{"topic":"TOPIC","key":"KEY"}""");
        Assert.Equal(["lease:web", "lease:web"], _node.Tracker.GetByKey(_key).Select(presence => presence.Owner));

        await AssertAcceptedAsync(Untrack + "owner=web&owner=web", null);
        await AssertAcceptedAsync(Ban + "&topic=TOPIC&topic=TOPIC", """{"topic":"TOPIC"}""");
        Assert.Equal(_topic, _node.Tracker.FindBan(_topic, _key)?.Topic);

        await AssertAcceptedAsync(Unban + "&topic=TOPIC&topic=TOPIC", null);
        await AssertAcceptedAsync("DELETE /api/last-seen?key=KEY&key=KEY", null);
        Assert.Null(_node.Tracker.FindBan(_topic, _key));
    }

    [Fact]
    public async Task A_parameter_that_a_track_ignores_is_also_ignored_by_the_end_of_that_lease()
    {
        await AssertAcceptedAsync(Track + "&device=phone", null);

        await AssertAcceptedAsync("DELETE /api/topics/TOPIC-new/presences/KEY?device=phone", null);

        Assert.Empty(_node.Tracker.GetByKey(_key));
    }

    [Theory]
    [InlineData("_=1700000000", null)]
    [InlineData("0.4711", null)]
    [InlineData("access_token=abc", null)]
    [InlineData("traceparent=00-4bf92f35-00f067aa-01&trace_id=7&utm_source=a&utm_source=b", null)]
    [InlineData("", "")]
    [InlineData("", "{}")]
    public async Task Every_route_accepts_a_cache_buster_a_token_tracing_parameters_and_an_empty_body(string query, string? body)
    {
        foreach (var operation in await ApiOperation.ListAsync(_node))
        {
            using var response = await operation.SendAsync(_node, operation.Needed, query, body is null ? null : Text(body));
            Assert.True(response.IsSuccessStatusCode, $"{operation.Id}: {response.StatusCode}");
        }
    }

    [Fact]
    public async Task Every_route_warns_once_about_an_unknown_parameter_and_never_about_its_own_or_a_credential()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Http");
        await using var node = await HostNode.StartAsync(services => services.AddSingleton<ILoggerProvider>(log), []);
        var operations = await ApiOperation.ListAsync(node);

        foreach (var operation in operations)
        {
            foreach (var query in (string[])["", "access_token=secret&apikey=secret", "ttl=secret1", "ttl=secret2"])
            {
                using var response = await operation.SendAsync(node, operation.Needed, query);
                Assert.True(response.IsSuccessStatusCode, $"{operation.Id}: {response.StatusCode}");
            }
        }

        Assert.Equal(operations.Count, log.Entries.Count);
        Assert.All(operations.Zip(log.Entries), pair =>
        {
            Assert.Equal(LogLevel.Warning, pair.Second.Level);
            Assert.Contains($"'ttl' of {pair.First.Method} {pair.First.Path}.", pair.Second.Text, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", pair.Second.Text, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task Warnings_are_bounded_and_reveal_no_secret_that_was_sent_as_a_name()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Http");
        await using var node = await HostNode.StartAsync(services => services.AddSingleton<ILoggerProvider>(log), []);

        await node.GetAsync("/api/nodes?secret1&secret2==&secret%0A3=1");
        (await node.Http.PutAsync("/api/bans?key=ann&seconds=1", Text("secret4=1"))).EnsureSuccessStatusCode();
        (await node.Http.PutAsync("/rooms/data/bans?key=ann&seconds=1", Text("a secret"))).EnsureSuccessStatusCode();
        await node.PutAsync("a", "bob", query: "?topic=secret5");
        await node.PutAsync("-", "-", query: "?topic=a&key=bob");
        Assert.Collection(
            log.Entries,
            entry => Assert.Contains("a query parameter of GET", entry.Text, StringComparison.Ordinal),
            entry => Assert.Contains("the body of PUT /api", entry.Text, StringComparison.Ordinal),
            entry => Assert.Contains("the body of PUT /rooms", entry.Text, StringComparison.Ordinal),
            entry => Assert.Contains("'topic' of PUT", entry.Text, StringComparison.Ordinal)
        );
        for (var number = 0; number < 50; number++)
            await node.GetAsync($"/api/topics?random{number}=1");

        Assert.Equal(4 + 11, log.Entries.Count);
        Assert.DoesNotContain(log.Entries, entry => entry.Text.Contains("secret", StringComparison.Ordinal));
    }

    private StringContent Text(string body, string contentType = "application/json") => new(Fill(body), Encoding.UTF8, contentType);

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
    private async Task<string> AssertRejectedAsync(string request, HttpContent? body, HttpStatusCode status = HttpStatusCode.BadRequest)
    {
        if (request.StartsWith(Unban, StringComparison.Ordinal))
            await _node.Tracker.BanAsync(_key, TimeSpan.FromHours(1));
        else
            await Task.WhenAll(_node.PutAsync(_topic, _key), _node.PutAsync($"{_topic}-2", _key, query: $"?lease=1h&owner={_key}"));
        var before = State();

        using var response = await SendAsync(request, body);

        var problem = await Problem.AssertAsync(response, status);
        Assert.Equal(before, State());
        return (string)problem["detail"]!;

        (int, int) State() => (_node.Tracker.GetByKey(_key).Count, _node.Tracker.ListBans().Count(ban => ban.Key == _key));
    }
}
