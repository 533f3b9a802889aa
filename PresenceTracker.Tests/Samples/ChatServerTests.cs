namespace PresenceTracker.Tests.Samples;

[Collection(UserProgramCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class ChatServerTests
{
    [Fact]
    public async Task Chat_serves_its_page_and_shares_users_and_messages_between_servers()
    {
        await using var first = SampleProcess.Start("ChatServer", "--urls", "http://127.0.0.1:0");
        var chat = await first.PrintsAsync(@"^Chat on (\S+), node (\S+)");
        await using var second = SampleProcess.Start("ChatServer", "--urls", "http://127.0.0.1:0", "--seeds", chat.Groups[2].Value);
        var other = await second.PrintsAsync(@"^Chat on (\S+), node");
        using var http = new HttpClient { BaseAddress = new Uri(chat.Groups[1].Value) };
        Assert.Contains("<title>Chat</title>", await http.GetStringAsync("/"), StringComparison.Ordinal);
        Assert.Contains("HubConnectionBuilder", await http.GetStringAsync("/lib/signalr.min.js"), StringComparison.Ordinal);

        await using var alice = Connect(chat.Groups[1].Value);
        var bobCame = new TaskCompletionSource();
        var heard = new TaskCompletionSource<string>();
        alice.On<string, JsonElement>("presence_diff", (_, diff) =>
        {
            if (diff.GetProperty("joins").TryGetProperty("bob", out JsonElement _))
            {
                bobCame.TrySetResult();
            }
        });
        alice.On<string, string>("said", (name, text) => heard.TrySetResult($"{name}: {text}"));
        await alice.StartAsync();
        await alice.InvokeAsync("Enter", "lobby", "alice", "phone");

        // On the other server.
        await using var bob = Connect(other.Groups[1].Value);
        var heardThere = new TaskCompletionSource<string>();
        var typing = new TaskCompletionSource<string>();
        bob.On<string, string>("said", (name, text) => heardThere.TrySetResult($"{name}: {text}"));
        bob.On<string>("typing", name => typing.TrySetResult(name));
        await bob.StartAsync();
        await bob.InvokeAsync("Enter", "lobby", "bob", "computer");
        await bobCame.Task.InTime();

        await alice.InvokeAsync("Say", "hello");
        Assert.Equal("alice: hello", await heard.Task.InTime());

        Assert.Equal("alice: hello", await heardThere.Task.InTime());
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
        var heard = new TaskCompletionSource<string>();
        alice.On<string, string>("said", (name, text) => heard.TrySetResult($"{name}: {text}"));
        await Task.WhenAll(alice.StartAsync(), bob.StartAsync()).InTime();
        await EnterAsync(alice, "lobby");
        await EnterAsync(bob, "lobby");

        await EnterAsync(alice, "games");
        await bob.InvokeAsync("Say", "who is in the lobby?").InTime();
        await alice.InvokeAsync("Say", "who plays?").InTime();
        Assert.Equal("alice: who plays?", await heard.Task.InTime());

        foreach (var way in new[] { "Leave", "Watch" })
        {
            await EnterAsync(alice, "games");
            await alice.InvokeAsync(way, "games").InTime();
            var refused = await Assert.ThrowsAsync<HubException>(() => alice.InvokeAsync("Say", "hello").InTime());
            Assert.Contains("Enter a room first.", refused.Message, StringComparison.Ordinal);
        }

        Task EnterAsync(HubConnection who, string room) => who.InvokeAsync("Enter", room, who == alice ? "alice" : "bob", "phone").InTime();
    }

    private static HubConnection Connect(string server) => new HubConnectionBuilder().WithUrl($"{server}/chat").Build();
}
