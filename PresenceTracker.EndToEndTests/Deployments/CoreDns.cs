namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>
/// CoreDNS in the last namespace of a network, with the records of one headless service. Like the DNS server of Kubernetes, it shuffles
/// addresses and caches responses, including that a name does not exist. It forwards no query.
/// </summary>
/// <param name="domain">The domain of the service. Docker's names are in the root domain.</param>
internal sealed class CoreDns(NamespaceNetwork network, string service, string domain = "cluster.test") : IAsyncDisposable
{
    private readonly TestFolder _folder = new();
    private ChildProcess? _process;
    private int _serial;

    /// <param name="pods">The indexes of the namespaces that the service's name resolves to.</param>
    public async Task StartAsync(params int[] pods)
    {
        Publish(pods);
        var corefile = $$"""
            {{domain}} {
                loadbalance
                cache 5
                file {{_folder.FullName}}/zone {
                    reload 1s
                }
            }
            """;
        var (name, address) = network.All[^1];
        await network.SetNameServerAsync(address, domain);
        _process = new(
            "coredns",
            "ip",
            ["netns", "exec", name, CondaServers.PathOf("coredns"), "-conf", _folder.Write("Corefile", corefile)]
        );
    }

    /// <inheritdoc cref="StartAsync"/>
    public void Publish(params int[] pods)
    {
        var records = string.Concat(pods.Select(pod => $"{service} 5 IN A {network.All[pod].Address}\n"));
        var zone = _folder.Write("next", $"@ 5 IN SOA dns admin {++_serial} 60 60 60 5\n{records}");
        File.Move(zone, Path.Combine(_folder.FullName, "zone"), overwrite: true);
    }

    public async Task StopAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }
}
