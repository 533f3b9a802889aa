using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Cluster;

/// <summary>Forms clusters with each discovery method, using several actor systems in one process.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class DiscoveryTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Room = "room:1";

    private static readonly int NodesAtOnce = LongTests.AreOn ? 10 : 4;
    private static readonly int Rounds = LongTests.Rounds(full: 2, soak: 20);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("presence-discovery-");
    private readonly List<PresenceNode> _nodes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [Trait(Suite.Name, Suite.Sampled)]
    [InlineData("seeds")]
    [InlineData("dns")]
    [InlineData("file")]
    [InlineData("multicast")]
    [InlineData("akka")]
    public async Task Nodes_that_start_simultaneously_form_one_cluster(string method)
    {
        var took = new List<TimeSpan>();
        for (var round = 0; round < Rounds; round++)
        {
            var ports = Ports(NodesAtOnce);
            var settings = SettingsFor(method, ports);
            using var together = new Barrier(NodesAtOnce);
            var starts = ports
                .Select(port =>
                    Task.Factory.StartNew(
                        () =>
                        {
                            together.SignalAndWait();
                            return Start(port, settings);
                        },
                        CancellationToken.None,
                        TaskCreationOptions.LongRunning,
                        TaskScheduler.Default
                    )
                )
                .ToList();
            _nodes.AddRange(await Task.WhenAll(starts).InTime());
            var listening = Stopwatch.GetTimestamp();
            await WaitForOneClusterAsync();
            took.Add(Stopwatch.GetElapsedTime(listening));
            await Task.WhenAll(_nodes.Select(node => node.Tracker.Ready)).InTime();
            await StopAsync();
        }

        Figures.Print(
            output,
            $"discovery by {method}: {NodesAtOnce} nodes started at once were one cluster in each of {Rounds} rounds, "
                + $"{took.Order().ElementAt(Rounds / 2).TotalSeconds:F2} s after the last one listened at the median and "
                + $"{took.Max().TotalSeconds:F2} s at worst"
        );
    }

    // Except with multicast, each node waits 2 s for the addresses that have not started yet.
    [Theory]
    [Trait(Suite.Name, Suite.Sampled)]
    [InlineData("dns", false)]
    [InlineData("file", false)]
    [InlineData("names", false)]
    [InlineData("multicast", true)]
    public async Task Nodes_that_start_in_reverse_order_form_one_cluster(string method, bool isQuick)
    {
        var ports = Ports(isQuick || LongTests.AreOn ? 3 : 2);
        var settings = SettingsFor(method, ports);
        foreach (var port in ports.Reverse())
        {
            _nodes.Add(Start(port, settings));
            await _nodes[^1].Tracker.TrackAsync(Room, $"user-{port}", Owner.Connection("c1")).InTime();
            await WaitForOneClusterAsync();
        }

        await WaitForPresenceCountAsync(ports.Length);
    }

    [Fact]
    public async Task Two_clusters_that_learn_of_each_other_become_one()
    {
        var ports = Ports(4);
        var (left, right) = (SettingsFor("file", ports[..2], "left"), SettingsFor("file", ports[2..], "right"));
        _nodes.AddRange(ports.Select((port, index) => Start(port, index < 2 ? left : right)));
        await Task.WhenAll(_nodes.Select(node => node.Tracker.TrackAsync(Room, node.Tracker.Self.Address, Owner.Connection("c1"))))
            .InTime();
        await Task.WhenAll(_nodes.Select(node => node.Tracker.Ready)).InTime();
        await Expect.UntilAsync(() => _nodes.All(node => node.Tracker.Nodes.Count == 2), "two clusters of two nodes");

        // Give the left cluster the address of one node of the right cluster.
        await File.AppendAllTextAsync(PathOf("left"), $"\n{Address(ports[3])}");

        await WaitForOneClusterAsync();
        await WaitForPresenceCountAsync(ports.Length);
    }

    [Fact]
    public async Task Node_that_may_start_without_peers_delays_readiness_and_discovers_a_peer_later()
    {
        var ports = Ports(2);
        var settings = SettingsFor("file", []);
        File.Delete(PathOf("file"));
        _nodes.Add(Start(ports[0], $"{settings}\npresence.wait-for-peers = off"));
        await _nodes[0].Tracker.TrackAsync(Room, "alice", Owner.Connection("c1")).InTime();
        Assert.False(_nodes[0].Tracker.Ready.IsCompleted);
        await _nodes[0].Tracker.Ready.InTime();

        await File.WriteAllTextAsync(PathOf("file"), $"{Address(ports[1])}");
        _nodes.Add(Start(ports[1], settings));

        await WaitForOneClusterAsync();
    }

    private static int[] Ports(int count) => [.. Enumerable.Range(0, count).Select(_ => FreePorts.Take())];

    private static string Address(int port) => $"127.0.0.1:{port}";

    private static PresenceNode Start(int port, string settings) =>
        PresenceNode.Start(
            new PresenceTrackerOptions { NodePort = port, Hocon = $"akka {{ stdout-loglevel = OFF, loggers = [] }}\n{settings}" }
        );

    /// <summary>Returns the HOCON with which nodes at these ports discover each other.</summary>
    private string SettingsFor(string method, int[] ports, string name = "file")
    {
        switch (method)
        {
            case "seeds":
                return $"presence.seeds = {JsonSerializer.Serialize(ports.Select(Address))}";
            case "dns":
                return $"presence.discovery.dns = {JsonSerializer.Serialize(ports.Select(port => $"localhost:{port}"))}";
            case "file":
                File.WriteAllLines(PathOf(name), ports.Select(Address));
                return $"presence.discovery.file = {JsonSerializer.Serialize(PathOf(name))}";
            case "names":
                // The nodes advertise 127.0.0.1, so these names must be resolved.
                File.WriteAllLines(PathOf(name), ports.Select(port => $"localhost:{port}"));
                return $"presence.discovery.file = {JsonSerializer.Serialize(PathOf(name))}";
            case "multicast":
                return $"presence.discovery {{ multicast = on, multicast-group = \"239.255.40.53:{FreePorts.Take()}\" }}";
            case "akka":
                return $$"""
                    akka.discovery { method = config, config.services.chat.endpoints = {{JsonSerializer.Serialize(ports.Select(Address))}} }
                    presence.discovery.akka.service-name = chat
                    """;
            default:
                throw new ArgumentOutOfRangeException(
                    nameof(method),
                    method,
                    $"one of {string.Join(", ", Enum.GetNames<DiscoverySource>())}, or seeds"
                );
        }
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private async Task WaitForOneClusterAsync() =>
        await Eventually.HoldsAsync($"{_nodes.Count} nodes up everywhere", Expect.WaitTimeout, () =>
            Task.FromResult(
                _nodes.All(node => node.Tracker.Nodes.Count(seen => seen.State == NodeState.Up) == _nodes.Count)
                    ? null
                    : string.Join("; ", _nodes.Select(node => $"{node.Tracker.Self.Address} sees {string.Join(", ", node.Tracker.Nodes)}"))
            )
        );

    private async Task WaitForPresenceCountAsync(int count) =>
        await Eventually.HoldsAsync($"{count} presences everywhere", Expect.WaitTimeout, () =>
            Task.FromResult(
                _nodes.All(node => node.Tracker.List(Room).Count() == count)
                    ? null
                    : string.Join("; ", _nodes.Select(node => $"{node.Tracker.Self.Address} lists {node.Tracker.List(Room).Count()}"))
            )
        );

    private async Task StopAsync()
    {
        await Task.WhenAll(_nodes.Select(async node => await node.DisposeAsync()));
        _nodes.Clear();
    }
}
