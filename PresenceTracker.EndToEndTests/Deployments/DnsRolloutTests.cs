using System.Text.RegularExpressions;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Hosts with the settings of our deployment files, each in a network namespace, that find each other through CoreDNS.</summary>
public sealed class DnsRolloutTests : IAsyncLifetime
{
    private const int NodePort = 4053;
    private const string Manifest = "kubernetes.yaml";
    private const string Compose = "compose.yaml";

    // Longer than a node without the option waits.
    private static readonly TimeSpan FaultDuration = TimeSpan.FromSeconds(13);

    private readonly HostCluster _cluster = new(network: null, []);
    private NamespaceNetwork _network = null!;

    public async Task InitializeAsync() => _network = await NamespaceNetwork.CreateAsync(5);

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await _network.DisposeAsync();
    }

    [NamespaceFact]
    public async Task Pods_wait_for_DNS_and_for_the_network_and_a_rollout_keeps_the_bans()
    {
        await using var dns = new CoreDns(_network, "presence-nodes");
        await dns.StartAsync();
        var old = Launch(Manifest, 0, 1);
        await AssertWaitForAsync("the name presence-nodes:4053", FaultDuration, old);
        dns.Publish(0, 1);
        await AssertReadyTogetherAsync(old);
        (await old[0].Http.PutAsync("api/bans?key=troll&seconds=600", content: null)).EnsureSuccessStatusCode();

        await dns.StopAsync();
        await _network.DropPortAsync(2, NodePort);
        var added = Launch(Manifest, 2)[0];
        await AssertWaitForAsync("the name presence-nodes:4053", FaultDuration, added);
        await dns.StartAsync(0, 1, 2);
        await AssertWaitForAsync(old[0].NodeAddress, TimeSpan.FromSeconds(1), added);
        Assert.All(await Task.WhenAll(old.Select(pod => pod.IsReadyAsync())), Assert.True);

        await _network.HealAsync();
        await added.ReadyAsync();
        await Task.WhenAll(old.Select(pod => pod.KillAsync()));
        Assert.Contains("troll", await added.Http.GetStringAsync("api/bans"), StringComparison.Ordinal);
    }

    [NamespaceFact]
    public async Task One_replica_starts_from_nothing_and_three_replace_it_once_DNS_has_caught_up()
    {
        await using var dns = new CoreDns(_network, "presence");
        await dns.StartAsync(0);
        var killed = Launch(Compose, 0)[0];
        await killed.ReadyAsync();
        await killed.KillAsync();

        var replicas = Launch(Compose, 1, 2, 3);
        await AssertWaitForAsync(killed.NodeAddress, TimeSpan.Zero, replicas);
        dns.Publish(1, 2, 3);

        await AssertReadyTogetherAsync(replicas);
    }

    private static Task AssertReadyTogetherAsync(HostProcess[] pods) =>
        Task.WhenAll(
            pods.Select(async pod =>
            {
                await pod.ReadyAsync();
                Assert.True((await pod.NodeStatesAsync()).Count > 1, pod.Log);
            })
        );

    /// <summary>Probes each pod until it has reported the cause for that long. It must be live, and never ready.</summary>
    private static Task AssertWaitForAsync(string cause, TimeSpan duration, params HostProcess[] pods) =>
        Task.WhenAll(
            pods.Select(async pod =>
            {
                var reported = new Stopwatch();
                await Eventually.HoldsAsync($"{pod.Name} to wait for {cause}", TimeSpan.FromMinutes(1), async () =>
                {
                    if ((await WhyNotReadyAsync(pod)).Contains(cause, StringComparison.Ordinal))
                        reported.Start();
                    return reported.Elapsed > duration ? null : pod.Log;
                });
                (await pod.Http.GetAsync("health/live")).EnsureSuccessStatusCode();
            })
        );

    private static async Task<string> WhyNotReadyAsync(HostProcess pod)
    {
        try
        {
            using var response = await pod.Http.GetAsync("health/ready");
            Assert.False(response.IsSuccessStatusCode, pod.Log);
            return await response.Content.ReadAsStringAsync();
        }
        catch (HttpRequestException)
        {
            return "not listening";
        }
    }

    private HostProcess[] Launch(string file, params int[] indexes)
    {
        var variables = Regex
            .Matches(Repository.Read("packaging", file), @"(PRESENCE_DISCOVERY_DNS)(?:, value)?: ""?([\w:-]+)")
            .ToDictionary(match => match.Groups[1].Value, match => match.Groups[2].Value);
        var options = new HostProcessOptions(5000, NodePort, Seeds: [], "--insecure", "--api-key", new string('k', 32))
        {
            Variables = variables,
        };
        var machines = indexes.Select(index => _network.All[index]);
        return [.. machines.Select(machine => _cluster.Launch(options with { Namespace = machine.Name, Address = machine.Address }))];
    }
}
