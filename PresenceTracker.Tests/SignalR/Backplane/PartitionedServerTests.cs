using PresenceTracker.Tests.Cluster.Network;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Backplane;

public sealed class PartitionedServerTests : WebServerTest
{
    /// <summary>Otherwise a user who was removed from a private room would keep reading it.</summary>
    [Fact]
    public async Task A_server_that_returns_from_a_partition_applies_the_latest_change_of_each_group()
    {
        var network = DisposeAfterTest(new ProxyNetwork());
        int[] ports = [FreePorts.Take(), FreePorts.Take(), FreePorts.Take()];
        var a = await StartAsync(null, ports[0]);
        var b = await StartAsync(a, ports[1]);
        var bob = DisposeAfterTest(await EchoClient.ConnectAsync(await StartAsync(a, ports[2])));
        await bob.CallAsync("Join", "private");
        using MeterProbe atA = new(a.Tracker.Self.Address),
            atB = new(b.Tracker.Self.Address);
        await Expect.UntilAsync(() => b.Tracker.Nodes.Count == 3, "all servers to know each other");
        network.Partition(ports[2], ports[..2], PartitionKind.Reset);
        await Expect.UntilAsync(
            () => a.Tracker.Nodes.Concat(b.Tracker.Nodes).Count(node => node.State == NodeState.Down) == 2,
            "both servers to mark the third as down"
        );

        await a.Context.Groups.RemoveFromGroupAsync(bob.Id, "private").InTime();
        foreach (var (earlier, later, name) in new[] { (a, b, "ab"), (b, a, "ba") })
        {
            await earlier.Context.Groups.AddToGroupAsync(bob.Id, $"removed {name}").InTime();
            await later.Context.Groups.RemoveFromGroupAsync(bob.Id, $"removed {name}").InTime();
            await earlier.Context.Groups.RemoveFromGroupAsync(bob.Id, $"added {name}").InTime();
            await later.Context.Groups.AddToGroupAsync(bob.Id, $"added {name}").InTime();
        }

        // This change alone exceeds the memory for pending changes.
        await Assert.ThrowsAsync<LimitExceededException>(() =>
            a.Context.Groups.AddToGroupAsync(bob.Id, new string('x', 8_400_000)).InTime()
        );
        Assert.Equal(1, atA.Read("presence.backplane.rejected"));
        network.Heal();

        await Expect.UntilAsync(
            () => atA.Read("presence.backplane.queued") + atB.Read("presence.backplane.queued") == 0,
            "all group changes to be confirmed"
        );
        foreach (var group in new[] { "private", "removed ab", "removed ba", "added ab", "added ba" })
        {
            await a.Context.Clients.Group(group).SendAsync("Echo", group);
        }

        await bob.ReceivesAsync("added ab", "added ba");

        async Task<HubServer> StartAsync(HubServer? seed, int publicPort) =>
            DisposeAfterTest(await HubServer.StartAsync(seed, signalR => signalR.AddPresenceBackplane(), network.Serve(publicPort)));
    }
}
