using Microsoft.Extensions.Diagnostics.HealthChecks;
using PresenceTracker.EndToEndTests.Redis;
using PresenceTracker.Hosting;

namespace PresenceTracker.EndToEndTests.RedisFailures;

/// <summary>Breaks a real Redis under three nodes, each with one user.</summary>
public sealed class RedisFailureTests : WebServerTest
{
    // Without the hold, a silent node is marked down after about five seconds.
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(LongTests.AreOn ? 20 : 8);

    // Longer than a node keeps silent peers after it has reconnected.
    private static readonly TimeSpan TwoPrimaries = TimeSpan.FromSeconds(15);

    private static readonly string[] Users = ["ann", "bob", "cyd"];

    private RedisNode[] _nodes = [];
    private int _faults;

    [RedisFact]
    public async Task No_user_is_shown_offline_while_Redis_restarts()
    {
        var redis = await StartAsync();
        await AssertNoLeavesAsync(async () =>
        {
            await redis.Process.KillAsync();
            await OutageAsync();
            await redis.LaunchAsync();
        });
    }

    [RedisFact]
    public async Task No_user_is_shown_offline_while_Redis_is_frozen()
    {
        var redis = await StartAsync();
        await AssertNoLeavesAsync(async () =>
        {
            redis.Process.Pause();
            await OutageAsync();
            redis.Process.Resume();
        });
    }

    [RedisFact]
    public async Task No_user_is_shown_offline_when_Redis_kills_its_clients_or_drops_a_slow_subscriber()
    {
        var redis = await StartAsync();
        await AssertNoLeavesAsync(() => redis.RunAsync("CLIENT", "KILL", "TYPE", "pubsub"));
        await AssertNoLeavesAsync(() => redis.RunAsync("CLIENT", "KILL", "TYPE", "normal"));
        await AssertNoLeavesAsync(async () =>
        {
            // With this limit, one large frame is more than a subscriber may fall behind.
            await redis.RunAsync("CONFIG", "SET", "client-output-buffer-limit", "pubsub 20kb 0 0");
            await using var messages = await _nodes[1].Tracker.SubscribeMessagesAsync("files");
            await _nodes[0].Tracker.PublishAsync("files", "large", new string('x', 500_000));
            await redis.Process.PrintsAsync("output buffer limits");
            await redis.RunAsync("CONFIG", "SET", "client-output-buffer-limit", "pubsub 32mb 8mb 60");
        });
    }

    [Fact]
    public async Task A_node_that_is_cut_off_is_marked_down_but_keeps_the_users_of_the_others()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        await StartNodesAsync(redis.Url, redis.Url, await redis.AddUserAsync("cyd"));
        await using var changes = await _nodes[2].Tracker.SubscribeAsync(RedisNode.Room);

        await redis.LockOutAsync("cyd");
        await RedisNode.AllListAsync(_nodes[..2], "ann", "bob");
        await _nodes[0].TrackAsync("dan");
        await redis.AdmitAsync("cyd");

