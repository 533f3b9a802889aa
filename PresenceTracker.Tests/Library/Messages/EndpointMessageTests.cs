using System.Threading.Channels;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Library.Messages;

/// <summary>Topic messages through the hub, the HTTP API and the event stream, across two nodes.</summary>
public sealed class EndpointMessageTests : IAsyncLifetime
{
    private const string Room = "room:1";

    private HubApp _a = null!;
    private HubApp _b = null!;

    public async Task InitializeAsync()
    {
        _a = await HubApp.StartAsync();
        _b = await HubApp.StartAsync(first: _a);
        await Expect.UntilAsync(() => _a.Tracker.Nodes.Count == 2, "A to know B");
    }

    public async Task DisposeAsync()
    {
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    [Fact]
    public async Task A_message_from_a_joined_client_reaches_listeners_on_another_node()
    {
        await using var ann = await ConnectAsync(_a);
        await using var bob = await ConnectAsync(_b);
        var received = Channel.CreateUnbounded<string>();
        bob.On<string, JsonElement>("presence_message", (topic, message) => received.Writer.TryWrite($"{topic} {message.GetRawText()}"));
        await bob.InvokeAsync("ListenToTopic", Room).InTime();
        using var http = new HttpClient { BaseAddress = _b.Url };
        await using var events = await EventReader.OpenAsync(http, $"/api/topics/{Room}/events?messages=true");
        await events.NextAsync("presence_state");

        var rejected = await Assert.ThrowsAsync<HubException>(() => ann.InvokeAsync("SendToTopic", Room, "new_msg", 1).InTime());
        Assert.Contains("Join the topic before you send", rejected.Message, StringComparison.Ordinal);
        await ann.InvokeAsync<string>("Join", Room, "ann", null).InTime();
        await ann.InvokeAsync("SendToTopic", Room, "new_msg", new { text = "Grüße" }).InTime();

        const string Expected = """{"name":"new_msg","payload":{"text":"Grüße"},"sender":"ann"}""";
        Assert.StartsWith(
            $"{Room} {Expected[..^1]},\"id\":",
            await received.Reader.ReadAsync().AsTask().InTime(),
            StringComparison.Ordinal
        );
        Assert.Equal(Expected, await NextMessageAsync(events));

        await bob.InvokeAsync("UnlistenToTopic", Room).InTime();
        await ann.InvokeAsync("SendToTopic", Room, "typing", true).InTime();
        Assert.Equal("""{"name":"typing","payload":true,"sender":"ann"}""", await NextMessageAsync(events));
        await bob.InvokeAsync("ListenToTopic", Room).InTime();
        await ann.InvokeAsync("SendToTopic", Room, "bell", true).InTime();
        Assert.Contains("bell", await received.Reader.ReadAsync().AsTask().InTime(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unpaired_surrogate_is_rejected_and_listeners_keep_receiving()
    {
        await using var bob = await ConnectAsync(_b);
        var received = Channel.CreateUnbounded<string>();
        bob.On<string, JsonElement>("presence_message", (_, message) =>
            received.Writer.TryWrite(message.GetProperty("payload").GetRawText())
        );
        await bob.InvokeAsync("ListenToTopic", Room).InTime();
        using var http = new HttpClient { BaseAddress = _a.Url };

        using var half = new StringContent("""{"text":"\ud83d"}""");
        using var rejected = await http.PostAsync($"/api/topics/{Room}/messages", half);
        using var whole = new StringContent("""{"text":"\ud83d\ude00"}""");
        using var accepted = await http.PostAsync($"/api/topics/{Room}/messages", whole);

        Assert.Equal((HttpStatusCode.BadRequest, HttpStatusCode.NoContent), (rejected.StatusCode, accepted.StatusCode));
        Assert.Equal("""{"text":"😀"}""", await received.Reader.ReadAsync().AsTask().InTime());

        using var ann = await RawHubSocket.ConnectAsync(_a.Hub);
        await ann.InvokeAsync("Join", Room, "ann", null);
        await ann.SendAsync("""{"type":1,"invocationId":"1","target":"SendToTopic","arguments":["room:1","text","\ud83d"]}""");
        string answer;
        do answer = (await ann.ReadRecordAsync())!;
        while (!answer.Contains("invocationId", StringComparison.Ordinal));
        Assert.Contains("missing low surrogate", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dotnet_client_rooms_send_and_receive_only_while_joined()
    {
        await using var annsClient = new PresenceHubClient(new HubConnectionBuilder().WithUrl(_a.Hub).Build());
        await using var bobsClient = new PresenceHubClient(new HubConnectionBuilder().WithUrl(_b.Hub).Build());
        var (ann, bob) = (new PresenceRoom(annsClient, Room), new PresenceRoom(bobsClient, Room));
        var received = Channel.CreateUnbounded<(string, int, string?)>();
        bob.MessageReceived += message => received.Writer.TryWrite((message.Name, message.As<int>(), message.Sender));
        annsClient.Start();
        bobsClient.Start();
        await ann.JoinAsync("ann").InTime();
        await bob.JoinAsync("bob").InTime();

        await ann.SendAsync("count", 1).InTime();
        Assert.Equal(("count", 1, "ann"), await received.Reader.ReadAsync().AsTask().InTime());

        await bob.LeaveAsync().InTime();
        await using (var atB = await _b.Tracker.SubscribeMessagesAsync(Room))
        {
            await ann.SendAsync("count", 2).InTime();
            await atB.TakeAsync(1);
        }

        await bob.JoinAsync("bob").InTime();
        await bob.SendAsync("count", 3).InTime();
        Assert.Equal(("count", 3, "bob"), await received.Reader.ReadAsync().AsTask().InTime());
    }

    [Fact]
    public async Task The_HTTP_API_publishes_valid_messages_and_rejects_invalid_ones()
    {
        await using var messages = await _b.Tracker.SubscribeMessagesAsync(Room);
        using var http = new HttpClient { BaseAddress = _a.Url };

        // Indented JSON, as a user would type it.
        using var sent = await http.PostAsync(
            $"/api/topics/{Room}/messages?name=news&sender=shop",
            new StringContent("{\n  \"sale\": true\n}")
        );
        Assert.Equal(HttpStatusCode.NoContent, sent.StatusCode);
        var message = Assert.Single(await messages.TakeAsync(1));
        Assert.Equal(("news", "shop", true), (message.Name, message.Sender, message.As<JsonElement>().GetProperty("sale").GetBoolean()));

        using var malformed = await http.PostAsync($"/api/topics/{Room}/messages", new StringContent("{"));
        Assert.Equal(HttpStatusCode.BadRequest, malformed.StatusCode);
        using var tooLong = await http.PostAsync($"/api/topics/{Room}/messages", new StringContent(new string(' ', (1024 * 1024) + 1)));
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, tooLong.StatusCode);
        Assert.Equal("presence.messages.size", (await tooLong.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("option").GetString());
    }

    // Skips presence events, which are not ordered with messages.
    private static async Task<string?> NextMessageAsync(EventReader events)
    {
        while (await events.NextAsync() is { } next)
        {
            if (next.EventType == "message")
                return next.Data;
        }

        return null;
    }

    private static async Task<HubConnection> ConnectAsync(HubApp app)
    {
        var connection = new HubConnectionBuilder().WithUrl(app.Hub).Build();
        await connection.StartAsync().InTime();
        return connection;
    }
}
