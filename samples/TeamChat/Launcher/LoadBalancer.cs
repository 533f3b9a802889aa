using Yarp.ReverseProxy;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Health;
using Yarp.ReverseProxy.LoadBalancing;
using Yarp.ReverseProxy.Model;

namespace TeamChat;

/// <summary>Configures YARP to send requests to the healthy nodes in turn, without sticky sessions.</summary>
internal static class LoadBalancer
{
    private static readonly TimeSpan HealthCheckInterval = TimeSpan.FromMilliseconds(500);

    public static void AddLoadBalancer(this WebApplicationBuilder builder, IEnumerable<NodeProcess> nodes)
    {
        // Hub connections are balanced separately from other requests, so that consecutive tabs connect to different nodes.
        builder
            .Services.AddReverseProxy()
            .LoadFromMemory([Route("hub", "/hubs/{**path}"), Route("http", "/{**path}")], [Cluster("hub", nodes), Cluster("http", nodes)]);
        builder.Services.Configure<ConsecutiveFailuresHealthPolicyOptions>(options => options.DefaultThreshold = 1);

        // YARP would log a warning for every health check of a node that is down.
        builder.Logging.AddFilter("Yarp", LogLevel.Error);
    }

    /// <summary>Waits until the load balancer has noticed that the node has started or stopped.</summary>
    public static async Task WaitForHealthCheckAsync(this WebApplication app, NodeProcess node)
    {
        var clusters = app.Services.GetRequiredService<IProxyStateLookup>().GetClusters();
        while (clusters.Any(cluster => IsHealthy(cluster.Destinations[node.Name]) != node.IsRunning))
            await Task.Delay(HealthCheckInterval, app.Lifetime.ApplicationStopping);
    }

    private static bool IsHealthy(DestinationState destination) => destination.Health.Active == DestinationHealth.Healthy;

    private static RouteConfig Route(string id, string path) =>
        new()
        {
            RouteId = id,
            ClusterId = id,
            Match = new() { Path = path },
        };

    private static ClusterConfig Cluster(string id, IEnumerable<NodeProcess> nodes) =>
        new()
        {
            ClusterId = id,
            LoadBalancingPolicy = LoadBalancingPolicies.RoundRobin,
            Destinations = nodes.ToDictionary(node => node.Name, node => new DestinationConfig { Address = node.Url }),
            HealthCheck = new()
            {
                Active = new()
                {
                    Enabled = true,
                    Path = "/health/ready",
                    Interval = HealthCheckInterval,
                },
            },
        };
}
