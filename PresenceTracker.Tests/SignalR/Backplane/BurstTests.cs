using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Backplane;

/// <summary>A client that is stalled for a second counts as slow, so this needs an idle machine.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class BurstTests : WebServerTest
{
    [Fact]
    public async Task A_burst_far_above_the_queue_limit_reaches_a_client_that_keeps_reading()
    {
        var server = DisposeAfterTest(
            await HubServer.StartAsync(null, signalR =>
                signalR
                    .AddPresenceBackplane()
                    .Services.Configure<PresenceHubOptions>(options => options.ConnectionQueueBytesMax = 512 * 1024)
            )
        );
        var client = DisposeAfterTest(await EchoClient.ConnectAsync(server));
        var texts = Enumerable.Range(0, 12).Select(n => $"{n}:{new string('x', 1_050_000)}").ToArray();
        foreach (var text in texts)
        {
            await server.Context.Clients.All.SendAsync("Echo", text).InTime();
        }

        await client.ReceivesAsync(texts);
    }

    [Fact]
    public async Task A_sender_waits_instead_of_overflowing_a_queue_that_is_blocked_by_the_copies_of_stalled_clients()
    {
        // SignalR copies a message for each connection that it writes to. One group's copies may take 2 MB, which the two stalled clients
        // exceed, so the healthy client's messages wait in its queue. The third message fills that queue.
        var texts = Enumerable.Range(0, 3).Select(n => $"{n}:{new string('x', 1_050_000)}").ToArray();
        var server = DisposeAfterTest(
            await HubServer.StartAsync(null, signalR =>
                signalR
                    .AddPresenceBackplane()
                    .Services.Configure<PresenceHubOptions>(options =>
                        (options.ConnectionQueueBytesMax, options.NodeQueueBytesMax) = (1_500_000, 8_000_000)
                    )
            )
        );
        var (healthy, room) = (DisposeAfterTest(await EchoClient.ConnectAsync(server)), server.Context.Clients.Group(Room));
        using var cancellation = new CancellationTokenSource();
        using (await StalledClient.JoinAsync(server, Room, healthy))
        using (await StalledClient.JoinAsync(server, Room, healthy))
        {
            await room.SendAsync("Echo", texts[0]).InTime();
            await healthy.CallAsync("Join", Room);
            await room.SendAsync("Echo", texts[0]).InTime();
            await room.SendAsync("Echo", texts[1]).InTime();

            var sending = room.SendAsync("Echo", texts[2], cancellation.Token);
            cancellation.CancelAfter(TimeSpan.FromSeconds(2));

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sending.InTime());
        }

        await healthy.ReceivesAsync(texts);
    }
}
