using System.IO.Compression;

namespace PresenceTracker.Tests.Host.Api;

public sealed class ClientScriptTests
{
    private const string Allowed = "https://chat.example";
    private const string Script = "/lib/presence-tracker-client/index.js";

    [Fact]
    public async Task Scripts_are_compressed_on_request_and_other_responses_are_not()
    {
        await using var node = await HostNode.StartAsync();
        var plain = await node.Http.GetStringAsync(Script);

        using var script = await GetAsync(node, Script, "Accept-Encoding", "gzip");
        using var list = await GetAsync(node, "/api/topics/room/presences", "Accept-Encoding", "gzip");

        Assert.Equal(["gzip"], script.Content.Headers.ContentEncoding);
        using var inflated = new StreamReader(new GZipStream(await script.Content.ReadAsStreamAsync(), CompressionMode.Decompress));
        Assert.Equal(plain, await inflated.ReadToEndAsync());
        Assert.Empty(list.Content.Headers.ContentEncoding);
    }

    [Fact]
    public async Task Only_an_allowed_origin_can_import_a_script()
    {
        await using var node = await HostNode.StartAsync("--allowed-origins", Allowed);

        using var allowed = await GetAsync(node, Script, "Origin", Allowed);
        using var other = await GetAsync(node, Script, "Origin", "https://other.example");

        Assert.Equal([Allowed], allowed.Headers.GetValues("Access-Control-Allow-Origin"));
        Assert.False(other.Headers.Contains("Access-Control-Allow-Origin"));
    }

    private static async Task<HttpResponseMessage> GetAsync(HostNode node, string path, string header, string value)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path) { Headers = { { header, value } } };
        return (await node.Http.SendAsync(request)).EnsureSuccessStatusCode();
    }
}
