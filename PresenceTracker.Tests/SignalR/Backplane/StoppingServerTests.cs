using Microsoft.Extensions.Hosting;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Backplane;

public sealed class StoppingServerTests : WebServerTest
{
    /// <summary>If the node left the cluster before its connections closed, their last sends would succeed but be lost.</summary>
    [Fact]
    public async Task A_stopping_server_forwards_messages_until_its_connections_are_closed()
    {
        var first = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = DisposeAfterTest(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        var (ann, ben) = (DisposeAfterTest(await EchoClient.ConnectAsync(first)), DisposeAfterTest(await EchoClient.ConnectAsync(second)));
        await ann.CallAsync("SendOnDisconnect", "ann has gone");

        await first.StopAsync().InTime();

        await ben.ReceivesAsync("ann has gone");
    }

    /// <summary>The node is leaving the cluster, so a new client would miss the messages of other servers.</summary>
    [Fact]
    public async Task A_stopping_server_rejects_new_connections()
    {
        var server = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        DisposeAfterTest(await EchoClient.ConnectAsync(server));
        server.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        var late = DisposeAfterTest(new HubConnectionBuilder().WithUrl(new Uri(server.Url, EchoHub.Path)).Build());

        // The connection attempt itself must fail. A client that is accepted and then closed would reconnect in a tight loop.
        await Assert.ThrowsAnyAsync<Exception>(() => late.StartAsync().InTime());
    }

    [Fact]
    public async Task A_stopping_server_sends_messages_after_its_users_have_left()
    {
        var first = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = DisposeAfterTest(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        var ann = DisposeAfterTest(await EchoClient.ConnectAsync(first));
        await second.Tracker.TrackAsync("room:1", "bot", Owner.Connection("bot"));
        await Expect.UntilAsync(() => first.Tracker.IsOnline("bot"), "the join");

        second.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await Expect.UntilAsync(() => !first.Tracker.IsOnline("bot"), "the leave");
        await second.Context.Clients.All.SendAsync("Echo", "saved").InTime();

        await ann.ReceivesAsync("saved");
    }

    [Fact]
    public async Task A_message_that_is_sent_after_the_node_has_left_is_counted()
    {
        var first = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = DisposeAfterTest(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        using var metrics = new MeterProbe(second.Tracker.Self.Address);
        await second.Context.Clients.All.SendAsync("Echo", "in time").InTime();

        await second.StopAsync().InTime();
        await second.Context.Clients.All.SendAsync("Echo", "too late").InTime();

        Assert.Equal(1, metrics.Read("presence.backplane.unsent"));
    }
}
