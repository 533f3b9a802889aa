using System.Net.WebSockets;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Tests.Host.Security;

/// <summary>Which requests and which listen addresses require the API key.</summary>
public sealed class AccessTests
{
    private const string Path = "/api/topics/room:1/presences/alice";

    [Fact]
    public async Task The_API_key_is_required_for_reads_writes_and_the_hub()
    {
        await using var node = await HostNode.StartAsync("--api-key", "secret");

        foreach (var header in (string?[])[null, "Bearer", "Bearer ", "Bearer wrong", "Bearer secret2", "Basic secret", "secret"])
        {
            using var refused = await SendAsync(node, HttpMethod.Put, header);
            await Problem.AssertAsync(refused, HttpStatusCode.Unauthorized);
            Assert.Equal("Bearer", refused.Headers.WwwAuthenticate.ToString());
            await Problem.AssertAsync(await SendAsync(node, HttpMethod.Delete, header), HttpStatusCode.Unauthorized);
            await Problem.AssertAsync(await SendAsync(node, HttpMethod.Post, header, "/api/presences"), HttpStatusCode.Unauthorized);
            await Problem.AssertAsync(await SendAsync(node, HttpMethod.Get, header, "/api/topics"), HttpStatusCode.Unauthorized);
            await Problem.AssertAsync(await SendAsync(node, HttpMethod.Get, header, "/api/keys/alice"), HttpStatusCode.Unauthorized);
            await Problem.AssertAsync(await SendAsync(node, HttpMethod.Get, header, "/metrics"), HttpStatusCode.Unauthorized);
        }

        await Problem.AssertAsync(await node.Http.GetAsync("/api/topics/room:1/presences"), HttpStatusCode.Unauthorized);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, HttpMethod.Get, "Bearer secret", "/api/topics/room:1/count")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, HttpMethod.Put, "Bearer secret")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, HttpMethod.Get, "Bearer secret", "/api/topics")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, HttpMethod.Get, "Bearer secret", "/metrics")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, HttpMethod.Get, "Bearer secret", "/api/keys/alice")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, HttpMethod.Post, "bearer secret", "/api/presences")).StatusCode);
        Assert.Equal(HttpStatusCode.NoContent, (await SendAsync(node, HttpMethod.Delete, "Bearer secret")).StatusCode);

        const string Negotiate = "/hubs/presence/negotiate?negotiateVersion=1";
        foreach (var header in (string?[])[null, "Bearer wrong", "secret"])
        {
            using var refused = await SendAsync(node, HttpMethod.Post, header, Negotiate);
            await Problem.AssertAsync(refused, HttpStatusCode.Unauthorized);
            Assert.Equal("Bearer", refused.Headers.WwwAuthenticate.ToString());
        }

        await Problem.AssertAsync(
            await SendAsync(node, HttpMethod.Post, null, Negotiate + "&access_token=wrong"),
            HttpStatusCode.Unauthorized
        );
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(node, HttpMethod.Post, "Bearer secret", Negotiate)).StatusCode);

        // Connect directly, without negotiation.
        await Assert.ThrowsAsync<WebSocketException>(() => ConnectAsync(node, "?access_token=wrong"));
        using var socket = await ConnectAsync(node, "?access_token=secret");
        Assert.Equal(WebSocketState.Open, socket.State);

        await using var hub = new HubConnectionBuilder()
            .WithUrl(node.Hub, options => options.AccessTokenProvider = () => Task.FromResult<string?>("secret"))
            .Build();
        await hub.StartAsync().InTime();
        await hub.InvokeAsync<string>("Join", "room:1", "alice", null).InTime();
        Assert.Equal(["alice"], node.Tracker.List("room:1").Keys);
    }

    [Theory]
    [InlineData("http://0.0.0.0:0")]
    [InlineData("http://*:0")]
    [InlineData("http://[::]:0")]
    [InlineData("http://10.0.0.1:0")]
    [InlineData("http://example.org:0")]
    [InlineData("http://127.0.0.1:0;http://0.0.0.0:0")]
    public async Task A_public_URL_requires_an_API_key_or_the_insecure_switch(string urls)
    {
        var refused = Assert.Throws<HostStartException>(() => HostApplication.Build(["--urls", urls]));

        Assert.Contains("--api-key KEY", refused.Message, StringComparison.Ordinal);
        Assert.Contains("--insecure", refused.Message, StringComparison.Ordinal);
        await AcceptsAsync("--urls", urls, "--api-key", "secret");
        await AcceptsAsync("--urls", urls, "--insecure");
    }

    [Theory]
    [InlineData("http://localhost:0")]
    [InlineData("http://127.0.0.2:0")]
    [InlineData("http://[::1]:0")]
    public Task A_loopback_URL_requires_no_API_key(string urls) => AcceptsAsync("--urls", urls);

    /// <summary>Throws if the arguments are rejected.</summary>
    private static async Task AcceptsAsync(params string[] arguments) => await HostApplication.Build(arguments).DisposeAsync();

    private static async Task<ClientWebSocket> ConnectAsync(HostNode node, string query)
    {
        var socket = new ClientWebSocket();
        await socket
            .ConnectAsync(
                new UriBuilder(node.Url)
                {
                    Scheme = "ws",
                    Path = "/hubs/presence",
                    Query = query,
                }.Uri,
                CancellationToken.None
            )
            .InTime();
        return socket;
    }

    private static async Task<HttpResponseMessage> SendAsync(HostNode node, HttpMethod method, string? header, string path = Path)
    {
        using var request = new HttpRequestMessage(method, path);
        if (header is not null)
        {
            request.Headers.TryAddWithoutValidation("Authorization", header);
        }

        return await node.Http.SendAsync(request);
    }
}
