using PresenceTracker.Tests.Docs;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Deployments;

public sealed class LeaseRestartTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Leases_stay_listed_during_a_rolling_restart()
    {
        await using var cluster = await HostCluster.StartAsync(3);

        await LeasedUsers.AssertStayListedDuringRestartsAsync(cluster);
    }

    [Fact]
    public async Task A_Host_with_a_thousand_leases_stops_within_10_s_and_loses_none()
    {
        const int Leases = 1_000;
        await using var cluster = await HostCluster.StartAsync(2);
        var (stopping, staying) = (cluster.Hosts[0], cluster.Hosts[1]);
        await Parallel.ForAsync(0, Leases, async (user, _) => await stopping.PutAsync("room", $"user{user}", "10m"));

        var began = Stopwatch.GetTimestamp();
        stopping.Terminate();
        await stopping.AssertCleanExitAsync();
        var took = Stopwatch.GetElapsedTime(began);

        Figures.Print(output, $"A Host with {Leases} leases stopped after {took.TotalSeconds:f1} s.");
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(10));
        await Eventually.HoldsAsync("the Host to have left", Expect.WaitTimeout, async () =>
            (await staying.NodeStatesAsync()).GetValueOrDefault(stopping.NodeAddress)
        );
        Assert.Equal((Leases, Leases), await staying.CountAsync("room"));
    }

    [ProgramFact("python3", "python3")]
    public async Task The_guides_receiver_shows_no_device_offline_although_it_needs_a_second_per_request()
    {
        const int Devices = 3_000;
        await using var receiver = StartSlowReceiver();
        var url = (await receiver.PrintsAsync("http://.*")).Value;
        using var http = new HttpClient();
        string[] arguments = ["--webhook-url", url, "--webhook-secret", WebhookBackend.Secret];
        await using var cluster = await HostCluster.StartAsync(2, arguments);
        var hosts = cluster.Hosts;
        await Parallel.ForAsync(0, Devices, async (device, _) => await hosts[device % 2].PutAsync("devices", $"device{device}", "1h"));
        await WaitForOnlineAsync(Devices, TimeSpan.FromMinutes(5), atLeast: 0);

        await cluster.ReplaceAsync(hosts[0]);
        hosts[1].Terminate();
        await hosts[1].AssertCleanExitAsync();
        await hosts[0].PutAsync("devices", "new", "1h");

        var joinTime = await WaitForOnlineAsync(Devices + 1, TimeSpan.FromSeconds(10), atLeast: Devices);
        Figures.Print(output, $"The receiver had a new device after {joinTime.TotalSeconds:f1} s.");

        // A reset would come 6 s after the stop.
        for (var watched = Stopwatch.StartNew(); watched.Elapsed < TimeSpan.FromSeconds(10); )
            Assert.Equal(Devices + 1, await CountOnlineAsync());

        async Task<int> CountOnlineAsync() => JsonNode.Parse(await http.GetStringAsync(url))!.AsArray().Count;

        Task<TimeSpan> WaitForOnlineAsync(int count, TimeSpan timeout, int atLeast) =>
            Eventually.HoldsAsync($"{count} devices online at the receiver", timeout, async () =>
            {
                var online = await CountOnlineAsync();
                Assert.InRange(online, atLeast, count);
                return online == count ? null : $"{online}";
            });
    }

    private static ConsoleProcess StartSlowReceiver()
    {
        const string Response = "self.send_response(204)";
        var script = Example
            .All.Single(example => example is { Language: "python" } && example.Page.EndsWith("webhooks.md", StringComparison.Ordinal))
            .Text;
        Assert.Contains(Response, script, StringComparison.Ordinal);
        var slow = script.Replace(Response, $"time.sleep(1); {Response}", StringComparison.Ordinal);
        return new ConsoleProcess("env", $"PRESENCE_WEBHOOK_SECRET={WebhookBackend.Secret}", "python3", "-c", slow, "0");
    }
}
