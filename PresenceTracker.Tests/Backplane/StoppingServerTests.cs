using Microsoft.Extensions.Hosting;
using PresenceTracker.Tests.Diagnostics;

namespace PresenceTracker.Tests.Backplane;

public sealed class StoppingServerTests : EdgeTest
{
    /// <summary>Its node left before its clients, who were told "ok" for what nobody heard.</summary>
    [Fact]
    public async Task What_is_said_on_a_server_that_stops_reaches_others_until_its_connections_are_closed()
    {
        var first = Ending(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = Ending(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        var (ann, ben) = (Ending(await EchoClient.ConnectAsync(first)), Ending(await EchoClient.ConnectAsync(second)));
        await ann.CallAsync("AtEnd", "ann has gone");

        await first.StopAsync().InTime();

        await ben.HearsAsync("ann has gone");
    }

    /// <summary>Its node leaves the cluster, so whoever stayed would hear nothing from other servers until this one is gone.</summary>
    [Fact]
    public async Task Who_comes_to_a_server_that_stops_is_not_let_in()
    {
        var server = Ending(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        Ending(await EchoClient.ConnectAsync(server));
        server.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        var late = Ending(new HubConnectionBuilder().WithUrl(new Uri(server.Url, EchoHub.Path)).Build());

        // Not connected first and ended then: a client would be back at once, again and again.
        await Assert.ThrowsAnyAsync<Exception>(() => late.StartAsync().InTime());
    }

    [Fact]
    public async Task A_message_that_is_sent_after_the_node_has_left_is_counted()
    {
        var first = Ending(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = Ending(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        using var metrics = new MeterProbe(second.Tracker.Self.Address);
        await second.Context.Clients.All.SendAsync("Echo", "in time").InTime();

        second.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await second.Tracker.Stopped.InTime();
        await second.Context.Clients.All.SendAsync("Echo", "too late").InTime();

        Assert.Equal(1, metrics.Read("presence.backplane.unsent"));
    }
}
