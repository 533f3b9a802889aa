using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.HostFiltering;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.HttpOverrides;

namespace PresenceTracker.Tests.Host.Security;

/// <summary>Requests as a proxy that terminates TLS forwards them.</summary>
public sealed class ReverseProxyTests : WebServerTest
{
    private const string Negotiate = "/hubs/presence/negotiate?negotiateVersion=1";

    private static readonly (string Origin, string Proto, bool IsAllowed)[] Origins =
    [
        ("https://localhost", "https", true),
        ("https://localhost", "wss", true),
        ("https://localhost", "HTTPS", true),
        ("https://localhost", "https, http", true),
        ("http://localhost", "http", true),
        ("http://localhost", "ws", true),
        ("https://localhost", "http", false),
        ("https://localhost", "ws", false),
        ("http://localhost:8080", "https", false),
        ("https://localhost:8443", "https", false),
        ("https://other.example", "https", false),
        ("https://other.example", "https://other.example/", false),
        ("capacitor://localhost", "capacitor", false),
        ("null", "https", false),
    ];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_origin_with_the_forwarded_scheme_and_the_same_host_is_allowed(bool usesForwardedHeaders)
    {
        var node = await StartAsync(usesForwardedHeaders);

        foreach (var (origin, proto, isAllowed) in Origins)
        {
            (string, string)[] forwarded = [("Host", "localhost"), ("X-Forwarded-Proto", proto), ("X-Forwarded-Host", "other.example")];
            var status = await PostAsync(node, Negotiate, [("Origin", origin), .. forwarded]);
            Assert.Equal((origin, proto, isAllowed ? HttpStatusCode.OK : HttpStatusCode.Forbidden), (origin, proto, status));
        }
    }

    [Theory]
    [InlineData("X-Forwarded-Host", "presence.example")]
    [InlineData("Forwarded", "for=192.0.2.1;host=presence.example")]
    public async Task A_server_with_a_key_accepts_its_own_pages_behind_a_proxy_that_rewrites_the_host(string header, string value)
    {
        var node = DisposeAfterTest(await HostNode.StartAsync("--api-key", "secret"));
        (string, string)[] headers = [(header, value), ("Authorization", "Bearer secret")];

        Assert.Equal(HttpStatusCode.OK, await PostAsync(node, Negotiate, [("Origin", "https://presence.example"), .. headers]));
        Assert.Equal(HttpStatusCode.Forbidden, await PostAsync(node, Negotiate, [("Origin", "https://other.example"), .. headers]));
    }

    /// <summary>A tunnel such as that of GitHub Codespaces rewrites both the host and the origin to the local address.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Behind_TLS_the_http_origin_of_the_same_host_is_allowed_only_for_a_loopback_host(bool usesForwardedHeaders)
    {
        var node = await StartAsync(usesForwardedHeaders);
        string[] loopback = ["localhost:5000", "localhost", "127.0.0.1:5000", "[::1]:5000"];

        foreach (var host in (string[])[.. loopback, "presence.example", "localhost.example:5000", "10.0.0.4:5000"])
        {
            foreach (var proto in (string[])["https", "wss"])
            {
                var status = await PostAsync(node, Negotiate, ("Host", host), ("Origin", $"http://{host}"), ("X-Forwarded-Proto", proto));
                Assert.Equal((host, loopback.Contains(host) ? HttpStatusCode.OK : HttpStatusCode.Forbidden), (host, status));
            }
        }
    }

    [Fact]
    public async Task Redirects_and_the_OpenAPI_document_name_no_scheme_or_host()
    {
        var node = DisposeAfterTest(await HostNode.StartAsync("--path-base", "/team/presence"));
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }) { BaseAddress = node.Url };

        using var redirect = await http.GetAsync("/team/presence?room=a%26b");

        Assert.Equal("./presence/?room=a%26b", redirect.Headers.Location?.OriginalString);
        Assert.Equal("/team/presence", (string?)(await node.GetAsync("/team/presence/openapi/v1.json"))["servers"]![0]!["url"]);
        Assert.Equal("/", (string?)(await node.GetAsync("/openapi/v1.json"))["servers"]![0]!["url"]);
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/team/presence/js")).StatusCode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_cookie_of_the_page_counts_only_for_a_hub_request_that_names_it(bool hasUserTokens)
    {
        const string Name = "presence-credential-1";
        string[] tokens = hasUserTokens ? ["--jwt-secret", TestJwts.Secret] : [];
        var node = DisposeAfterTest(await HostNode.StartAsync(["--api-key", "a+b;c=", .. tokens]));
        var (named, cookie) = ($"{Negotiate}&access_token={Name}", ("Cookie", $"{Name}=a%2Bb%3Bc%3D"));

        Assert.Equal(HttpStatusCode.OK, await PostAsync(node, named, cookie));
        Assert.Equal(HttpStatusCode.Forbidden, await PostAsync(node, named, cookie, ("Origin", "http://other.example")));
        Assert.Equal(HttpStatusCode.Unauthorized, await PostAsync(node, named));
        Assert.Equal(HttpStatusCode.Unauthorized, await PostAsync(node, named, ("Cookie", $"{Name}=wrong%0A")));
        Assert.Equal(HttpStatusCode.Unauthorized, await PostAsync(node, Negotiate, cookie));
        Assert.Equal(HttpStatusCode.Unauthorized, await PostAsync(node, $"/api/presences?access_token={Name}", cookie));
    }

    private async Task<HostNode> StartAsync(bool usesForwardedHeaders)
    {
        return DisposeAfterTest(await HostNode.StartAsync(Add, []));

        void Add(IServiceCollection services)
        {
            services.PostConfigure<HostFilteringOptions>(filter => filter.AllowedHosts = ["*"]);
            if (usesForwardedHeaders)
                services.AddSingleton<IStartupFilter, ForwardedScheme>();
        }
    }

    private static async Task<HttpStatusCode> PostAsync(HostNode node, string path, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path);
        foreach (var (name, value) in headers)
            request.Headers.TryAddWithoutValidation(name, value);
        using var response = await node.Http.SendAsync(request);
        return response.StatusCode;
    }

    // What ASPNETCORE_FORWARDEDHEADERS_ENABLED adds.
    private sealed class ForwardedScheme : IStartupFilter
    {
        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
            app => next(app.UseForwardedHeaders(new() { ForwardedHeaders = ForwardedHeaders.XForwardedProto }));
    }
}
