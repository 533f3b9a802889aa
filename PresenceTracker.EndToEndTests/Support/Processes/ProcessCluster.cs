using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>A cluster of node processes. Disposing it kills them.</summary>
internal sealed class ProcessCluster : IAsyncDisposable
{
    // Short timeouts speed up the tests. They are safe here, because there is no downing provider and no remote death watch.
    private const string AkkaCluster = """
        akka {
          actor.provider = cluster
          remote {
            handshake-timeout = 2 s
            dot-netty.tcp.connection-timeout = 2 s
            transport-failure-detector { heartbeat-interval = 1 s, acceptable-heartbeat-pause = 3 s }
          }
          cluster {
            gossip-interval = 200 ms
            leader-actions-interval = 200 ms
            periodic-tasks-initial-delay = 200 ms
            downing-provider-class = ""
            failure-detector { heartbeat-interval = 200 ms, acceptable-heartbeat-pause = 500 ms }
          }
        }
        """;

    private readonly List<NodeProcess> _nodes = [];
    private readonly ProxyNetwork? _network;

    private ProcessCluster(ProxyNetwork? network) => _network = network;

    public IReadOnlyList<NodeProcess> Nodes => _nodes;

    /// <summary>Starts nodes with the first as their seed, and waits until they are ready and know each other.</summary>
    /// <param name="network">The proxies between the nodes, if the test needs partitions.</param>
    public static Task<ProcessCluster> StartAsync(int nodes, string hocon = "", ProxyNetwork? network = null) =>
        StartAsync(nodes, network, seed => ([seed], hocon));

    /// <summary>Starts nodes that are members of one Akka.Cluster, and waits until they are ready and know each other.</summary>
    public static Task<ProcessCluster> StartInAkkaClusterAsync(int nodes, string hocon = "", ProxyNetwork? network = null) =>
        StartAsync(nodes, network, seed => ([], $"{AkkaCluster}\nakka.cluster.seed-nodes = [\"akka.tcp://presence@{seed}\"]\n{hocon}"));

    /// <summary>Starts another process, without starting its node.</summary>
    public NodeProcess Launch(NodeProcessOptions options)
    {
        if (options.PublicPort is { } advertised)
        {
            _network!.Serve(advertised, options.Port);
        }

        var node = NodeProcess.Launch(options);
        _nodes.Add(node);
        return node;
    }

    /// <summary>Kills the node if it is running, and starts a new one at its address. Does not wait until it is ready.</summary>
    public async Task<NodeProcess> RestartAsync(NodeProcess node)
    {
        await node.DisposeAsync();
        _nodes.Remove(node);
        var next = NodeProcess.Launch(node.Options);
        _nodes.Add(next);
        await next.StartNodeAsync();
        return next;
    }

    /// <summary>Waits until each node is ready and sees all others as up.</summary>
    public async Task ReadyAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.AskAsync(it => it.AwaitReady())));
        await Eventually.HoldsAsync($"{_nodes.Count} nodes up everywhere", TimeSpan.FromSeconds(30), async () =>
        {
            var views = await ViewsAsync();
            var areAllUp = views.All(seen => seen.Length == _nodes.Count && seen.All(node => node.State == nameof(NodeState.Up)));
            return areAllUp ? null : Describe(views);
        });
    }

    /// <summary>Waits until all nodes have the same presences in these topics.</summary>
    /// <returns>The elapsed time.</returns>
    public async Task<TimeSpan> WaitForEqualListsAsync(string[] topics, TimeSpan timeout) =>
        await Eventually.HoldsAsync("all lists equal", timeout, async () =>
        {
            var digests = await Task.WhenAll(_nodes.Select(node => node.AskAsync(it => it.Digest(topics))));
            if (digests.Distinct().Count() == 1)
            {
                return null;
            }

            var lists = _nodes.Zip(digests, (node, digest) => $"{node.Address} lists {digest}");
            return $"{string.Join("; ", lists)}\n{Describe(await ViewsAsync())}";
        });

    /// <summary>Tracks a key on one node. All other nodes must have subscribed to the topic.</summary>
    /// <returns>The time from the call until the last subscriber received the join.</returns>
    public async Task<TimeSpan> MeasurePropagationAsync(string topic, string key, int writer)
    {
        var written = await _nodes[writer].AskAsync(it => it.Track(topic, key, "{}"));
        var seen = await Task.WhenAll(
            _nodes.Where((_, index) => index != writer).Select(node => node.AskAsync(it => it.AwaitEvent(topic, "Joined", key)))
        );
        return Stopwatch.GetElapsedTime(written.At, seen.Max(change => change.At));
    }

    /// <summary>Asserts that applying the diffs of each subscribed topic has always produced its list.</summary>
    public static async Task AssertDiffsMatchListsAsync(IEnumerable<NodeProcess> nodes) =>
        Assert.All(await Task.WhenAll(nodes.Select(node => node.AskAsync(it => it.DiffErrors()))), Assert.Empty);

    /// <summary>What every node has logged.</summary>
    public string Log() => string.Join(Environment.NewLine, _nodes.Select(node => node.Log));

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }

        if (_network is not null)
        {
            await _network.DisposeAsync();
        }
    }

    private static Task<ProcessCluster> StartAsync(
        int nodes,
        ProxyNetwork? network,
        Func<string, (string[] Seeds, string Hocon)> optionsFor
    ) =>
        new ProcessCluster(network).StartedAsync(async cluster =>
        {
            var ports = Enumerable
                .Range(0, nodes)
                .Select(_ => (Listen: FreePorts.Take(), Public: network is null ? (int?)null : FreePorts.Take()))
                .ToList();
            var (seeds, hocon) = optionsFor($"127.0.0.1:{ports[0].Public ?? ports[0].Listen}");
            foreach (var (listen, advertised) in ports)
            {
                cluster.Launch(new NodeProcessOptions(listen, seeds, hocon, advertised));
            }

            await Task.WhenAll(cluster._nodes.Select(node => node.StartNodeAsync()));
            await cluster.ReadyAsync();
        });

    private Task<NodeReply.SeenNode[][]> ViewsAsync() => Task.WhenAll(_nodes.Select(node => node.AskAsync(it => it.Nodes())));

    private string Describe(NodeReply.SeenNode[][] views) =>
        string.Join(
            "\n",
            _nodes.Zip(views, (node, seen) => $"  {node.Address} sees {string.Join(", ", seen.AsEnumerable())}").Append(Log())
        );
}
