using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>Disconnection of clients that stop reading, and the memory that their queued messages use.</summary>
public sealed class SlowClientTests : WebServerTest
{
    private const int Budget = 512 * 1024;

    private HubServer _server = null!;
    private EchoClient _healthy = null!;

    [Theory]
    [InlineData(nameof(PresenceHubOptions.ConnectionQueueBytesMax))]
    [InlineData(nameof(PresenceHubOptions.NodeQueueBytesMax))]
    public async Task A_client_that_falls_too_far_behind_is_closed_with_a_reason_and_sees_no_gap(string option)
    {
        await StartAsync(options => typeof(PresenceHubOptions).GetProperty(option)!.SetValue(options, Budget));
        using var metrics = new MeterProbe(_server.Tracker.Self.Address);
        using var stalled = await StalledClient.JoinAsync(_server, Room, _healthy);
        var sent = 0;
        for (; metrics.Read("presence.backplane.disconnected") == 0; sent++)
        {
            Assert.InRange(sent, 0, 1_000);
            await _server.Context.Clients.Group(Room).SendAsync("Echo", Text(sent)).InTime();
            await _healthy.ReceivesAsync(Text(sent));
            Assert.InRange(metrics.Read("presence.backplane.queued", "kind=Messages"), 0, Budget + 100_000);
        }

        await _server.Context.Clients.Group(Room).SendAsync("Echo", "later").InTime();
        await _healthy.ReceivesAsync("later");
        var (received, last) = (0, "");
        while ((last = await stalled.ReadAsync()) == Text(received))
            received++;

        Assert.InRange(received, 1, sent - 1);
        Assert.Contains($"has missed messages (option: {option})", last, StringComparison.Ordinal);
        Assert.Contains("\"allowReconnect\":true", last, StringComparison.Ordinal);
        await Expect.UntilAsync(() => metrics.Read("presence.backplane.queued") == 0, "the queues to be empty");

        static string Text(int number) => $"{number}:{new string('x', 30_000)}";
    }

    [Fact]
    public async Task Copies_of_a_large_message_stay_within_the_budget_and_a_token_ends_the_wait_for_one_client()
    {
        const int Bytes = 600_000;
        await StartAsync(options => options.NodeQueueBytesMax = 4_000_000);
        using var metrics = new MeterProbe(_server.Tracker.Self.Address);
        List<StalledClient> clients = [];
        while (clients.Count < 5)
            clients.Add(await StalledClient.JoinAsync(_server, "stalled", _healthy));

        // SignalR copies a message for each connection that it writes to. One group's copies may take a quarter of the node's budget, and
        // can exceed that by one message.
        var text = new string('x', Bytes);
        await _server.Context.Clients.Group("stalled").SendAsync("Echo", text).InTime();
        await Expect.UntilAsync(() => metrics.Read("presence.backplane.queued", "kind=Copies") > 2 * Bytes, "two copies");
        await _server.Context.Clients.Group(Room).SendAsync("Echo", text).InTime();
        await _healthy.ReceivesAsync(text);
        await Expect.UntilAsync(() => metrics.Read("presence.backplane.queued", "kind=Copies") < 3 * Bytes, "only those two copies");

        using var cancellation = new CancellationTokenSource();
        var sending = _server.Context.Clients.Client(clients[0].Id).SendAsync("Echo", "last", cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sending.InTime());

        Assert.All(await Task.WhenAll(clients.Select(client => client.ReadAsync())), received => Assert.Equal(text, received));
        Assert.Equal("last", await clients[0].ReadAsync());
        clients.ForEach(client => client.Dispose());
    }

    private async Task StartAsync(Action<PresenceHubOptions> configure)
    {
        _server = DisposeAfterTest(
            await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane().Services.Configure(configure))
        );
        _healthy = DisposeAfterTest(await EchoClient.ConnectAsync(_server));
        await _healthy.CallAsync("Join", Room);
    }
}
