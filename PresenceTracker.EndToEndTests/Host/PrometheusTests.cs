using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Host;

/// <summary>
/// The shipped rules and dashboard with a real Prometheus. An alert counts as soon as it is pending. <see cref="PromtoolTests"/> covers the
/// minutes until it fires.
/// </summary>
public sealed class PrometheusTests : WebServerTest
{
    [Fact]
    public async Task Two_clusters_are_kept_apart_while_they_are_healthy_restart_and_fail()
    {
        var first = await StartAsync();
        var second = await StartAsync("--seeds", first.NodeAddress);
        var staging = await StartAsync("--cluster-name", "staging");
        foreach (var (host, topic, key) in new[] { (first, "a", "ann"), (second, "b", "bob"), (first, "b", "cat"), (staging, "a", "dan") })
            await host.PutAsync(topic, key, lease: "1h");
        var prometheus = await ScrapeAsync(("presence", [first, second]), ("staging", [staging]));

        await DashboardShowsAsync(prometheus, "presence", "Presences 3, Rooms 2, Nodes up 2, Nodes down 0", foreign: [staging]);
        await DashboardShowsAsync(prometheus, "staging", "Presences 1, Rooms 1, Nodes up 1, Nodes down 0", foreign: [first, second]);
        await AlertsAsync(prometheus);

        first = await RestartAsync(first, "--seeds", second.NodeAddress);
        second = await RestartAsync(second);
        await AlertsAsync(prometheus);
        Assert.Empty(await prometheus.QueryAsync("""count_over_time(ALERTS{alertstate="firing"}[1h])"""));

        await Task.WhenAll(second.KillAsync(), staging.KillAsync());
        await AlertsAsync(
            prometheus,
            $"PresenceNodeGone presence {Prometheus.InstanceOf(second)}",
            $"PresenceNodeDown presence {first.NodeAddress}",
            $"PresenceNodeGone staging {Prometheus.InstanceOf(staging)}"
        );
    }

    [Fact]
    public async Task Nodes_of_one_job_that_never_met_are_reported_as_split()
    {
        HostProcess[] hosts = [await StartAsync(), await StartAsync()];

        var prometheus = await ScrapeAsync(("chat", hosts));

        await AlertsAsync(prometheus, [.. hosts.Select(host => $"PresenceClusterSplit chat {host.NodeAddress}")]);
    }

    [Fact]
    public async Task A_failing_webhook_receiver_is_reported_until_it_recovers()
    {
        var backend = DisposeAfterTest(await WebhookBackend.StartAsync());
        var host = await StartAsync(backend.Arguments);
        var prometheus = await ScrapeAsync(("presence", [host]));
        await AlertsAsync(prometheus);

        backend.IsDown = true;
        await host.PutAsync("room", "ann", lease: "1h");
        await AlertsAsync(prometheus, $"PresenceWebhookFailing presence {host.NodeAddress}");

        backend.IsDown = false;
        await AlertsAsync(prometheus);
    }

    // Leaves out PresenceOverloaded, because a node that starts on a busy machine really is overloaded.
    private static Task AlertsAsync(Prometheus prometheus, params string[] expected) =>
        prometheus.ReturnsAsync(
            """ALERTS{alertname!="PresenceOverloaded"}""",
            alert => $"{alert.Labels["alertname"]} {alert.Labels["job"]} {alert.Labels["node"] ?? alert.Labels["instance"]}",
            expected
        );

    private static Task DashboardShowsAsync(Prometheus prometheus, string job, string expected, HostProcess[] foreign) =>
        Eventually.HoldsAsync(expected, Expect.WaitTimeout, async () =>
            await ReadDashboardAsync(prometheus, job, foreign) is var shown && shown == expected ? null : shown
        );

    /// <summary>Runs each query of the dashboard, and asserts that none returns a node of another cluster.</summary>
    /// <returns>The values of the single-number panels.</returns>
    private static async Task<string> ReadDashboardAsync(Prometheus prometheus, string job, HostProcess[] foreign)
    {
        var dashboard = JsonNode.Parse(Repository.Read("packaging", "grafana-dashboard.json"))!;
        List<string> numbers = [];
        foreach (var panel in dashboard["panels"]!.AsArray())
        {
            foreach (var target in panel!["targets"]?.AsArray() ?? [])
            {
                var query = new StringBuilder((string?)target!["expr"]).Replace("$job", job).Replace("$node", ".*");
                var results = await prometheus.QueryAsync($"{query.Replace("$__rate_interval", "1m")}");
                var names = results.Select(series => (string?)(series.Labels["node"] ?? series.Labels["instance"]));
                Assert.Empty(names.Intersect(foreign.SelectMany(host => new[] { host.NodeAddress, Prometheus.InstanceOf(host) })));
                if ((string?)panel["type"] == "stat")
                    numbers.AddRange(results.Select(series => $"{panel["title"]} {series.Value}"));
            }
        }

        return string.Join(", ", numbers);
    }

    private async Task<HostProcess> StartAsync(params string[] arguments) =>
        DisposeAfterTest(await HostProcess.StartAsync(new HostProcessOptions(FreePorts.Take(), FreePorts.Take(), [], arguments)));

    private async Task<HostProcess> RestartAsync(HostProcess host, params string[] addedArguments)
    {
        host.Terminate();
        await host.AssertCleanExitAsync();
        var restarted = DisposeAfterTest(host.LaunchAgain(addedArguments: addedArguments));
        await restarted.ReadyAsync();
        return restarted;
    }

    /// <summary>Starts Prometheus, and waits for three samples of each Host, so that the rules have seen all of them.</summary>
    private async Task<Prometheus> ScrapeAsync(params (string Name, HostProcess[] Hosts)[] jobs)
    {
        var prometheus = DisposeAfterTest(new Prometheus(jobs));
        await prometheus.ReadyAsync();
        string[] instances = [.. jobs.SelectMany(job => job.Hosts).Select(Prometheus.InstanceOf)];
        await prometheus.ReturnsAsync("count_over_time(presence_presences[1h]) >= 3", series => $"{series.Labels["instance"]}", instances);
        return prometheus;
    }
}
