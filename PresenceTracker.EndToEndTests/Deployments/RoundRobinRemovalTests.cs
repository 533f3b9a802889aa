using PresenceTracker.EndToEndTests.Redis;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>A removal through one node, right after a track through another.</summary>
public sealed class RoundRobinRemovalTests
{
    [Fact]
    public async Task Every_lease_ends_over_direct_links()
    {
        await using var cluster = await HostCluster.StartAsync(3);

        await SignOuts.AssertEveryLeaseEndsAsync(cluster);
    }

    [RedisFact]
    public async Task Every_lease_ends_over_Redis()
    {
        await using var hosts = await RedisHosts.StartAsync(machines: null);

        await SignOuts.AssertEveryLeaseEndsAsync(hosts.Cluster);
    }
}
