namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>Messages that Phoenix clients send to a topic.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class ChannelMessageTests(SharedHost shared) : SocketTest(shared)
{
    private const string Ann = """{"ann":{"metas":[{"phx_ref":"*"}]}}""";

    [Fact]
    public async Task A_message_is_acknowledged_and_reaches_every_member_including_the_sender()
    {
        using var ann = await ConnectAsync();
        using var watcher = await ConnectAsync();
        await JoinAsync(ann, "1", "ann", "{}", Ann);
        await watcher.SendAndExpectAsync(Frame("7", "7", "phx_join", "{}"), Ok("7", "7"), Frame("7", null, "presence_state", Ann));

        await ann.SendAndExpectInAnyOrderAsync(
            Frame("1", "2", "new_msg", """{ "body": "hello 😀" }"""),
            Ok("1", "2"),
            Frame("1", null, "new_msg", """{ "body": "hello 😀" }""")
        );
        await watcher.ExpectAsync(Frame("7", null, "new_msg", """{ "body": "hello 😀" }"""));

        await watcher.SendAndExpectAsync(Frame("7", "8", "phx_leave", "{}"), Ok("7", "8"), Frame("7", "7", "phx_close", "{}"));
        await Node.Tracker.PublishAsync(Topic, "bell", 1);
        await ann.ExpectAsync(Frame("1", null, "bell", "1"));
        await watcher.HeartbeatAsync();
    }

    [Fact]
    public async Task By_default_a_client_without_a_presence_cannot_send()
    {
        using var watcher = await ConnectAsync();
        await watcher.SendAndExpectAsync(Frame("1", "1", "phx_join", "{}"), Ok("1", "1"), Frame("1", null, "presence_state", "{}"));
        await watcher.SendAndExpectAsync(
            Frame("1", "2", "new_msg", "{}"),
            Error("1", "2", "Join the topic before you send messages to it.")
        );
    }

    /// <summary>Otherwise a client could close other clients' channels, or forge presences and replies.</summary>
    [Theory]
    [InlineData("phx_close")]
    [InlineData("presence_state")]
    [InlineData("chan_reply_3")]
    public async Task Messages_with_reserved_event_names_are_not_delivered(string name)
    {
        using var ann = await ConnectAsync();
        await JoinAsync(ann, "1", "ann", "{}", Ann);

        await ann.SendAndExpectAsync(Frame("1", "2", name, "{}"), Error("1", "2", "unmatched event", "InvalidRequest"));
        await Node.Tracker.PublishAsync(Topic, name, new { });
        await ann.SendAndExpectInAnyOrderAsync(Frame("1", "3", "bell", "{}"), Ok("1", "3"), Frame("1", null, "bell", "{}"));
    }
}
