using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.Tests.Redis;

/// <summary>
/// Replaces Hosts on Redis behind a load balancer. The long form replaces each one twice, in network namespaces that reach only Redis.
/// </summary>
[Collection(RestartCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
[HasLongForm]
public sealed class RedisDeploymentTests(ITestOutputHelper output)
{
    private const int UserCount = 60;

    private static readonly int Restarts = LongTests.AreOn ? 2 * RedisHosts.Count : 1;

    [RedisFact]
    public async Task Clients_stay_listed_during_a_rolling_deployment()
    {
        await using var machines = LongTests.AreOn ? await NamespaceNetwork.CreateAsync(RedisHosts.Count) : null;
        await using var hosts = await RedisHosts.StartAsync(machines);
        var cluster = hosts.Cluster;
        await using var balancer = new Balancer(cluster.Hosts.Select(host => host.Url));
        await using var crowd = await DotnetCrowd.OpenAsync(balancer.Url, UserCount);
        var began = Stopwatch.GetTimestamp();
        for (var restart = 0; restart < Restarts; restart++)
            await cluster.ReplaceAsync(cluster.Hosts[restart % RedisHosts.Count]);

        await crowd.AssertAllStayedAsync(cluster.Hosts, UserCount, began, $"{Restarts} restarts of 3 Hosts on Redis", output);
        Assert.All(cluster.Logs, log => Assert.DoesNotContain("fail:", log, StringComparison.Ordinal));
    }
}
