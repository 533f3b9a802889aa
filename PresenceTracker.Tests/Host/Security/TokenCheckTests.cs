using System.Security.Cryptography;
using PresenceTracker.Host.Settings;
using PresenceTracker.Host.Tokens;

namespace PresenceTracker.Tests.Host.Security;

/// <summary><c>presence-tracker token --check</c>, and through it the token formats that the Host accepts.</summary>
public sealed class TokenCheckTests
{
    [Theory]
    [InlineData("{}", """join: ["lobby"] (from --jwt-topics""", "--jwt-topics=lobby")]
    [InlineData("""{"presence":"{\"join\":[\"a\"]}"}""", """join: ["a"]""")]
    [InlineData("""{"presence":{"list":["a"],"meta":[]}}""", """list: ["a"]""")]
    [InlineData("""{"https://a.example/p":{"join":["a"]},"presence":1}""", """join: ["a"]""", "--jwt-presence-claim=https://a.example/p")]
    [InlineData("""{"presence":{"join":["*"]}}""", "join: []", "--jwt-presence-claim=other")]
    [InlineData("""{"user_id":9007199254740993}""", "user: \"9007199254740993\"", "--jwt-user-claim=user_id")]
    [InlineData("""{"https://a.example/name":"Ann"}""", "name: \"Ann\"", "--jwt-name-claim=https://a.example/name")]
    [InlineData("""{"picture":{"url":"/a.png"}}""", "avatar: none (the token has no picture claim", "--jwt-avatar-claim=picture")]
    [InlineData("""{"sub":7}""", "user: \"7\"")]
    [InlineData("""{"exp":1900000000000}""", "until 9999")]
    [InlineData("""{"aud":"b/"}""", "user: \"ann\"", "--jwt-audience=a; b")]
    [InlineData("""{"iss":"Example, Inc.","aud":"a,b"}""", "user: \"ann\"", "--jwt-issuer=Example, Inc.", "--jwt-audience=a,b")]
    public async Task A_valid_token_is_printed_with_its_user_and_topics(string claims, string expected, params string[] options)
    {
        var (isAccepted, output) = await CheckAsync(TestJwts.Hs256(claims), options);

        Assert.True(isAccepted, output);
        Assert.Contains(expected, output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"exp":1000}""", "(expired)")]
    [InlineData("""{"presence":"room:1"}""", "Expected a JSON object")]
    [InlineData("{}", "no user_id claim", "--jwt-user-claim=user_id")]
    [InlineData("""{"user":{"id":1}}""", "no user claim", "--jwt-user-claim=user")]
    [InlineData("{}", "(azp) must be 'presence'", "--jwt-audience=presence", "--jwt-audience-claim=azp")]
    public async Task An_invalid_token_is_printed_with_the_cause_and_its_claims(string claims, string expected, params string[] options)
    {
        var token = TestJwts.Hs256(claims);

        var (isAccepted, output) = await CheckAsync(token, options);

        Assert.False(isAccepted, output);
        Assert.Contains(expected, output, StringComparison.Ordinal);
        Assert.Contains("\"sub\":\"ann\"", output, StringComparison.Ordinal);
        Assert.DoesNotContain(token.Split('.')[2], output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("scp", """{"scp":"a"}""", """{"scp":""}""")]
    [InlineData("roles", """{"roles":["a"]}""", """{"roles":[]}""")]
    [InlineData("verified", """{"verified":true}""", """{"verified":false}""")]
    [InlineData("scp=chat", """{"scp":"mail chat"}""", """{"scp":"chat.read"}""")]
    [InlineData("role=admin", """{"role":["a","admin"]}""", """{"role":"not admin"}""")]
    [InlineData("role=admin", """{"role":"admin"}""", """{"role":"Admin"}""")]
    [InlineData("level=2", """{"level":2}""", """{}""")]
    [InlineData("team='Help Desk'", """{"team":"Help Desk"}""", """{"team":"Help"}""")]
    [InlineData(" STS != \"Pending\" ", """{}""", """{"sts":"pending"}""")]
    [InlineData("guest!=True", """{"guest":false}""", """{"guest":true}""")]
    [InlineData("guest!=true", """{"guest":"false"}""", """{"guest":"true"}""")]
    [InlineData("'a!=1; b!=2'", """{"a":2}""", """{"b":2}""")]
    [InlineData("\uFEFFa!=1\r\nb!=2,", """{"b":1}""", """{"a":1}""")]
    [InlineData("https://a.example/u.plan!=free", """{"https://a.example/u":1}""", """{"https://a.example/u":{"plan":"free"}}""")]
    public async Task A_token_must_meet_the_required_claims(string rules, string accepted, string rejected)
    {
        string[] options = ["--jwt-required-claims", rules];

        Assert.True((await CheckAsync(TestJwts.Hs256(accepted), options)).IsAccepted);
        var (isAccepted, output) = await CheckAsync(TestJwts.Hs256(rejected), options);
        Assert.False(isAccepted);
        Assert.Contains("(option: --jwt-required-claims)", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("sts!=pending scp")]
    [InlineData("sts!==pending")]
    [InlineData("sts!=pending|ended")]
    [InlineData("sts!=“pending”")]
    [InlineData("sts!=${STATE}")]
    [InlineData("sts!=")]
    [InlineData("sts: active")]
    [InlineData("!guest")]
    public async Task A_rule_that_could_be_misread_is_rejected_at_startup(string rule)
    {
        var error = await Assert.ThrowsAsync<HostStartException>(() => CheckAsync(TestJwts.Hs256("{}"), ["--jwt-required-claims", rule]));

        Assert.Contains($"--jwt-required-claims {rule}: expected NAME", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_token_command_adds_the_required_claims()
    {
        string[] options = ["--jwt-required-claims", "presence,scp,role=a,role=b,app.verified=true,sts!=pending"];

        var token = TokenCommand.Run(["--user", "ann", "--jwt-secret", TestJwts.Secret, .. options]);

        Assert.True((await CheckAsync(token, options)).IsAccepted);
    }

    [Theory]
    [InlineData(256, 100)]
    [InlineData(384, 32)]
    [InlineData(512, 32)]
    [InlineData(512, 200)]
    public async Task Each_HMAC_algorithm_works_with_any_allowed_secret(int bits, int secretLength)
    {
        var secret = new string('s', secretLength);
        var token = TestJwts.Sign(new { alg = $"HS{bits}" }, TestJwts.Payload(), data =>
            CryptographicOperations.HmacData(new($"SHA{bits}"), Encoding.UTF8.GetBytes(secret), data)
        );

        Assert.True((await CheckAsync(token, [], secret)).IsAccepted);
        Assert.False((await CheckAsync(token, [], secret + "s")).IsAccepted);
    }

    [Theory]
    [InlineData("\uFEFF", "\r\n\r\n")]
    [InlineData("\"", "\"\n")]
    [InlineData("authorization: Bearer ", " ")]
    public async Task Text_that_was_copied_with_the_token_is_ignored(string before, string after) =>
        Assert.True((await CheckAsync(before + TestJwts.Hs256() + after, [])).IsAccepted);

    [Theory]
    [InlineData("")]
    [InlineData("one\ntwo")]
    public Task Input_that_is_not_one_token_is_an_error(string input) =>
        Assert.ThrowsAsync<HostStartException>(() => CheckAsync(input, []));

    [Fact]
    public async Task A_created_token_uses_the_configured_claim_names()
    {
        string[] options = ["--jwt-user-claim=id", "--jwt-presence-claim=p", "--jwt-audience-claim=azp", "--jwt-audience=a,b"];
        var token = TokenCommand.Run(["--user=bob", "--join=room:1", "--jwt-secret", TestJwts.Secret, .. options]);

        Assert.Matches("(?s)^Accepted.*bob.*room:1", (await CheckAsync(token, options)).Output);
    }

    [Theory]
    [InlineData("true", "--invisible")]
    [InlineData("true", "--invisible", "true")]
    [InlineData("false", "--invisible=False")]
    public async Task A_created_token_has_the_visibility_claims(string invisible, params string[] flag)
    {
        var token = TokenCommand.Run(["--user=bob", "--hide", "ann, 42", .. flag, "--jwt-secret", TestJwts.Secret]);

        Assert.Matches($"""(?s)^Accepted.*hide: \["ann","42"\].*invisible: {invisible}""", (await CheckAsync(token, [])).Output);
    }

    private static async Task<(bool IsAccepted, string Output)> CheckAsync(string text, string[] options, string secret = TestJwts.Secret)
    {
        using var input = new MemoryStream(Encoding.UTF8.GetBytes(text));
        using var output = new StringWriter();
        return (await TokenCheck.RunAsync(["--jwt-secret", secret, .. options], input, output), output.ToString());
    }
}
