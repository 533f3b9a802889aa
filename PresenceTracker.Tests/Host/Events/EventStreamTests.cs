namespace PresenceTracker.Tests.Host.Events;

[Collection(SharedHostCollection.Name)]
public sealed class EventStreamTests(SharedHost shared)
{
    private const string Topic = "room:1";

    private readonly HostNode _node = shared.Node;
    private readonly string _topic = shared.NewTopic();

    [Fact]
    public async Task Applying_every_diff_to_the_initial_state_yields_the_current_list()
    {
        await _node.PutAsync(_topic, "alice", """{"n":0}""");
        await using var events = await _node.WatchAsync(_topic);
        var clientList = ClientPresenceList.Of(await events.NextAsync("presence_state"));

        await _node.PutAsync(_topic, "alice", """{"n":1}""");
        await _node.PutAsync(_topic, "alice", query: "?owner=desk");
        await _node.PutAsync(_topic, "bob");
        await _node.Http.DeleteAsync(HostNode.PathOf(_topic, "alice", ""));

        for (var i = 0; i < 4; i++)
        {
            clientList.Apply(await events.NextAsync("presence_diff"));
        }

        Assert.Equal(ClientPresenceList.RefsOf((await _node.GetAsync(HostNode.PathOf(_topic, "presences"))).AsObject()), clientList.Refs);
        Assert.Equal(2, clientList.Refs.Count);
    }

    [Fact]
    public async Task An_update_is_one_diff_with_the_previous_ref()
    {
        var first = await _node.PutAsync(_topic, "alice", """{"n":0}""");
        await using var events = await _node.WatchAsync(_topic);
        await events.NextAsync("presence_state");

        var second = await _node.PutAsync(_topic, "alice", """{"n":1}""");

        Assert.Equal(
            $$$$"""{"joins":{"alice":{"metas":[{"n":1,"phx_ref":"{{{{second}}}}","phx_ref_prev":"{{{{first}}}}"}]}},"leaves":{"alice":{"metas":[{"n":0,"phx_ref":"{{{{first}}}}"}]}}}""",
            (await events.NextAsync("presence_diff")).ToJsonString()
        );
    }

    [Fact]
    public async Task Streams_end_cleanly_when_the_shard_of_their_topic_stays_down()
    {
        await using var node = await HostNode.StartAsync();
        await using var events = await node.WatchAsync(Topic);
        await events.NextAsync("presence_state");

        await node.BreakShardAsync(StableHash.ShardOf(Topic, node.Tracker.Settings.ShardCount));

        while (await events.NextAsync() is { } next)
        {
            Assert.Equal("presence_diff", next.EventType);
        }
    }

    [Fact]
    public async Task A_client_that_reconnects_receives_the_full_state()
    {
        await _node.PutAsync(_topic, "alice");

        await using var events = await EventReader.OpenAsync(_node.Http, HostNode.PathOf(_topic, "events?nodes=true"), lastEventId: "1");

        var meta = (await events.NextAsync("presence_state"))["alice"]!["metas"]![0]!;
        Assert.Equal(_node.Tracker.Self.Address, (string)meta["phx_node"]!);
    }

    [Fact]
    public async Task A_stream_over_the_limit_ends_with_a_retry_delay()
    {
        await using var node = await HostNode.StartAsync("--event-streams-max", "1");
        await using (var events = await node.WatchAsync(Topic))
        {
            await events.NextAsync("presence_state");

            // The status must be 200, or a browser's EventSource stops retrying.
            using var overLimit = await node.Http.GetAsync(HostNode.PathOf(Topic, "events"));
            Assert.Equal(
                (HttpStatusCode.OK, "text/event-stream; charset=utf-8"),
                (overLimit.StatusCode, overLimit.Content.Headers.ContentType?.ToString())
            );
            Assert.Matches(
                "^: Overloaded: Too many event streams. Allowed: at most 1 .*\nretry: [0-9]{4}\n\n$",
                await overLimit.Content.ReadAsStringAsync()
            );

            // A rejected request must not use up a stream slot.
            await Problem.AssertAsync(await node.Http.GetAsync(HostNode.PathOf(Topic, "events?nodes=perhaps")), HttpStatusCode.BadRequest);
        }

        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        while (true)
        {
            timeout.Token.ThrowIfCancellationRequested();
            await using var again = await node.WatchAsync(Topic);
            if (await again.NextAsync() is { EventType: "presence_state" })
            {
                break;
            }
        }
    }
}
