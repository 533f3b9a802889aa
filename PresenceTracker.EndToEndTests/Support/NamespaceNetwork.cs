namespace PresenceTracker.EndToEndTests.Support;

/// <summary>
/// Linux network namespaces on one bridge, between which nftables can drop packets silently. The tests can always reach every namespace.
/// Needs root, <c>ip</c> and <c>nft</c>. Disposing it removes the namespaces and the bridge.
/// </summary>
internal sealed class NamespaceNetwork : IAsyncDisposable
{
    /// <summary>The address at which the namespaces reach the tests.</summary>
    public const string TestAddress = Subnet + "254";

    // From the range that RFC 2544 reserves for tests.
    private const string Subnet = "198.18.47.";
    private const string Ipv6Subnet = "fd47::";

    private readonly string _bridge = $"pt{Environment.ProcessId}";

    private NamespaceNetwork(int count) => All = [.. Enumerable.Range(1, count).Select(n => ($"{_bridge}-{n}", $"{Subnet}{n}"))];

    public IReadOnlyList<(string Name, string Address)> All { get; }

    public static string Ipv6AddressOf(int index) => $"{Ipv6Subnet}{index + 1}";

    public static Task<NamespaceNetwork> CreateAsync(int count) =>
        new NamespaceNetwork(count).StartedAsync(network =>
            RunAsync([
                $"ip link add {network._bridge} up type bridge",
                $"ip address add {TestAddress}/24 dev {network._bridge}",
                $"ip address add {Ipv6Subnet}fe/64 dev {network._bridge} nodad",
                .. network.All.SelectMany(
                    (machine, index) =>
                        new[]
                        {
                            $"ip netns add {machine.Name}",
                            $"ip link add {machine.Name} up master {network._bridge} type veth peer name eth0 netns {machine.Name}",
                            $"ip -n {machine.Name} address add {machine.Address}/24 dev eth0",
                            $"ip -n {machine.Name} link set eth0 up",
                            $"ip -n {machine.Name} address add {Ipv6AddressOf(index)}/64 dev eth0 nodad",
                            $"ip -n {machine.Name} link set lo up",
                            AddChain(machine.Name, "ip faults"),
                            AddChain(machine.Name, "ip servers"),
                        }
                ),
            ])
        );

    /// <summary>Gives a namespace another address, in a /24 subnet that only the namespaces can reach.</summary>
    public Task AddAddressAsync(int index, string address) => RunAsync([$"ip -n {All[index].Name} address add {address}/24 dev eth0"]);

    /// <summary>
    /// Drops all packets from the other namespaces to this one, and also those in the other direction unless it is one-way.
    /// </summary>
    public Task IsolateAsync(int index, bool isOneWay = false) =>
        RunAsync(
            from other in All
            where other != All[index]
            from link in isOneWay ? [(To: All[index], From: other)] : new[] { (To: All[index], From: other), (To: other, From: All[index]) }
            select $"ip netns exec {link.To.Name} nft add rule ip faults input ip saddr {link.From.Address} drop"
        );

    /// <summary>Drops all packets that a server of the tests sends to this namespace from that port.</summary>
    public Task DropFromTestPortAsync(int index, int port) =>
        RunAsync([$"ip netns exec {All[index].Name} nft add rule ip servers input ip saddr {TestAddress} tcp sport {port} drop"]);

    public Task AcceptTestPortsAsync(int index) => RunAsync([$"ip netns exec {All[index].Name} nft flush chain ip servers input"]);

    /// <summary>Gives all namespaces these lines as their hosts file, which <c>ip netns exec</c> mounts.</summary>
    public Task SetNamesAsync(IEnumerable<string> lines) => WriteToEtcAsync("hosts", lines);

    public Task SetNameServerAsync(string address, string searchDomain) =>
        WriteToEtcAsync("resolv.conf", [$"nameserver {address}", $"search {searchDomain}"]);

    /// <summary>Drops the TCP connections of this namespace to and from that port, as a network policy does.</summary>
    public Task DropPortAsync(int index, int port) =>
        RunAsync(
            from end in (string[])["sport", "dport"]
            select $"ip netns exec {All[index].Name} nft add rule ip faults input tcp {end} {port} drop"
        );

    public Task RemoveIpv4Async() => RunAsync(All.Select(machine => $"ip -4 -n {machine.Name} address flush dev eth0"));

    /// <summary>Drops all TCP over IPv6 silently, as a firewall does that only has rules for IPv4.</summary>
    public Task DropIpv6Async() => RunAsync(All.Select(machine => AddChain(machine.Name, "ip6 firewall", rule: "meta l4proto tcp drop;")));

    public Task HealAsync() => RunAsync(All.Select(machine => $"ip netns exec {machine.Name} nft flush chain ip faults input"));

    // Parts may be missing if the creation failed.
    public async ValueTask DisposeAsync() =>
        await RunAsync([
            // A deleted namespace releases its link later, and the next test needs the name at once.
            .. All.Select(machine => $"ip link delete {machine.Name} || true"),
            .. All.Select(machine => $"rm -rf /etc/netns/{machine.Name}; ip netns delete {machine.Name} || true"),
            $"ip link delete {_bridge} || true",
        ]);

    private async Task WriteToEtcAsync(string file, IEnumerable<string> lines)
    {
        foreach (var (name, _) in All)
            await File.WriteAllLinesAsync(Path.Combine(Directory.CreateDirectory($"/etc/netns/{name}").FullName, file), lines);
    }

    private static string AddChain(string name, string table, string rule = "") =>
        $"ip netns exec {name} nft 'add table {table}; add chain {table} input {{ type filter hook input priority 0; {rule} }}'";

    private static async Task RunAsync(IEnumerable<string> commands)
    {
        await using var shell = new ChildProcess("network", "sh", ["-exc", string.Join('\n', commands)]);
        await shell.AssertCleanExitAsync();
    }
}

/// <summary>A test that needs a <see cref="NamespaceNetwork"/>.</summary>
internal sealed class NamespaceFactAttribute : ProgramFactAttribute
{
    public NamespaceFactAttribute()
        : base("nft", "nftables iproute2")
    {
        if (!ContinuousIntegration.IsOn && !(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess))
            Skip = "Network namespaces need root on Linux.";
    }
}
