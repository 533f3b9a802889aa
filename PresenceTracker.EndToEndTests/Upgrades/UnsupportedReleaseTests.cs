namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>A current Host meets a real one from before the previous release. The one that ran first is not disturbed.</summary>
public sealed class UnsupportedReleaseTests
{
    private const string Room = "room:1";
    private const string Advice = "Upgrade through 0.12, or restart all nodes";

    [Fact]
    public async Task An_old_Host_that_joins_is_rejected_and_stops()
    {
        using var folder = HostFolder.OfRelease(Releases.BeforePrevious);
        await using var cluster = await HostCluster.StartAsync(1);

        var old = cluster.Add(folder.Program);

        await AssertStopsAsync(old, peer: cluster.Hosts[0]);
        await AssertRejectsAsync(cluster.Hosts[0], old);
    }

    [Fact]
    public async Task A_current_Host_that_joins_an_old_cluster_leaves_it_and_stops()
    {
        using var folder = HostFolder.OfRelease(Releases.BeforePrevious);

        // On a busy machine, the old Host could otherwise declare the new one down while that is still starting.
        var config = folder.PathOf("node.conf");
        await File.WriteAllTextAsync(config, "presence.membership.suspicion-alpha = 60");
        await using var cluster = await HostCluster.StartAsync(1, folder, "--config", config);

        var current = cluster.Add();

        await AssertStopsAsync(current, peer: cluster.Hosts[0]);
        await AssertHasLeftAsync(current, cluster.Hosts[0]);
    }

    [Fact]
    public async Task Current_Hosts_keep_running_if_an_old_one_joins_through_the_previous_release_but_no_further_one_joins()
    {
        using var folder = HostFolder.OfRelease(Releases.BeforePrevious);
        using var previous = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await HostCluster.StartAsync(1, previous);
        var (seed, current) = (cluster.Hosts[0], cluster.Add());
        await cluster.ReadyAsync();

        var old = cluster.Add(folder.Program);
        await AssertRejectsAsync(current, old);

        // Each Host probes one member per second, so the old Host has probed the current one several times by then.
        var probes = await current.MetricAsync("presence_membership_received_total");
        await Eventually.HoldsAsync("more probes", Expect.WaitTimeout * 2, async () =>
            await current.MetricAsync("presence_membership_received_total") > probes + 60 ? null : "too few"
        );
        await current.PutAsync(Room, "ann");
        await HostCluster.WaitForKeysAsync([seed, current], Room, "ann");
        Assert.Equal(["up", "up", "up"], (await seed.NodeStatesAsync()).Values);
        await AssertRejectsAsync(current, old);

        var late = cluster.Add();
        await AssertStopsAsync(late, peer: old);
        await AssertHasLeftAsync(late, seed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_old_and_a_current_Host_in_one_Akka_Cluster_do_not_become_peers(bool isOldFirst)
    {
        using var folder = HostFolder.OfRelease(Releases.BeforePrevious);
        var (port, config) = (FreePorts.Take(), folder.PathOf("cluster.conf"));
        await File.WriteAllTextAsync(
            config,
            $$"""akka { actor.provider = cluster, cluster.seed-nodes = ["akka.tcp://presence@127.0.0.1:{{port}}"] }"""
        );
        await using var first = Launch(port, isOld: isOldFirst);
        await first.ReadyAsync();

        await using var second = Launch(FreePorts.Take(), isOld: !isOldFirst);

        if (isOldFirst)
        {
            await AssertStopsAsync(second, peer: first);
            await AssertHasLeftAsync(second, first);
        }
        else
        {
            // Both send a hello at once. The old Host stops if it is rejected first, and otherwise waits in vain for the other's state.
            await AssertRejectsAsync(first, second);
            Assert.False(await second.IsReadyAsync());
        }

        HostProcess Launch(int nodePort, bool isOld) =>
            HostProcess.Launch(
                new HostProcessOptions(FreePorts.Take(), nodePort, [], "--config", config)
                {
                    Program = isOld ? folder.Program : HostProcessOptions.CurrentProgram,
                }
            );
    }

    private static async Task AssertStopsAsync(HostProcess host, HostProcess peer)
    {
        await Eventually.HoldsAsync("the Host to exit", TimeSpan.FromSeconds(90), () => Task.FromResult(host.HasExited ? null : host.Log));
        Assert.NotEqual(0, await host.ExitedAsync());
        Assert.Matches($"rejected by {peer.NodeAddress}: the release is .*{Advice}", host.Log);
    }

    private static async Task AssertRejectsAsync(HostProcess current, HostProcess old)
    {
        var warning = $"Node {old.NodeAddress} was rejected because it runs release 0.11 or earlier. {Advice}";
        await Eventually.HoldsAsync("the warning", TimeSpan.FromSeconds(90), () =>
            Task.FromResult(current.Log.Contains(warning, StringComparison.Ordinal) ? null : current.Log)
        );
        Assert.Equal(2, current.Log.Split(warning).Length);
        Assert.DoesNotContain(old.NodeAddress, (await current.NodeStatesAsync()).Keys);
        Assert.True(await current.IsReadyAsync(), current.Log);
    }

    private static async Task AssertHasLeftAsync(HostProcess stopped, HostProcess running)
    {
        await Eventually.HoldsAsync("a graceful leave", Expect.WaitTimeout, () =>
            Task.FromResult(running.Log.Contains($"Node {stopped.NodeAddress} has left", StringComparison.Ordinal) ? null : running.Log)
        );
        Assert.DoesNotContain("is down", running.Log, StringComparison.Ordinal);
        Assert.True(await running.IsReadyAsync(), running.Log);
    }
}
