using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>
/// Presence events wait in a connection's send queue (its outbox), but SignalR writes method results directly. If a hub's message waited
/// behind a blocked presence event, the result of the method that sent it would arrive first.
/// </summary>
public sealed class ResultOrderTests : WebServerTest
{
    [Fact]
    public async Task A_hub_message_does_not_wait_in_the_outbox_for_presence_where_a_result_would_overtake_it()
    {
        var server = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresence().AddPresenceBackplane()));
        var ann = DisposeAfterTest(await EchoClient.ConnectAsync(server));
        var outbox = Assert.Single(server.Services.GetRequiredService<SessionRegistry>().All).Outbox;
        var mayFinish = new TaskCompletionSource();
        var presence = new PresenceSource(new FakePresenceClient(_ => new ValueTask(mayFinish.Task)), outbox).SendAsync(
            FeedMessage.KeysState([])
        );

        await ann.CallAsync("All", "hello");

        Assert.Equal("hello", await ann.NextAsync());
        mayFinish.SetResult();
        await presence.InTime();
    }
}
