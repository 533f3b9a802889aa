namespace PresenceTracker.EndToEndTests.Platforms;

/// <summary>Two Hosts that listen on 0.0.0.0, as the container image does, in IPv6-only and dual-stack networks.</summary>
public sealed class Ipv6ClusterTests(ITestOutputHelper output)
{
    private static readonly string[] Names = ["first.test", "second.test"];
    private static readonly string[] Ipv6Addresses = [.. Names.Select((_, index) => NamespaceNetwork.Ipv6AddressOf(index))];
    private static readonly string[] Ipv6Hosts = [.. Ipv6Addresses.Select(address => $"[{address}]")];
    private static readonly string[] AaaaRecords = [.. Ipv6Addresses.Zip(Names, (address, name) => $"{address} {name}")];

    [NamespaceFact]
    public async Task A_cluster_forms_in_an_IPv6_only_network_by_name_and_with_auto()
    {
        await using var network = await NamespaceNetwork.CreateAsync(2);
        await network.SetNamesAsync(AaaaRecords);
        await network.RemoveIpv4Async();

        await RunAsync(network, Ipv6Hosts, advertised: Names, seed: Names[0]);
        await RunAsync(network, Ipv6Hosts, advertised: ["auto", "auto"], seed: Ipv6Hosts[0]);
    }

    [NamespaceFact]
    public async Task A_cluster_forms_in_a_dual_stack_network_with_names_that_have_only_AAAA_records()
    {
        await using var network = await NamespaceNetwork.CreateAsync(2);
        await network.SetNamesAsync(AaaaRecords);

        await RunAsync(network, [.. network.All.Select(machine => machine.Address)], advertised: Names, seed: Names[0]);
    }

    [NamespaceFact]
    public async Task A_partition_heals_if_names_have_both_kinds_of_record_and_a_firewall_drops_IPv6()
    {
        await using var network = await NamespaceNetwork.CreateAsync(2);
        string[] addresses = [.. network.All.Select(machine => machine.Address)];
        await network.SetNamesAsync([.. AaaaRecords, .. addresses.Zip(Names, (address, name) => $"{address} {name}")]);
        await network.DropIpv6Async();

        await RunAsync(network, addresses, advertised: Names, seed: Names[0], then: async hosts =>
        {
            await network.IsolateAsync(0);
            await AllListAsync(hosts, users: 1);
            await network.HealAsync();
            output.WriteLine($"[figure] healed after {(await AllListAsync(hosts, users: 2)).TotalSeconds:f1} s");
        });
    }

    /// <summary>Starts both Hosts with one user each, and waits until each lists both users.</summary>
    /// <param name="addresses">Where the test reaches each Host.</param>
    private static async Task RunAsync(
        NamespaceNetwork network,
        string[] addresses,
        string[] advertised,
        string seed,
        Func<HostProcess[], Task>? then = null
    )
    {
        await using var first = await StartAsync(0);
        await using var second = await StartAsync(1);
        await AllListAsync([first, second], users: 2);
        Assert.DoesNotContain("fail:", first.Log + second.Log, StringComparison.Ordinal);
        await (then?.Invoke([first, second]) ?? Task.CompletedTask);

        Task<HostProcess> StartAsync(int index)
        {
            // Without adoption, the lists show whether the Hosts reach each other.
            string[] arguments = ["--insecure", "--lease-handover=false", "--node-public-host", advertised[index]];
            var options = new HostProcessOptions(5000, 4053, [$"{seed}:4053"], arguments)
            {
                Namespace = network.All[index].Name,
                Address = addresses[index],
                ListenAddress = "0.0.0.0",
            };
            return HostProcess
                .Launch(options)
                .StartedAsync(async host =>
                {
                    await host.ReadyAsync();
                    await host.PutAsync("room", $"user {index}", lease: "1h");
                });
        }
    }

    private static Task<TimeSpan> AllListAsync(HostProcess[] hosts, int users) =>
        Eventually.HoldsAsync($"each Host to list {users} users", TimeSpan.FromSeconds(30), async () =>
        {
            var counts = await Task.WhenAll(hosts.Select(host => host.CountAsync("room")));
            return counts.All(count => count.Keys == users) ? null : string.Join('\n', hosts.Select(host => host.Log));
        });
}
