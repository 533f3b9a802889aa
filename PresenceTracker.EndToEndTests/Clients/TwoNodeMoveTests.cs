using PresenceTracker.Messages;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>Both clients move between real nodes behind a round-robin balancer, while one node publishes numbers.</summary>
/// <remarks>A node that waits over 1 s for its peer to acknowledge a new listener rightly reports missed messages.</remarks>
public sealed class TwoNodeMoveTests() : HubTest(count: 2, usesSockets: true)
{
    [Fact]
    public Task The_DotNet_client_receives_every_message_once_and_stays_active() =>
        WhilePublishingAsync(async url =>
        {
            using var log = new RecordingLoggerProvider("client");
            await using var client = new PresenceHubClient(url, options: new() { Logger = log.CreateLogger("client") });
            var room = new PresenceRoom(client, Room);
            var (messages, problems) = (new ConcurrentQueue<RoomMessage>(), new ConcurrentQueue<object?>());
            room.MessageReceived += messages.Enqueue;
            room.MessagesMissed += problems.Enqueue;
            client.Disconnected += problems.Enqueue;
            client.Start();
            await room.JoinAsync("ann").InTime();
            room.StatusChanged += status => problems.Enqueue(status);

            foreach (var round in Enumerable.Range(1, 3))
            {
                await room.SendAsync("move").InTime();
                await Expect.UntilAsync(() => log.Entries.Count(entry => log.EventIds[entry.Text].Name == "Moved") == round, "the move");
            }

            await room.SendAsync("last").InTime();
            await Expect.UntilAsync(() => messages.SkipWhile(message => message.Name != "last").Count() > 10, "later messages");
            var numbers = messages.Where(message => message.Name == "tick").Select(message => message.As<int>()).ToList();
            Assert.Equal(Enumerable.Range(numbers[0], numbers.Count), numbers);
            Assert.Empty(problems);
        });

    [NodeFact]
    public async Task The_JavaScript_client_receives_every_message_once_and_stays_active()
    {
        await JavaScriptClient.BuiltAsync();
        await WhilePublishingAsync(url =>
            ConsoleProcess.ExecuteAsync("node", [JavaScriptClient.SupportFile("real-server.js"), url, "", "move"])
        );
    }

    [Fact]
    public async Task A_flush_follows_the_messages_in_transit_and_a_reused_instance_repeats_no_ID()
    {
        await using var connection = new HubConnectionBuilder().WithUrl($"{App.Hub}?presence_client={Guid.NewGuid()}").Build();
        var (ids, flushed) = (new List<string?>(), new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously));
        connection.On<string, JsonObject>("presence_message", (_, message) => ids.Add((string?)message["id"]));
        connection.On("presence_flushed", () => flushed.SetResult(ids.Count));
        await connection.StartAsync().InTime();
        await connection.InvokeAsync("ListenToTopic", Room).InTime();

        var reused = new TopicMessage(Room, "tick", "1"u8.ToArray());
        await Task.WhenAll(Enumerable.Range(0, 500).Select(_ => Other.Tracker.PublishAsync(reused))).InTime();
        await connection.InvokeAsync("FlushPresenceMessages").InTime();

        Assert.Equal(500, await flushed.Task.InTime());
        Assert.Equal(500, ids.OfType<string>().Distinct().Count());
    }

    /// <summary>Each message named "move" makes the client's node ask it to move.</summary>
    private async Task WhilePublishingAsync(Func<string, Task> runClient)
    {
        await using var balancer = new Balancer(App.Url, Other.Url);
        HubApp[] route = [Other, App];
        var moves = 0;
        await using var requests = await App.Tracker.HandleMessagesAsync(Room, message =>
        {
            if (message.Name == "move")
                _ = route[moves++ % 2].Services.GetRequiredService<IHubContext<PresenceHub>>().Clients.All.SendAsync("presence_move");
        });

        var client = runClient($"{balancer.Url}hubs/presence");
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        for (var number = 0; !client.IsCompleted && await timer.WaitForNextTickAsync(); number++)
            await App.Tracker.PublishAsync(Room, "tick", number);
        await client;
    }
}
