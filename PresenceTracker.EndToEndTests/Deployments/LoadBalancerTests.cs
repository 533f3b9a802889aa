using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Follows the manual's rolling upgrade behind real load balancers, with the unedited files in <c>packaging</c>.</summary>
public sealed class LoadBalancerTests(ITestOutputHelper output)
{
    private const int MovingUsers = 200;
    private const int OtherUsers = 40;
    private const int StickyUsers = 12;

    [Theory]
    [MemberData(nameof(ReverseProxy.Programs), MemberType = typeof(ReverseProxy))]
    public async Task Rolling_restart_causes_no_outage(string program)
    {
        await JavaScriptClient.BuiltAsync();
        await ThirdPartyClients.InstalledAsync();
        await using var site = await ProxiedCluster.StartAsync(program, hosts: 3);
        var proxy = site.Proxy;
        await AssertSessionsAreStickyAsync(proxy);
        await using var moving = await JavaScriptCrowd.OpenAsync("moving", proxy.Url, MovingUsers, proxy.Launcher);
        await using var others = await JavaScriptCrowd.OpenAsync("ours", proxy.Url, OtherUsers, proxy.Launcher);
        await using var negotiating = await JavaScriptCrowd.OpenAsync("negotiating", proxy.Url, StickyUsers, proxy.Launcher);
        await using var polling = await JavaScriptCrowd.OpenAsync("longpoll", proxy.Url, StickyUsers, proxy.Launcher);
        await using var events = new EventStreamWatcher(proxy.Http, others.Room);
        await events.ListsAsync(OtherUsers);
        var began = Stopwatch.GetTimestamp();

        var replaced = ReplaceHostsAsync(site);
        List<string> failures = [];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!replaced.IsCompleted && await pace.WaitForNextTickAsync())
        {
            if (await proxy.FailureOfAsync(WebServer.PathOf("lobby", "count")) is { } failure)
                failures.Add($"{failure} after {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s");
        }

        await replaced;
        Assert.True(failures.Count == 0, $"{failures.Count} requests failed: {string.Join(", ", failures)}\n{proxy.Log}");
        HostProcess[] running = [.. site.Cluster.Hosts.Take(2)];
        foreach (
            var (crowd, users) in new[] { (moving, MovingUsers), (others, OtherUsers), (negotiating, StickyUsers), (polling, StickyUsers) }
        )
            await crowd.AssertAllStayedAsync(running, users, began, $"5 restarts and a scale-in behind {program}", output);
        await running[0].PutAsync(others.Room, "late");
        await events.ListsAsync(OtherUsers + 1);
        Assert.Equal(OtherUsers, events.FewestKeys);
    }

    // These clients do not retry, so each request must reach the node that has its session.
    private static async Task AssertSessionsAreStickyAsync(ReverseProxy proxy)
    {
        const string LongPoll = "socket/longpoll?vsn=2.0.0";
        HttpTransportType[] transports = [HttpTransportType.WebSockets, HttpTransportType.ServerSentEvents, HttpTransportType.LongPolling];
        for (var user = 0; user < StickyUsers; user++)
        {
            await using var negotiating = proxy.NewHubConnection(transports[user % transports.Length]);
            await negotiating.StartAsync().InTime();
            await negotiating.InvokeAsync("Watch", "lobby").InTime();

            var session = $"{LongPoll}&token={(await proxy.Http.GetFromJsonAsync<JsonObject>(LongPoll))!["token"]}";
            using var posted = await proxy.Http.PostAsync(session, new StringContent("""[null,"1","phoenix","heartbeat",{}]"""));
            Assert.Equal("""{"status":200}""", await posted.Content.ReadAsStringAsync());
            Assert.Contains("phx_reply", await proxy.Http.GetStringAsync(session), StringComparison.Ordinal);
        }
    }

    // Each Host is replaced right after the other. Once only two are left, the balancer must use a restarted one at once.
    private static async Task ReplaceHostsAsync(ProxiedCluster site)
    {
        await RestartAsync(2);
        await RestartAsync(1);
        await StopAsync(2);
        site.Publish(0, 1);
        await RestartAsync(0);
        await RestartAsync(1);
        await RestartAsync(0);

        Task StopAsync(int index)
        {
            site.Cluster.Hosts[index].Terminate();
            return site.Cluster.Hosts[index].AssertCleanExitAsync();
        }

        async Task RestartAsync(int index)
        {
            await StopAsync(index);
            await (await site.Cluster.RestartAsync(site.Cluster.Hosts[index])).ReadyAsync();
        }
    }
}
