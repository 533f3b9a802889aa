namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>
/// Hosts behind a proxy, in the network that the files in <c>packaging</c> describe. The Hosts are at 10.0.0.4 to 10.0.0.6 and share the
/// name <c>presence</c>, and the proxy is <c>presence.example</c>. Each has its own namespace, without a route to any other network.
/// </summary>
internal sealed class ProxiedCluster : IAsyncDisposable
{
    private const int HostsMax = 3;
    private const int NodePort = 4053;

    private readonly NamespaceNetwork _network;
    private readonly CoreDns _dns;

    private ProxiedCluster(NamespaceNetwork network, string program)
    {
        _network = network;
        _dns = new(network, "presence", domain: ".");
        Proxy = new(program, network.All[^1].Name, network.All[^1].Address);
    }

    public HostCluster Cluster { get; } = new(network: null, []);

    public ReverseProxy Proxy { get; }

    /// <param name="hosts">How many Hosts run. The addresses of the others refuse connections.</param>
    /// <param name="arguments">Additional arguments for each Host.</param>
    public static async Task<ProxiedCluster> StartAsync(string program, int hosts, params string[] arguments) =>
        await new ProxiedCluster(await NamespaceNetwork.CreateAsync(HostsMax + 1), program).StartedAsync(site =>
            site.LaunchAsync(hosts, arguments)
        );

    /// <summary>Makes the name <c>presence</c> resolve to these Hosts only.</summary>
    public void Publish(params int[] hosts) => _dns.Publish(hosts);

    public async ValueTask DisposeAsync()
    {
        await Proxy.DisposeAsync();
        await Cluster.DisposeAsync();
        await _dns.DisposeAsync();
        await _network.DisposeAsync();
    }

    private async Task LaunchAsync(int hosts, string[] arguments)
    {
        for (var index = 0; index < _network.All.Count; index++)
            await _network.AddAddressAsync(index, $"10.0.0.{4 + index}");
        await _network.SetNamesAsync(["127.0.0.1 localhost", $"{Proxy.Address} {Proxy.Url.Host}"]);

        // It runs in the proxy's namespace, so it also answers at Docker's address, 127.0.0.11.
        await _dns.StartAsync([.. Enumerable.Range(0, hosts)]);

        var machines = _network.All.Take(hosts).ToList();
        string[] seeds = [.. machines.Select(machine => $"{machine.Address}:{NodePort}")];
        foreach (var (name, address) in machines)
        {
            var options = new HostProcessOptions(5000, NodePort, seeds, ["--insecure", "--node-public-host", address, .. arguments]);
            Cluster.Launch(options with { Namespace = name, Address = address, ListenAddress = "0.0.0.0" });
        }

        await Cluster.ReadyAsync();
        await Proxy.StartAsync();
    }
}
