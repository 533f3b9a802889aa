namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>A page whose server stops responding, although its connection stays open.</summary>
public sealed class PausedServerTests(Chromium chromium, ITestOutputHelper output) : WebServerTest, IClassFixture<Chromium>
{
    // The update is the last traffic, so SignalR's own timeout would come 30 s after the pause.
    private const string JoinScript = """
        async topic => {
            const { Presence, PresenceClient } = await import("/lib/presence-tracker-client/elements.js");
            const client = PresenceClient.connect("/hubs/presence");
            window.losses = [];
            window.room = new Presence(client, topic);
            client.addListener("disconnected", error => losses.push(error?.message));
            await room.join("ann");
            await room.update({ n: 1 });
        }
        """;

    [BrowserFact]
    public async Task A_page_leaves_a_paused_server_before_the_timeout_of_SignalR_and_rejoins_on_another()
    {
        var cluster = DisposeAfterTest(await HostCluster.StartAsync(2));
        var (paused, other) = (cluster.Hosts[0], cluster.Hosts[1]);
        var balancer = DisposeAfterTest(new Balancer(paused.Url, other.Url) { Preferred = paused.Url });
        var page = await chromium.NewPageAsync();
        await page.GotoAsync($"{balancer.Url}health/live");
        await page.EvaluateAsync(JoinScript, Room).InTime();

        // As a health check would, send new connections to the other server.
        balancer.Preferred = other.Url;
        paused.Pause();
        var sincePause = Stopwatch.StartNew();
        try
        {
            await page.WaitForFunctionAsync("losses.length > 0 && room.status === 'active'", options: new() { Timeout = 25_000 });
            Figures.Print(output, $"Active on another server {sincePause.Elapsed.TotalSeconds:F1} s after the pause");

            Assert.StartsWith("The server did not respond for ", await page.EvaluateAsync<string>("losses[0]"), StringComparison.Ordinal);
            await HostCluster.WaitForKeysAsync([other], Room, "ann");
        }
        finally
        {
            paused.Resume();
        }
    }
}
