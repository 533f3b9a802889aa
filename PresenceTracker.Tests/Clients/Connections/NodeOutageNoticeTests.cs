using PresenceTracker.SignalR.Client;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Clients.Connections;

public sealed class NodeOutageNoticeTests() : HubTest(count: 2, usesSockets: true)
{
    [Fact]
    public async Task Messages_that_another_node_dropped_are_reported_to_our_client_and_close_no_plain_client()
    {
        await using var plain = new HubConnectionBuilder().WithUrl(App.Hub).Build();
        await using var client = new PresenceHubClient(App.Hub.ToString());
        var (room, events) = (new PresenceRoom(client, Room), new ConcurrentQueue<string>());
        plain.On<string, JsonElement>("presence_message", (_, _) => events.Enqueue("plain"));
        room.MessageReceived += message => events.Enqueue(message.Name);
        room.MessagesMissed += _ => events.Enqueue("missed");
        await Task.WhenAll(client.StartAsync(), plain.StartAsync()).InTime();
        await Task.WhenAll(room.JoinAsync("ann"), plain.InvokeAsync("ListenToTopic", Room)).InTime();
        await Other.Tracker.PublishAsync(Room, "first", 0);
        await Expect.UntilAsync(() => events.Count == 2, "the first message");
        var delivery = await Other.Node.System.ActorSelection($"{ActorPaths.Root}/messages").ResolveOne(Expect.WaitTimeout);

        delivery.Tell(new DeliveryInput.PeerGone(App.Tracker.Self, MayReturn: true));
        await Other.Tracker.PublishAsync(Room, "lost", 0);
        delivery.Tell(new DeliveryInput.PeerUp(App.Tracker.Self));
        await Expect.UntilAsync(() => events.Contains("missed"), "the notice");

        await Other.Tracker.PublishAsync(Room, "last", 0);
        await Expect.UntilAsync(() => events.Count >= 5, "the last message");
        Assert.Equal(["first", "last", "missed", "plain", "plain"], events.Order());
    }
}
