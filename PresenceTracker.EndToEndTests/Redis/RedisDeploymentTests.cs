using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>
/// Replaces Hosts on Redis behind a load balancer. The long form replaces each one twice, in network namespaces that reach only Redis.
/// </summary>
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

    [RedisFact]
    public async Task Leases_stay_listed_during_a_rolling_deployment()
    {
        await using var hosts = await RedisHosts.StartAsync(machines: null);

        await LeasedUsers.AssertStayListedDuringRestartsAsync(hosts.Cluster);
    }

    [Fact]
    public async Task A_crash_causes_one_notice_and_a_deployment_a_minute_later_causes_none()
    {
        await using var hosts = await RedisHosts.StartAsync(machines: null);
        var cluster = hosts.Cluster;
        await using var balancer = new Balancer(cluster.Hosts.Skip(1).Select(host => host.Url));
        var clients = Enumerable.Range(0, 30).Select(_ => new PresenceHubClient($"{balancer.Url}hubs/presence")).ToList();
        var notices = new int[clients.Count];
        try
        {
            foreach (var (index, client) in clients.Index())
            {
                var room = new PresenceRoom(client, "room");
                room.MessageReceived += _ => { };
                room.MessagesMissed += _ => Interlocked.Increment(ref notices[index]);
                client.Start();
                await room.JoinAsync($"user {index}").InTime();
            }

            await cluster.Hosts[0].KillAsync();
            await cluster.RestartAsync(cluster.Hosts[0]);
            await Expect.UntilAsync(() => !notices.Contains(0), "the notices of the crash");
            await Task.Delay(new DeliveryOptions().PresumedDeadAfter);

            await cluster.ReplaceAsync(cluster.Hosts[1]);

            await HostCluster.WaitForCountAsync(cluster.Hosts, "room", clients.Count, RedisNode.Timeout);
            Assert.All(notices, count => Assert.Equal(1, count));
        }
        finally
        {
            await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        }
    }
}
