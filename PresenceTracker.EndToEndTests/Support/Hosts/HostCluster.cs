using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>A cluster of Host processes. Disposing it kills them all.</summary>
internal sealed class HostCluster(ProxyNetwork? network, string[] arguments) : IAsyncDisposable
{
    private readonly List<HostProcess> _hosts = [];
    private readonly ConcurrentQueue<string> _logsBeforeRestarts = new();
    private readonly ConcurrentDictionary<string, int> _indexesBeforeRestarts = new();

    public IReadOnlyList<HostProcess> Hosts => _hosts;

    /// <summary>The logs of all processes, starting with those that were replaced by a restart.</summary>
    public IEnumerable<string> Logs => [.. _logsBeforeRestarts, .. _hosts.Select(host => host.Log)];

    /// <summary>Starts Hosts with the same seeds, and waits until they are ready and see each other as up.</summary>
    public static Task<HostCluster> StartAsync(int hosts, params string[] arguments) =>
        LaunchAsync(hosts, HostProcessOptions.CurrentProgram, network: null, arguments);

    /// <summary>Starts Hosts that connect through a network that can be partitioned. The cluster disposes the network.</summary>
    public static Task<HostCluster> StartAsync(int hosts, ProxyNetwork network, params string[] arguments) =>
        LaunchAsync(hosts, HostProcessOptions.CurrentProgram, network, arguments);

    /// <summary>Starts Hosts of an earlier release.</summary>
    public static Task<HostCluster> StartAsync(int hosts, HostFolder release, params string[] arguments) =>
        LaunchAsync(hosts, release.Program, network: null, arguments);

    /// <summary>Starts one Host in each namespace of the network.</summary>
    public static Task<HostCluster> StartAsync(NamespaceNetwork machines, params string[] arguments) =>
        new HostCluster(network: null, arguments).StartedAsync(cluster =>
        {
            const int HttpPort = 5000,
                NodePort = 4053;
            string[] seeds = [.. machines.All.Select(machine => $"{machine.Address}:{NodePort}")];
            cluster._hosts.AddRange(
                machines.All.Select(machine =>
                    HostProcess.Launch(
                        new HostProcessOptions(HttpPort, NodePort, seeds, arguments) { Namespace = machine.Name, Address = machine.Address }
                    )
                )
            );
            return cluster.ReadyAsync();
        });

    private static Task<HostCluster> LaunchAsync(int hosts, string program, ProxyNetwork? network, string[] arguments) =>
        new HostCluster(network, arguments).StartedAsync(cluster =>
        {
            var ports = Enumerable
                .Range(0, hosts)
                .Select(_ => (Http: FreePorts.Take(), Node: FreePorts.Take(), Public: network is null ? (int?)null : FreePorts.Take()))
                .ToList();
            string[] seeds = [.. ports.Select(port => $"127.0.0.1:{port.Public ?? port.Node}")];
            foreach (var (http, node, advertised) in ports)
            {
                if (advertised is { } port)
                    network!.Serve(port, node);
                cluster._hosts.Add(
                    HostProcess.Launch(new HostProcessOptions(http, node, seeds, arguments) { PublicPort = advertised, Program = program })
                );
            }

            return cluster.ReadyAsync();
        });

    /// <summary>Launches another Host, without waiting until it is ready.</summary>
    /// <param name="program">The path of the Host assembly; null for the current build.</param>
    public HostProcess Add(string? program = null) =>
        Launch(
            new HostProcessOptions(FreePorts.Take(), FreePorts.Take(), [_hosts[0].NodeAddress], arguments)
            {
                Program = program ?? HostProcessOptions.CurrentProgram,
            }
        );

    /// <summary>Launches another Host with its own options, without waiting until it is ready.</summary>
    public HostProcess Launch(HostProcessOptions options)
    {
        _hosts.Add(HostProcess.Launch(options));
        return _hosts[^1];
    }

    /// <summary>Returns the position of the Host that has or had this node address; -1 if there is none.</summary>
    public int IndexOf(string address) =>
        _hosts.FindIndex(host => address == (host.LoggedAddress ?? host.NodeAddress)) is >= 0 and var index
            ? index
            : _indexesBeforeRestarts.GetValueOrDefault(address, -1);

    /// <summary>Launches a Host that has exited again, on the same ports.</summary>
    /// <param name="program">The path of the Host assembly; null to use the same one.</param>
    /// <param name="addedArguments">Arguments for the new process, besides those of the old one.</param>
    public async Task<HostProcess> RestartAsync(HostProcess host, string? program = null, params string[] addedArguments)
    {
        _indexesBeforeRestarts[host.LoggedAddress ?? host.NodeAddress] = _hosts.IndexOf(host);
        var next = host.LaunchAgain(program, addedArguments);
        _hosts[_hosts.IndexOf(host)] = next;
        await host.DisposeAsync();
        _logsBeforeRestarts.Enqueue(host.Log);
        return next;
    }

