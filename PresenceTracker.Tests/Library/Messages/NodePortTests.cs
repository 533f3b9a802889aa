using Microsoft.Extensions.Logging;
using PresenceTracker.Tests.Cluster.Network;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Library.Messages;

/// <summary>Three nodes whose node ports can only be reached through relays, as with a sidecar.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class NodePortTests : WebServerTest
{
    [Fact]
    public Task All_messages_use_the_node_port_and_a_link_that_is_reset_is_reported() => RunAsync(PartitionKind.Reset);

    [Fact]
    public Task A_link_that_drops_packets_silently_is_reported() => RunAsync(PartitionKind.Blackhole);

    private async Task RunAsync(PartitionKind manner)
    {
        var network = DisposeAfterTest(new ProxyNetwork());
        var log = new RecordingLoggerProvider("");
        int[] ports = [FreePorts.Take(), FreePorts.Take(), FreePorts.Take()];
        var third = DisposeAfterTest(await HubApp.StartAsync(network.Serve(ports[2])));
        var receiver = DisposeAfterTest(await HubApp.StartAsync(network.Serve(ports[1]), third));
        var sender = DisposeAfterTest(
            await HubApp.StartAsync(network.Serve(ports[0]), third, add: services => services.AddSingleton<ILoggerProvider>(log))
        );
        await Expect.UntilAsync(() => receiver.Tracker.Nodes.Count == 3, "all nodes to know each other");
        await using var messages = await receiver.Tracker.SubscribeMessagesAsync(Room);
        using var metrics = new MeterProbe(sender.Tracker.Self.Address);
        var peer = receiver.Tracker.Self.Address;

        for (var n = 0; n < 300; n++)
        {
            await sender.Tracker.PublishAsync(Room, "text", new string('x', 10_000));
            await messages.TakeAsync(1);
        }

        Assert.InRange(network.BytesCarried, 300 * 10_000, long.MaxValue);

        // The receiver must notice the broken link too, although it sends no messages.
        network.Partition(ports[0], [ports[1]], manner);
        await sender.Tracker.PublishAsync(Room, "stale", 0);
        await LogsAsync($"The link to node {peer} is broken");
        await Expect.UntilAsync(() => metrics.Read("presence.links.broken", $"peer={peer}") == 1, "the metric");
        await Expect.UntilAsync(() => metrics.Read("presence.delivery.dropped", $"peer={peer}") > 0, "the message to be dropped");
        await Eventually.HoldsAsync("the broken link in /api/nodes", Expect.WaitTimeout, async () =>
        {
            var nodes = (await receiver.GetAsync("/api/nodes"))["nodes"]!.AsArray();
            var broken = nodes.Where(node => (bool)node!["linkBroken"]!).Select(node => (string)node!["address"]!);
            return broken.SequenceEqual([sender.Tracker.Self.Address]) ? null : nodes.ToJsonString();
        });

        network.Heal();
        await Eventually.HoldsAsync("the link to work again", TimeSpan.FromMinutes(2), () =>
            Task.FromResult(sender.Tracker.Nodes.All(node => node is { State: NodeState.Up, IsLinkBroken: false }) ? null : "still broken")
        );
        await sender.Tracker.PublishAsync(Room, "fresh", 0);
        Assert.Equal("fresh", (await messages.TakeAsync(1))[0].Name);

        Task LogsAsync(string text) =>
            Eventually.HoldsAsync(text, TimeSpan.FromMinutes(1), () =>
                Task.FromResult(
                    log.Entries.Any(entry => entry.Level == LogLevel.Warning && entry.Text.Contains(text, StringComparison.Ordinal))
                        ? null
                        : "no such warning"
                )
            );
    }
}
