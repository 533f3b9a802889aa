using System.Text.RegularExpressions;
using PresenceTracker.Host.Tokens;

namespace PresenceTracker.Tests.Host.Security;

/// <summary>Runs each row of the manual's provider table, with every origin replaced by that of a mock issuer.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class IdentityProviderTests
{
    private static readonly string EntraClaims =
        $$"""{"aud":"CLIENT_ID","sub":"pairwise","oid":"42","groups":{{JsonSerializer.Serialize(new Guid[200])}},"ver":"2.0","scp":"chat"}""";

    private static readonly Provider Cognito = new(
        ["ORIGIN/POOL_ID"],
        """{"aud":null,"sub":"42","client_id":"CLIENT_ID","token_use":"access"}""",
        "client_id"
    );

    // The claim that marks a token of a guest, a service or an unfinished sign-in, and its JSON value.
    private static readonly Dictionary<string, (string Claim, string Json)> NonUsers = new()
    {
        ["Auth0"] = ("gty", "\"client-credentials\""),
        ["Clerk"] = ("sts", "\"pending\""),
        ["Firebase"] = ("firebase", """{"sign_in_provider":"anonymous"}"""),
        ["Microsoft Entra ID"] = ("scp", "null"),
        ["Microsoft Entra ID, several tenants"] = ("scp", "null"),
        ["Supabase"] = ("is_anonymous", "true"),
    };

    private static readonly Dictionary<string, Provider> Providers = new()
    {
        ["Amazon Cognito"] = Cognito,
        ["Amazon Cognito, updated issuer"] = Cognito,
        ["Auth0"] = new(["ORIGIN/"], """{"aud":["API_IDENTIFIER","ORIGIN/userinfo"],"sub":"42","azp":"spa"}"""),
        ["Better Auth"] = new(["ORIGIN"], """{"aud":"ORIGIN","sub":"42","image":""}""", Algorithm: "EdDSA", KeysPath: "/api/auth/jwks"),
        ["Clerk"] = new(["ORIGIN"], """{"aud":null,"sub":"42","azp":"ORIGIN","sts":"active"}""", "azp", KeysPath: "/.well-known/jwks.json"),
        ["Django Simple JWT"] = new(["ISSUER"], """{"aud":null,"sub":null,"user_id":42,"token_type":"access"}""", "token_type", "HS256"),
        ["Firebase"] = new(["ORIGIN/PROJECT_ID"], """{"aud":"PROJECT_ID","sub":"42","firebase":{"sign_in_provider":"password"}}"""),
        ["Keycloak"] = new(["ORIGIN/realms/REALM"], """{"aud":["CLIENT_ID","account"],"sub":"42","azp":"CLIENT_ID","typ":"Bearer"}"""),
        ["Microsoft Entra ID"] = new(["ORIGIN/TENANT_ID/v2.0"], EntraClaims),
        ["Microsoft Entra ID, several tenants"] = new(["ORIGIN/TENANT_A/v2.0", "ORIGIN/TENANT_B/v2.0"], EntraClaims),
        ["Supabase"] = new(
            ["ORIGIN/auth/v1"],
            """{"aud":"authenticated","sub":"42","role":"authenticated","is_anonymous":false}""",
            Algorithm: "ES256",
            KeysPath: "/auth/v1/.well-known/jwks.json"
        ),
    };

    private static readonly Dictionary<string, string> OptionsInManual = Regex
        .Matches(Repository.Read("docs", "guides", "identity-providers.md"), @"^\| ([^|]+) \| `(--[^`]+)`", RegexOptions.Multiline)
        .ToDictionary(row => row.Groups[1].Value, row => row.Groups[2].Value);

    public static TheoryData<string> Names => [.. Providers.Keys.Union(OptionsInManual.Keys)];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_documented_options_accept_a_token_only_with_the_right_audience_issuer_and_claims(string name)
    {
        var provider = Providers[name];
        await using var mock = await MockIssuer.StartAsync();
        var issuers = provider.Issuers.Select(OnMock).ToList();
        if (provider.KeysPath is { } path)
            mock.PublishKeys(path);
        else if (provider.Algorithm != "HS256")
            issuers.ForEach(mock.PublishDiscovery);
        var options = Regex
            .Replace(OptionsInManual[name], "https?://[^/, ]+", mock.Origin)
            .Replace("SIGNING_KEY", TestJwts.Secret, StringComparison.Ordinal);
        await using var node = await HostNode.StartAsync([.. options.Split(' '), "--jwt-topics", "user:{sub}"]);
        await Expect.UntilAsync(() => node.Services.GetRequiredService<PublicKeys>().WhyNotLoaded is null, "the keys to load");

        foreach (var issuer in issuers)
        {
            await using var client = await SignalRClient.ConnectAsync(new Uri(node.Hub, $"?access_token={TokenWith("iss", issuer)}"));
            await client.CallAsync("Join", "user:42", null, null);
            Assert.Equal(["42"], node.Tracker.List("user:42").Keys);
        }

        await AssertRejectedAsync(TokenWith(provider.AudienceClaim, "other"), "audience");
        await AssertRejectedAsync(TokenWith(provider.AudienceClaim, null), "audience");
        await AssertRejectedAsync(TokenWith("iss", $"{mock.Origin}/other"), "issuer");
        await AssertRejectedAsync(TokenWith("iss", null), "issuer");
        if (NonUsers.TryGetValue(name, out var marker))
            await AssertRejectedAsync(TokenWith(marker.Claim, JsonNode.Parse(marker.Json)), "--jwt-required-claims");

        string OnMock(string text) => text.Replace("ORIGIN", mock.Origin, StringComparison.Ordinal);

        string TokenWith(string claim, JsonNode? value)
        {
            var claims = JsonNode.Parse(OnMock(provider.Claims))!;
            claims["iss"] = issuers[0];
            claims[claim] = value;
            return mock.Token(claims.ToJsonString(), provider.Algorithm);
        }

        async Task AssertRejectedAsync(string token, string cause)
        {
            using var response = await node.Http.GetAsync($"/api/topics/user:42/count?access_token={token}");
            Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
            Assert.Contains(cause, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }

    /// <param name="KeysPath">Where the provider publishes its keys; null if it uses discovery or a shared secret.</param>
    private sealed record Provider(
        string[] Issuers,
        string Claims,
        string AudienceClaim = "aud",
        string Algorithm = "RS256",
        string? KeysPath = null
    );
}
