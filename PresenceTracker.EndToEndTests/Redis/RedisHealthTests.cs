using Microsoft.Extensions.Diagnostics.HealthChecks;
using PresenceTracker.Hosting;
using StackExchange.Redis;
using StackExchange.Redis.Profiling;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>What the log and the health check report about a real Redis that a node cannot use.</summary>
public sealed class RedisHealthTests : WebServerTest
{
    [RedisFact]
    public async Task A_node_on_a_replica_is_not_ready_until_that_server_is_promoted()
    {
        var redis = DisposeAfterTest(await ManagedRedis.StartAsync());
        var node = DisposeAfterTest(new RedisNode(redis.Replica.Url));

        await ReportsAsync(node, HealthStatus.Unhealthy, "is a replica");
        Assert.False(node.IsConnected);

        await redis.FailOverAsync(FailoverKind.ConnectionsStay, TimeSpan.Zero);
        await RedisNode.UntilAsync([node], "a connection", _ => node.IsConnected);
    }

    [RedisFact]
    public async Task A_connection_of_the_application_that_stays_on_a_replica_is_reported_with_the_remedy()
    {
        var redis = DisposeAfterTest(await ManagedRedis.StartAsync());

        // Without the library's own check of the role, which runs once a minute.
        var connection = DisposeAfterTest(await ConnectionMultiplexer.ConnectAsync($"{redis.AddName().EndPoint},configCheckSeconds=0"));
        var node = DisposeAfterTest(new RedisNode(new RedisTransport(connection)));
        await node.Tracker.Ready.WaitAsync(RedisNode.Timeout);

        await redis.FailOverAsync(FailoverKind.ConnectionsStay, TimeSpan.Zero);
        await ReportsAsync(node, HealthStatus.Degraded, "is a replica", "AddPresenceRedis");
        Assert.DoesNotContain("TLS", node.Log);

        await redis.Replica.RunAsync("CLIENT", "KILL", "TYPE", "normal");
        await redis.Replica.RunAsync("CLIENT", "KILL", "TYPE", "pubsub");
        await RedisNode.UntilAsync([node], "a connection", _ => node.IsConnected);
    }

    [RedisFact]
    public async Task A_server_with_fewer_than_two_free_connections_is_reported_as_full()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync("maxclients 3"));
        var other = DisposeAfterTest(await ConnectionMultiplexer.ConnectAsync($"{redis.Host}:{redis.Port}"));
        var node = DisposeAfterTest(new RedisNode(redis.Url));

        await ReportsAsync(node, HealthStatus.Unhealthy, "max number of clients reached");

        await other.CloseAsync();
        await node.Tracker.Ready.WaitAsync(RedisNode.Timeout);
    }

    [RedisFact]
    public async Task A_function_that_fails_is_reported_and_called_again_until_it_succeeds()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var (isAvailable, successes) = (false, 0);
        var node = DisposeAfterTest(new RedisNode(new RedisTransport(redis.Url, async _ =>
                {
                    await Task.Yield();
                    successes += Volatile.Read(ref isAvailable) ? 1 : throw new HttpRequestException("The token service is down.");
                })));

        await ReportsAsync(node, HealthStatus.Unhealthy, "function that configures the connection");
        Assert.Contains("The token service is down.", node.Log);

        Volatile.Write(ref isAvailable, true);
        await node.Tracker.Ready.WaitAsync(RedisNode.Timeout);
        await redis.RunAsync("CLIENT", "KILL", "TYPE", "pubsub");
        await node.LogsAsync("Lost the connection");
        await RedisNode.UntilAsync([node], "a new connection", _ => node.IsConnected);
        Assert.Equal(1, successes);
    }

    [RedisFact]
    public async Task A_password_provider_that_fails_is_reported_and_asked_again_until_it_succeeds()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var provider = new FailingPasswordProvider();
        var node = DisposeAfterTest(new RedisNode(new RedisTransport(redis.Url, options => Task.FromResult(options.Defaults = provider))));

        await node.LogsAsync("The token service is down.");

        provider.IsAvailable = true;
        await node.Tracker.Ready.WaitAsync(RedisNode.Timeout);
    }

    /// <summary>Aspire registers such a connection, and records a span for each command that its profiler sees.</summary>
    [RedisFact]
    public async Task A_node_sends_nothing_on_the_traced_connection_of_the_application()
    {
        var redis = DisposeAfterTest(await RedisServer.StartAsync());
        var traced = DisposeAfterTest(await ConnectionMultiplexer.ConnectAsync($"{redis.Host}:{redis.Port}"));
        var profile = new ProfilingSession();
        traced.RegisterProfiler(() => profile);

        var app = DisposeAfterTest(await HubApp.StartAsync(waitsUntilReady: false, add: services =>
            {
                RedisNode.SetConnectionString(services, redis.Url);
                services.AddSingleton<IConnectionMultiplexer>(traced).AddPresenceRedis("redis");
            }));
        await app.Tracker.Ready.WaitAsync(RedisNode.Timeout);
        await traced.GetDatabase().StringGetAsync("control");

        Assert.Contains("presence:", await redis.RunAsync("PUBSUB", "CHANNELS"));
        Assert.Equal(["GET"], profile.FinishProfiling().Select(command => command.Command));
    }

    private static Task ReportsAsync(RedisNode node, HealthStatus status, params string[] texts) =>
        RedisNode.UntilAsync([node], $"{status} with '{string.Join("' and '", texts)}' in the log and the health check", _ =>
            PresenceHealthCheck.Check(node.Tracker, HealthStatus.Unhealthy) is var health
            && health.Status == status
            && texts.All(text => node.Log.Contains(text) && health.Description!.Contains(text))
        );

    private sealed class FailingPasswordProvider : StackExchange.Redis.Configuration.DefaultOptionsProvider
    {
        public volatile bool IsAvailable;

        public override string? Password => IsAvailable ? null : throw new HttpRequestException("The token service is down.");
    }
}
