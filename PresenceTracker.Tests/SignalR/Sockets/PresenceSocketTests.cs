using System.Net.WebSockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>The Phoenix Channels protocol, tested frame by frame.</summary>
/// <remarks>
/// A frame is <c>[join_ref, ref, topic, event, payload]</c>, where the refs identify the join and the request. The frame helpers take those
/// two first. In an expected frame, <c>"*"</c> stands for an id that the server generates.
/// </remarks>
[Collection(SharedHostCollection.Name)]
public sealed class PresenceSocketTests(SharedHost shared) : SocketTest(shared)
{
    private const string Joined = """{"bob":{"metas":[{"phx_ref":"*"}]}}""";
    private const string Updated = """{"bob":{"metas":[{"away":true,"phx_ref":"*","phx_ref_prev":"*"}]}}""";

    [Fact]
    public async Task A_heartbeat_is_answered()
    {
        using var client = await ConnectAsync();
        await client.HeartbeatAsync();
        await client.SendAndExpectAsync(
            """[null,null,"phoenix","heartbeat",{}]""",
            """[null,null,"phoenix","phx_reply",{"status":"ok","response":{}}]"""
        );
    }

    [Fact]
    public async Task A_join_gets_a_reply_then_a_state_that_includes_the_client_then_diffs()
    {
        using var ann = await ConnectAsync();
        using var bob = await ConnectAsync();
        await JoinAsync(ann, "1", "ann", "{\"name\":\"Ann\"}", $$$$$"""{"ann":{"metas":[{"name":"Ann","phx_ref":"*"}]}}""");
        await bob.SendAndExpectAsync(
            Frame("7", "7", "phx_join", """{"key":"bob","meta":{}}"""),
            Ok("7", "7"),
            Frame("7", null, "presence_state", """{"ann":{"metas":[{"name":"Ann","phx_ref":"*"}]},"bob":{"metas":[{"phx_ref":"*"}]}}""")
        );
        await ann.ExpectAsync(Diff("""{"bob":{"metas":[{"phx_ref":"*"}]}}""", "{}"));

        await bob.SendAndExpectInAnyOrderAsync(
            Frame("7", "8", "presence_update", """{"meta":{"away":true}}"""),
            Ok("7", "8", "\"ref\":\"*\""),
            Diff(Updated, Joined, "7")
        );
        await ann.ExpectAsync(Diff(Updated, Joined));

        // An identical update causes no diff, so the next one is the leave.
        await bob.SendAndExpectAsync(Frame("7", "9", "presence_update", """{"meta":{"away":true}}"""), Ok("7", "9", "\"ref\":\"*\""));
        var left = """{"bob":{"metas":[{"away":true,"phx_ref":"*"}]}}""";
        await bob.SendAndExpectInAnyOrderAsync(
            Frame("7", "10", "presence_leave", "{}"),
            Ok("7", "10", "\"ref\":\"*\""),
            Diff("{}", left, "7")
        );
        await ann.ExpectAsync(Diff("{}", left));
        await bob.SendAndExpectAsync(
            Frame("7", "11", "presence_update", "{}"),
            Error("7", "11", "This connection is not present in the topic: it joined without a key, or has left.", "NotJoined")
        );
    }

    [Fact]
    public async Task A_join_without_a_key_only_watches()
    {
        using var watcher = await ConnectAsync();
        await watcher.SendAndExpectAsync(Frame("1", "1", "phx_join", "{}"), Ok("1", "1"), Frame("1", null, "presence_state", "{}"));
        await Node.PutAsync(Topic, "backend");
        await watcher.ExpectAsync(Diff("""{"backend":{"metas":[{"phx_ref":"*"}]}}""", "{}"));
        await watcher.SendAndExpectAsync(
            Frame("1", "2", "presence_leave", "{}"),
            Error("1", "2", "This connection is not present in the topic: it joined without a key, or has left.", "NotJoined")
        );
    }

