using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Follows the manual's rolling upgrade behind real load balancers, with the files in <c>packaging</c>.</summary>
public sealed class LoadBalancerTests(ITestOutputHelper output)
{
    private const int MovingUsers = 200;
    private const int OtherUsers = 40;

    [Theory]
    [InlineData("nginx")]
    [InlineData("haproxy")]
    [InlineData("caddy")]
    [InlineData("traefik")]
    public async Task Rolling_restart_causes_no_outage(string program)
    {
        await JavaScriptClient.BuiltAsync();
        await ThirdPartyClients.InstalledAsync();
        await using var cluster = await HostCluster.StartAsync(2);
        await using var balancer = await new ReverseProxy(program, cluster.Hosts).StartAsync();
        await AssertSessionsAreStickyAsync(balancer.Url);
        await using var moving = await JavaScriptCrowd.OpenAsync("moving", balancer.Url, MovingUsers);
        await using var others = await JavaScriptCrowd.OpenAsync("ours", balancer.Url, OtherUsers);
        var began = Stopwatch.GetTimestamp();

        var replaced = ReplaceHostsAsync(cluster);
        List<string> failures = [];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!replaced.IsCompleted && await pace.WaitForNextTickAsync())
        {
            if (await balancer.FailureOfAsync(WebServer.PathOf("lobby", "count")) is { } failure)
                failures.Add($"{failure} after {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s");
        }

        await replaced;
        Assert.True(failures.Count == 0, $"{failures.Count} requests failed: {string.Join(", ", failures)}\n{balancer.Log}");
        await moving.AssertAllStayedAsync(cluster.Hosts, MovingUsers, began, $"3 restarts behind {program}", output);
        await others.AssertAllStayedAsync(cluster.Hosts, OtherUsers, began, $"3 restarts behind {program}", output);
    }

    private static async Task AssertSessionsAreStickyAsync(Uri url)
    {
        for (var attempt = 0; attempt < 8; attempt++)
        {
            await using var negotiating = new HubConnectionBuilder()
                .WithUrl(new Uri(url, "hubs/presence"), HttpTransportType.WebSockets)
                .Build();
            await negotiating.StartAsync().InTime();
        }
    }

    // Each Host is replaced right after the other, whichever of them the balancer prefers for this address.
    private static async Task ReplaceHostsAsync(HostCluster cluster)
    {
        foreach (var index in new[] { 0, 1, 0 })
        {
            var host = cluster.Hosts[index];
            host.Terminate();
            await host.AssertCleanExitAsync();
            await (await cluster.RestartAsync(host)).ReadyAsync();
        }
    }
}
