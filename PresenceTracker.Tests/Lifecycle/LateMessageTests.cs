using Microsoft.Extensions.Hosting;
using PresenceTracker.Messages;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Lifecycle;

/// <summary>Loops over messages in a slow shutdown.</summary>
public sealed class LateMessageTests : VirtualHostsTest
{
    private const int Orders = 42;

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 0.5)]
    public async Task A_worker_receives_every_message_until_its_token_is_canceled(bool isPublisherRemote, double secondsPerMessage)
    {
        var peer = (await StartClusterAsync(count: 1))[0].Tracker;
        var host = await StartHostAsync(peer, services =>
            services.AddHostedService(provider => new Worker(provider.GetRequiredService<Tracker>(), Time, Seconds(secondsPerMessage)))
        );
        var worker = host.Host.Services.GetServices<IHostedService>().OfType<Worker>().Single();

        await PublishDuringShutdownAsync(host, order => (isPublisherRemote ? peer : host.Tracker).PublishAsync(Room, "order", order));
        await Time.RunAsync(host.StopAsync());

        Assert.Equal(Enumerable.Range(0, Orders), worker.Saved);
        Assert.Null(worker.ExecuteTask!.Exception);
    }

    [Fact]
    public async Task A_channel_receives_every_message_until_the_node_has_left()
    {
        var peer = (await StartClusterAsync(count: 1))[0].Tracker;
        var host = await StartHostAsync(peer);
        var sender = DisposeAfterTest(await peer.OpenChannelAsync("jobs"));
        var receiver = DisposeAfterTest(await host.Tracker.OpenChannelAsync("jobs"));
        var received = receiver.Messages().Where(message => message.Kind == NodeMessageKind.Content).Take(Orders).CountAsync().AsTask();

        await PublishDuringShutdownAsync(host, order => sender.SendAsync(new[] { (byte)order }));

        Assert.Equal(Orders, await ResultAsync(received));
    }

    [Fact]
    public async Task A_handler_receives_every_message()
    {
        var host = await StartHostAsync(seed: null);
        var saved = 0;
        DisposeAfterTest(await host.Tracker.HandleMessagesAsync(Room, _ => Interlocked.Increment(ref saved)));

        await PublishDuringShutdownAsync(host, order => host.Tracker.PublishAsync(Room, "order", order));

        Assert.Equal(Orders, saved);
    }

    [Fact]
    public async Task An_endless_loop_that_the_host_waits_for_ends_at_the_shutdown_timeout_and_the_node_leaves()
    {
        var peer = (await StartClusterAsync(count: 1))[0].Tracker;
        var host = await StartHostAsync(peer);
        var loop = DisposeAfterTest(await ResultAsync(host.Tracker.SubscribeMessagesAsync(Room))).Messages().CountAsync().AsTask();
        using var timeout = new CancellationTokenSource(Seconds(10), Time);

        host.BeginStop(timeout.Token);

        Assert.InRange(await Time.UntilAsync(() => loop.IsCompleted), Seconds(10), Seconds(11));
        await Assert.ThrowsAsync<TrackerStoppedException>(() => loop);
        await Time.RunAsync(host.StopAsync());
        Assert.False(host.Tracker.HasFailed);
        Assert.InRange(await Time.UntilAsync(() => peer.Nodes.Count == 1), Seconds(0), Seconds(1));
    }

    [Fact]
    public async Task A_canceled_loop_reads_what_is_queued_and_ends_although_messages_keep_arriving()
    {
        var tracker = (await StartClusterAsync(count: 1))[0].Tracker;
        var messages = DisposeAfterTest(await tracker.SubscribeMessagesAsync(Room));
        using var stopping = new CancellationTokenSource();
        for (var order = 0; order < 3; order++)
            await tracker.PublishAsync(Room, "order", order);
        List<int> read = [];

        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
        {
            await foreach (var message in messages.Messages(stopping.Token).Take(100))
            {
                read.Add(message.As<int>());
                await tracker.PublishAsync(Room, "order", read.Count + 2);
                await stopping.CancelAsync();
            }
        });

        Assert.Equal([0, 1, 2, 3], read);
    }

    private async Task PublishDuringShutdownAsync(JobHost host, Func<int, Task> publish)
    {
        host.BeginStop();
        for (var order = 0; order < Orders; order++)
        {
            await Time.RunAsync(publish(order));
            await Time.AdvanceAsync(Seconds(0.25));
        }
    }

    private sealed class Worker(Tracker tracker, TimeProvider time, TimeSpan timePerMessage) : BackgroundService
    {
        public ConcurrentQueue<int> Saved { get; } = new();

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var messages = await tracker.SubscribeMessagesAsync(Room, stoppingToken);
            await foreach (var message in messages.Messages(stoppingToken))
            {
                await Task.Delay(timePerMessage, time, CancellationToken.None);
                Saved.Enqueue(message.As<int>());
            }
        }
    }
}
