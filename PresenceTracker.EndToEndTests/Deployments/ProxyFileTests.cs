using Microsoft.AspNetCore.Http.Connections;
using Microsoft.Playwright;
using PresenceTracker.EndToEndTests.Browser;

namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>What the proxy files in <c>packaging</c> promise besides rolling restarts.</summary>
public sealed class ProxyFileTests(ITestOutputHelper output)
{
    private const string Secret = "do-not-log-this";

    private static readonly string[] MetricsPaths =
    [
        "/metrics",
        "/presence/metrics",
        "/Presence/METRICS/",
        "/presence/metrics?next=/api/keys/",
        "/presence/%6Detric%53",
        "/presence/./metrics/.",
        "/presence/metrics//..",
        "/presence/metrics/..%2F/..",
        "/presence/api/keys/../../metrics",
        "/api/keys/%2e%2E/.%2e/metrics",
        "/api%2Fkeys%2Fann/../metrics",
        "/%zz/../metrics",
    ];

    [BrowserFact]
    public Task The_page_works_behind_Caddy_with_TLS_and_leaves_no_key_in_its_default_log() => UsePageAsync("caddy");

    [BrowserFact]
    public Task The_page_works_behind_Traefik_with_TLS() => UsePageAsync("traefik");

    [Theory]
    [MemberData(nameof(ReverseProxy.Programs), MemberType = typeof(ReverseProxy))]
    public async Task A_proxy_passes_bulk_requests_and_encoded_names_rejects_other_origins_and_logs_no_token(string program)
    {
        await using var site = await ProxiedCluster.StartAsync(program, hosts: 1);
        var proxy = site.Proxy;
        using var bulk = new StringContent(string.Join('\n', Enumerable.Repeat("""{"topic":"a/b%","key":"ann"}""".PadRight(4_000), 1_000)));
        (await proxy.Http.PostAsync("api/presences?lease=1m", bulk)).EnsureSuccessStatusCode();
        Assert.Contains("ann", await HostProcess.StateAsync(proxy.Http, "a/b%"));

        var otherScheme = proxy.Url.Scheme == "https" ? "http" : "https";
        Assert.Equal(HttpStatusCode.OK, await NegotiateAsync(proxy, proxy.Url.GetLeftPart(UriPartial.Authority)));
        Assert.Equal(HttpStatusCode.Forbidden, await NegotiateAsync(proxy, $"{proxy.Url.Scheme}://other.example"));
        Assert.Equal(HttpStatusCode.Forbidden, await NegotiateAsync(proxy, $"{otherScheme}://{proxy.Url.Authority}"));

        foreach (var header in (string[])["apikey", "X-Phoenix-AuthToken", "Sec-WebSocket-Protocol"])
            proxy.Http.DefaultRequestHeaders.Add(header, Secret);
        Assert.Null(await proxy.FailureOfAsync($"api/nodes?access_token={Secret}"));
        await site.Cluster.Hosts[0].KillAsync();
        Assert.NotNull(await proxy.FailureOfAsync($"hubs/presence?access_token={Secret}"));

        Assert.DoesNotContain(Secret, proxy.Log, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(ReverseProxy.Programs), MemberType = typeof(ReverseProxy))]
    public async Task A_proxy_hides_every_spelling_of_the_metrics_path_but_no_topic_or_key_with_that_name(string program)
    {
        await using var site = await ProxiedCluster.StartAsync(program, hosts: 1, "--path-base", "/presence");
        var (host, proxy) = (site.Cluster.Hosts[0], site.Proxy);
        await host.PutAsync("metrics", "metrics");

        foreach (var path in MetricsPaths)
        {
            Assert.Equal((path, HttpStatusCode.OK), (path, await GetVerbatimAsync(host.Http, path)));
            var status = await GetVerbatimAsync(proxy.Http, path);
            Assert.True(status is HttpStatusCode.NotFound or HttpStatusCode.BadRequest, $"{path} returned {status}.");
        }

        foreach (var path in (string[])["presence/api/keys/metrics", "api/topics/metrics/count", "presence/?room=metrics"])
            Assert.Equal((path, null), (path, await proxy.FailureOfAsync(path)));
    }

