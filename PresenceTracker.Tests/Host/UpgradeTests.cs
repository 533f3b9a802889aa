using PresenceTracker.Actors;

namespace PresenceTracker.Tests.Host;

/// <summary>
/// Hosts of the former release and present ones in one cluster. A change of the wire that this test does not pass breaks the cluster of
/// somebody who upgrades it: <c>docs/internals/protocol.md</c>, "Versions", says what may change, and how.
/// </summary>
[Collection(ProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    private const int People = 200;
    private const string Room = "room:1";
    private const string Lease = "10m";

    // A Host that says nothing for so long, as all do when the machine stands still, loses its leases to the one that was asked.
    private static readonly TimeSpan AnswerWait = LeaseActor.Options.AnswerWait;

    // Kept by somebody outside, through the Host that is replaced next.
    private const string Kept = "alice";

    /// <summary>No user is reported as having left, and backends renew and end their leases through Hosts of either release.</summary>
    [Fact]
    public Task No_user_leaves_during_a_rolling_upgrade_from_the_former_release_or_a_rollback() => UpgradeAsync(Releases.Former);

    [LongFact]
    public Task No_user_leaves_during_a_rolling_upgrade_from_the_first_release_or_a_rollback() => UpgradeAsync(Releases.First);

    private Task UpgradeAsync(string version) =>
        MachineStalls.RetryAsync(output, StayingCrowd.DisturbingStall, () => UpgradeOnceAsync(version));

    private async Task UpgradeOnceAsync(string version)
    {
        using var former = HostFolder.OfRelease(version);

        // Two Hosts speak to all, and three by the overlay.
        await File.WriteAllTextAsync(former.PathOf("node.conf"), "presence.overlay.full-mesh-limit = 2");
        await using var cluster = await HostCluster.StartAsync(3, former, "--config", former.PathOf("node.conf"));
        await cluster.Hosts[0].PutAsync(Room, Kept, Lease);
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));
        await using var crowd = await DotnetCrowd.OpenAsync(balancer.Url, People);
        var began = RunningTime.Now;
        foreach (var (release, program) in new[] { ("present", HostProcessOptions.CurrentProgram), ("former", former.Program) })
        {
            for (var replaced = 0; replaced < cluster.Hosts.Count; replaced++)
            {
                await cluster.ReplaceAsync(cluster.Hosts[replaced], program);
                await HostCluster.ListAsync(cluster.Hosts, Room);
                await cluster.Hosts[(replaced + 1) % cluster.Hosts.Count].PutAsync(Room, Kept, Lease);
                await ServeEachOtherAsync(cluster);
            }

            await crowd.AssertAllStayedAsync(
                cluster.Hosts,
                People,
                began,
                $"3 Hosts replaced, at last by those of the {release} release,",
                output
            );
            Assert.All(await Task.WhenAll(cluster.Hosts.Select(host => host.MetricAsync("presence_overlay_received_total"))), received =>
                Assert.True(received > 0)
            );
        }
    }

    /// <summary>Each lists what was there before it came, and what each tracks; the next renews and ends that.</summary>
    private static async Task ServeEachOtherAsync(HostCluster cluster)
    {
        await HostCluster.ListAsync(cluster.Hosts, Room, Kept);
        var keys = cluster.Hosts.Select(host => host.NodeAddress).ToArray();
        var next = cluster.Hosts.Skip(1).Append(cluster.Hosts[0]).ToArray();
        string[] refs,
            renewed;
        long began;
        var turns = 0;
        do
        {
            began = RunningTime.Now;
            refs = await Task.WhenAll(cluster.Hosts.Select(host => host.PutAsync(Room, host.NodeAddress, Lease)));
            await HostCluster.ListAsync(cluster.Hosts, Room, [.. keys, Kept]);
            renewed = await Task.WhenAll(next.Zip(keys, (host, key) => host.PutAsync(Room, key, Lease)));
        } while (!refs.SequenceEqual(renewed) && RunningTime.LongestStandstill(began) >= AnswerWait / 2 && ++turns < 5);

        Assert.Equal(refs, renewed);
        await Task.WhenAll(next.Zip(keys, (host, key) => host.DeleteAsync(Room, key)));
        await HostCluster.ListAsync(cluster.Hosts, Room, Kept);
    }
}