    /// <summary>Stops a Host gracefully, restarts it, and waits until all Hosts are ready.</summary>
    /// <param name="program">The path of the Host assembly; null to use the same one.</param>
    /// <param name="addedArguments">Arguments for the new process, besides those of the old one.</param>
    public async Task ReplaceAsync(HostProcess host, string? program = null, params string[] addedArguments)
    {
        host.Terminate();
        await host.AssertCleanExitAsync();
        await RestartAsync(host, program, addedArguments);
        await ReadyAsync();
    }

    /// <summary>Waits until every Host is ready and sees all others as up.</summary>
    public async Task ReadyAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.ReadyAsync()));
        await WaitUntilAllUpAsync(_hosts, TimeSpan.FromSeconds(30));
    }

    /// <summary>Waits until each of these Hosts sees all others as up.</summary>
    public static Task WaitUntilAllUpAsync(IReadOnlyCollection<HostProcess> hosts, TimeSpan timeout) =>
        Eventually.HoldsAsync($"{hosts.Count} nodes up everywhere", timeout, async () =>
        {
            var states = await Task.WhenAll(hosts.Select(host => host.NodeStatesAsync()));

            // With Redis, a restarted Host has a new address, and that of a killed one stays listed as down.
            string[] expected = hosts.Any(host => host.LoggedAddress?.EndsWith(":1", StringComparison.Ordinal) == true)
                ? ["up", "down"]
                : ["up"];
            return states.All(seen => seen.Values.Count(state => state == "up") == hosts.Count && seen.Values.All(expected.Contains))
                ? null
                : string.Join("; ", states.Select(seen => string.Join(", ", seen)));
        });

    /// <summary>Waits until each of these Hosts lists these keys in a topic, and no others.</summary>
    public static Task WaitForKeysAsync(IEnumerable<HostProcess> hosts, string topic, params IEnumerable<string> keys) =>
        WaitForKeysAsync(hosts, topic, TimeSpan.FromSeconds(30), keys);

    /// <summary>Waits up to the timeout until each of these Hosts lists exactly these keys in a topic.</summary>
    public static Task WaitForKeysAsync(IEnumerable<HostProcess> hosts, string topic, TimeSpan timeout, IEnumerable<string> keys)
    {
        var expected = keys.Order(StringComparer.Ordinal).ToList();
        return Eventually.HoldsAsync($"[{string.Join(", ", expected)}] listed in {topic}", timeout, async () =>
        {
            var lists = await Task.WhenAll(hosts.Select(async host => (Host: host, (await host.ListAsync(topic)).Keys)));
            return lists.All(list => list.Keys.SequenceEqual(expected))
                ? null
                : string.Join("; ", lists.Select(list => $"{list.Host.Name} lists {string.Join(", ", list.Keys)}\n{list.Host.Log}"));
        });
    }

    /// <summary>
    /// Waits until each Host has this many keys in a topic, each with one meta, so that no broken connection is still listed.
    /// </summary>
    public static Task WaitForCountAsync(IEnumerable<HostProcess> hosts, string topic, int keys, TimeSpan timeout) =>
        Eventually.HoldsAsync($"{keys} keys and as many metas in {topic}", timeout, async () =>
        {
            var counts = await Task.WhenAll(hosts.Select(host => host.CountAsync(topic)));
            return counts.All(count => count == (keys, keys)) ? null : string.Join(", ", counts);
        });

    public async ValueTask DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.DisposeAsync();
        }

        if (network is not null)
        {
            await network.DisposeAsync();
        }
    }
}

/// <summary>A class fixture with three Hosts. Each test uses its own room, and may stop Hosts.</summary>
public sealed class ThreeHosts : IAsyncLifetime
{
    private int _rooms;

    internal HostCluster Cluster { get; private set; } = null!;

    public string NewRoom() => $"room:{Interlocked.Increment(ref _rooms)}";

    public async Task InitializeAsync() => Cluster = await HostCluster.StartAsync(3);

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    /// <summary>Restarts or resumes the Hosts that an earlier test stopped, and waits until all are ready.</summary>
    internal async Task<(HostProcess A, HostProcess B, HostProcess C)> ReadyAsync()
    {
        foreach (var host in Cluster.Hosts.ToList())
        {
            if (host.HasExited)
            {
                await Cluster.RestartAsync(host);
            }
            else
            {
                // A failed test may have left the Host paused.
                host.Resume();
            }
        }

        await Cluster.ReadyAsync();
        return (Cluster.Hosts[0], Cluster.Hosts[1], Cluster.Hosts[2]);
    }
}
