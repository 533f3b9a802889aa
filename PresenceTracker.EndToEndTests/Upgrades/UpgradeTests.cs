namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>
/// Runs released and current Hosts in one cluster. A wire change that fails these tests breaks rolling upgrades. See "Versions" in
/// <c>docs/internals/protocol.md</c> for the changes that are allowed.
/// </summary>
public sealed class UpgradeTests(ITestOutputHelper output)
{
    private const int Users = 30;
    private const string Room = "room:1";
    private const string Lease = "10m";

    // A key whose lease is never renewed, and so must be handed over.
    private const string LeasedKey = "alice";

    /// <summary>No user is reported as having left, and backends renew and end their leases through Hosts of either release.</summary>
    [Fact]
    [Trait(Suite.Name, Suite.Gate)]
    public async Task No_user_leaves_during_a_rolling_upgrade_from_the_previous_release_or_a_rollback()
    {
        using var older = HostFolder.OfRelease(Releases.Previous);

        // Two Hosts use the full mesh and three use the overlay, so each replacement tests both. The short form gates every change,
        // so it allows for a slow machine with a longer leave grace. The long form keeps the default.
        var grace = LongTests.AreOn ? "" : ", leave-grace = 6 s";
        await File.WriteAllTextAsync(older.PathOf("node.conf"), $"presence {{ overlay.full-mesh-limit = 2{grace} }}");
        await using var cluster = await HostCluster.StartAsync(3, older, "--config", older.PathOf("node.conf"));
        await cluster.Hosts[0].PutAsync(Room, LeasedKey, Lease);
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));
        await using var crowd = await DotnetCrowd.OpenAsync(balancer.Url, Users);
        var began = Stopwatch.GetTimestamp();
        foreach (var (release, program) in new[] { ("current", HostProcessOptions.CurrentProgram), ("older", older.Program) })
        {
            for (var replaced = 0; replaced < cluster.Hosts.Count; replaced++)
            {
                await cluster.ReplaceAsync(cluster.Hosts[replaced], program);
                await AssertLeasesWorkAcrossHostsAsync(cluster);
            }

            await crowd.AssertAllStayedAsync(cluster.Hosts, Users, began, $"3 Hosts replaced with the {release} release,", output);
            Assert.All(await Task.WhenAll(cluster.Hosts.Select(host => host.MetricAsync("presence_overlay_received_total"))), received =>
                Assert.True(received > 0)
            );
        }
    }

    /// <summary>Each Host creates a lease, which all Hosts must list. The next Host then renews and ends it.</summary>
    private static async Task AssertLeasesWorkAcrossHostsAsync(HostCluster cluster)
    {
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, LeasedKey);
        var keys = cluster.Hosts.Select(host => host.NodeAddress).ToArray();
        var next = cluster.Hosts.Skip(1).Append(cluster.Hosts[0]).ToArray();
        var refs = await Task.WhenAll(cluster.Hosts.Select(host => host.PutAsync(Room, host.NodeAddress, Lease)));
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, [.. keys, LeasedKey]);
        var renewed = await Task.WhenAll(next.Zip(keys, (host, key) => host.PutAsync(Room, key, Lease)));

        Assert.Equal(refs, renewed);
        await Task.WhenAll(next.Zip(keys, (host, key) => host.DeleteAsync(Room, key)));
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, LeasedKey);
    }
}
