using System.Text.RegularExpressions;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>Follows the manual's rolling upgrade behind real load balancers, with the files in <c>packaging</c>.</summary>
public sealed class LoadBalancerTests(ITestOutputHelper output)
{
    private const int MovingUsers = 200;
    private const int OtherUsers = 40;

    [Fact]
    public Task Rolling_restart_behind_nginx_causes_no_outage() => RestartAsync("nginx", (file, hosts) =>
        {
            var text = Repository.Read("packaging", "nginx.conf");
            text = Replace(text, "resolver .*", _ => "");
            text = Replace(text, "server presence:5000 resolve(.*)", match => ForEach(hosts, host => $"server {host}{match.Groups[1]}"));
            return (text, ["-e", "stderr", "-c", file, "-g", $"daemon off; master_process off; pid {file}.pid;"]);
        });

    [Fact]
    public Task Rolling_restart_behind_HAProxy_causes_no_outage() => RestartAsync("haproxy", (file, hosts) =>
        {
            var text = Repository.Read("packaging", "haproxy.cfg");
            return (Replace(text, @"( *server node\d \S+\n)+", _ => ForEach(hosts, host => $"server {host} {host}")), ["-db", "-f", file]);
        });

    private static string ForEach(IEnumerable<string> hosts, Func<string, string> line) =>
        string.Concat(hosts.Select(host => line(host) + "\n"));

    private static string Replace(string text, string pattern, MatchEvaluator replacement)
    {
        Assert.Matches(pattern, text);
        return Regex.Replace(text, pattern, replacement);
    }

    /// <returns>Null if the request succeeds.</returns>
    private static async Task<string?> FailureOfAsync(HttpClient site)
    {
        try
        {
            using var response = await site.GetAsync(WebServer.PathOf("lobby", "count"));
            return response.IsSuccessStatusCode ? null : $"{response.StatusCode}";
        }
        catch (HttpRequestException failure)
        {
            return failure.Message;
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

    /// <param name="configure">Gets the path of the file and the Hosts' addresses. Changes nothing but addresses.</param>
    private async Task RestartAsync(string program, Func<string, string[], (string Text, string[] Arguments)> configure)
    {
        await JavaScriptClient.BuiltAsync();
        await ThirdPartyClients.InstalledAsync();
        await using var cluster = await HostCluster.StartAsync(2);
        using var folder = new TestFolder();
        var url = new Uri($"http://127.0.0.1:{FreePorts.Take()}/");
        var (text, arguments) = configure(folder.Write(program, ""), [.. cluster.Hosts.Select(host => host.Url.Authority)]);
        folder.Write(program, Replace(text, ":?8080", _ => url.Authority));
        await using var balancer = new ChildProcess(program, $"/usr/sbin/{program}", arguments);
        using var site = new HttpClient { BaseAddress = url };
        await Eventually.HoldsAsync($"{program} to serve", Expect.WaitTimeout, async () =>
            await FailureOfAsync(site) is { } failure ? $"{failure}\n{balancer.Log}" : null
        );
        await using var moving = await JavaScriptCrowd.OpenAsync("moving", url, MovingUsers);
        await using var others = await JavaScriptCrowd.OpenAsync("ours", url, OtherUsers);
        var began = Stopwatch.GetTimestamp();

        var replaced = ReplaceHostsAsync(cluster);
        List<string> failures = [];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!replaced.IsCompleted && await pace.WaitForNextTickAsync())
        {
            if (await FailureOfAsync(site) is { } failure)
                failures.Add($"{failure} after {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s");
        }

        await replaced;
        Assert.True(failures.Count == 0, $"{failures.Count} requests failed: {string.Join(", ", failures)}\n{balancer.Log}");
        await moving.AssertAllStayedAsync(cluster.Hosts, MovingUsers, began, $"3 restarts behind {program}", output);
        await others.AssertAllStayedAsync(cluster.Hosts, OtherUsers, began, $"3 restarts behind {program}", output);
    }
}
