using PresenceTracker.Messages;

namespace PresenceTracker.Tests.Library.Messages;

[Collection(SingleNodeCollection.Name)]
public sealed class OneNodeMessageTests(SingleNode node)
{
    private readonly Tracker _tracker = node.Tracker;
    private readonly string _topic = node.NewTopic();

    [Fact]
    public async Task A_subscriber_receives_the_messages_of_its_topic_in_order()
    {
        await using var reader = await _tracker.SubscribeMessagesAsync(_topic);
        await using var other = await _tracker.SubscribeMessagesAsync(node.NewTopic());
        await _tracker.PublishAsync(_topic, "new_msg", """{"text":"Grüße"}"""u8.ToArray(), sender: "alice");
        await _tracker.PublishAsync(other.Topic, "elsewhere", 1);
        await _tracker.PublishAsync(_topic, "typing", new { On = true });

        var received = await reader.TakeAsync(2);

        Assert.Equal(
            ("new_msg", "alice", """{"text":"Grüße"}"""),
            (received[0].Name, received[0].Sender, Encoding.UTF8.GetString(received[0].Payload.Span))
        );
        Assert.Equal(
            ("typing", null, """{"on":true}"""),
            (received[1].Name, received[1].Sender, Encoding.UTF8.GetString(received[1].Payload.Span))
        );
        Assert.Equal(_topic, received[0].Topic);
        Assert.Equal("elsewhere", Assert.Single(await other.TakeAsync(1)).Name);
    }

    [Fact]
    public async Task A_local_subscriber_receives_the_published_instance()
    {
        await using var reader = await _tracker.SubscribeMessagesAsync(_topic);
        var mine = new TopicMessage(_topic, "new_msg", "1"u8.ToArray());

        await _tracker.PublishAsync(mine);

        Assert.Same(mine, Assert.Single(await reader.TakeAsync(1)));
    }

    [Fact]
    public async Task A_disposed_subscription_receives_nothing_and_does_not_affect_others()
    {
        var gone = await _tracker.SubscribeMessagesAsync(_topic);
        await using var reader = await _tracker.SubscribeMessagesAsync(_topic);
        await gone.DisposeAsync();

        await _tracker.PublishAsync(_topic, "new_msg", 1);

        Assert.Single(await reader.TakeAsync(1));
        Assert.Empty(await gone.Messages().ToListAsync());
    }

    [Fact]
    public async Task Disposing_a_subscription_discards_its_queued_messages()
    {
        await using var reader = await _tracker.SubscribeMessagesAsync(_topic);
        for (var i = 0; i < 3; i++)
            await _tracker.PublishAsync(_topic, "new_msg", i);
        await using var messages = reader.Messages().GetAsyncEnumerator();
        Assert.True(await messages.MoveNextAsync());

        await reader.DisposeAsync();

        Assert.False(await messages.MoveNextAsync());
    }

    [Fact]
    public async Task Messages_that_overflow_a_slow_subscription_are_dropped_and_counted()
    {
        await using var slow = await _tracker.SubscribeMessagesAsync(_topic);
        var large = new string('x', 1_000_000);
        for (var i = 0; i < 6; i++)
        {
            await _tracker.PublishAsync(_topic, $"{i}", large);
        }

        Assert.Equal(2, slow.Dropped);
        Assert.Equal(["0", "1", "2", "3"], (await slow.TakeAsync(4)).Select(message => message.Name));
        await _tracker.PublishAsync(_topic, "later", large);
        Assert.Equal("later", Assert.Single(await slow.TakeAsync(1)).Name);
    }

    [Theory]
    [InlineData("", "not")]
    [InlineData("{\"a\":", "{\"a\":")]
    [InlineData("hello", "hello")]
    [InlineData("1 2", "1 2")]
    public async Task A_payload_that_is_not_JSON_is_rejected(string payload, string shown)
    {
        var rejected = await Assert.ThrowsAsync<InvalidPayloadException>(() =>
            _tracker.PublishAsync(_topic, "new_msg", Encoding.UTF8.GetBytes(payload))
        );

        Assert.Contains(shown, rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invalid_size_is_rejected_with_the_limit_value_and_option()
    {
        var rejected = await Assert.ThrowsAsync<LimitExceededException>(() =>
            _tracker.PublishAsync(_topic, "new_msg", new string('x', 1024 * 1024))
        );

        Assert.Equal(
            "Limit exceeded for message: 1048578 bytes. Allowed: at most 1048576 bytes (option: presence.messages.size).",
            rejected.Message
        );
        Assert.Equal("name", (await Assert.ThrowsAsync<LimitExceededException>(() => _tracker.PublishAsync(_topic, "", 1))).Option);
        Assert.Equal(
            "sender",
            (await Assert.ThrowsAsync<LimitExceededException>(() => _tracker.PublishAsync(_topic, "a", 1, new string('x', 257)))).Option
        );
    }

    [Fact]
    public async Task Publishing_and_subscribing_fail_after_the_node_stops()
    {
        await using var stopped = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Hocon = "akka.loglevel = OFF" });
        await using var reader = await stopped.Tracker.SubscribeMessagesAsync(_topic);
        await stopped.Tracker.LeaveAsync();

        await Assert.ThrowsAsync<TrackerStoppedException>(() => stopped.Tracker.PublishAsync(_topic, "new_msg", 1));
        await Assert.ThrowsAsync<TrackerStoppedException>(() => stopped.Tracker.SubscribeMessagesAsync(_topic));
        await Assert.ThrowsAsync<TrackerStoppedException>(() => reader.TakeAsync(1));
    }
}
