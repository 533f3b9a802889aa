namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>Upgrades to Hosts that have the options of the deployment files.</summary>
public sealed class DeploymentOptionsUpgradeTests(ITestOutputHelper output)
{
    private const int Users = 30;
    private const string Room = "leases";

    [Fact]
    public async Task No_connected_user_leaves_and_new_Hosts_hand_leases_over_beside_an_older_one()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await HostCluster.StartAsync(3, older);
        var hosts = cluster.Hosts;
        await using var balancer = new Balancer(hosts.Select(host => host.Url));
        await using var crowd = await DotnetCrowd.OpenAsync(balancer.Url, Users);
        var began = Stopwatch.GetTimestamp();

        await UpgradeAsync(hosts[0]);
        await UpgradeAsync(hosts[1]);
        await hosts[0].PutAsync(Room, "alice", "10m");
        await HostCluster.WaitForKeysAsync(hosts, Room, "alice");
        await using (var onOlder = await KeyWitness.OpenAsync(hosts[2], Room, [], "marker"))
        {
            await cluster.ReplaceAsync(hosts[0]);
            await hosts[0].PutAsync(Room, "marker", "10m");
            Assert.Empty((await onOlder.SeenAsync("marker")).Left);
        }

        await UpgradeAsync(hosts[2]);

        await HostCluster.WaitForKeysAsync(hosts, Room, "alice", "marker");
        await crowd.AssertAllStayedAsync(hosts, Users, began, "3 Hosts upgraded,", output);
        Assert.All(cluster.Logs, log => Assert.DoesNotMatch("fail:|Failed to hand over", log));

        Task UpgradeAsync(HostProcess host) => cluster.ReplaceAsync(host, HostProcessOptions.CurrentProgram, "--wait-for-peers");
    }
}
