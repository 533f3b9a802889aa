using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Host;
using PresenceTracker.Host.Tokens;

namespace PresenceTracker.Tests.Host.Security;

/// <summary>How the Host loads public keys, and how that affects its readiness.</summary>
public sealed class IssuerKeysTests : IAsyncLifetime
{
    private const string Ready = "/health/ready";

    private static readonly string[] Common = ["--jwt-audience", TestJwts.Audience, "--jwt-topics", "*"];

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private MockIssuer _issuer = null!;

    private string[] KeysUrlOptions => ["--jwt-keys-url", $"{_issuer.Origin}/keys", "--jwt-issuer", TestJwts.Issuer, .. Common];

    public async Task InitializeAsync() => _issuer = await MockIssuer.StartAsync();

    public async Task DisposeAsync() => await _issuer.DisposeAsync();

    [Fact]
    public async Task An_unknown_key_is_fetched_at_most_every_30_seconds_and_known_keys_survive_an_outage()
    {
        _issuer.PublishKeys();
        using var all = NewKeys();
        var keys = all.For(TestJwts.Issuer)!;
        await keys.RefreshAsync();

        _issuer.PublishKeys(generation: 2);
        _time.Advance(TimeSpan.FromSeconds(29));
        for (var invalidTokens = 0; invalidTokens < 100; invalidTokens++)
            await keys.RefreshAsync();
        Assert.Equal((1, 1, 0), (_issuer.UserAgents.Count, keys.Find("RS256-1").Length, keys.Find("RS256-2").Length));

        _time.Advance(TimeSpan.FromSeconds(1));
        await keys.RefreshAsync();
        Assert.Equal((2, 0, 1), (_issuer.UserAgents.Count, keys.Find("RS256-1").Length, keys.Find("RS256-2").Length));

        _issuer.Documents["/keys"] = """{"error":"down"}""";
        _time.Advance(TimeSpan.FromSeconds(30));
        await keys.RefreshAsync();
        Assert.Equal((3, 1, null), (_issuer.UserAgents.Count, keys.Find("RS256-2").Length, all.WhyNotLoaded));
        Assert.Equal([$"PresenceTracker/{HostProgram.Version}"], _issuer.UserAgents.Distinct());
    }

    [Fact]
    public async Task Only_a_token_signed_with_a_published_key_of_its_own_issuer_is_accepted()
    {
        await using var other = await MockIssuer.StartAsync();
        _issuer.PublishDiscovery(_issuer.Origin);
        other.PublishDiscovery(other.Origin);
        await using var node = await HostNode.StartAsync(["--jwt-issuer", $"{_issuer.Origin}, {other.Origin}", .. Common]);
        await WaitForAsync(node, Ready, "^200");
        var claims = IssuedBy(_issuer.Origin);

        foreach (var alg in new[] { "ES256", "EdDSA" })
        {
            Assert.Matches("^200", await GetAsync(node, PathWith(_issuer.Token(claims, alg))));
            Assert.Matches("^200", await GetAsync(node, PathWith(other.Token(IssuedBy(other.Origin), alg))));
            Assert.Matches("^401.*signature is invalid", await GetAsync(node, PathWith(other.Token(claims, alg))));
            Assert.Matches("^401.*signature is invalid", await GetAsync(node, PathWith(_issuer.Token(claims, alg) + "AA")));
        }

        var forged = TestJwts.Sign(new { alg = "RS256", kid = "RS256-1" }, TestJwts.Payload(claims), _ => new byte[256]);
        var publicKeyAsSecret = TestJwts.Sign(new { alg = "HS256", kid = "RS256-1" }, TestJwts.Payload(claims), data =>
            HMACSHA256.HashData(_issuer.RsaPublicKey, data)
        );
        Assert.Matches("^401.*signature is invalid", await GetAsync(node, PathWith(forged)));
        Assert.Matches("^401.*must be signed with RS256", await GetAsync(node, PathWith(publicKeyAsSecret)));
        Assert.Matches("^401.*is unknown", await GetAsync(node, PathWith(_issuer.Token(claims, generation: 2))));
    }

    [Theory]
    [InlineData("/elsewhere", "returned status 404")]
    [InlineData("/", "names the issuer")]
    public async Task A_node_with_a_wrong_issuer_reports_the_cause_and_is_not_ready_until_keys_load(string actualPath, string cause)
    {
        _issuer.PublishDiscovery(_issuer.Origin + actualPath);
        await using var node = await HostNode.StartAsync(["--jwt-issuer", _issuer.Origin, .. Common]);

        await WaitForAsync(node, Ready, $"^503.*{cause}");
        Assert.Matches("^200", await GetAsync(node, "/health/live"));
        Assert.Matches($"^503.*{cause}", await GetAsync(node, PathWith(_issuer.Token(IssuedBy(_issuer.Origin)))));
        Assert.Matches($"^401.*{cause}", await GetAsync(node, PathWith(_issuer.Token(IssuedBy(_issuer.Origin + actualPath)))));

        _issuer.PublishDiscovery(_issuer.Origin);
        await WaitForAsync(node, Ready, "^200");
    }

