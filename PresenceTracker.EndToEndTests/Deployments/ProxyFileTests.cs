using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>What the proxy files in <c>packaging</c> promise besides rolling restarts.</summary>
public sealed class ProxyFileTests(Chromium chromium) : IClassFixture<Chromium>, IAsyncLifetime
{
    private const string Secret = "do-not-log-this";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => chromium.ClosePagesAsync();

    [BrowserFact]
    public Task The_page_works_behind_Caddy_with_TLS_and_leaves_no_key_in_its_default_log() => UsePageAsync("caddy");

    [BrowserFact]
    public Task The_page_works_behind_Traefik_with_TLS() => UsePageAsync("traefik");

    [Theory]
    [InlineData("nginx")]
    [InlineData("haproxy")]
    [InlineData("caddy")]
    [InlineData("traefik")]
    public async Task A_proxy_passes_bulk_requests_and_encoded_names_hides_the_metrics_and_logs_no_token(string program)
    {
        await using var host = await HostProcess.StartAsync();
        await using var proxy = await new ReverseProxy(program, [host]).StartAsync();
        using var bulk = new StringContent(string.Join('\n', Enumerable.Repeat("""{"topic":"a/b%","key":"ann"}""".PadRight(4_000), 1_000)));
        (await proxy.Http.PostAsync("api/presences?lease=1m", bulk)).EnsureSuccessStatusCode();
        Assert.Contains("ann", await HostProcess.StateAsync(proxy.Http, "a/b%"));
        Assert.Equal("NotFound", await proxy.FailureOfAsync("Metrics"));

        foreach (var header in (string[])["apikey", "X-Phoenix-AuthToken", "Sec-WebSocket-Protocol"])
            proxy.Http.DefaultRequestHeaders.Add(header, Secret);
        Assert.Null(await proxy.FailureOfAsync($"api/nodes?access_token={Secret}"));
        await host.KillAsync();
        Assert.NotNull(await proxy.FailureOfAsync($"hubs/presence?access_token={Secret}"));

        Assert.DoesNotContain(Secret, proxy.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reloading_Caddy_drops_no_client()
    {
        await using var host = await HostProcess.StartAsync();
        await using var proxy = await new ReverseProxy("caddy", [host]).StartAsync();
        using var socket = await SocketClient.ConnectAsync(proxy.Url);
        await using var events = await EventReader.OpenAsync(proxy.Http, WebServer.PathOf("other", "events"));
        await events.NextAsync("presence_state");

        await proxy.ReloadCaddyAsync();

        await socket.JoinAsync("lobby", "{}", state: "{}");
        await host.PutAsync("other", "ann");
        await events.NextAsync("presence_diff");
    }

    private async Task UsePageAsync(string program)
    {
        await using var host = await HostProcess.StartAsync("--api-key", Secret, "--path-base", "/presence");
        await using var proxy = await new ReverseProxy(program, [host]) { UsesTls = true, HasDefaultLog = true }.StartAsync();
        var page = await chromium.NewPageAsync(new() { IgnoreHTTPSErrors = true });
        var urls = new ConcurrentQueue<string>();
        page.Request += (_, request) => urls.Enqueue(request.Url);
        page.WebSocket += (_, socket) => urls.Enqueue(socket.Url);

        await page.GotoAsync($"{proxy.Url}presence?room=lobby&name=ann");
        await page.GetByLabel("API key").FillAsync(Secret);
        await page.Keyboard.PressAsync("Enter");
        await Assertions.Expect(PresencePage.Row(page, "ann")).ToContainTextAsync("you");

        await host.KillAsync();
        if (program == "caddy")
        {
            await Eventually.HoldsAsync("a failed reconnect in the log", Expect.WaitTimeout, () =>
                Task.FromResult(proxy.Log.Contains("Sec-Websocket-Key", StringComparison.OrdinalIgnoreCase) ? null : proxy.Log)
            );
        }

        await using var restarted = await host.LaunchAgain().StartedAsync(next => next.ReadyAsync());
        restarted.Http.DefaultRequestHeaders.Authorization = new("Bearer", Secret);
        await restarted.PutAsync("lobby", "bob");
        await Assertions.Expect(PresencePage.Row(page, "bob")).ToBeVisibleAsync();
        await HostCluster.WaitForKeysAsync([restarted], "lobby", "ann", "bob");

        Assert.All([.. urls, proxy.Log], text => Assert.DoesNotContain(Secret, text, StringComparison.Ordinal));
    }
}