    /// <summary>A compressor for each stream would multiply the proxy's memory.</summary>
    [Theory]
    [InlineData("caddy")]
    [InlineData("traefik")]
    public async Task A_proxy_does_not_compress_event_streams(string program)
    {
        const int Streams = 300;
        await using var site = await ProxiedCluster.StartAsync(program, hosts: 1);
        var proxy = site.Proxy;
        await site.Cluster.Hosts[0].PutAsync("lobby", "ann", "1h", $$"""{"status":"{{new string('a', 2_000)}}"}""");
        proxy.Http.DefaultRequestHeaders.Add("Accept-Encoding", "gzip, deflate, br, zstd");
        var before = proxy.WorkingSetBytes();

        List<HttpResponseMessage> streams = [];
        while (streams.Count < Streams)
        {
            var stream = await proxy.Http.GetAsync(WebServer.PathOf("lobby", "events"), HttpCompletionOption.ResponseHeadersRead);
            streams.Add(stream.EnsureSuccessStatusCode());
        }

        Figures.Print(
            output,
            $"{program} uses {(proxy.WorkingSetBytes() - before) / Streams / 1024} KiB for each of {Streams} event streams"
        );
        Assert.Empty(streams.SelectMany(stream => stream.Content.Headers.ContentEncoding).Distinct());
        streams.ForEach(stream => stream.Dispose());
    }

    [Fact]
    public async Task Reloading_Caddy_drops_no_client()
    {
        await using var site = await ProxiedCluster.StartAsync("caddy", hosts: 1);
        await using var socket = site.Proxy.NewHubConnection(HttpTransportType.WebSockets);
        await socket.StartAsync().InTime();
        await using var events = await EventReader.OpenAsync(site.Proxy.Http, WebServer.PathOf("other", "events"));
        await events.NextAsync("presence_state");

        await site.Proxy.ExecuteAsync("caddy", "reload", "--force");

        await socket.InvokeAsync("Watch", "lobby").InTime();
        await site.Cluster.Hosts[0].PutAsync("other", "ann");
        await events.NextAsync("presence_diff");
    }

    private static async Task<HttpStatusCode> NegotiateAsync(ReverseProxy proxy, string origin)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "hubs/presence/negotiate") { Headers = { { "Origin", origin } } };
        using var response = await proxy.Http.SendAsync(request);
        return response.StatusCode;
    }

    private static async Task<HttpStatusCode> GetVerbatimAsync(HttpClient http, string path)
    {
        var verbatim = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        using var response = await http.GetAsync(new Uri(http.BaseAddress!.GetLeftPart(UriPartial.Authority) + path, verbatim));
        return response.StatusCode;
    }

    private static async Task UsePageAsync(string program)
    {
        await using var site = await ProxiedCluster.StartAsync(program, hosts: 1, "--api-key", Secret, "--path-base", "/presence");
        var (host, proxy) = (site.Cluster.Hosts[0], site.Proxy);

        // The page must keep the key out of the log even without our filter.
        if (program == "caddy")
            await proxy.ExecuteAsync("curl", "--fail", "--noproxy", "*", "--request", "DELETE", "http://localhost:2019/config/logging");

        // The shared browser cannot resolve the proxy's name.
        using var playwright = await Playwright.CreateAsync();
        await using var browser = await playwright.Chromium.LaunchAsync(
            new()
            {
                ExecutablePath = Chromium.Path,
                Args = [$"--host-resolver-rules=MAP {proxy.Url.Host} {proxy.Address}, MAP * ~NOTFOUND"],
            }
        );
        var page = await browser.NewPageAsync(new() { IgnoreHTTPSErrors = true });
        var urls = new ConcurrentQueue<string>();
        page.Request += (_, request) => urls.Enqueue(request.Url);
        page.WebSocket += (_, socket) => urls.Enqueue(socket.Url);

        await page.GotoAsync($"{proxy.Url}presence?room=lobby&name=ann");
        await page.GetByLabel("API key").FillAsync(Secret);
        await page.Keyboard.PressAsync("Enter");
        await PresencePage.Row(page, "ann").Filter(new() { HasText = "you" }).WaitForAsync();

        await host.KillAsync();
        if (program == "caddy")
        {
            await Eventually.HoldsAsync("a failed reconnect in the log", Expect.WaitTimeout, () =>
                Task.FromResult(proxy.Log.Contains("Sec-Websocket-Key", StringComparison.OrdinalIgnoreCase) ? null : proxy.Log)
            );
        }

        var restarted = await site.Cluster.RestartAsync(host);
        await restarted.ReadyAsync();
        restarted.Http.DefaultRequestHeaders.Authorization = new("Bearer", Secret);
        await restarted.PutAsync("lobby", "bob");
        await PresencePage.Row(page, "bob").WaitForAsync();
        await HostCluster.WaitForKeysAsync([restarted], "lobby", "ann", "bob");

        Assert.All([.. urls, proxy.Log], text => Assert.DoesNotContain(Secret, text, StringComparison.Ordinal));
    }
}
