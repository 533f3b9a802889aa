using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>Sending and receiving messages with the .NET client.</summary>
public sealed class RoomMessageTests : HubTest
{
    private const string Topic = "room:1";

    private HubConnection _connection = null!;
    private PresenceHubClient _client = null!;
    private PresenceRoom _room = null!;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        _connection = InMemoryServers.ConnectionBuilder().WithUrl(App.Hub).Build();
        _client = DisposeAfterTest(new PresenceHubClient(_connection));
        _room = new PresenceRoom(_client, Topic);
    }

    [Fact]
    public async Task A_payload_of_the_wrong_type_raises_HandlerFailed_and_the_next_message_is_delivered()
    {
        var (failed, received) = (new TaskCompletionSource<Exception>(), new TaskCompletionSource<Text?>());
        _client.HandlerFailed += error => failed.TrySetResult(error);
        _room.MessageReceived += message => received.TrySetResult(message.As<Text>());
        _client.Start();
        await _room.JoinAsync("alice").InTime();

        await _room.SendAsync("text", 1).InTime();
        Assert.IsType<JsonException>(await failed.Task.InTime());

        await _room.SendAsync("text", new Text("hello")).InTime();
        Assert.Equal(new Text("hello"), await received.Task.InTime());
    }

    [Fact]
    public async Task Said_is_the_same_event_as_MessageReceived()
    {
        var received = new TaskCompletionSource<string>();
        Action<RoomMessage> removed = _ => received.TrySetResult("removed");
        _room.MessageReceived += removed;
        _room.MessageReceived += message => received.TrySetResult(message.Name);
        _room.MessageReceived -= removed;
        _client.Start();
        await _room.JoinAsync("alice").InTime();

        await _room.SendAsync("text").InTime();

        Assert.Equal("text", await received.Task.InTime());
    }

    [Fact]
    public async Task A_handler_that_is_added_after_the_join_receives_later_messages()
    {
        var received = new TaskCompletionSource<string>();
        _client.Start();
        await _room.JoinAsync("alice").InTime();

        _room.MessageReceived += message => received.TrySetResult(message.Name);
        await _room.SendAsync("late").InTime();

        Assert.Equal("late", await received.Task.InTime());
    }

    [Fact]
    public async Task A_message_that_is_sent_right_after_a_reconnect_waits_for_the_rejoin()
    {
        var received = new TaskCompletionSource<string>();
        _room.MessageReceived += message => received.TrySetResult(message.Name);
        var connected = new TaskCompletionSource();
        _client.Connected += () => connected.TrySetResult();
        _client.Start();
        await _room.JoinAsync("alice").InTime();

        // Otherwise the next handler could be called for the first connection.
        await connected.Task.InTime();
        var sent = new TaskCompletionSource<Task>();
        _client.Connected += () => sent.TrySetResult(_room.SendAsync("back"));

        await _connection.StopAsync();

        await (await sent.Task.InTime()).InTime();
        Assert.Equal("back", await received.Task.InTime());
    }

    [Fact]
    public async Task A_member_receives_messages_without_the_permission_to_list_the_topic()
    {
        await using var app = await HubApp.StartInMemoryAsync(authorizer: new MembersOnly());
        await using var client = new PresenceHubClient(InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).Build());
        var (room, received) = (new PresenceRoom(client, Topic), new TaskCompletionSource<string>());
        room.MessageReceived += message => received.TrySetResult(message.Name);
        client.Start();
        await room.JoinAsync("alice").InTime();

        await room.SendAsync("hello").InTime();

        Assert.Equal("hello", await received.Task.InTime());
    }

    [Fact]
    public async Task Metas_and_payloads_work_at_their_depth_limits_and_a_deeper_payload_is_rejected()
    {
        var received = new TaskCompletionSource<string>();
        _room.MessageReceived += message => received.TrySetResult(message.Name);
        _client.Start();
        await _room.JoinAsync("alice", new { deep = Nested(31) }).InTime();

        var rejected = await Assert.ThrowsAsync<HubException>(() => _room.SendAsync("too deep", Nested(62)).InTime());
        await _room.SendAsync("deep", Nested(61)).InTime();

        Assert.Contains("61", rejected.Message, StringComparison.Ordinal);
        Assert.Equal("deep", await received.Task.InTime());
        await Expect.UntilAsync(() => _room.Keys.Keys.SequenceEqual(["alice"]), "alice to be listed");

        static JsonElement Nested(int levels) => JsonElement.Parse(new string('[', levels) + new string(']', levels));
    }

    private sealed record Text(string Value);

    private sealed class MembersOnly : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(PresenceAccess.Refused("members only"));
    }
}
