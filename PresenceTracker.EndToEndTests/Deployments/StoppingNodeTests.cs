using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Requests that reach an application during its shutdown.</summary>
public sealed class StoppingNodeTests() : HubTest(usesSockets: true)
{
    [Fact]
    public async Task A_stopping_node_rejects_new_clients_on_every_transport()
    {
        App.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        Assert.IsNotType<TimeoutException>(await Assert.ThrowsAnyAsync<Exception>(() => SignalRClient.ConnectAsync(App)));
        await Assert.ThrowsAsync<WebSocketException>(() => SocketClient.ConnectAsync(App.Url));
        using var list = await App.Http.GetAsync(HostNode.PathOf(Room, "presences"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, list.StatusCode);
        Assert.Matches(
            "^: Unavailable: The node is stopping.\nretry: [0-9]{4}\n\n$",
            await App.Http.GetStringAsync(HostNode.PathOf(Room, "events"))
        );
    }

    [Fact]
    public async Task A_join_after_the_tracker_stops_closes_the_connection()
    {
        await using var hub = await SignalRClient.ConnectAsync(App);
        using var socket = await SocketClient.ConnectAsync(App.Url);

        await App.Tracker.LeaveAsync().InTime();

        var unanswered = await Assert.ThrowsAnyAsync<Exception>(() => hub.JoinAsync(Room, "ann"));
        Assert.False(unanswered is HubException or TimeoutException, $"{unanswered}");
        await hub.ClosedAsync();
        await socket.SendAsync($$"""["1","1","{{Room}}","phx_join",{"key":"ann"}]""");
        Assert.Null(await socket.ReadAsync());
        Assert.Equal(1012, (int)socket.CloseStatus!);
    }

    [Fact]
    public async Task The_dotnet_client_fails_over_from_a_stopping_node()
    {
        await using var other = await HubApp.StartAsync();
        await App.Tracker.LeaveAsync().InTime();
        await using var balancer = new Balancer(App.Url, other.Url);
        var clients = Enumerable.Range(0, 4).Select(_ => DotnetCrowd.ConnectTo(balancer.Url)).ToList();

        await Task.WhenAll(clients.Select((client, n) => new PresenceRoom(client, Room).JoinAsync($"user {n}"))).InTime();

        Assert.Equal(4, other.Tracker.Count(Room).Keys);
        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task A_stopping_Host_refuses_new_connections_before_its_web_server_stops()
    {
        await using var node = await HostNode.StartAsync();
        var lifetime = node.Services.GetRequiredService<IHostApplicationLifetime>();
        using var client = await RawHubSocket.ConnectAsync(node.Hub);
        await client.InvokeAsync("Join", "room:1", "ann", null);
        await Expect.UntilAsync(() => node.Tracker.Count("room:1").Keys == 1, "ann to be listed");

        // This only begins the shutdown. The web server runs until StopAsync is called.
        await Task.Run(lifetime.StopApplication).InTime();
        await node.Tracker.Lifecycle.Withdrawn.InTime();

        using var late = new TcpClient();
        await Assert.ThrowsAsync<SocketException>(() => late.ConnectAsync(node.Url.Host, node.Url.Port));
        Assert.False(lifetime.ApplicationStopped.IsCancellationRequested);
        await node.StopAsync().InTime();
    }
}