        await RedisNode.AllListAsync(_nodes, [.. Users, "dan"]);
        await _nodes[2].AssertNoLeavesUntilAsync(changes, "dan");
    }

    [Fact]
    public async Task A_long_outage_is_a_partition_that_heals()
    {
        var redis = await StartAsync();
        await redis.Process.KillAsync();

        await Task.Delay(TimeSpan.FromSeconds(30));
        await RedisNode.UntilAsync(_nodes, "only the node's own user", node => node.Tracker.List(RedisNode.Room).KeyCount == 1);
        await redis.LaunchAsync();

        await RedisNode.AllListAsync(_nodes, Users);
    }

    [Fact]
    public async Task No_user_is_shown_offline_during_a_planned_or_an_unplanned_Sentinel_failover()
    {
        var (first, second) = await StartPrimaryAndReplicaAsync();
        var sentinel = DisposeAfterTest(await RedisServer.StartSentinelAsync(first));
        await StartNodesAsync([.. Users.Select(_ => $"{sentinel.Host}:{sentinel.Port},serviceName=main")]);

        await AssertNoLeavesAsync(async () =>
        {
            await sentinel.RunAsync("SENTINEL", "FAILOVER", "main");
            await first.Process.PrintsAsync("Finished with success");
        });
        await AssertNoLeavesAsync(async () =>
        {
            // Sentinel promotes only a replica that it has recently seen in sync.
            await Eventually.HoldsAsync("a healthy replica", RedisNode.Timeout, async () =>
                await sentinel.RunAsync("SENTINEL", "REPLICAS", "main") is var found && found.Contains("master-link-status\nok")
                    ? null
                    : found
            );
            await second.Process.KillAsync();
            await first.Process.PrintsAsync("MASTER MODE enabled");
        });
    }

    [Fact]
    public async Task Nodes_follow_Sentinel_while_the_previous_primary_still_accepts_messages()
    {
        var (first, _) = await StartPrimaryAndReplicaAsync();
        var sentinel = DisposeAfterTest(await RedisServer.StartSentinelAsync(first));
        var connectionString = $"{sentinel.Host}:{sentinel.Port},serviceName=main";
        await StartNodesAsync(connectionString, connectionString, connectionString);

        // Sentinel demotes the previous primary about ten seconds after a planned failover. Here it never can.
        await first.RunAsync("ACL", "SETUSER", "default", "-slaveof", "-replicaof");
        await AssertNoLeavesAsync(async () =>
        {
            await sentinel.RunAsync("SENTINEL", "FAILOVER", "main");
            await sentinel.Process.PrintsAsync("switch-master");
            await Task.Delay(TwoPrimaries);
        });

        Assert.Equal("", await first.RunAsync("PUBSUB", "CHANNELS", "presence:*"));
        await RedisNode.AllListAsync([DisposeAfterTest(new RedisNode(connectionString))], [.. _nodes[0].Tracker.List(RedisNode.Room).Keys]);
    }

    [Fact]
    public async Task Nodes_stay_on_one_server_when_their_connections_find_a_second_primary()
    {
        var (first, second) = await StartPrimaryAndReplicaAsync();

        // Of two primaries, StackExchange.Redis prefers the first in its list. With Sentinel, that order depends on when a node started.
        var (one, other) = ($"{first.Host}:{first.Port}", $"{second.Host}:{second.Port}");
        await StartNodesAsync($"{one},{other}", $"{one},{other}", $"{other},{one}");

        await AssertNoLeavesAsync(async () =>
        {
            await second.RunAsync("REPLICAOF", "NO", "ONE");

            // Like Sentinel, close the connections, so that the clients ask for the server's role again.
            await second.RunAsync("CLIENT", "KILL", "TYPE", "normal");
            await Task.Delay(TwoPrimaries);
            Assert.All(_nodes, node => Assert.Equal(Users, node.Tracker.List(RedisNode.Room).Keys.Order()));
        });
    }

    /// <summary>The first failure spreads the nodes over the servers, so that the next ones affect only some nodes.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_user_is_shown_offline_when_each_server_of_a_Redis_Cluster_restarts_or_freezes(bool freezes)
    {
        var servers = await RedisServer.StartClusterAsync(DisposeAfterTest);
        await StartNodesAsync([.. await Task.WhenAll(servers.Select(server => server.AddUserAsync("presence")))]);

        // The last server has the hash slot of the nodes' channels.
        servers.Reverse();
        foreach (var server in servers)
            await AssertNoLeavesAsync(() => server.FailAndRecoverAsync(freezes, "presence"));
    }

    [Fact]
    public async Task A_healthy_Redis_Cluster_does_not_delay_the_detection_of_a_node_that_is_cut_off()
    {
        var servers = await RedisServer.StartClusterAsync(DisposeAfterTest);
        var urls = await Task.WhenAll(servers.Select(server => server.AddUserAsync("presence")));
        await StartNodesAsync(urls[0], urls[1], (await Task.WhenAll(servers.Select(server => server.AddUserAsync("cyd"))))[2]);

        await Task.WhenAll(servers.Select(server => server.LockOutAsync("cyd")));

        // A hold would last 30 seconds.
        await RedisNode.AllListAsync(_nodes[..2], "ann", "bob").WaitAsync(TimeSpan.FromSeconds(20));
    }

    private async Task<RedisServer> StartAsync()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        await StartNodesAsync(redis.Url, redis.Url, redis.Url);
        return redis;
    }

    private async Task<(RedisServer Primary, RedisServer Replica)> StartPrimaryAndReplicaAsync()
    {
        var redis = DisposeAfterTest(await ManagedRedis.StartAsync());
        return (redis.Primary, redis.Replica);
    }

    private async Task StartNodesAsync(params string[] connectionStrings)
    {
        _nodes = [.. connectionStrings.Select(text => DisposeAfterTest(new RedisNode(text)))];
        await Task.WhenAll(_nodes.Zip(Users, (node, user) => node.TrackAsync(user)));
        await RedisNode.AllListAsync(_nodes, Users);
        await Task.WhenAll(_nodes.Select(node => node.Tracker.Ready.WaitAsync(RedisNode.Timeout)));
    }

    /// <summary>Lets the outage last, and checks what the nodes report meanwhile.</summary>
    private async Task OutageAsync()
    {
        var lasting = Task.Delay(Outage);
        await RedisNode.UntilAsync(_nodes, "no connection", node => !node.IsConnected && node.Log.Contains("Lost the connection to Redis"));
        Assert.All(_nodes, node => Assert.Equal(HealthStatus.Degraded, PresenceHealthCheck.Check(node.Tracker, default).Status));
        await lasting;
    }

    /// <summary>Causes a fault, and asserts that no node has shown a leave by the time that each has a new user of each other.</summary>
    private async Task AssertNoLeavesAsync(Func<Task> causeAsync)
    {
        var subscriptions = await Task.WhenAll(_nodes.Select(node => node.Tracker.SubscribeAsync(RedisNode.Room)));
        string[] before = [.. _nodes[0].Tracker.List(RedisNode.Room).Keys];
        await causeAsync();

        _faults++;
        string[] added = [.. Users.Select(user => $"{user} {_faults}")];
        await Task.WhenAll(_nodes.Zip(added, (node, user) => node.TrackAsync(user)));
        await RedisNode.AllListAsync(_nodes, [.. before, .. added]);
        foreach (var (node, subscription) in _nodes.Zip(subscriptions))
        {
            await using (subscription)
                await node.AssertNoLeavesUntilAsync(subscription, added);
        }
    }
}