    [Fact]
    public async Task A_leave_closes_the_channel_and_ends_the_presence_at_once()
    {
        using var client = await ConnectAsync();
        await JoinAsync(client, "1", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
        await client.SendAndExpectAsync(Frame("1", "8", "phx_leave", "{}"), Ok("1", "8"), Frame("1", "1", "phx_close", "{}"));
        Assert.Equal(0, Node.Tracker.Count(Topic).Keys);
        await client.SendAndExpectAsync(Frame("1", "9", "phx_leave", "{}"), Ok("1", "9"));
        await client.SendAndExpectAsync(Frame("1", "10", "presence_update", "{}"), Error("1", "10", "unmatched topic", "NotJoined"));
    }

    [Fact]
    public async Task A_second_join_closes_the_first_and_keeps_the_presence()
    {
        using var watcher = await ConnectAsync();
        await watcher.SendAndExpectAsync(Frame("1", "1", "phx_join", "{}"), Ok("1", "1"), Frame("1", null, "presence_state", "{}"));
        using var client = await ConnectAsync();
        const string Ann = """{"ann":{"metas":[{"phx_ref":"*"}]}}""";
        await JoinAsync(client, "1", "ann", "{}", Ann);
        await watcher.ExpectAsync(Diff(Ann, "{}"));
        await client.SendAndExpectAsync(
            Frame("2", "2", "phx_join", """{"key":"ann","meta":{}}"""),
            Ok("2", "2"),
            Frame("1", "1", "phx_close", "{}"),
            Frame("2", null, "presence_state", """{"ann":{"metas":[{"phx_ref":"*"}]}}""")
        );

        // A frame for the closed join is ignored.
        await client.SendAsync(Frame("1", "3", "presence_leave", "{}"));
        const string Eve = """{"eve":{"metas":[{"phx_ref":"*"}]}}""";
        await client.SendAsync(Frame("3", "4", "phx_join", """{"key":"eve","meta":{}}"""));
        var first = await client.ReadAsync();
        if (first == Diff(Eve, "{}", "2"))
        {
            // The previous join receives diffs until it is closed, which can include the join that replaces it.
            first = await client.ReadAsync();
        }

        Assert.Equal(Ok("3", "4"), first);
        await client.ExpectAsync(Frame("2", "2", "phx_close", "{}"), Frame("3", null, "presence_state", Eve));
        var next = await watcher.ReadAsync();
        if (next != Diff(Eve, Ann))
        {
            Assert.Equal(Diff(Eve, "{}"), next);
            await watcher.ExpectAsync(Diff("{}", Ann));
        }
    }

    /// <summary>Without the join ref, phoenix.js would apply a diff from before a rejoin to the new join.</summary>
    [Fact]
    public async Task A_diff_carries_the_join_ref()
    {
        using var watcher = await ConnectAsync();
        await watcher.SendAndExpectAsync(Frame("1", "1", "phx_join", "{}"), Ok("1", "1"), Frame("1", null, "presence_state", "{}"));
        await Node.PutAsync(Topic, "ann");
        await watcher.ExpectAsync(Diff("""{"ann":{"metas":[{"phx_ref":"*"}]}}""", "{}", "1"));
        await watcher.SendAndExpectAsync(Frame("1", "2", "phx_leave", "{}"), Ok("1", "2"), Frame("1", "1", "phx_close", "{}"));

        await watcher.SendAndExpectAsync(
            Frame("3", "3", "phx_join", "{}"),
            Ok("3", "3"),
            Frame("3", null, "presence_state", """{"ann":{"metas":[{"phx_ref":"*"}]}}""")
        );
        await Node.PutAsync(Topic, "bob");
        await watcher.ExpectAsync(Diff("""{"bob":{"metas":[{"phx_ref":"*"}]}}""", "{}", "3"));
    }

    /// <summary>A Phoenix server also closes the existing channel before it authorizes the new join.</summary>
    [Fact]
    public async Task A_second_join_that_is_refused_ends_the_first()
    {
        using var client = await ConnectAsync();
        await JoinAsync(client, "1", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");

        await client.SendAndExpectAsync(
            Frame("2", "2", "phx_join", """{"key":"__proto__"}"""),
            Error("2", "2", "Invalid key: __proto__. Expected any other name (option: key).", "InvalidRequest"),
            Frame("1", "1", "phx_close", "{}")
        );

        Assert.Empty(Node.Tracker.List(Topic));
        await client.SendAndExpectAsync(
            Frame("1", "3", "presence_update", """{"meta":{"away":true}}"""),
            Error("1", "3", "unmatched topic", "NotJoined")
        );
        await JoinAsync(client, "4", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
        await client.SendAsync(Frame("5", "5", "phx_join", $$$"""{"key":"ann","meta":{"long":"{{{new string('x', 5_000)}}}"}}"""));
        Assert.Contains("\"reason\":\"Limit exceeded for meta: ", await client.ReadAsync(), StringComparison.Ordinal);
        await client.ExpectAsync(Frame("4", "4", "phx_close", "{}"));
        Assert.Empty(Node.Tracker.List(Topic));
    }

    [Fact]
    public async Task An_oversized_update_is_rejected_and_changes_nothing()
    {
        using var client = await ConnectAsync();
        await JoinAsync(client, "1", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
        await client.SendAsync(Frame("1", "2", "presence_update", $$$"""{"meta":{"long":"{{{new string('x', 5_000)}}}"}}"""));
        Assert.StartsWith(
            Frame("1", "2", "phx_reply", """{"status":"error","response":{"reason":"Limit exceeded for meta: """)[..^1],
            await client.ReadAsync(),
            StringComparison.Ordinal
        );
        Assert.Equal("{}", Assert.Single(Node.Tracker.List(Topic)).Meta.ToString());
        await client.HeartbeatAsync();
    }

    [Fact]
    public async Task A_reconnect_within_the_leave_grace_replaces_the_old_presence()
    {
        using var watcher = await ConnectAsync();
        await watcher.SendAndExpectAsync(Frame("1", "1", "phx_join", "{}"), Ok("1", "1"), Frame("1", null, "presence_state", "{}"));
        using (var first = await ConnectAsync())
        {
            await JoinAsync(first, "1", "ann", "{\"tab\":1}", """{"ann":{"metas":[{"tab":1,"phx_ref":"*"}]}}""");
            await watcher.ExpectAsync(Diff("""{"ann":{"metas":[{"tab":1,"phx_ref":"*"}]}}""", "{}"));
        }

        using var second = await ConnectAsync();
        await second.SendAndExpectAsync(Frame("1", "1", "phx_join", """{"key":"ann","meta":{"tab":2}}"""), Ok("1", "1"));
        var next = await watcher.ReadAsync();
        Assert.StartsWith(
            $$$"""["1",null,"{{{Topic}}}","presence_diff",{"joins":{"ann":{"metas":[{"tab":2""",
            next,
            StringComparison.Ordinal
        );
        if (!next!.Contains("tab\":1", StringComparison.Ordinal))
        {
            await watcher.ExpectAsync(Diff("{}", """{"ann":{"metas":[{"tab":1,"phx_ref":"*"}]}}"""));
        }
    }

    [Theory]
    [InlineData("""{"key":"__proto__"}""", "Invalid key: __proto__. Expected any other name (option: key).")]
    [InlineData("""{"key":7}""", "The key must be a string.")]
    [InlineData("""{"key":"\ud800"}""", "A string contains an unpaired surrogate.")]
    public async Task A_join_with_an_invalid_key_is_rejected_with_the_cause(string parameters, string reason)
    {
        using var client = await ConnectAsync();
        await client.SendAndExpectAsync(Frame("1", "1", "phx_join", parameters), Error("1", "1", reason, "InvalidRequest"));
        await client.SendAndExpectAsync(Frame("1", "2", "presence_leave", "{}"), Error("1", "2", "unmatched topic", "NotJoined"));
    }

    [Theory]
    [InlineData("""{"key":""}""")]
    [InlineData("""{"key":"k","meta":[]}""")]
    [InlineData("""{"key":"k","meta":{"phx_ref":"mine","a":1,"a":2}}""")]
    [InlineData("""{"key":"k","meta":{"long":"LONG"}}""")]
    public async Task A_join_with_an_invalid_meta_or_empty_key_is_rejected_and_the_connection_stays_usable(string parameters)
    {
        using var client = await ConnectAsync();
        await client.SendAsync(Frame("1", "1", "phx_join", parameters.Replace("LONG", new string('x', 5_000), StringComparison.Ordinal)));
        Assert.StartsWith(
            $$$"""["1","1","{{{Topic}}}","phx_reply",{"status":"error","response":{"reason":""",
            await client.ReadAsync(),
            StringComparison.Ordinal
        );
        Assert.Equal(0, Node.Tracker.Count(Topic).Keys);
        await JoinAsync(client, "2", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
        await client.SendAndExpectAsync(Frame("2", "5", "phx_shout", "{}"), Error("2", "5", "unmatched event", "InvalidRequest"));
    }

    [Fact]
    public async Task A_connection_can_join_at_most_100_topics()
    {
        using var client = await ConnectAsync();
        for (var i = 0; i < 100; i++)
        {
            await client.SendAsync($$"""["{{i}}","{{i}}","{{Topic}}:{{i}}","phx_join",{}]""");
            await client.ReadAsync();
            await client.ReadAsync();
        }

        await client.SendAndExpectAsync(Frame("x", "x", "phx_join", "{}"), Error("x", "x", "too many channels joined", "LimitExceeded"));
    }

    /// <summary>Over HTTPS, browsers open the WebSocket on the HTTP/2 connection that loaded the page.</summary>
    [Fact]
    public async Task A_client_can_connect_over_HTTP_2()
    {
        await using var app = await HubApp.StartAsync(add: services =>
            services.Configure<KestrelServerOptions>(options =>
                options.ConfigureEndpointDefaults(listen => listen.Protocols = HttpProtocols.Http2)
            )
        );
        using var client = await SocketClient.ConnectByHttp2Async(app.Url);
        await client.HeartbeatAsync();
    }

    [Fact]
    public async Task The_handshake_rejects_an_unknown_version_and_selects_the_phoenix_subprotocol()
    {
        var refused = await Assert.ThrowsAsync<WebSocketException>(() => SocketClient.ConnectAsync(Node.Url, "?vsn=3.0.0"));
        Assert.Contains("403", refused.Message, StringComparison.Ordinal);
        using var client = await SocketClient.ConnectAsync(Node.Url, "?vsn=2.0.0", "phoenix", "base64url.bearer.phx.dG9rZW4");
        Assert.Equal("phoenix", client.SubProtocol);
        using var plain = await Node.Http.GetAsync("/socket/websocket");
        Assert.Equal(HttpStatusCode.BadRequest, plain.StatusCode);
    }

    [Fact]
    public async Task Shutdown_closes_sockets_with_the_service_restart_code()
    {
        await using var node = await HostNode.StartAsync();
        using var client = await SocketClient.ConnectAsync(node.Url);
        using var newcomer = await SocketClient.ConnectAsync(node.Url);
        await JoinAsync(client, "1", "ann", "{}", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
        var stopping = node.StopAsync();
        foreach (var connection in new[] { client, newcomer })
        {
            Assert.Null(await connection.ReadAsync());
            Assert.Equal((WebSocketCloseStatus)1012, connection.CloseStatus);
            connection.Dispose();
        }

        await stopping.InTime();
    }

    [Fact]
    public async Task The_API_key_is_accepted_in_the_query_or_as_the_Phoenix_auth_token()
    {
        await using var node = await HostNode.StartAsync("--api-key", "secret??>");
        await Assert.ThrowsAsync<WebSocketException>(() => SocketClient.ConnectAsync(node.Url));
        (await SocketClient.ConnectAsync(node.Url, "?vsn=2.0.0&apikey=secret%3F%3F%3E")).Dispose();
        var token = Convert.ToBase64String(Encoding.UTF8.GetBytes("secret??>")).TrimEnd('=').Replace('/', '_').Replace('+', '-');
        (await SocketClient.ConnectAsync(node.Url, "?vsn=2.0.0", "phoenix", "base64url.bearer.phx." + token)).Dispose();
    }
}
