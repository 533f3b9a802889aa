namespace PresenceTracker.EndToEndTests.Samples;

public sealed class ChatServerTests
{
    [Fact]
    public async Task Chat_serves_its_page_and_shares_users_and_messages_between_servers()
    {
        await using var first = SampleProcess.Start("ChatServer", "--urls", "http://127.0.0.1:0");
        var chat = await first.PrintsAsync(@"^Chat on (\S+), node (\S+)");
        var other = $"http://127.0.0.1:{FreePorts.Take()}";
        await using var second = SampleProcess.Start("ChatServer", "--urls", other, "--seeds", chat.Groups[2].Value, ReadyNotice.Argument);
        await second.PrintsAllAsync(["^Chat on ", ReadyNotice.Pattern]);
        using var http = new HttpClient { BaseAddress = new Uri(chat.Groups[1].Value) };
        Assert.Contains("<title>Chat</title>", await http.GetStringAsync("/"), StringComparison.Ordinal);
        Assert.Contains("HubConnectionBuilder", await http.GetStringAsync("/lib/signalr.min.js"), StringComparison.Ordinal);

        await using var alice = Connect(chat.Groups[1].Value);
        var bobJoined = new TaskCompletionSource();
        var aliceReceived = new TaskCompletionSource<string>();
        alice.On<string, JsonElement>("presence_diff", (_, diff) =>
        {
            if (diff.GetProperty("joins").TryGetProperty("bob", out JsonElement _))
            {
                bobJoined.TrySetResult();
            }
        });
        alice.On<string, string>("said", (name, text) => aliceReceived.TrySetResult($"{name}: {text}"));
        await alice.StartAsync();
        await alice.InvokeAsync("Enter", "lobby", "alice", "phone");

        // Bob connects to the other server.
        await using var bob = Connect(other);
        var bobReceived = new TaskCompletionSource<string>();
        var typing = new TaskCompletionSource<string>();
        bob.On<string, string>("said", (name, text) => bobReceived.TrySetResult($"{name}: {text}"));
        bob.On<string>("typing", name => typing.TrySetResult(name));
        await bob.StartAsync();
        await bob.InvokeAsync("Enter", "lobby", "bob", "computer");
        await bobJoined.Task.InTime();

        await alice.InvokeAsync("Say", "hello");
        Assert.Equal("alice: hello", await aliceReceived.Task.InTime());

        Assert.Equal("alice: hello", await bobReceived.Task.InTime());
        await alice.InvokeAsync("Typing");
        Assert.Equal("alice", await typing.Task.InTime());
    }

    [Fact]
    public async Task User_who_left_a_room_cannot_send_or_receive_its_messages()
    {
        await using var server = SampleProcess.Start("ChatServer", "--urls", "http://127.0.0.1:0");
        var url = (await server.PrintsAsync(@"^Chat on (\S+), node")).Groups[1].Value;
        await using var alice = Connect(url);
        await using var bob = Connect(url);
        var aliceReceived = new TaskCompletionSource<string>();
        alice.On<string, string>("said", (name, text) => aliceReceived.TrySetResult($"{name}: {text}"));
        await Task.WhenAll(alice.StartAsync(), bob.StartAsync()).InTime();
        await EnterAsync(alice, "lobby");
        await EnterAsync(bob, "lobby");

        await EnterAsync(alice, "games");
        await bob.InvokeAsync("Say", "who is in the lobby?").InTime();
        await alice.InvokeAsync("Say", "who plays?").InTime();
        Assert.Equal("alice: who plays?", await aliceReceived.Task.InTime());

        foreach (var method in new[] { "Leave", "Watch" })
        {
            await EnterAsync(alice, "games");
            await alice.InvokeAsync(method, "games").InTime();
            var refused = await Assert.ThrowsAsync<HubException>(() => alice.InvokeAsync("Say", "hello").InTime());
            Assert.Contains("Enter a room first.", refused.Message, StringComparison.Ordinal);
        }

        Task EnterAsync(HubConnection client, string room) =>
            client.InvokeAsync("Enter", room, client == alice ? "alice" : "bob", "phone").InTime();
    }

    private static HubConnection Connect(string server) => new HubConnectionBuilder().WithUrl($"{server}/chat").Build();
}
