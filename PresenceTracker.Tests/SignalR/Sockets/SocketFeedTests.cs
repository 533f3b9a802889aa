using System.Net.WebSockets;
using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>Sockets use the same feeds and update throttling as hubs.</summary>
public sealed class SocketFeedTests
{
    [Theory]
    [InlineData("room:1", "presence_update", "{\"meta\":META}")]
    [InlineData("realtime:1", "presence", "{\"type\":\"presence\",\"event\":\"track\",\"payload\":META}")]
    public async Task Rapid_updates_are_coalesced_and_the_last_is_published(string topic, string name, string payload)
    {
        const int Updates = 100;
        var time = new FakeTimeProvider();
        await using var app = await HubApp.StartInMemoryAsync(add: HubApp.BatchingClock(time));
        await using var room = await app.Tracker.SubscribeAsync(topic);
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.SendAsync($$$$"""["1","1","{{{{topic}}}}","phx_join",{"key":"ann","config":{"presence":{"key":"ann"}}}]""");
        for (var n = 0; n <= Updates; n++)
        {
            var update = payload.Replace("META", $$"""{"n":{{n}}}""", StringComparison.Ordinal);
            await client.SendAsync($"""["1","u{n}","{topic}","{name}",{update}]""");
        }

        Assert.All(await client.ReadRepliesAsync(2 + Updates), reply =>
            Assert.Contains("\"status\":\"ok\"", reply, StringComparison.Ordinal)
        );

        // The join, the first update and the last one.
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.InRange(await room.CountUntilAsync($$"""{"n":{{Updates}}}"""), 1, 3);
    }

