namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>Leases in a cluster in which one Host runs the current release, and two the previous one.</summary>
public sealed class MixedReleaseLeaseTests
{
    private const string Room = "leases";
    private const string Lease = "1h";

    [Fact]
    public async Task Every_lease_ends_right_after_its_track()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await StartAsync(older);

        await SignOuts.AssertEveryLeaseEndsAsync(cluster);
    }

    [Fact]
    public async Task All_Hosts_agree_on_one_holder_of_a_lease_that_each_has_tracked_at_once()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await StartAsync(older);
        await cluster.ReplaceAsync(cluster.Hosts[1], HostProcessOptions.CurrentProgram);
        var keys = Enumerable.Range(0, 300).Select(number => $"user{number}").ToList();

        foreach (var key in keys)
            await Task.WhenAll(cluster.Hosts.Select((host, index) => host.PutAsync(Room, key, Lease, $$"""{"through":{{index}}}""")));

        await Eventually.HoldsAsync("one holder for each lease", Expect.WaitTimeout, async () =>
        {
            var lists = await Task.WhenAll(cluster.Hosts.Select(host => host.ListAsync(Room)));
            return keys.Find(key => lists.Any(list => list.GetValueOrDefault(key) is not [var one] || !lists[0][key].Contains(one)));
        });
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public async Task An_end_that_a_paused_holder_has_missed_keeps_only_a_later_track(int holder, int called)
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await StartAsync(older);
        var (paused, other) = (cluster.Hosts[holder], cluster.Hosts[called]);
        await Task.WhenAll(paused.PutAsync(Room, "ended", Lease), paused.PutAsync(Room, "again", Lease));
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, "again", "ended");

        paused.Pause();
        await HostCluster.WaitForKeysAsync([other], Room, TimeSpan.FromSeconds(60), []);
        foreach (var key in (string[])["ended", "again"])
            (await other.Http.DeleteAsync(WebServer.PathOf(Room, key, ""))).Dispose();
        var tracked = await other.PutAsync(Room, "again", Lease);
        paused.Resume();

        await HostCluster.WaitUntilAllUpAsync(cluster.Hosts, Expect.WaitTimeout);
        await paused.PutAsync(Room, "marker", Lease);
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, "again", "marker");
        Assert.Contains(tracked, (await paused.ListAsync(Room))["again"]);
    }

    [Fact]
    public async Task A_rolling_upgrade_loses_no_lease()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await HostCluster.StartAsync(3, older);
        string[] keys = [.. Enumerable.Range(10, 60).Select(number => $"user{number}")];
        foreach (var (index, key) in keys.Index())
        {
            var host = cluster.Hosts[index % 3];
            await host.PutAsync(Room, key, Lease);
            (await host.Http.DeleteAsync(WebServer.PathOf(Room, key, ""))).Dispose();
            await host.PutAsync(Room, key, Lease);
        }

        for (var index = 0; index < 3; index++)
        {
            await cluster.ReplaceAsync(cluster.Hosts[index], HostProcessOptions.CurrentProgram);
            await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, keys);
        }
    }

    [Fact]
    public async Task A_Host_of_the_previous_release_receives_leases_with_its_default_settings()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await StartAsync(older);
        await cluster.Hosts[0].PutAsync(Room, "ann", Lease);

        await cluster.ReplaceAsync(cluster.Hosts[0]);

        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, "ann");
    }

    [Fact]
    public async Task A_kick_through_either_release_closes_a_connection_on_the_other()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await StartAsync(older);

        foreach (var (holder, called) in new[] { (cluster.Hosts[0], cluster.Hosts[1]), (cluster.Hosts[1], cluster.Hosts[0]) })
        {
            await using var client = await SignalRClient.ConnectAsync(holder.Hub);
            await client.JoinAsync(Room, "bob");

            using var kicked = await called.Http.DeleteAsync("api/presences?key=bob&disconnect=true&reason=spam");

            Assert.Equal("""{"ended":1}""", await kicked.Content.ReadAsStringAsync());
            Assert.Contains("spam", (await client.CloseErrorAsync())!.Message, StringComparison.Ordinal);
            await HostCluster.WaitForKeysAsync(cluster.Hosts, Room);
        }
    }

    private static async Task<HostCluster> StartAsync(HostFolder older)
    {
        var cluster = await HostCluster.StartAsync(3, older);
        await cluster.ReplaceAsync(cluster.Hosts[0], HostProcessOptions.CurrentProgram);
        return cluster;
    }
}