    [Fact]
    public async Task Until_the_keys_load_every_kind_of_client_is_asked_to_retry()
    {
        await using var node = await HostNode.StartAsync(KeysUrlOptions);
        var token = _issuer.Token();

        foreach (var path in (string[])["/api/topics/room/count", "/hubs/presence", "/socket/websocket"])
            Assert.Matches("^503.*Unavailable", await GetAsync(node, $"{path}?access_token={token}"));
        Assert.Matches(
            "^200 : Unavailable: No token signing keys.*\nretry: ",
            await GetAsync(node, $"/api/topics/room/events?access_token={token}")
        );
        Assert.Matches("^200 .*\"status\":500.*Unavailable", await GetAsync(node, $"/socket/longpoll?vsn=2.0.0&access_token={token}"));
        using var supabase = await SocketClient.ConnectToAsync(new Uri($"ws://{node.Url.Authority}/realtime/v1/websocket?vsn=2.0.0"));
        await supabase.SendAsync($$"""["1","1","realtime:room","phx_join",{"access_token":"{{token}}"}]""");
        Assert.Matches("\"error\".*Unavailable", await supabase.ReadAsync());
        Assert.Matches("^401", await GetAsync(node, PathWith("a.b.c")));

        _issuer.PublishKeys();
        await WaitForAsync(node, PathWith(token), "^200");
    }

    [Theory]
    [InlineData("""{"keys":[]}""", "no RSA, EC or Ed25519")]
    [InlineData("""{"issuer":"a"}""", "not a JWKS")]
    [InlineData("<html>", "not a JSON object")]
    public async Task A_document_without_keys_does_not_count_as_loaded(string document, string cause)
    {
        _issuer.Documents["/keys"] = document;
        using var keys = NewKeys();

        await keys.RefreshAsync();

        Assert.Contains(cause, keys.WhyNotLoaded, StringComparison.Ordinal);
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_fetch_from_a_slow_issuer_outlasts_the_requests_that_wait_for_it()
    {
        var respond = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _issuer.Gate = respond.Task;
        _issuer.PublishKeys();
        await using var node = await HostNode.StartAsync(KeysUrlOptions);

        Assert.Matches("^503.*not responded yet", await GetAsync(node, PathWith(_issuer.Token())));
        Assert.Matches("^503.*not responded yet", await GetAsync(node, Ready));
        respond.SetResult();

        await WaitForAsync(node, Ready, "^200");
        Assert.Single(_issuer.UserAgents);
    }

    [Fact]
    public async Task A_keys_URL_accepts_no_token_of_another_issuer_with_the_same_keys()
    {
        _issuer.PublishKeys();
        await using var node = await HostNode.StartAsync(KeysUrlOptions);

        await WaitForAsync(node, PathWith(_issuer.Token()), "^200");
        Assert.Matches("^401", await GetAsync(node, PathWith(_issuer.Token("""{"iss":"https://issuer.example/other-tenant"}"""))));
    }

    [Fact]
    public async Task With_the_opt_in_keys_load_over_HTTP_from_another_machine()
    {
        const string Issuer = "http://keycloak.invalid:8080/realms/chat";
        _issuer.PublishDiscovery(Issuer);
        var settings = HostApplication.ReadSettings(["--jwt-issuer", Issuer, "--jwt-allow-http", .. Common]).Tokens!;

        // The mock acts as the proxy, so the name is never resolved.
        using var http = new HttpClient(new SocketsHttpHandler { Proxy = new WebProxy(_issuer.Origin) });
        var keys = new IssuerKeys(settings.KeySources.Single(), settings, http, _time, NullLogger.Instance);
        await keys.RefreshAsync();

        Assert.Single(keys.Find("RS256-1"));
    }

    private static string IssuedBy(string issuer) => $$"""{"iss":"{{issuer}}"}""";

    private static string PathWith(string token) => $"/api/topics/room/count?access_token={token}";

    /// <returns>The status code, followed by the body.</returns>
    private static async Task<string> GetAsync(HostNode node, string path)
    {
        using var response = await node.Http.GetAsync(path);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    private static async Task WaitForAsync(HostNode node, string path, string pattern) =>
        await Eventually.HoldsAsync($"a response that matches {pattern}", Expect.WaitTimeout, async () =>
            await GetAsync(node, path) is var response && Regex.IsMatch(response, pattern) ? null : response
        );

    private PublicKeys NewKeys() => new(HostApplication.ReadSettings(KeysUrlOptions).Tokens!, _time, NullLogger<IssuerKeys>.Instance);
}
