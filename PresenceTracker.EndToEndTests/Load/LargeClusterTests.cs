using System.Net.NetworkInformation;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A cluster above the full-mesh limit, in which each Host connects to only a few overlay neighbors.</summary>
public sealed class LargeClusterTests(ITestOutputHelper output)
{
    private const string Room = "room:1";
    private const string Lease = "10m";
    private const int NeighborsMax = 5;

    // Starting more at once would starve them of CPU for JIT compilation, and exceed the readiness timeout.
    private static readonly int StartedAtOnce = Environment.ProcessorCount;

    private static readonly (int Hosts, int FullMeshLimit, int Changes, int Kills) Size = (
        Hosts: 20,
        FullMeshLimit: 8,
        Changes: 200,
        Kills: 5
    );

    private static readonly string Cluster = $"{Size.Hosts} Hosts, full mesh up to {Size.FullMeshLimit}";

    [Fact]
    public async Task Changes_and_node_failures_reach_every_Host_over_the_overlay()
    {
        using var folder = new TestFolder();

        // The leases stand in for connections, which end with their Host.
        await using var cluster = await HostCluster.StartAsync(
            1,
            "--lease-handover=false",
            "--config",
            folder.Write("node.conf", $"presence {{ overlay.full-mesh-limit = {Size.FullMeshLimit} }}")
        );
        await GrowClusterAsync(cluster);
        var streams = await Task.WhenAll(cluster.Hosts.Select(host => EventStream.OpenAsync(host.Url, Room)));
        for (var host = 0; host < Size.Hosts; host++)
        {
            await MeasureJoinAsync(cluster, streams, cluster.Hosts[host].NodeAddress, host);
        }

        var times = new List<TimeSpan>();
        for (var change = 0; change < Size.Changes; change++)
        {
            times.Add(await MeasureJoinAsync(cluster, streams, $"user {change}", writer: change % (Size.Hosts - Size.Kills)));
        }

        times.Sort();
        var worst = times[times.Count * 99 / 100];
        Figures.Print(
            output,
            $"{Cluster}: a change is seen by streams of all after {times[times.Count / 2].TotalMilliseconds:F1} ms (median), "
                + $"{worst.TotalMilliseconds:F1} ms (99 %); {Associations(cluster):F1} associations per node"
        );
        var delivered = await SumAsync(cluster, "presence_overlay_received_total");
        Assert.True(delivered >= (Size.Hosts + Size.Changes) * (Size.Hosts - 1), $"only {delivered} messages of the overlay came");

        await KillAsync(cluster, streams);
        await Task.WhenAll(streams.Select(stream => stream.DisposeAsync().AsTask()));
    }

    /// <summary>Starts the remaining Hosts, and waits until each has switched to the overlay.</summary>
    private static async Task GrowClusterAsync(HostCluster cluster)
    {
        while (cluster.Hosts.Count < Size.Hosts)
        {
            for (var started = 0; started < StartedAtOnce && cluster.Hosts.Count < Size.Hosts; started++)
            {
                cluster.Add();
            }

            await cluster.ReadyAsync();
        }

        await Eventually.HoldsAsync($"1 to {NeighborsMax} neighbours of each", TimeSpan.FromSeconds(60), async () =>
        {
            var neighbors = await Task.WhenAll(cluster.Hosts.Select(host => host.MetricAsync("presence_overlay_neighbors")));
            return neighbors.All(count => count is >= 1 and <= NeighborsMax) ? null : string.Join(", ", neighbors);
        });
    }

    /// <returns>The time from the request until every Host's stream has received the join.</returns>
    private static async Task<TimeSpan> MeasureJoinAsync(HostCluster cluster, EventStream[] streams, string key, int writer)
    {
        var began = Stopwatch.GetTimestamp();
        await cluster.Hosts[writer].PutAsync(Room, key, Lease);
        var seen = await Task.WhenAll(streams.Select(stream => stream.JoinedAsync(key)));
        return Stopwatch.GetElapsedTime(began, seen.Max());
    }

    /// <summary>Kills several Hosts, and waits until all other streams have received the leaves of their presences.</summary>
    private async Task KillAsync(HostCluster cluster, EventStream[] streams)
    {
        var killed = cluster.Hosts.TakeLast(Size.Kills).ToArray();
        string[] gone = [.. killed.Select(host => host.NodeAddress)];
        var began = Stopwatch.GetTimestamp();
        await Task.WhenAll(killed.Select(host => host.KillAsync()));
        var seen = await Task.WhenAll(streams.SkipLast(Size.Kills).Select(stream => stream.LeftAsync(gone)));

        var took = Stopwatch.GetElapsedTime(began, seen.Max());
        Figures.Print(
            output,
            $"{Cluster}: of {Size.Kills} killed at once all presences are gone everywhere after {took.TotalSeconds:F1} s"
        );
        var others = cluster.Hosts.SkipLast(Size.Kills).ToArray();
        var expected = others.Select(host => host.NodeAddress).Concat(Enumerable.Range(0, Size.Changes).Select(change => $"user {change}"));
        await HostCluster.WaitForKeysAsync(others, Room, TimeSpan.FromSeconds(60), expected);
    }

    private static async Task<double> SumAsync(HostCluster cluster, string metric) =>
        (await Task.WhenAll(cluster.Hosts.Select(host => host.MetricAsync(metric)))).Sum();

    /// <summary>The mean number of Akka.Remote associations per node. Each accepted connection counts for both of its ends.</summary>
    private static double Associations(HostCluster cluster)
    {
        var nodes = cluster.Hosts.Select(host => IPEndPoint.Parse(host.NodeAddress)).ToHashSet();
        var accepted = IPGlobalProperties
            .GetIPGlobalProperties()
            .GetActiveTcpConnections()
            .Count(connection => connection.State == TcpState.Established && nodes.Contains(ToIpv4(connection.LocalEndPoint)));
        return 2.0 * accepted / cluster.Hosts.Count;
    }

    private static IPEndPoint ToIpv4(IPEndPoint point) => new(point.Address.MapToIPv4(), point.Port);
}