    [Fact]
    public async Task A_shard_that_stays_down_disconnects_only_the_clients_of_its_topics()
    {
        const int Shards = 2;
        await using var app = await HubApp.StartInMemoryAsync($"presence.shards = {Shards}");
        var topics = Enumerable.Range(0, 100).Select(i => $"room:{i}").ToLookup(topic => StableHash.ShardOf(topic, Shards));
        using var ann = await JoinedAsync(app, topics[0].First());
        using var bob = await JoinedAsync(app, topics[1].First());
        await app.BreakShardAsync(0);

        while (await ann.ReadAsync() is not null)
        {
            // Skip any diffs from the shard's restarts.
        }

        Assert.Equal(
            ((WebSocketCloseStatus)1012, "The server can no longer send presence changes. Connect again."),
            (ann.CloseStatus, ann.CloseReason)
        );
        await bob.HeartbeatAsync();
        using var late = await SocketClient.ConnectAsync(app.Url);
        await late.SendAsync($$"""["1","1","{{topics[0].First()}}","phx_join",{"key":"late"}]""");
        Assert.Contains("\"status\":\"error\"", await late.ReadAsync(), StringComparison.Ordinal);

        static async Task<SocketClient> JoinedAsync(HubApp app, string topic)
        {
            var client = await SocketClient.ConnectAsync(app.Url);
            await client.JoinAsync(topic, """{"key":"ann"}""", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
            return client;
        }
    }

    /// <summary>Users see the close reason, because supabase-js passes it to the <c>subscribe</c> callback.</summary>
    [Theory]
    [InlineData("room:1")]
    [InlineData("realtime:1")]
    public async Task Sockets_close_with_a_shutdown_reason_when_the_tracker_leaves_the_cluster(string topic)
    {
        await using var app = await HubApp.StartInMemoryAsync();
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.SendAsync($$$"""["1","1","{{{topic}}}","phx_join",{"config":{}}]""");
        await client.ReadRepliesAsync(1);

        await app.Tracker.LeaveAsync();
        while (await client.ReadAsync() is not null)
        {
            // Skip the topic's state.
        }

        Assert.Equal(((WebSocketCloseStatus)1012, "The server is stopping. Connect again."), (client.CloseStatus, client.CloseReason));
    }

    [Theory]
    [InlineData("{}", "")]
    [InlineData(
        """{"say":"hi { there","to":[1,2]}""",
        """
            "say":"hi { there","to":[1,2],
            """
    )]
    [InlineData(
        """ { "say" : "hi  there" } """,
        """
            "say":"hi  there",
            """
    )]
    [InlineData(
        """{"say":"\u0022h\u00e9\\"}""",
        """
            "say":"\"hé\\",
            """
    )]
    public async Task A_meta_is_sent_with_normalized_whitespace_and_escapes(string meta, string expected)
    {
        await using var app = await HubApp.StartInMemoryAsync();
        await app.Tracker.TrackAsync("room:1", "bob", Owner.Lease(TimeSpan.FromHours(1)), Metas.Parse(meta));
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.JoinAsync("room:1", "{}", $$$"""{"bob":{"metas":[{{{{expected}}}"phx_ref":"*"}]}}""");
    }

    [Fact]
    public async Task A_join_and_leave_within_one_batching_window_are_not_sent()
    {
        var time = new FakeTimeProvider();
        await using var app = await HubApp.StartInMemoryAsync(add: HubApp.BatchingClock(time), configure: options =>
            (options.DiffWindowPerConnection, options.DiffWindowMax) = (TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(4))
        );
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.JoinAsync("room:1", "{}", "{}");
        await app.Tracker.TrackAsync("room:1", "first", Owner.Lease(TimeSpan.FromHours(1)));
        await client.ExpectAsync(Joined("first"));

        await app.Tracker.TrackAsync("room:1", "brief", Owner.Lease(TimeSpan.FromHours(1)));
        await app.Tracker.UntrackAsync("room:1", "brief", Owner.Lease(TimeSpan.FromHours(1)));
        await app.Tracker.TrackAsync("room:1", "second", Owner.Lease(TimeSpan.FromHours(1)));
        await app.Tracker.WaitForIdleAsync().InTime();

        // The feed may not have started its timer yet, so the clock advances until the diff arrives.
        var received = client.ExpectAsync(Joined("second"));
        await Expect.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return received.IsCompleted;
            },
            "the window to end"
        );
        await received;
    }

    [Fact]
    public async Task A_diff_is_encoded_once_for_all_sockets_of_a_version()
    {
        const int SocketsPerVersion = 20;
        await using var app = await HubApp.StartInMemoryAsync();
        var sockets = new List<MemoryWebSocket>();
        try
        {
            for (var n = 0; n < SocketsPerVersion; n++)
            {
                sockets.Add(MemoryWebSocket.Open(app, isVersion1: false));
                sockets.Add(MemoryWebSocket.Open(app, isVersion1: true));
            }

            // Each client has a different join ref, as real clients do after reconnecting.
            foreach (var (n, socket) in sockets.Index())
            {
                socket.Receive(
                    socket.IsVersion1
                        ? $$"""{"topic":"room:1","event":"phx_join","payload":{},"ref":"{{n}}"}"""
                        : $$"""["{{n}}","{{n}}","room:1","phx_join",{}]"""
                );
                Assert.Contains("phx_reply", (await socket.SentAsync()).Text, StringComparison.Ordinal);
                Assert.Contains("presence_state", (await socket.SentAsync()).Text, StringComparison.Ordinal);
            }

            // Use a large diff, because a small one is copied so that it takes a single write.
            var about = Metas.Parse($$"""{"about":"{{new string('x', 3_900)}}"}""");
            await app.Tracker.TrackManyAsync([
                .. Enumerable.Range(1, 6).Select(n => new TrackRequest("room:1", $"bob {n}", Owner.Lease(TimeSpan.FromHours(1)), about)),
            ]);
            var buffers = new HashSet<byte[]>(ReferenceEqualityComparer.Instance);
            foreach (var (n, socket) in sockets.Index())
            {
                var (text, buffer) = await socket.SentAsync();
                Assert.StartsWith(
                    socket.IsVersion1 ? """{"topic":"room:1",""" : $"""["{n}",null,"room:1",""",
                    text,
                    StringComparison.Ordinal
                );
                Assert.Contains("bob", text, StringComparison.Ordinal);
                buffers.Add(buffer);
            }

            Assert.Equal(2, buffers.Count);
        }
        finally
        {
            foreach (var socket in sockets)
            {
                await socket.DisposeAsync();
            }
        }
    }

    private static string Joined(string key) =>
        $$$$$"""["1",null,"room:1","presence_diff",{"joins":{"{{{{{key}}}}}":{"metas":[{"phx_ref":"*"}]}},"leaves":{}}]""";
}
