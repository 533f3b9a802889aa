namespace PresenceTracker.EndToEndTests.Cluster;

/// <summary>Hosts that start at the same time, with a shared cluster token, find each other with each discovery method.</summary>
public sealed class HostDiscoveryTests(ITestOutputHelper output)
{
    private const string Token = "a secret of the cluster";

    private static readonly int HostsAtOnce = LongTests.AreOn ? 10 : 2;
    private static readonly int Rounds = LongTests.Rounds(full: 1, soak: 20);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    public static TheoryData<string> Methods => LongTests.AreOn ? ["seeds", "dns", "file", "multicast"] : ["multicast"];

    [Theory]
    [MemberData(nameof(Methods))]
    public async Task Hosts_that_start_together_form_one_cluster(string method)
    {
        var took = new List<TimeSpan>();
        while (took.Count < Rounds)
            took.Add(await FormClusterAsync(method));

        Figures.Print(
            output,
            $"discovery by {method}: {HostsAtOnce} Hosts started at once were one cluster in each of {Rounds} rounds, "
                + $"{took.Order().ElementAt(Rounds / 2).TotalSeconds:F2} s after the last one listened at the median and "
                + $"{took.Max().TotalSeconds:F2} s at worst"
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task With_multicast_a_Host_waits_for_a_second_one(bool meetsOnlyThroughSeeds)
    {
        var group = $"239.255.40.53:{FreePorts.Take()}";
        string[] multicast = ["--discovery-multicast", "--token", Token, "--discovery-multicast-group"];
        await using var first = HostProcess.Launch(new(FreePorts.Take(), FreePorts.Take(), [], [.. multicast, group]));
        await AssertWaitsAsync(first);

        string[] path = meetsOnlyThroughSeeds ? [$"239.255.40.53:{FreePorts.Take()}", "--seeds", first.NodeAddress] : [group];
        await using var second = await HostProcess.StartAsync([.. multicast, .. path]);

        await first.ReadyAsync();
    }

    private static async Task AssertWaitsAsync(HostProcess host)
    {
        await Expect.UntilAsync(() => host.Log.Contains("waiting for peers", StringComparison.Ordinal), "the warning about the wait");
        Assert.False(await host.IsReadyAsync());
    }

    /// <returns>The time from when the last Host was listening until all Hosts knew each other.</returns>
    private static async Task<TimeSpan> FormClusterAsync(string method)
    {
        using var folder = new TestFolder();
        var hosts = new List<HostProcess>();
        try
        {
            var ports = Enumerable.Range(0, HostsAtOnce).Select(_ => FreePorts.Take()).ToArray();
            var arguments = ArgumentsOf(method, ports, folder);
            hosts.AddRange(
                ports.Select(port =>
                    HostProcess.Launch(new HostProcessOptions(FreePorts.Take(), port, [], [.. arguments, "--token", Token]))
                )
            );
            await Task.WhenAll(hosts.Select(WaitUntilListeningAsync));

            var listening = Stopwatch.GetTimestamp();
            await HostCluster.WaitUntilAllUpAsync(hosts, WaitTimeout);
            var took = Stopwatch.GetElapsedTime(listening);
            await Task.WhenAll(hosts.Select(host => host.ReadyAsync()));
            Assert.All(hosts, host => Assert.DoesNotContain("secret", host.Log, StringComparison.Ordinal));
            return took;
        }
        finally
        {
            await Task.WhenAll(hosts.Select(async host => await host.DisposeAsync()));
        }
    }

    /// <summary>The discovery arguments, which are the same for all Hosts.</summary>
    private static string[] ArgumentsOf(string method, int[] ports, TestFolder folder)
    {
        var nodes = ports.Select(port => $"127.0.0.1:{port}").ToArray();
        return method switch
        {
            "seeds" => ["--seeds", string.Join(',', nodes)],
            "dns" => ["--discovery-dns", string.Join(',', ports.Select(port => $"localhost:{port}"))],
            "file" => ["--discovery-file", folder.Write("nodes", string.Join('\n', nodes))],
            _ =>
            [
                "--discovery-multicast",
                "--config",
                folder.Write("group.conf", $"presence.discovery.multicast-group = \"239.255.40.53:{FreePorts.Take()}\""),
            ],
        };
    }

    // The node port opens before the HTTP port, so a live Host is listening on both.
    private static Task WaitUntilListeningAsync(HostProcess host) =>
        Eventually.HoldsAsync($"{host.Name} to serve HTTP requests", WaitTimeout, async () =>
        {
            try
            {
                using var live = await host.Http.GetAsync("health/live");
                return live.IsSuccessStatusCode ? null : $"{live.StatusCode}";
            }
            catch (HttpRequestException) when (!host.HasExited)
            {
                return $"nothing\n{host.Log}";
            }
        });
}
